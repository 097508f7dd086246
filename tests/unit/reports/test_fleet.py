"""Content, ordering and HTML rendering of the fleet report."""

from __future__ import annotations

import json
import re
from dataclasses import replace
from datetime import timedelta

import jsonschema
import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.errors import StateUnreadable
from driftwarden.core.model import Outcome, SeverityLevel, SourceKind, StackId, StackRef
from driftwarden.core.versioned import InvalidObjectError
from driftwarden.findings.lifecycle import apply_scan
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.tracking.evidence import ScanEvidence
from driftwarden.fleet.report.document import (
    FleetReport,
    StackRow,
    UnreadableLocation,
    UnwatchedItem,
    build_fleet_report,
)
from driftwarden.fleet.report.edits import describe_total
from driftwarden.fleet.report.rows import build_row, build_unscanned_row
from driftwarden.pages import status as fleet_pages
from driftwarden.pages.status import render_status_page
from driftwarden.reports.document import ScanReport
from scripts.generate.json_schemas import render_schema
from tests.support.findings.timelines import (
    HOUR,
    START,
    Factory,
    ScanTimeline,
    make_clean,
    make_critical,
    make_drifted,
    make_unread,
)
from tests.support.reports.html_assertions import (
    ParsedPage,
    assert_accessible,
    assert_self_contained,
    assert_strict_csp,
)
from tests.support.reports.views import make_finding

NOW = START + timedelta(days=1)
HOSTILE_TEXT = "x\x1b[31m</script><img src=x onerror=alert(1)>"


def _make_row(stack: str, level: SeverityLevel | None = None, **more: object) -> StackRow:
    levels = {level: 1} if level else {}
    return StackRow.model_validate(
        {
            "account": "1",
            "region": "r",
            "stack": stack,
            "source": "cdkd",
            "level": level,
            "levels": levels,
            **more,
        }
    )


def _build_row_of_scan(scan: ScanReport, owner: str = "") -> StackRow:
    empty = FindingHistory(stack=scan.stack, region=scan.region, source=SourceKind.CDKD, owner=owner)
    return build_row(apply_scan(empty, ScanEvidence(scan)))


@pytest.fixture
def report(document: Factory, failure_report: Factory) -> FleetReport:
    """Build a report with drifted, clean, failed and unscanned stacks, plus discovery gaps."""
    last = document(make_drifted(), make_critical(), make_clean(), finished=START + HOUR)
    failed = failure_report(
        StateUnreadable(f"{HOSTILE_TEXT} is no state"), ref=StackRef("Broken", "us-east-1", SourceKind.CDKD)
    )
    return build_fleet_report(
        [
            _build_row_of_scan(failed, HOSTILE_TEXT),
            _make_row("Fine", resources=3, checked=3, scannedAt="2026-03-01T00:00:00Z"),
            _build_row_of_scan(last, "team-shop"),
            build_unscanned_row(
                StackId("2", "eu-west-1", "Lost", SourceKind.CDKD), "the role cannot be assumed"
            ),
        ],
        now=NOW,
        unreadable=[UnreadableLocation(location="fleet shops", reason=HOSTILE_TEXT)],
        unwatched=[UnwatchedItem(kind="account", account="444455556666", name="sandbox")],
    )


def test_stacks_sort_by_severity_with_unscanned_before_clean(
    report: FleetReport,
) -> None:
    assert [row.stack for row in report.stacks] == ["Shop", "Broken", "Lost", "Fine"]
    assert report.totals.by_level == {"critical": 1, "high": 2, "medium": 0, "low": 0, "good": 1}
    assert (report.totals.not_scanned, report.totals.unowned) == (2, 2)


def test_row_has_severity_age_coverage_and_owner(report: FleetReport) -> None:
    shop = report.stacks[0]
    assert (shop.level, shop.levels, shop.owner) == (
        SeverityLevel.CRITICAL,
        {"critical": 1, "medium": 1},
        "team-shop",
    )
    assert shop.oldest_finding == "2026-03-01T01:00:00Z"
    assert (shop.checked, shop.resources, shop.exit_status) == (3, 3, 1)


def test_incomplete_scan_is_not_good(document: Factory) -> None:
    row = _build_row_of_scan(document(make_clean(), make_unread("Db"), finished=START))
    assert (row.level, row.exit_status, row.checked, row.resources) == (SeverityLevel.HIGH, 2, 1, 2)


def test_oldest_finding_time_survives_changes(timeline: ScanTimeline) -> None:
    timeline.scan(make_drifted())
    timeline.scan(make_drifted(aws=90), after=5 * HOUR)
    assert build_row(timeline.history).oldest_finding == "2026-03-01T01:00:00Z"


def test_report_matches_schema(report: FleetReport) -> None:
    stored = json.loads(report.to_json_bytes())
    jsonschema.validate(stored, json.loads(render_schema(FleetReport)))
    assert FleetReport.model_validate_json(report.to_json_bytes()) == report


@pytest.mark.parametrize("indent", [None, 2, 4])
def test_report_is_parsed_in_any_layout(report: FleetReport, indent: int | None) -> None:
    body = report.to_json_bytes()
    assert FleetReport.parse(body) == report
    assert FleetReport.parse(json.dumps(json.loads(body), indent=indent).encode()) == report


@pytest.mark.parametrize(
    ("valid", "corrupt"),
    [(b'"stack":"Lost"', b'"stack":1'), (b"},\n    {", b"}\n    {"), (b"},\n    {", b"},x,\n    {")],
)
def test_report_with_a_corrupt_row_is_rejected(report: FleetReport, valid: bytes, corrupt: bytes) -> None:
    with pytest.raises(InvalidObjectError, match="corrupt"):
        FleetReport.parse(report.to_json_bytes().replace(valid, corrupt, 1))


def test_total_says_that_a_stack_is_nested() -> None:
    report = build_fleet_report([_make_row("Shop"), _make_row("Shop~Child")], now=NOW)
    assert describe_total(report) == "No open findings in 2 stacks (including 1 nested stack)."


def test_total_does_not_call_an_unscanned_stack_clean() -> None:
    report = build_fleet_report([_make_row("Shop", problem="Denied.")], now=NOW)
    assert describe_total(report) == "No open findings, but not everything could be checked."


def test_only_a_policy_that_lost_a_grant_is_partly_undone(timeline: ScanTimeline) -> None:
    grants = [
        {"Effect": "Allow", "Principal": {"AWS": digit * 12}, "Action": "sts:AssumeRole"} for digit in "89"
    ]
    renamed = [grant | {"Sid": f"S{number}"} for number, grant in enumerate(grants)]
    for statements in (grants, renamed, renamed, grants[:1]):
        change = Difference(
            path=("AssumeRolePolicyDocument",), expected={"Statement": []}, live={"Statement": statements}
        )
        timeline.scan(make_finding(Outcome.DRIFTED, "Role", "AWS::IAM::Role", changes=(change,)))
        page = render_status_page(build_fleet_report([build_row(timeline.history)], now=NOW), str)
        assert (b">partly undone: " in page) is (len(statements) == 1)
    assert timeline.history.findings[0].status.is_partly_undone


class TestHtmlPage:
    def test_is_self_contained_and_accessible(self, report: FleetReport) -> None:
        page = ParsedPage(render_status_page(report, "#{}".format).decode())
        assert_strict_csp(page)
        assert_self_contained(page)
        assert_accessible(page)

    def test_hostile_text_is_escaped(self, report: FleetReport) -> None:
        text = render_status_page(report, "#{}".format).decode()
        assert text.count("&lt;img src=x") == 3
        assert "<img" not in text
        assert "\x1b" not in text

    def test_lists_coverage_gaps(self, report: FleetReport) -> None:
        text = render_status_page(report, "#{}".format).decode()
        assert "sandbox, account 444455556666" in text
        assert "the role cannot be assumed" in text
        assert "<b>2</b> without owner" in text

    def test_counts_findings_and_groups_only_identical_ones(self, document: Factory) -> None:
        rows = [
            _build_row_of_scan(
                document(make_critical(), make_drifted(aws=value), ref=StackRef(name, "r", SourceKind.CDKD))
            )
            for name, value in (("A", 60), ("B", 60), ("C", "x" * 50), ("D", "y" * 50))
        ]
        text = render_status_page(build_fleet_report(rows, now=NOW), "#{}".format).decode()
        assert "<b>4</b> critical" in text
        assert re.findall(r"\d times, in [^<]*", text) == [
            "4 times, in 4 stacks of 1 account: A, B, C and 1 more",
            "2 times, in 2 stacks of 1 account: A, B",
        ]
        assert all(f"-&gt; &#34;{letter * 50}&#34;" in text for letter in "xy")
        assert text.count("driftwarden explain") == 1

    def test_counts_what_it_omits(self, report: FleetReport, monkeypatch: pytest.MonkeyPatch) -> None:
        for name, value in (("MAX_ROWS", 2), ("_MAX_FINDINGS", 5), ("_MAX_EXAMPLES", 3)):
            monkeypatch.setattr(fleet_pages, name, value)
        first = report.stacks[0].findings[0]
        for number, variant in enumerate(9 * [first.variant] + ["a", "b", "c"]):
            report.stacks[0].findings.append(
                replace(first, id=str(number), logical_id=str(number), variant=variant)
            )
        text = render_status_page(report, "#{}".format).decode()
        assert re.findall(r"(\d+) more are not shown", text) == ["7", "2"]
        assert "2 more stacks are in the JSON document, 1 of them with findings" in text
