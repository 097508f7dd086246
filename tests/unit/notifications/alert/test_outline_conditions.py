"""Each condition that chooses an alert's kind, headline, lists, notes and commands."""

from dataclasses import replace
from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.core.advice import DEFAULT_DEPLOYMENT
from driftwarden.core.errors import PublishError
from driftwarden.core.stacks import StackId
from driftwarden.core.summary import Summary
from driftwarden.findings.model.author import Author, AuthorState, Writer
from driftwarden.findings.model.facts import Facts
from driftwarden.findings.model.finding import SUPPRESSED_STATES, FindingState, TrackedFinding
from driftwarden.findings.model.parts import Attribution, Grants
from driftwarden.findings.model.sent import SentAlert
from driftwarden.findings.notices.rules import RuleFileFacts
from driftwarden.notifications.alert.build import build_alert_document
from driftwarden.notifications.alert.model import AlertDocument
from driftwarden.notifications.model.cause import Cause
from driftwarden.notifications.model.finding_change import FindingChanges
from driftwarden.notifications.model.message import Message
from driftwarden.notifications.model.sender import Sender, StoredReport
from driftwarden.notifications.model.update import Route, Update
from driftwarden.reports.document import Notice, ScanFailure, ScanReport
from tests.support.findings.scans import (
    DEPLOYING,
    FAILED,
    ONLY_QUEUE,
    make_queue,
    make_scan,
    make_unread_queue,
)
from tests.support.notifications.alerts import STATUS_PAGE
from tests.support.notifications.builders import (
    CRITICAL,
    DESTROYED,
    DRIFT,
    HIGH,
    LOW,
    NOTICE,
    NOW,
    TAG,
    A,
    B,
    make_finding,
    make_history,
    make_problem,
    make_update,
)

CLEAN = make_scan(make_queue())
OPEN = make_finding(HIGH, summary=Summary("it is open"))
UNKNOWN = replace(OPEN, state=FindingState.UNKNOWN)
RESOLVED = replace(OPEN, state=FindingState.RESOLVED)
ACCEPTED = replace(OPEN, state=FindingState.ACCEPTED)
NEW = make_update()
ENDED = make_update("ended", DRIFT._replace(kind="ended", is_all_clear=True))
ACCEPTANCE = make_update("ended", DRIFT._replace(kind="accepted", closed_state=FindingState.ACCEPTED))
FLEET = Cause(HIGH, "fleet", "a region is denied")
PROBLEM = make_update(cause=FLEET, stack=None, item=make_problem())
STACK_NOTICE = make_update("notice", Cause(HIGH, "notice", "coverageLost"), item=NOTICE)


def make_other(level: Any = HIGH, **fields: Any) -> TrackedFinding:
    return make_finding(level, key="other", logical_id="Other", **fields)


def build(
    updates: list[Update],
    findings: list[TrackedFinding] | None = None,
    scan: ScanReport = CLEAN,
    sender: Facts | None = None,
    **message: Any,
) -> AlertDocument:
    """Describe a message. Each stack has the same findings, and None makes its history unreadable."""
    suppressed = [finding for finding in findings or () if finding.state in SUPPRESSED_STATES]
    history = make_history(*findings or (), suppressed=suppressed, updated_at=NOW, scan_id="scan")

    def load_history(_: StackId) -> Mock:
        if findings is None:
            raise PublishError("Denied.")
        return Mock(spec=["content"], content=history)

    context = Sender(
        clients=Mock(),
        topics={Route.ALERTS: f"arn:aws:sns:us-east-1:{message.pop('account', A.account)}:alerts"},
        owner_prefix="",
        deployment=DEFAULT_DEPLOYMENT,
        redactor=Mock(),
        name="all",
        load_history=load_history,
        load_report=lambda _: StoredReport(scan, None),
        status_page=STATUS_PAGE,
    )
    fields: dict[str, Any] = {
        "route": Route.ALERTS,
        "owner": "",
        "grouping": "",
        "updates": updates,
        **message,
    }
    return build_alert_document(Message(**fields), sender or history, context)


def list_labels(alert: AlertDocument) -> list[str]:
    return [step.partition(":")[0].rstrip(".") for step in alert.next_steps]


@pytest.mark.parametrize(
    ("update", "findings", "kind", "change", "headline", "list_names"),
    [
        (NEW, [OPEN], "drift", "new", "it is open (Queue)", ["findings"]),
        (make_update("raised"), [OPEN], "drift", "changed", "more severe: it is open (Queue)", ["findings"]),
        (
            make_update("unchanged"),
            [OPEN],
            "drift",
            "persisting",
            "still open: it is open (Queue)",
            ["findings"],
        ),
        (
            make_update("unchanged"),
            [UNKNOWN],
            "incomplete",
            "persisting",
            "still open: it is open (Queue)",
            ["unverified"],
        ),
        (NEW, [UNKNOWN], "drift", "new", "it is open (Queue)", ["unverified"]),
        (
            NEW,
            [make_finding(HIGH, summary=Summary("it is open"), was_suppressed=True)],
            "drift",
            "new",
            "open again: it is open (Queue)",
            ["findings"],
        ),
        (NEW, None, "drift", "new", "Queue Policy", ["findings"]),
        (ENDED, [RESOLVED], "resolved", "resolved", "resolved, was: it is open (Queue)", ["closed"]),
        (
            ENDED,
            [RESOLVED, make_other(CRITICAL)],
            "resolved",
            "resolved",
            "1 critical edit still open; resolved, was: it is open (Queue)",
            ["findings", "closed"],
        ),
        (
            ACCEPTANCE,
            [ACCEPTED],
            "accepted",
            "accepted",
            "it is open (Queue)",
            ["accepted", "closed"],
        ),
        (NEW, [OPEN, make_other()], "drift", "new", "it is open (Queue)", ["findings"]),
        (
            NEW,
            [OPEN, make_other(CRITICAL, state=FindingState.UNKNOWN)],
            "drift",
            "new",
            "it is open (Queue); 1 critical open",
            ["findings", "unverified"],
        ),
        (STACK_NOTICE, [], "notice", "new", "1 to review", ["notices"]),
        (
            replace(STACK_NOTICE, cause=Cause(HIGH, "notice", "stackFailed")),
            [],
            "notice",
            "new",
            "a stack operation failed",
            ["notices"],
        ),
        (STACK_NOTICE, None, "notice", "new", "Reduced coverage notice", ["notices"]),
        (PROBLEM, [], "fleet", "new", "a region is denied", ["problems"]),
        (
            replace(
                PROBLEM,
                change="ended",
                cause=FLEET._replace(kind="ended", is_cleared_problem=True, is_all_clear=True),
                item=make_problem(ended_at=NOW),
            ),
            [],
            "resolved",
            "resolved",
            "resolved: a region is denied",
            ["problems"],
        ),
    ],
)
def test_alert_with_one_update(
    update: Update, findings: Any, kind: str, change: str, headline: str, list_names: list[str]
) -> None:
    alert = build([update], findings)
    assert (alert.kind, alert.change, alert.headline) == (kind, change, headline)
    names = ("findings", "unverified", "accepted", "transient", "closed", "problems", "notices")
    assert [name for name in names if getattr(alert, name)] == list_names
    assert not alert.omitted


@pytest.mark.parametrize(
    ("update", "findings", "scan", "status"),
    [
        (ENDED, [RESOLVED, make_other()], CLEAN, 0),
        (ENDED, [RESOLVED, make_other(state=FindingState.UNKNOWN)], CLEAN, 2),
        (ENDED, [RESOLVED, make_other()], make_scan(make_queue(), **ONLY_QUEUE), 1),
        (ENDED, [RESOLVED, make_other(is_drift=False)], make_scan(make_queue(), **ONLY_QUEUE), 0),
        (ENDED, [RESOLVED, make_other(type="")], make_scan(make_queue(), **ONLY_QUEUE), 2),
        (PROBLEM, [], CLEAN, 2),
        (replace(PROBLEM, item=make_problem(is_lost_watch=True)), [], CLEAN, 1),
        (replace(PROBLEM, item=make_problem(kind="undelivered")), [], CLEAN, 0),
    ],
)
def test_exit_status_counts_what_the_scan_did_not_check(
    update: Update, findings: list[TrackedFinding], scan: ScanReport, status: int
) -> None:
    alert = build([update], findings, scan)
    assert alert.exit_status == status
    assert (alert.kind == "resolved") is (update is ENDED and not status)


def fail(error_class: str, message: str, **fields: Any) -> dict[str, Any]:
    return {"error": ScanFailure.model_validate({"class": error_class, "message": message, **fields})}


@pytest.mark.parametrize(
    ("fields", "level", "kind", "headline"),
    [
        (fail("Error", "Broken."), HIGH, "failed", "the scan failed"),
        (
            fail("Error", "No policy.", isDenied=True),
            HIGH,
            "failed",
            "the scan failed (access was denied)",
        ),
        (
            fail("TimeoutError", "No policy.", isDenied=True),
            HIGH,
            "failed",
            "the scan failed (it timed out)",
        ),
        ({"destroyed": True}, HIGH, "destroyed", "no longer exists"),
        ({"destroyed": True, **FAILED}, CRITICAL, "destroyed", "no longer exists, with a critical finding"),
    ],
)
def test_stack_that_was_not_scanned(fields: dict[str, Any], level: Any, kind: str, headline: str) -> None:
    alert = build([make_update(cause=DRIFT._replace(level=level))], [OPEN], make_scan(**fields))
    assert (alert.kind, alert.headline, alert.leading_finding) == (kind, headline, "")
    assert ("Scan again" in list_labels(alert)) is (kind == "failed")


@pytest.mark.parametrize(
    ("updates", "grouping", "headline"),
    [
        ([NEW, replace(NEW, stack=B)], "cause", "it is open in 2 stacks of 1 account"),
        (
            [NEW, replace(PROBLEM, cause=FLEET._replace(level=LOW))],
            "",
            "it is open; 2 items in 1 stack",
        ),
        ([NEW, make_update(cause=TAG, stack=B)], "inventory", "it is open; 2 findings in 2 stacks"),
        (
            [PROBLEM, replace(PROBLEM, cause=FLEET._replace(level=LOW))],
            "",
            "a region is denied; 2 items",
        ),
        ([ACCEPTANCE], "cause", "Queue Policy accepted in 1 stack of 1 account"),
        ([make_update("transient")], "cause", "short-lived: it is open in 1 stack of 1 account"),
        ([replace(STACK_NOTICE, stack=None)], "", "Less is compared"),
        ([STACK_NOTICE], "cause", "Reduced coverage notice in 1 stack of 1 account"),
        (
            [make_update(cause=DESTROYED, stack=stack) for stack in (A, B)],
            "deleted",
            "2 stacks were deleted: A, B",
        ),
    ],
)
def test_headline_of_a_group(updates: list[Update], grouping: str, headline: str) -> None:
    assert build(updates, [OPEN], grouping=grouping).headline == headline


@pytest.mark.parametrize(("change", "counts"), [("new", ", 1 more"), ("changed", ", 1 changed again")])
def test_other_updates_are_counted(change: Any, counts: str) -> None:
    other = make_update(change, TAG, id="other")
    alert = build([other, NEW], [OPEN, make_other(LOW)])
    assert alert.headline == f"it is open (Queue){counts}"


@pytest.mark.parametrize(
    ("updates", "message", "first_line", "line_count"),
    [
        ([NEW], {}, "", 0),
        ([NEW], {"grouping": "cause"}, "", 0),
        ([NEW], {"grouping": "inventory"}, "Driftwarden now watches", 3),
        ([PROBLEM], {"grouping": "inventory"}, "Driftwarden now watches", 1),
        ([NEW], {"grouping": "overflow"}, f"Account {A.account} has more than", 1),
        ([PROBLEM], {"grouping": "overflow"}, "", 0),
        ([NEW], {"grouping": "reminder"}, "Reminder. Still open: 1 finding (1 high).", 1),
    ],
)
def test_introduction(
    updates: list[Update], message: dict[str, Any], first_line: str, line_count: int
) -> None:
    lines = build(updates, [OPEN], **message).introduction
    assert len(lines) == line_count
    assert "".join(lines).startswith(first_line)


@pytest.mark.parametrize(
    ("update", "findings", "scan", "notes"),
    [
        (NEW, [OPEN], CLEAN, []),
        (NEW, [OPEN, make_other(LOW)], CLEAN, ["Other open edits in this stack: 1 low."]),
        (
            NEW,
            [OPEN, make_other(LOW, state=FindingState.ACCEPTED)],
            CLEAN,
            ["Suppressed findings: 1 low."],
        ),
        (NEW, [OPEN], make_scan(make_unread_queue()), ["Resources that were not fully compared: 1."]),
        (NEW, [OPEN], make_scan(make_queue(), **DEPLOYING), ["A stack update was running during the scan."]),
        (NEW, [OPEN], make_scan(make_queue(), **ONLY_QUEUE, warnings=["Slow."]), []),
        (ENDED, [RESOLVED], CLEAN, []),
        (
            ENDED,
            [RESOLVED],
            make_scan(make_queue(), **ONLY_QUEUE),
            ["The rest of the stack was not scanned."],
        ),
        (STACK_NOTICE, [], make_scan(make_queue(), warnings=["Slow."]), ["Note: Slow."]),
        (
            NEW,
            [OPEN],
            make_scan(destroyed=True),
            ["The stack was deleted. Retained resources may still have drift."],
        ),
    ],
)
def test_notes(update: Update, findings: list[TrackedFinding], scan: ScanReport, notes: list[str]) -> None:
    assert build([update], findings, scan).notes == notes


@pytest.mark.parametrize("grouping", ["", "cause"])
def test_digest_note_names_only_the_changes_that_go_to_the_digest(grouping: str) -> None:
    routine = make_update(cause=TAG, id="other", new_automated_roles=("role Tuner",))
    critical = make_update(cause=DRIFT._replace(level=CRITICAL))
    alert = build([critical, routine], [make_finding(CRITICAL), make_other(LOW)], grouping=grouping)
    (note,) = alert.notes
    assert note == "If role Tuner repeats the same low change, that goes to the daily digest."


@pytest.mark.parametrize(
    ("path", "has_note"),
    [
        ("", False),
        ('SecurityGroupIngress."tcp 22 192.0.2.1/32"', False),
        ("Tags.Cost", True),
        ("VpcId", True),
    ],
)
def test_digest_is_not_promised_if_the_next_edit_is_another_finding(path: str, *, has_note: bool) -> None:
    changes = FindingChanges(
        resource_type="AWS::EC2::SecurityGroup", path=path, items=(), last_alert=SentAlert(revision=0, at=NOW)
    )
    update = make_update(new_automated_roles=("role Janitor",), finding_changes=changes)
    assert bool(build([update], [OPEN]).notes) is has_note


def test_other_open_findings_of_one_edit_count_once() -> None:
    settings = [replace(make_other(), key=name, path=name) for name in "ABCD"]
    alert = build([make_update(cause=TAG)], [make_finding(LOW), *settings])
    assert alert.subject.endswith("; 1 high open")
    assert alert.notes == ["Other open edits in this stack: 1 high."]


UI = "Details"
OVERVIEW = ["All open findings", f"Run these commands in account {A.account}"]


@pytest.mark.parametrize(
    ("update", "findings", "grouping", "labels"),
    [
        (NEW, [UNKNOWN], "", [UI]),
        (NEW, [OPEN], "inventory", [UI, *OVERVIEW]),
        (NEW, None, "", OVERVIEW),
        (make_update("transient"), [OPEN], "cause", OVERVIEW),
        (PROBLEM, [], "", ["Check the Driftwarden deployment", *OVERVIEW]),
        (ENDED, [RESOLVED], "", ["Status"]),
        (STACK_NOTICE, [], "", ["Status"]),
        (ACCEPTANCE, [ACCEPTED], "", ["Status", "Withdraw the acceptance", UI]),
    ],
)
def test_commands(update: Update, findings: Any, grouping: str, labels: list[str]) -> None:
    assert list_labels(build([update], findings, grouping=grouping)) == labels


@pytest.mark.parametrize(
    ("state", "verb"), [(FindingState.ACCEPTED, "accept"), (FindingState.IGNORED, "ignore")]
)
def test_suppression_is_withdrawn_by_its_own_command(state: FindingState, verb: str) -> None:
    status, withdraw, _ui = build([ACCEPTANCE], [replace(OPEN, state=state)]).next_steps
    assert status.endswith("--all")
    assert withdraw.startswith("Withdraw the ")
    assert f": driftwarden {verb} " in withdraw


@pytest.mark.parametrize(
    ("level", "path", "grouping", "is_offered"),
    [
        (LOW, "Tags.Team", "cause", True),
        (HIGH, "Tags.Team", "cause", False),
        (LOW, "Policy", "cause", False),
        (LOW, "Tags.Team", "", False),
    ],
)
def test_only_a_harmless_tag_of_a_group_is_offered_to_be_ignored_everywhere(
    level: Any, path: str, grouping: str, is_offered: bool
) -> None:
    alert = build([NEW], [make_finding(level, path=path)], grouping=grouping)
    assert ("Ignore this tag everywhere" in list_labels(alert)) is is_offered


def test_tag_that_an_override_has_lowered_is_not_offered_to_be_ignored_everywhere() -> None:
    tag = make_finding(LOW, path="Tags.Team")
    lowered = replace(tag, severity=replace(tag.severity, built_in_level=HIGH))
    assert "Ignore this tag everywhere" not in list_labels(build([NEW], [lowered], grouping="cause"))


@pytest.mark.parametrize(
    ("alert_level", "finding_level", "is_offered"),
    [(HIGH, LOW, True), (CRITICAL, CRITICAL, False), (CRITICAL, LOW, False), (HIGH, CRITICAL, False)],
)
def test_critical_alert_does_not_offer_ignore(alert_level: Any, finding_level: Any, is_offered: bool) -> None:
    update = make_update(cause=DRIFT._replace(level=alert_level))
    alert = build([update], [make_finding(finding_level, path="Tags.Team")], grouping="cause")
    assert ("Details, keep or accept" in list_labels(alert)) is is_offered
    assert ("driftwarden ignore" in " ".join(alert.next_steps)) is is_offered


@pytest.mark.parametrize(("account", "needs_role"), [(A.account, False), ("444455556666", True)])
def test_commands_for_another_account_need_a_role(account: str, needs_role: bool) -> None:
    alert = build([ACCEPTANCE, replace(ACCEPTANCE, stack=B)], [ACCEPTED], grouping="cause", account=account)
    assert ("--role-arn" in alert.next_steps[-1]) is needs_role


@pytest.mark.parametrize(
    ("uri", "kind", "headline", "options"),
    [
        ("s3://reports/rules.toml", "rulesChanged", "rules changed", ""),
        (
            "s3://state/cdkd/_driftwarden/rules.toml",
            "corruptObject",
            "Driftwarden's record of its rules was replaced",
            " --source cdkd --state-bucket state --state-prefix cdkd",
        ),
    ],
)
def test_alert_about_a_rule_file(uri: str, kind: Any, headline: str, options: str) -> None:
    update = make_update(
        "notice", Cause(HIGH, "notice", kind), stack=None, item=Notice(kind=kind, message="Text.")
    )
    alert = build([update], [], sender=RuleFileFacts(uri=uri, changed_at=None, rules={}))
    assert (alert.headline, alert.grouping) == (headline, "")
    assert alert.next_steps[-1].endswith(f"rules show{options}")


EVE = Writer(key="user/eve", person="eve", time="2026-03-01T08:00:00Z", url="/1", certainty="exact")
NAMED = "If this was not expected, first revoke the access of eve (IAM user)."
UNNAMED = "If this was not expected, first find the author in CloudTrail, and revoke their access."
DOUBT = " The last write may be someone else's, such as a responder's."


@pytest.mark.parametrize(
    ("case", "advice"),
    [
        ({}, [NAMED]),
        ({"rule": "ADD-PUBLIC"}, [NAMED]),
        ({"writers": (replace(EVE, certainty="resource only"),)}, [UNNAMED + DOUBT]),
        ({"writers": (EVE, replace(EVE, key="user/bob", person="bob", is_earlier=True))}, [UNNAMED + DOUBT]),
        ({"grants": Grants(hashes=(), narrowed_from="ab")}, [UNNAMED + DOUBT]),
        ({"writers": ()}, [UNNAMED]),
        (
            {"writers": (replace(EVE, certainty="operation"),)},
            [NAMED.replace(").", "), the probable author.")],
        ),
        ({"level": HIGH}, []),
        ({"rule": "E-KMS-DEL"}, []),
        ({"rule": "A-LEAK"}, []),
        ({"grouping": "inventory"}, []),
    ],
)
def test_advice_to_revoke_access_names_no_bystander(case: dict[str, Any], advice: list[str]) -> None:
    author = Author(state=AuthorState.UNCONFIRMED, identities=case.get("writers", (EVE,)))
    finding = replace(
        OPEN,
        severity=replace(OPEN.severity, level=case.get("level", CRITICAL), rule=case.get("rule", "A-ADMIN")),
        attribution=Attribution(author=author),
        value=replace(OPEN.value, grants=case.get("grants")),
    )
    steps = build([NEW], [finding], grouping=case.get("grouping", "")).next_steps
    assert [step for step in steps if "revoke" in step] == advice
