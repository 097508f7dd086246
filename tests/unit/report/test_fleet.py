"""Content, ordering and HTML rendering of the fleet report."""

from __future__ import annotations

import json
from datetime import timedelta

import jsonschema
import pytest

from driftwarden.errors import StateUnreadable
from driftwarden.fleet import page as fleet_pages
from driftwarden.fleet.page import fleet_page
from driftwarden.fleet.report import (
    FleetReport,
    StackRow,
    Unread,
    Unwatched,
    fleet_report,
    row_of,
    row_of_report,
    row_without_scan,
    schema_text,
)
from driftwarden.model import Level, StackId, StackRef
from tests.unit.report.pages import (
    Page,
    allows_its_own_script_alone,
    asks_nothing_of_others,
    names_its_fields_and_cells,
)
from tests.unit.report.stories import HOUR, START, Make, Story, clean, critical, drifted, unread

NOW = START + timedelta(days=1)
EVIL = "x\x1b[31m</script><img src=x onerror=alert(1)>"


def _row(stack: str, level: Level | None = None, **more: object) -> StackRow:
    levels = {level: 1} if level else {}
    return StackRow.model_validate(
        {"account": "1", "region": "r", "stack": stack, "level": level, "levels": levels, **more}
    )


@pytest.fixture
def report(story: Story, document: Make, crash_document: Make) -> FleetReport:
    """Build a report with drifted, clean, failed and unscanned stacks, plus discovery gaps."""
    story.scan(drifted(), critical())
    last = document(drifted(), critical(), clean(), finished=story.now)
    failed = crash_document(StateUnreadable(f"{EVIL} is no state"), ref=StackRef("Broken", "us-east-1"))
    return fleet_report(
        [
            row_of_report(failed, now=NOW, owner=EVIL),
            _row("Fine", resources=3, checked=3, scannedAt="2026-03-01T00:00:00Z"),
            row_of(story.history, last, now=NOW, owner="team-shop"),
            row_without_scan(StackId("2", "eu-west-1", "Lost"), "the role cannot be assumed"),
        ],
        now=NOW,
        unread=[Unread(place="fleet shops", reason=EVIL)],
        unwatched=[Unwatched(kind="account", account="444455556666", name="sandbox")],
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
        Level.CRITICAL,
        {"critical": 1, "medium": 1},
        "team-shop",
    )
    assert shop.oldest_finding == "2026-03-01T01:00:00Z"
    assert (shop.checked, shop.resources, shop.exit_status) == (3, 3, 1)


def test_incomplete_scan_is_not_good(document: Make) -> None:
    row = row_of_report(document(clean(), unread("Db"), finished=START), now=NOW)
    assert (row.level, row.exit_status, row.checked, row.resources) == (Level.HIGH, 2, 1, 2)


def test_oldest_finding_time_survives_changes(story: Story) -> None:
    story.scan(drifted())
    story.scan(drifted(aws=90), after=5 * HOUR)
    assert row_of(story.history, None, now=NOW).oldest_finding == "2026-03-01T01:00:00Z"


def test_report_matches_schema(report: FleetReport) -> None:
    stored = json.loads(report.json_bytes())
    jsonschema.validate(stored, json.loads(schema_text()))
    assert FleetReport.model_validate_json(report.json_bytes()) == report


class TestThePage:
    def test_is_self_contained_and_accessible(self, report: FleetReport) -> None:
        page = Page(fleet_page(report).decode())
        allows_its_own_script_alone(page)
        asks_nothing_of_others(page)
        names_its_fields_and_cells(page)

    def test_hostile_text_is_escaped(self, report: FleetReport) -> None:
        text = fleet_page(report).decode()
        assert text.count("&lt;img src=x") == 3
        assert "<img" not in text
        assert "\x1b" not in text

    def test_lists_coverage_gaps(self, report: FleetReport) -> None:
        text = fleet_page(report).decode()
        assert "account <b>sandbox</b>" in text
        assert "the role cannot be assumed" in text
        assert "<b>2</b> without owner" in text

    def test_counts_omitted_stacks(self, report: FleetReport, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setattr(fleet_pages, "MOST_SHOWN", 2)
        assert (
            "2 more stacks are in the JSON document, 1 of them with findings" in fleet_page(report).decode()
        )
