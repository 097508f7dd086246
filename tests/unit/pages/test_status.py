"""What the status page lists, folds and omits."""

import re
from typing import Any

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.model import Outcome
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.findings.model.finding import FindingState
from driftwarden.pages.status import render_status_page
from driftwarden.status.document import FindingRow, FleetReport, StackRow, build_fleet_report
from driftwarden.status.rows import build_row
from tests.support.findings.timelines import Factory, ScanTimeline, make_critical, make_drifted
from tests.support.reports.fleet_reports import NOW, build_row_of_scan, make_finding_row, make_row
from tests.support.reports.html_assertions import (
    ParsedPage,
    assert_accessible,
    assert_self_contained,
    assert_strict_csp,
)
from tests.support.reports.page_rows import get_text, list_rows
from tests.support.reports.views import make_finding

FOLD = '<details class="group"><summary class="more">'


def make_stack(name: str, *findings: FindingRow, **more: Any) -> StackRow:
    row = make_row(name, scanned_at="2026-03-01T09:30:00Z", **more)
    row.findings.extend(findings)
    return row


def render(*rows: StackRow) -> str:
    return render_status_page(build_fleet_report(rows, now=NOW), "#{}".format).decode()


def list_ids(markup: str) -> list[str]:
    return re.findall('<code class="id">(.*?)</code>', markup)


def list_cards(page: str) -> dict[str, str]:
    """Return the markup of each card, by its heading."""
    cards = re.findall('<section class="card group".*?</section>', page, re.DOTALL)
    return {get_text(re.findall("<h2>.*?</h2>", card)[0]): card for card in cards}


def test_links_each_stacks_page_that_is_stored() -> None:
    cards = list_cards(render(make_stack("Shop", page_key="values/shop.html"), make_stack("Blog")))
    assert '<a href="#values/shop.html">See values and respond' in cards["Shop"]
    assert "See values" not in cards["Blog"]


def test_is_self_contained_and_accessible(report: FleetReport) -> None:
    page = ParsedPage(render_status_page(report, "#{}".format).decode())
    assert_strict_csp(page)
    assert_self_contained(page)
    assert_accessible(page)


def test_hostile_text_is_escaped(report: FleetReport) -> None:
    text = render_status_page(report, "#{}".format).decode()
    assert text.count("&lt;img src=x") == 3
    assert "<img" not in text
    assert "\x1b" not in text


def test_lists_coverage_gaps(report: FleetReport) -> None:
    text = render_status_page(report, "#{}".format).decode()
    assert "sandbox, account 444455556666" in text
    assert "the role cannot be assumed" in text
    assert "2 stacks without owner" in text


def test_counts_edits_and_groups_only_identical_ones(document: Factory) -> None:
    rows = [
        build_row_of_scan(
            document(make_critical(), make_drifted(aws=value), ref=StackRef(name, "r", SourceKind.CDKD))
        )
        for name, value in (("A", 60), ("B", 60), ("C", 60), ("D", "x" * 50), ("E", "y" * 50))
    ]
    text = render_status_page(build_fleet_report(rows, now=NOW), "#{}".format).decode()
    assert "5 critical" in get_text(text)
    assert re.findall(r"\d times, in [^<]*", text) == [
        "5 times, in 5 stacks of 1 account: A, B, C and 2 more",
        "3 times, in 3 stacks of 1 account: A, B, C",
    ]
    assert all(f"-&gt; &#34;{letter * 50}&#34;" in text for letter in "xy")
    assert re.findall(r"driftwarden ui (\S+)", get_text(text)) == list_ids(text)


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


def test_newest_edits_of_a_severity_are_first_and_the_others_open_in_place() -> None:
    findings = [make_finding_row(f"M{day}", day=day) for day in range(2, 6)]
    findings += [
        make_finding_row("Low", "low", 9),
        make_finding_row("High", "high"),
        make_finding_row("Changed", changed_at="2026-02-07T00:00:00Z"),
    ]
    shown, folded = render(make_stack("Shop", *findings, report_key="report.html")).split(FOLD)
    assert list_ids(shown) == ["High", "Changed", "M5", "M4"]
    assert folded.startswith("3 more: 2 medium, 1 low</summary>")
    assert list_ids(folded) == ["M3", "M2", "Low"]


@pytest.mark.parametrize("stacks", ["A", "ABC"])
def test_critical_edit_is_never_folded(stacks: str) -> None:
    levels = list(enumerate(2 * ["high"] + 7 * ["critical"]))
    rows = [
        make_stack(name, *(make_finding_row(f"Q{n}", level, id=f"{name}{n}") for n, level in levels))
        for name in stacks
    ]
    shown, folded = render(*rows).split(FOLD)
    assert [row.split()[0] for row in list_rows(shown)] == 7 * len(stacks) * ["CRITICAL"]
    assert folded.startswith("2 more: 2 high</summary>")


def test_stacks_sort_by_severity_and_then_by_their_newest_edit() -> None:
    page = render(
        make_stack("Clean"),
        make_stack("Earlier", make_finding_row("A", day=2)),
        make_stack("Failed", problem="Denied."),
        make_stack("Later", make_finding_row("B", day=3)),
        make_stack("Public", make_finding_row("C", "critical")),
    )
    assert list(list_cards(page)) == ["Public", "Failed", "Later", "Earlier", "Clean"]


def test_times_have_their_full_date() -> None:
    card = list_cards(render(make_stack("Shop", make_finding_row("Queue"))))["Shop"]
    assert re.findall("<time.*?>(.*?)</time>", card) == [
        "Scanned 2026-03-01 09:30 UTC",
        "found 2026-02-01 08:15 UTC",
    ]


@pytest.mark.parametrize(
    ("fields", "rating", "text"),
    [
        ({}, "good", "No drift"),
        ({"problem": "Denied."}, "unknown", "No current scan"),
        ({"incomplete": [{"fault": "iam is unavailable"}]}, "unknown", "Not fully compared"),
        ({"is_excluded": True}, "unknown", "Excluded from scans"),
        ({"filtered_count": 2}, "unknown", "2 open findings left out by the filter"),
        ({"omitted": {"count": 2, "levels": {"high": 2}}}, "high", "2 high. Its account has too many"),
        ({"gap_count": 3}, "partial", "3 not compared"),
    ],
)
def test_only_a_fully_compared_stack_looks_clean(fields: dict[str, Any], rating: str, text: str) -> None:
    card = list_cards(render(make_stack("Shop", **fields)))["Shop"]
    assert f'class="dot {rating}"' in card
    assert text in card
    assert ("No drift" in card) is (not fields)


def test_total_of_zero_says_that_a_scan_failed() -> None:
    text = get_text(render(make_stack("Shop", problem="Denied.")))
    assert "Open edits 0 found, but not everything could be checked" in text


def test_accepted_edit_is_folded_and_not_called_no_drift() -> None:
    row = make_stack("Shop")
    row.suppressed.append(make_finding_row("Queue", state=FindingState.ACCEPTED, suppression="accepted"))
    header, folded = list_cards(render(row))["Shop"].split(FOLD)
    assert "No open edits" in header
    assert folded.startswith("1 accepted or ignored")
    assert list_ids(folded) == ["Queue"]


def test_edit_in_two_stacks_is_listed_under_each() -> None:
    page = render(*(make_stack(name, make_finding_row("Queue", id=name)) for name in "AB"))
    assert {name: list_ids(card) for name, card in list_cards(page).items()} == {"A": ["A"], "B": ["B"]}


def test_edit_in_three_stacks_is_one_row_below_the_worse_edits() -> None:
    rows = [make_stack(name, make_finding_row("Queue", id=name)) for name in "ABC"]
    cards = list_cards(render(*rows, make_stack("D", make_finding_row("Own", "high"))))
    assert [(name, list_ids(card)) for name, card in cards.items()] == [
        ("D", ["Own"]),
        ("The same edit in several stacks", ["A", "B", "C"]),
        ("A", []),
        ("B", []),
        ("C", []),
    ]
    assert "1 edit shared with other stacks" in cards["A"]
    assert 'class="dot medium"' in cards["A"]


class TestLimits:
    @pytest.fixture(autouse=True)
    def _lower_limits(self, monkeypatch: pytest.MonkeyPatch) -> None:
        for name, value in (("MAX_ROWS", 1), ("_MAX_FINDINGS", 5), ("_MAX_EXAMPLES", 2)):
            monkeypatch.setattr(f"driftwarden.pages.status.{name}", value)

    def test_large_fleet_displaces_no_edit_of_another_fleet_or_severity(self) -> None:
        large = [make_finding_row(f"L{day}", day=day) for day in range(1, 6)]
        small = [make_finding_row(f"S{day}", day=day) for day in range(1, 6)]
        page = render(
            make_stack("Large", *large, make_finding_row("Public", "critical", 3), fleet="large"),
            make_stack("Small", *small, fleet="small"),
        )
        assert list_ids(page) == ["Public", "L5", "L1", "S5", "S4", "S3", "S2", "S1"]
        assert re.findall(r"(\d+) more are not shown", page) == ["3"]
        assert "Open edits 11 in 2 of 2 stacks" in get_text(page)

    def test_shared_edit_counts_what_it_omits_and_every_stack_stays(self) -> None:
        page = render(
            *(make_stack(f"S{day}", make_finding_row("Queue", day=day, id=str(day))) for day in range(1, 8))
        )
        assert list_ids(page) == ["7", "2", "1"]
        assert "7 times, in 7 stacks" in page
        assert re.findall(r"(\d+) more are not shown", page) == ["4"]
        assert len(list_cards(page)) == 8
