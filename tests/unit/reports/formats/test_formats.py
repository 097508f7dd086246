"""Schema conformance and escaping for every output format."""

import csv
import io
import json
import re
import xml.etree.ElementTree as ET
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import jsonschema
import pytest
from botocore.loaders import Loader
from botocore.model import ServiceModel
from botocore.validate import ParamValidator
from ocsf_json_schema import get_ocsf_schema
from ocsf_json_schema.embedded import OcsfJsonSchemaEmbedded

from driftwarden.cli.output.formats import FORMATS
from driftwarden.core.redacted import mark_redacted
from driftwarden.reports.document import ScanReport
from driftwarden.reports.formats.csv import COLUMNS
from driftwarden.reports.formats.ocsf import VERSION
from driftwarden.wording.display import format_difference, sort_findings

SARIF = json.loads(Path(__file__).with_name("schemas").joinpath("sarif-2.1.0.json").read_text())


@pytest.fixture(scope="module")
def schemas() -> OcsfJsonSchemaEmbedded:
    return OcsfJsonSchemaEmbedded(get_ocsf_schema(version=VERSION))


@pytest.fixture(scope="module")
def request_shape() -> Any:
    model = ServiceModel(Loader().load_service_model("securityhub", "service-2"))
    return model.operation_model("BatchImportFindings").input_shape


@pytest.fixture(params=["scan", "hostile", "clean"])
def any_scan(request: pytest.FixtureRequest) -> ScanReport:
    scan: ScanReport = request.getfixturevalue(request.param)
    return scan


def render(name: str, *scans: ScanReport) -> str:
    return FORMATS[name](scans).decode()


@pytest.mark.parametrize("name", FORMATS)
def test_control_characters_are_escaped(name: str, hostile: ScanReport) -> None:
    text = render(name, hostile).removeprefix("\ufeff")
    assert not [c for c in text if (c < " " and c not in "\r\n") or c in "\u202e\x7f"]


@pytest.mark.parametrize("name", FORMATS)
def test_several_stacks_are_in_one_document(name: str, scan: ScanReport, hostile: ScanReport) -> None:
    text = render(name, scan, hostile)
    assert "Orders" in text
    assert "calc" in text


def test_long_lists_show_only_added_and_removed_elements(scan: ScanReport) -> None:
    rules = [{"CidrIp": f"10.0.{number}.0/24", "FromPort": 443} for number in range(20)]
    live = [*rules[1:], {"CidrIp": "0.0.0.0/0"}]
    row = replace(scan.findings[0], expected=mark_redacted(rules), live=mark_redacted(live))
    assert format_difference(row) == (
        'VisibilityTimeout: added {"CidrIp":"0.0.0.0/0"}; '
        'VisibilityTimeout: removed {"CidrIp":"10.0.0.0/24","FromPort":443}'
    )


@pytest.mark.parametrize("name", FORMATS)
def test_renders_without_stacks(name: str) -> None:
    assert isinstance(render(name), str)


class TestJsonLines:
    def test_one_line_per_finding_by_severity(self, scan: ScanReport) -> None:
        lines = [json.loads(line) for line in render("jsonl", scan).splitlines()]
        assert [(e["kind"], e["logicalId"], e.get("path"), e.get("severity")) for e in lines] == [
            ("undeclared", "Url", "AuthType", "critical"),
            ("deleted", "Topic", "", "high"),
            ("modified", "Orders", "VisibilityTimeout", "medium"),
            ("modified", "Orders", "Tags", "low"),
            ("notCompared", "Db", None, None),
            ("gap", "Odd", "", None),
            ("gap", "Quiet", "Endpoint", None),
        ]
        assert (lines[2]["expected"], lines[2]["live"]) == (30, 120)
        assert "live" not in lines[3]

    def test_finding_keys_are_unique_and_stable(
        self, scan: ScanReport, make_large_view: Callable[[int], ScanReport]
    ) -> None:
        keys = [scan.get_key(row) for row in scan.findings]
        assert len(set(keys)) == len(keys)
        assert [scan.get_key(row) for row in make_large_view(3).findings] == [
            scan.get_key(row) for row in make_large_view(3).findings
        ]


class TestCsv:
    def test_one_row_per_finding_or_gap(self, scan: ScanReport) -> None:
        rows = list(csv.DictReader(io.StringIO(render("csv", scan).removeprefix("\ufeff"), newline="")))
        assert tuple(rows[0]) == COLUMNS
        assert [row["logicalId"] for row in rows[:4]] == ["Url", "Topic", "Orders", "Orders"]
        assert [row["kind"] for row in rows[4:]] == ["notCompared", "gap", "gap"]
        assert rows[2]["expected"] == "30"

    def test_no_cell_is_a_formula(self, hostile: ScanReport) -> None:
        text = render("csv", hostile).removeprefix("\ufeff")
        rows = list(csv.reader(io.StringIO(text, newline="")))
        assert all(len(row) == len(COLUMNS) for row in rows)
        assert not [cell for row in rows for cell in row if cell[:1] in set("=+-@\t\r\n")]
        assert any(cell.startswith("'=cmd") for row in rows for cell in row)


class TestMarkdown:
    def test_one_row_per_finding_by_severity(self, scan: ScanReport) -> None:
        title, _, *table = render("markdown", scan).partition("\n\nSuppressed")[0].splitlines()
        assert title == "### Driftwarden: 4 findings in 1 stack, 1 suppressed"
        cells = [line.split(" | ") for line in table[2:]]
        assert [row[2].split()[0] for row in cells] == ["`Url", "`Topic", "`Orders", "`Orders"]
        assert cells[1][3].startswith("the topic was deleted.")
        assert cells[2][4] == "`VisibilityTimeout: 30 -> 120`"

    def test_uncompared_resources_are_listed(self, scan: ScanReport, clean: ScanReport) -> None:
        assert "- `Shop` (eu-west-1, cdkd): `Db` (`AWS::RDS::DBInstance`), readFailed" in render(
            "markdown", scan
        )
        assert render("markdown", clean) == "### Driftwarden: no drift in 1 stack\n"
        partly_read = clean.model_copy(update={"resources": [*clean.resources, *scan.uncompared]})
        assert "no drift in the compared resources of 1 stack" in render("markdown", partly_read)

    @pytest.mark.parametrize("is_empty", [False, True])
    def test_stack_of_which_nothing_was_compared_is_not_called_free_of_drift(
        self, scan: ScanReport, clean: ScanReport, is_empty: bool
    ) -> None:
        resources = [] if is_empty else scan.uncompared
        unread = clean.model_copy(update={"resources": resources})
        assert render("markdown", unread).startswith("### Driftwarden: nothing was compared in 1 stack\n")
        assert render("markdown", clean, unread).startswith(
            "### Driftwarden: no drift in 1 stack, but nothing was compared in 1 other stack\n"
        )

    def test_hostile_text_stays_in_its_cell_and_is_code(self, hostile: ScanReport) -> None:
        for line in render("markdown", hostile).splitlines():
            outside = re.sub(r"(`+)(?!`).*?(?<!`)\1(?!`)", "", line)
            assert not set(outside) & set("<>@[=")
            if line.startswith("| "):
                assert len(re.findall(r"(?<!\\)\|", line)) == 7

    def test_backticks_do_not_close_code_span(self, scan: ScanReport) -> None:
        row = replace(scan.findings[0], logical_id="`a``b`")
        scan.findings[:] = [row]
        assert f"| ``` `a``b` ({row.resource_type}) ``` |" in render("markdown", scan)

    @pytest.mark.release
    @pytest.mark.slow
    def test_fits_github_comment_limit(self, make_large_view: Callable[[int], ScanReport]) -> None:
        text = render("markdown", make_large_view(2000))
        assert len(text) < 65_536
        assert "more are omitted" in text


class TestJunit:
    def test_each_resource_is_a_case_with_its_outcome(self, scan: ScanReport) -> None:
        (suite,) = ET.fromstring(render("junit", scan))  # noqa: S314 - our own
        outcomes = {case.get("name"): [child.tag for child in case] for case in suite.iter("testcase")}
        assert outcomes == {
            "Custom": ["skipped"],
            "Db": ["error"],
            "Odd": ["skipped"],
            "Orders": ["failure"],
            "Quiet": ["skipped", "system-out"],
            "Topic": ["failure"],
            "Tuned": ["skipped", "system-out"],
            "Url": ["failure"],
        }
        counted = {name: suite.get(name) for name in ("tests", "failures", "errors", "skipped")}
        assert counted == {"tests": "8", "failures": "3", "errors": "1", "skipped": "4"}

    def test_failure_includes_difference(self, scan: ScanReport) -> None:
        root = ET.fromstring(render("junit", scan))  # noqa: S314 - our own
        (failure,) = root.findall(".//testcase[@name='Orders']/failure")
        assert failure.get("type") == "medium"
        assert "30 -> 120" in (failure.text or "")

    def test_hostile_text_is_escaped(self, hostile: ScanReport) -> None:
        root = ET.fromstring(render("junit", hostile))  # noqa: S314 - our own
        tags = {element.tag for element in root.iter()}
        assert tags == {
            "testsuites",
            "testsuite",
            "properties",
            "property",
            "system-out",
            "testcase",
            "failure",
            "error",
            "skipped",
        }


class TestSarif:
    def test_matches_schema(self, any_scan: ScanReport) -> None:
        jsonschema.validate(json.loads(render("sarif", any_scan)), SARIF)

    def test_results_include_rule_level_and_location(self, scan: ScanReport) -> None:
        (run,) = json.loads(render("sarif", scan))["runs"]
        results = run["results"]
        assert [(r["ruleId"], r["level"]) for r in results] == [
            ("P-LURL", "error"),
            ("G3", "error"),
            ("G5", "warning"),
            ("C-TEXT", "note"),
        ]
        rules = {rule["id"] for rule in run["tool"]["driver"]["rules"]}
        assert rules == {r["ruleId"] for r in results}
        uri = results[0]["locations"][0]["physicalLocation"]["artifactLocation"]["uri"]
        assert uri == "cdkd/Shop/eu-west-1/state.json"

    def test_uncompared_resources_become_notifications(self, scan: ScanReport) -> None:
        (run,) = json.loads(render("sarif", scan))["runs"]
        notes = [n["message"]["text"] for n in run["invocations"][0]["toolExecutionNotifications"]]
        assert any("Db (AWS::RDS::DBInstance) was not" in note for note in notes)

    def test_excess_results_are_omitted_with_notification(
        self, make_large_view: Callable[[int], ScanReport], monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setattr("driftwarden.reports.formats.sarif.MAX_RESULTS", 5)
        (run,) = json.loads(render("sarif", make_large_view(8)))["runs"]
        assert len(run["results"]) == 5
        notes = run["invocations"][0]["toolExecutionNotifications"]
        assert notes[0]["message"]["text"] == "3 lower-severity findings are omitted"


class TestOcsf:
    def test_matches_schema(
        self, schemas: OcsfJsonSchemaEmbedded, scan: ScanReport, hostile: ScanReport
    ) -> None:
        # Skip validating the third-party schema itself, which takes seconds.
        schema = schemas.get_class_schema("detection_finding", ["cloud"])
        validator = jsonschema.validators.validator_for(schema)(schema)
        events = json.loads(render("ocsf", scan, hostile))
        assert len(events) == 6
        for event in events:
            validator.validate(event)

    def test_levels_keys_and_times(self, scan: ScanReport) -> None:
        events = json.loads(render("ocsf", scan))
        assert [event["severity_id"] for event in events] == [5, 4, 3, 2]
        assert events[0]["finding_info"]["uid"] == scan.get_key(sort_findings(scan.findings)[0])
        assert events[0]["time"] == 1772352900000
        assert events[0]["type_uid"] == 200401


class TestAsff:
    def test_request_is_valid_for_security_hub(self, any_scan: ScanReport, request_shape: Any) -> None:
        request = json.loads(render("asff", any_scan))
        if not any_scan.findings:
            assert request == {"Findings": []}
            return
        report = ParamValidator().validate(request, request_shape)
        assert not report.has_errors(), report.generate_report()
        for finding in request["Findings"]:
            assert len(finding["Title"]) <= 256
            assert len(finding["Description"]) <= 1024
            assert len(finding["Id"]) <= 512
            assert all(len(v) <= 2048 for v in finding["ProductFields"].values())
            assert len(json.dumps(finding)) < 240_000
            # These fields belong to Security Hub users.
            assert not {"Note", "Workflow", "VerificationState", "UserDefinedFields"} & finding.keys()

    def test_uses_stable_id_and_default_product(self, scan: ScanReport) -> None:
        finding = json.loads(render("asff", scan))["Findings"][0]
        assert finding["Id"] == f"driftwarden/{scan.get_key(sort_findings(scan.findings)[0])}"
        product_arn = "arn:aws:securityhub:eu-west-1:111122223333:product/111122223333/default"
        assert finding["ProductArn"] == product_arn
        assert finding["Severity"]["Label"] == "CRITICAL"
