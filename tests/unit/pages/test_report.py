"""The HTML report."""

import re
from dataclasses import replace

import pytest

from driftwarden.cli.output.formats import FORMATS
from driftwarden.core.difference import Difference
from driftwarden.core.findings import ExpectedFrom, Kind
from driftwarden.core.model import Outcome
from driftwarden.reports.document import ScanReport
from tests.support.reports.html_assertions import (
    ParsedPage,
    assert_accessible,
    assert_self_contained,
    assert_strict_csp,
)
from tests.support.reports.views import make_finding, make_view


def render(*scans: ScanReport) -> str:
    return FORMATS["html"](scans).decode()


def test_csp_allows_only_inline_assets(scan: ScanReport) -> None:
    assert_strict_csp(ParsedPage(render(scan)))


def test_loads_no_external_resources(scan: ScanReport, hostile: ScanReport) -> None:
    assert_self_contained(ParsedPage(render(scan, hostile)))


def test_hostile_text_is_shown_as_text(hostile: ScanReport) -> None:
    text = render(hostile)
    assert "&lt;img src=x onerror=alert(1)&gt;" in text
    assert "{{7*7}}" in text
    assert "<img" not in text
    assert text.count("</script>") == 1


def test_type_name_can_break_after_its_colons(scan: ScanReport) -> None:
    assert re.search(r"AWS::<wbr>\w+::<wbr>\w+", render(scan))


def test_findings_are_sorted_and_linkable(scan: ScanReport) -> None:
    page = ParsedPage(render(scan))
    rows = [a for tag, a in page.elements if tag == "details" and "data-level" in a]
    assert [row["data-level"] for row in rows] == ["critical", "high", "medium", "low", "medium"]
    ids = [a["id"] for _, a in page.elements if a.get("id")]
    assert len(ids) == len(set(ids))
    links = {a["href"] for tag, a in page.elements if tag == "a"}
    assert {f"#{row['id']}" for row in rows} <= links


def test_one_line_counts_what_was_not_compared(scan: ScanReport) -> None:
    text = render(scan)
    assert "Db (AWS::RDS::DBInstance): Grant it. (potential severity: critical)" in text
    assert "Not compared:</b> all or part of 1 resource, 1 unsupported resource, 1 value</summary>" in text
    assert "Nothing was compared" not in text


def test_failed_reads_alone_are_not_called_free_of_drift(clean: ScanReport, scan: ScanReport) -> None:
    summary = clean.summary.model_copy(update={"checked": 0})
    text = render(clean.model_copy(update={"resources": scan.uncompared, "summary": summary}))
    assert ("Nothing was compared." in text, "No drift was found" in text) == (True, False)


def test_clean_summary_requires_complete_comparison(clean: ScanReport, scan: ScanReport) -> None:
    assert "No drift was found. 1 resource is in sync." in render(clean)
    assert "No drift was found" not in render(scan)


def test_fields_have_labels_and_cells_have_headings(scan: ScanReport) -> None:
    assert_accessible(ParsedPage(render(scan)))


def test_command_is_escaped(scan: ScanReport) -> None:
    page = render(scan.model_copy(update={"region": "<i>-\x1b <u>"}))
    assert "<span>&#39;&lt;i&gt;-" in page
    assert not re.search("<i>|<u>|\x1b", page)


def test_every_finding_has_a_next_step(scan: ScanReport) -> None:
    findings = [replace(item, id=f"{item.logical_id}-id") for item in scan.findings]
    page = render(scan.model_copy(update={"findings": findings}))
    page = re.sub("</?span>", "", page)
    url, topic, timeout, tags = page.split('aria-label="Next steps"')[1:]
    assert "drift Url-id" in url
    assert "cdkd orphan" in topic
    assert "accept Orders-id --reason" in timeout
    assert "To undo Orders:Tags" in tags
    shown, _, folded = timeout.partition("</div></details>")[0].partition("<details>")
    assert (shown.count("<code>"), "--revert" in shown, "accept Orders-id" in folded) == (1, True, True)


@pytest.mark.parametrize(
    ("url", "is_linked"),
    [
        ("https://eu-west-1.console.aws.amazon.com/sqs", True),
        ("javascript:alert", False),
        ("https://console.aws.amazon.com.example.com/", False),
    ],
)
def test_resource_links_only_to_the_console(scan: ScanReport, url: str, is_linked: bool) -> None:
    text = render(
        make_view(
            make_finding(
                Outcome.DELETED, "Orders", "AWS::SQS::Queue", physical_id="orders-4711", console_url=url
            )
        )
    )
    assert "orders-4711" in text
    assert (url in text) is is_linked


@pytest.mark.parametrize("kind", [Kind.TEMPLATE_MISMATCH, Kind.UNDECLARED, Kind.ADDITION])
def test_mismatches_and_additions_are_labelled_and_not_in_sync(kind: Kind) -> None:
    change = Difference(path=("P",), expected=1, live=2, kind=kind, expected_from=ExpectedFrom.TEMPLATE)
    text = render(make_view(make_finding(Outcome.CLEAN, "Orders", "AWS::SQS::Queue", changes=(change,))))
    assert f"Kind: {kind}." in text
    assert "Expected values are from the template." in text
    assert "In sync" not in text


def test_revert_of_possible_containment_names_one_finding() -> None:
    paths = [("PublicAccessBlockConfiguration", name) for name in ("BlockPublicAcls", "BlockPublicPolicy")]
    changes = tuple(Difference(path=path, expected=False, live=True) for path in paths)
    page = render(make_view(make_finding(Outcome.DRIFTED, "Files", "AWS::S3::Bucket", changes=changes)))
    shown, _ = page.split("Other ways to respond")
    (ids,) = re.findall(r"driftwarden drift (.*?) --", re.sub("<.*?>", "", shown))
    assert len(ids.split()) == 1
