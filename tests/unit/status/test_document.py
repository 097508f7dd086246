"""Content and ordering of the fleet report."""

import json

import jsonschema
import pytest

from driftwarden.core.severity import SeverityLevel
from driftwarden.core.versioned import InvalidObjectError
from driftwarden.status.document import FleetReport, build_fleet_report
from driftwarden.status.edits import describe_total
from driftwarden.status.rows import build_row
from scripts.generate.json_schemas import render_schema
from tests.support.findings.timelines import (
    HOUR,
    START,
    Factory,
    ScanTimeline,
    make_clean,
    make_drifted,
    make_unread,
)
from tests.support.reports.fleet_reports import NOW, build_row_of_scan, make_row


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
    row = build_row_of_scan(document(make_clean(), make_unread("Db"), finished=START))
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
    report = build_fleet_report([make_row("Shop"), make_row("Shop~Child")], now=NOW)
    assert describe_total(report) == "No open findings in 2 stacks (including 1 nested stack)."


def test_total_does_not_call_an_unscanned_stack_clean() -> None:
    report = build_fleet_report([make_row("Shop", problem="Denied.")], now=NOW)
    assert describe_total(report) == "No open findings, but not everything could be checked."
