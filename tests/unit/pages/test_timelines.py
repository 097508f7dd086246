"""Which events share a row of the history page, and what the row says."""

import re
from typing import Any

import pytest

from driftwarden.remediation.model.status import RevertStatus
from tests.support.findings.events import add_event, render_history
from tests.support.reports.memory_bucket import MemoryBucket
from tests.support.reports.page_rows import list_rows
from tests.support.tables import table

EVENTS: dict[str, dict[str, Any]] = {
    "opened": {"actor": "bob"},
    "changed": {"actor": "eve"},
    "attributed": {"actor": "kim"},
    "accepted": {"actor": "ada", "reason": "hotfix"},
    "ended": {"reason": "it matches again"},
    "undone": {"event": "ended", "actor": "sam", "reason": "it matches again"},
    "undoer": {"event": "attributed", "actor": "sam", "reason": "it matches again"},
    "restored": {"event": "ended", "is_end_by_revert": True},
    "requested": {"plan_id": "a", "mark": "REOPENS ACCESS", "expires": "2026-04-01T00:00:00Z"},
    "overdue": {"event": "requested", "plan_id": "a", "expires": "2026-03-31T00:00:00Z"},
    "approved": {"plan_id": "a", "mark": "REOPENS ACCESS"},
    "rejected": {"plan_id": "a", "mark": "REOPENS ACCESS"},
    "failed": {"plan_id": "a", "actor": "ann", "reason": "failed"},
    "reverted": {"plan_id": "a", "actor": "ann"},
    "unconfirmed": {"event": "reverted", "plan_id": "a", "actor": "ann", "reason": "appliedNotConfirmed"},
}
BOB = "Made by bob"
ANN = "Revert requested by ann (verified) reverted"
EVE = "Made by eve Another value was set by bob"
SAM = "Ended by sam ended"


def render(names: str, days_apart: int = 1) -> str:
    bucket = MemoryBucket()
    for number, name in enumerate(names.split()):
        fields: dict[str, Any] = {"event": name, **EVENTS[name]}
        add_event(bucket, days=20 - number * days_apart, **fields)
    return render_history(bucket)


def summarize(page: str) -> list[tuple[str, int]]:
    """Return what each closed row says after its stack, and the number of its steps."""
    return [
        (row.split("eu-west-1) ")[1].split(" 2026-")[0], len(re.findall(r"(?<!until) 2026-", row)) - 1)
        for row in list_rows(page)
    ]


@table(
    "names, rows",
    {
        "changed": ("opened changed", [(f"{EVE} open", 2)]),
        "changed twice": ("opened changed changed", [(f"{EVE} open", 3)]),
        "changed and undone": ("opened changed undone", [(f"{BOB} Another value was set by eve {SAM}", 3)]),
        "accepted value returns": (
            "opened accepted changed accepted",
            [("Another value was set by bob Another value was set by eve Accepted by ada accepted", 4)],
        ),
        "late author": ("opened attributed", [("Made by kim open", 2)]),
        "accepted": ("opened accepted", [(f"{BOB} Accepted by ada accepted", 2)]),
        "acceptance expired": ("opened accepted opened", [(f"{BOB} open", 3)]),
        "made again": ("opened undone opened", [(f"{BOB} open", 1), (f"{BOB} {SAM}", 2)]),
        "late author of the end": ("opened ended undoer", [(f"{BOB} {SAM}", 3)]),
        "older start": ("ended", [("Ended: it matches again ended", 1)]),
        "requested": ("opened requested", [(f"{BOB} open, revert requested", 2)]),
        "request without an outcome": ("opened overdue", [(f"{BOB} open", 2)]),
        "rejected": (
            "opened requested rejected",
            [(f"{BOB} Revert rejected by an unknown author open, revert rejected", 3)],
        ),
        "marked": ("approved", [("Its revert was approved with the warning REOPENS ACCESS open", 1)]),
        "reverted": ("opened requested reverted restored", [(f"{BOB} {ANN}", 4)]),
        "scan before the outcome": ("opened requested ended reverted", [(f"{BOB} {ANN}", 4)]),
        "scan after the outcome": ("opened reverted ended", [(f"{BOB} {ANN}", 3)]),
        "failed, then undone": ("opened failed undone", [(f"{BOB} {SAM}", 3)]),
        "failed": ("opened requested failed changed", [(f"{EVE} open, revert failed", 4)]),
        "changed after a rejection": ("requested rejected changed", [("Made by eve open", 3)]),
        "changed before a rejection": ("requested changed rejected", [("Made by eve open", 3)]),
        "requested again": ("opened requested rejected requested", [(f"{BOB} open, revert requested", 4)]),
        "unconfirmed": ("opened unconfirmed", [(f"{BOB} open", 2)]),
        "confirmed later": ("opened unconfirmed restored", [(f"{BOB} {ANN}", 3)]),
        "ineffective, then undone": ("opened unconfirmed undone", [(f"{BOB} {SAM}", 3)]),
        "write of an earlier value": (
            "unconfirmed changed restored",
            [("Made by eve reverted", 3)],
        ),
        "late outcome": ("requested undone opened failed", [(SAM, 3), (f"{BOB} open", 1)]),
        "late outcome of an older request": ("undone opened failed", [(SAM, 2), (f"{BOB} open", 1)]),
        "only the gate saw it return": ("undone requested reverted", [(ANN, 2), (SAM, 1)]),
    },
)
def test_each_edit_is_one_row_with_all_its_events(names: str, rows: list[tuple[str, int]]) -> None:
    assert summarize(render(names)) == rows


def test_edit_that_returns_in_the_second_of_its_revert_is_open() -> None:
    page = render("opened requested reverted restored opened", days_apart=0)
    assert summarize(page) == [(f"{BOB} open", 1), (f"{BOB} {ANN}", 4)]


def test_ended_edit_keeps_its_acceptance() -> None:
    (row,) = list_rows(render("opened accepted ended"))
    assert 'accepted 2026-03-12 12:00 UTC by ada (self-reported) : "hotfix"' in row


def test_findings_of_one_edit_share_a_row_until_their_states_differ() -> None:
    bucket = MemoryBucket()
    for path in "ABC":
        add_event(bucket, days=3, finding_id=path, path=path)
    add_event(bucket, "rejected", 2, finding_id="A", path="A")
    (row,) = list_rows(render_history(bucket))
    assert "3 findings" in row
    assert "rejected 2026-03-29 12:00 UTC by an unknown author only A" in row
    add_event(bucket, "ended", 1, finding_id="C", path="C")
    assert summarize(render_history(bucket)) == [("ended", 2), ("open", 2)]


@pytest.mark.parametrize(("request_id", "row_count"), [("e1", 1), ("", 2)])
def test_findings_of_one_request_share_a_row_with_the_worst_title(request_id: str, row_count: int) -> None:
    bucket = MemoryBucket()
    add_event(bucket, actor="bob", request_id=request_id)
    worst: dict[str, Any] = {
        "finding_id": "B",
        "path": "Policy",
        "severity": "critical",
        "title": "it is public",
    }
    add_event(bucket, actor="bob", request_id=request_id, **worst)
    rows = list_rows(render_history(bucket))
    assert len(rows) == row_count
    assert rows[0].startswith("CRITICAL it is public")
    assert "only" not in rows[0]


def test_whoever_narrowed_an_exposure_is_not_said_to_have_made_it() -> None:
    bucket = MemoryBucket()
    add_event(bucket, days=4, actor="ann")
    add_event(bucket, "changed", 3, severity="critical", title="it is public", actor="mal")
    add_event(bucket, "changed", 2, severity="high", actor="sam")
    add_event(bucket, "ended", 1)
    assert summarize(render_history(bucket))[0][0].startswith("Made by mal Another value was set by ann")


@pytest.mark.parametrize(
    ("severity", "author"), [("medium", "Made by ann"), ("high", "Another value was set by ann")]
)
def test_ignored_value_does_not_get_the_author_of_the_value_before_it(severity: str, author: str) -> None:
    bucket = MemoryBucket()
    add_event(bucket, days=2, actor="ann")
    add_event(bucket, "ignored", 1, severity=severity, actor="an unknown author")
    assert summarize(render_history(bucket)) == [(f"{author} Ignored by a rule ignored", 2)]


def test_findings_that_different_plans_reverted_have_a_row_each() -> None:
    bucket = MemoryBucket()
    for path in "AB":
        add_event(bucket, days=2, finding_id=path, path=path)
        add_event(bucket, "reverted", 1, finding_id=path, path=path, plan_id=path)
    assert len(list_rows(render_history(bucket))) == 2


def test_ended_edit_has_its_highest_severity() -> None:
    bucket = MemoryBucket()
    add_event(bucket, days=3, severity="critical", title="it is public")
    add_event(bucket, "changed", 2)
    (row,) = list_rows(render_history(bucket))
    assert row.startswith("MEDIUM DelaySeconds drifted")
    assert "critical at that time: it is public" in row
    add_event(bucket, "ended", 1)
    assert list_rows(render_history(bucket))[0].startswith("Was critical it is public")


def test_edit_that_is_older_than_the_page_says_when_it_was_found() -> None:
    bucket = MemoryBucket()
    add_event(bucket, "accepted", first_seen="2025-05-06T07:08:09Z")
    assert "found by a scan 2025-05-06 07:08 UTC" in list_rows(render_history(bucket))[0]


@pytest.mark.parametrize("code", [*sorted(set(RevertStatus) - {"reverted"}), "partiallyReverted", "stopped"])
def test_outcome_is_shown_in_words(code: str) -> None:
    bucket = MemoryBucket()
    add_event(bucket, "failed", reason=code)
    label = "out of date" if code == "changedSincePlanned" else "failed"
    assert re.search(
        rf"revert {label} \S+ \S+ UTC (the|a) [a-z, ]+ DelaySeconds", list_rows(render_history(bucket))[0]
    )


def test_request_that_was_stopped_before_its_approval_is_not_shown_as_failed() -> None:
    bucket = MemoryBucket()
    add_event(bucket, "opened", 2)
    add_event(bucket, "expired", 1, plan_id="a", reason="stoppedBeforeApproval")
    (row,) = list_rows(render_history(bucket))
    assert re.search(r"revert stopped \S+ \S+ UTC the request was stopped before it was approved", row)
    assert "failed" not in row


@table(
    "event, fields, link",
    {
        "report": ("opened", {"report_key": "pages/111122223333/eu-west-1/cfn.Shop/x"}, ["Report"]),
        "another stack's report": ("opened", {"report_key": "pages/111122223333/eu-west-1/cfn.Shop2/x"}, []),
        "audit record": ("rejected", {"audit_key": "outcomes/x"}, ["Audit record"]),
        "a scanner's audit record": ("ended", {"audit_key": "outcomes/x"}, []),
    },
)
def test_links(event: str, fields: dict[str, Any], link: list[str]) -> None:
    bucket = MemoryBucket()
    add_event(bucket, event, **fields)
    assert re.findall('%2Fx">(.*?)</a>', render_history(bucket)) == link


def test_failed_scan_is_listed_below_the_edits_without_a_severity() -> None:
    bucket = MemoryBucket()
    add_event(bucket, days=1)
    add_event(bucket, finding_id="B", logical_id="(scan failure)", title="the scan failed", severity="high")
    assert list_rows(render_history(bucket))[1].startswith("the scan failed Shop (111122223333")


def test_end_of_an_acceptance_is_not_called_found() -> None:
    (row,) = list_rows(render("opened accepted opened"))
    assert (row.count("found"), row.count("no longer suppresses it")) == (1, 1)


def test_end_whose_value_may_be_live_keeps_its_severity() -> None:
    bucket = MemoryBucket()
    add_event(bucket, "ended", remains_live=True)
    assert list_rows(render_history(bucket))[0].startswith("MEDIUM, not fixed")


def test_author_of_an_edit_is_not_said_to_have_withdrawn_its_acceptance() -> None:
    (row,) = list_rows(render("opened accepted opened"))
    assert "reopened 2026-03-13 12:00 UTC the edit was made by bob" in row


def test_late_author_of_an_end_is_not_said_to_have_made_the_edit() -> None:
    (row,) = list_rows(render("opened ended undoer"))
    assert "UTC ended by sam" in row


def test_reverted_edit_names_the_approver_of_the_revert_that_ended_it() -> None:
    bucket = MemoryBucket()
    add_event(bucket, "approved", 3, plan_id="a", actor="kim")
    add_event(bucket, "approved", 2, plan_id="b", actor="eve")
    add_event(bucket, "reverted", 1, plan_id="a", actor="ann")
    summary = "Revert requested by ann (verified) Revert approved by kim (verified) reverted"
    assert summarize(render_history(bucket)) == [(summary, 3)]
