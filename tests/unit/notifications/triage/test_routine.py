"""Which changes are sent at once, and which in the digest. Each row is a sequence of scans."""

from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest

from driftwarden.core.rules.alert_settings import AlertSettings
from driftwarden.core.severity import SeverityLevel
from driftwarden.core.stacks import StackId
from driftwarden.findings.authors.recording import MAX_REVISIONS
from driftwarden.findings.model.author import Author, AuthorQuery, AuthorState, Writer
from driftwarden.findings.model.finding import FindingState, Revision
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.model.sent import SentLog
from driftwarden.findings.tracking.revisions import add_closure, add_value
from driftwarden.notifications.dedup.revisions import ChangeReader
from driftwarden.notifications.dedup.updates import list_updates
from driftwarden.notifications.explain import explain_alerts
from driftwarden.notifications.model.finding_change import FindingChange
from driftwarden.notifications.model.situation import Situation
from driftwarden.notifications.model.update import Route
from driftwarden.notifications.record.sent_log import record_authors, record_updates
from driftwarden.reports.document import Notice
from tests.support.findings.severities import make_severity
from tests.support.notifications.builders import (
    CRITICAL,
    FLEET_RUN,
    HIGH,
    LISTED,
    LOW,
    NOW,
    A,
    B,
    change_finding,
    make_finding,
    make_history,
)
from tests.support.notifications.decisions import decide

MEDIUM = SeverityLevel.MEDIUM


def edit(*roles: str, level: SeverityLevel = MEDIUM, **fields: Any) -> Revision:
    writers = tuple(Writer(key=role, person="job", role=role, is_tool=True) for role in roles)
    author = Author(state=AuthorState.UNCONFIRMED, identities=writers, **fields)
    if len(roles) == 1 and not fields:
        author = replace(author, state=AuthorState.CONFIRMED, role=roles[0])
    return Revision(number=0, live_hash="1", severity=make_severity(level), seen_at=NOW, author=author)


def undo(step: Revision) -> Revision:
    return replace(step, live_hash="")


def high(step: Revision) -> Revision:
    return replace(step, severity=make_severity(HIGH))


def rated(step: Revision, rule: str) -> Revision:
    return replace(step, severity=make_severity(HIGH, rule))


def late(step: Revision, *, can_wait: bool = True) -> Revision:
    assert step.author
    author = replace(step.author, state=AuthorState.PENDING)
    return replace(step, author=author, is_pending=True, can_wait=can_wait)


def ruled(step: Revision) -> Revision:
    return replace(step, rule_roles=("Tool",))


def by_service(**fields: Any) -> Revision:
    fields = {"certainty": "exact", **fields}
    writer = Writer(key="service/fsx", person="fsx", is_service=True, **fields)
    return replace(edit(), author=Author(state=AuthorState.UNCONFIRMED, identities=(writer,)))


def with_service(step: Revision) -> Revision:
    assert step.author
    assert SERVICE.author
    identities = (*SERVICE.author.identities, *step.author.identities)
    return replace(step, author=replace(step.author, identities=identities))


def with_person(step: Revision) -> Revision:
    assert step.author
    identities = (*step.author.identities, Writer(key="Admin/ana", person="ana", role="Admin"))
    return replace(step, author=Author(state=AuthorState.UNCONFIRMED, identities=identities))


def end(state: str) -> Revision:
    return Revision(number=0, end=state, severity=make_severity(MEDIUM), seen_at=NOW)


TOOL = edit("Tool")
OTHER = edit("Other")
UNKNOWN = edit()
PERSON = with_person(UNKNOWN)
OLD = late(edit(query=AuthorQuery(seen_at=NOW)))
SERVICE = by_service()
EXPOSURE = edit("Tool", level=CRITICAL)
DEPLOY = end("overwritten")
REVERT = end("reverted")
ACCEPT = end("accepted")


class Sender:
    """A listed stack or a fleet, whose stacks have one finding each."""

    def __init__(self, situation: Situation = LISTED, **fields: Any) -> None:
        self.situation = replace(situation, **fields)
        self.sent = SentLog()
        self.histories: dict[StackId, FindingHistory] = {
            stack: make_history(make_finding(key=stack.name, state=FindingState.NEW), stack=stack.name)
            for stack in (A, B)
        }

    def wait(self, **duration: float) -> None:
        self.situation = replace(self.situation, now=self.situation.now + timedelta(**duration))

    def add(self, step: Revision, stack: StackId = A, **fields: Any) -> None:
        self.wait(minutes=10)
        finding = change_finding(self.histories[stack].findings[0], level=step.severity.level, **fields)
        number = finding.revisions.number + 1
        step = replace(step, number=number, seen_at=self.situation.now)
        if step.live_hash:
            step = replace(step, live_hash=str(number))
            finding = replace(finding, state=FindingState.CHANGED, live_hash=step.live_hash)
            finding = add_value(finding)
        else:
            finding = add_closure(replace(finding, state=FindingState(step.end or "resolved")))
        recent = (*finding.revisions.recent, step)[-MAX_REVISIONS:]
        self.change(stack, findings=[replace(finding, revisions=replace(finding.revisions, recent=recent))])

    def confirm(self, revision: int, step: Revision) -> None:
        """Give a pending edit of stack A its final author."""
        (finding,) = self.histories[A].findings
        recent = list(finding.revisions.recent)
        recent[revision - 1] = replace(
            recent[revision - 1], author=step.author, is_pending=False, can_wait=False
        )
        self.change(
            A, findings=[replace(finding, revisions=replace(finding.revisions, recent=tuple(recent)))]
        )

    def change(self, stack: StackId, **fields: Any) -> None:
        self.histories[stack] = self.histories[stack].model_copy(update=fields)

    def deliver(self, failing: Route | None = None) -> str:
        """Return the outcome of each update, joined with `+`."""
        now = self.situation.now
        routes = self.situation.routes
        updates = [u for h in self.histories.values() for u in list_updates(h, now, h.owner, routes)]
        decision = decide(updates, self.sent, self.situation)
        messages = [message for message in decision.messages if message.route is not failing]
        self.deferred = decision.for_digest
        quiet = [*decision.silent, *decision.for_digest]
        alerted = [(update, message.grouping) for message in messages for update in message.updates]
        recorded = [*alerted, *((update, update.sent_alert.grouping) for update in quiet)]
        for stack, history in self.histories.items():
            own = [pair for pair in recorded if pair[0].stack == stack]
            self.histories[stack] = record_updates(history, own, (), has_chat=Route.CHAT in routes)
        self.sent = record_authors(self.sent, messages, quiet, now, list(SeverityLevel))
        return "+".join(
            ["alert"] * len(alerted) + ["digest"] * len(decision.for_digest) + ["wait"] * len(decision.held)
        )

    def scan(self, *steps: Revision, stack: StackId = A, **fields: Any) -> str:
        outcomes = []
        for step in steps:
            self.add(step, stack, **fields)
            outcomes.append(self.deliver())
        return " ".join(outcomes)


SEQUENCES = {
    "critical": ([EXPOSURE, EXPOSURE], "alert alert"),
    "no longer critical": ([TOOL, EXPOSURE, TOOL], "alert alert alert"),
    "another role under a rule": ([ruled(OTHER), ruled(OTHER)], "alert alert"),
    "the rule's role above its severity": ([ruled(TOOL), ruled(TOOL)], "alert digest"),
    "pending under a rule": ([ruled(late(UNKNOWN))], "wait"),
    "another role's event under a rule": ([ruled(late(OTHER))], "alert"),
    "two roles that take turns": (3 * [TOOL, OTHER], "alert alert alert alert digest digest"),
    "third role after two that take turns": (
        [*2 * [TOOL, OTHER], edit("Third"), TOOL],
        "alert alert alert alert alert alert",
    ),
    "role after a person": (3 * [TOOL, PERSON], "alert alert alert alert alert alert"),
    "role after its own edit that followed a person's": (
        [TOOL, PERSON, TOOL, TOOL],
        "alert alert alert digest",
    ),
    "role after a person's undo": (3 * [TOOL, undo(PERSON)], "alert digest alert digest alert digest"),
    "role after each revert": (3 * [TOOL, REVERT], "alert digest alert digest alert digest"),
    "pending author after a revert": ([TOOL, REVERT, late(UNKNOWN)], "alert digest alert"),
    "edit that reopens access": (
        3 * [rated(TOOL, "P-SG-ADMIN"), rated(undo(OTHER), "P-SG-ADMIN")],
        "alert alert alert digest alert digest",
    ),
    "access that its own role closed": (
        2 * [rated(TOOL, "P-SG-ADMIN"), rated(undo(TOOL), "P-SG-ADMIN")],
        "alert digest digest digest",
    ),
    "undo that reopens access": (
        3 * [rated(TOOL, "A-DENYALL"), rated(undo(OTHER), "A-DENYALL")],
        "alert alert alert alert digest alert",
    ),
    "known reversal that now reopens access": (
        [*map(high, 2 * [TOOL, OTHER]), rated(TOOL, "A-WIDE")],
        "alert alert alert alert alert",
    ),
    "undo of an ignored role's edits": (3 * [ruled(high(undo(OTHER)))], "alert digest digest"),
    "person's undo of an ignored role's edits": (2 * [ruled(undo(PERSON))], "alert alert"),
    "another value by the role that undoes them": (
        [ruled(undo(OTHER)), ruled(OTHER), ruled(OTHER)],
        "alert alert alert",
    ),
    "person": ([PERSON, PERSON, high(PERSON), high(PERSON)], "alert alert alert alert"),
    "person's own undo": ([high(PERSON), high(undo(PERSON)), high(PERSON)], "alert digest alert"),
    "person beside a tool": ([with_person(TOOL), with_person(TOOL), TOOL], "alert alert alert"),
    "pending person after a tool": ([PERSON, TOOL, late(PERSON)], "alert alert alert"),
    "unknown author": ([TOOL, UNKNOWN, UNKNOWN], "alert alert alert"),
    "no lookup": (2 * [replace(UNKNOWN, author=None)], "alert alert"),
    "one of two writers is new": ([TOOL, edit("Tool", "Other"), OTHER], "alert alert alert"),
    "unread records": ([TOOL, edit("Tool", has_gaps=True)], "alert alert"),
    "alternating severity": ([TOOL, high(TOOL), TOOL, high(TOOL)], "alert alert digest digest"),
    "own undo": ([TOOL, undo(TOOL), TOOL, undo(TOOL)], "alert digest digest digest"),
    "deploy": ([TOOL, DEPLOY, TOOL, TOOL, DEPLOY], "alert digest digest digest digest"),
    "revert": ([TOOL, REVERT, TOOL], "alert digest alert"),
    "another author's undo": ([TOOL, undo(OTHER), TOOL], "alert digest alert"),
    "undo and then a value": ([TOOL, undo(OTHER), OTHER], "alert digest alert"),
    "undo that cannot wait for its author": (
        [TOOL, undo(late(UNKNOWN, can_wait=False)), TOOL],
        "alert digest alert",
    ),
    "end of a critical finding": (
        [EXPOSURE, replace(DEPLOY, severity=make_severity(CRITICAL))],
        "alert alert",
    ),
    "undo under a rule": ([ruled(OTHER), ruled(undo(OTHER))], "alert alert"),
    "own undo at high": ([high(TOOL), high(undo(TOOL))], "alert digest"),
    "revert at high": ([high(TOOL), high(REVERT)], "alert digest"),
    "another author's undo at high": (
        3 * [high(TOOL), high(undo(OTHER))],
        "alert alert alert digest digest digest",
    ),
    "unknown author's undo at high": ([high(TOOL), high(undo(UNKNOWN))], "alert alert"),
    "pending undo at high": ([high(TOOL), high(undo(late(UNKNOWN)))], "alert wait"),
    "pending own undo at high": ([high(TOOL), high(undo(late(edit("Tool", "Other"))))], "alert wait"),
    "another author's pending undo at high": ([high(TOOL), high(undo(late(OTHER)))], "alert alert"),
    "undo at high that cannot wait": (
        [high(TOOL), high(undo(late(UNKNOWN, can_wait=False)))],
        "alert alert",
    ),
    "service": ([high(SERVICE), high(undo(SERVICE)), high(TOOL)], "digest digest alert"),
    "service at critical": ([replace(SERVICE, severity=make_severity(CRITICAL))], "alert"),
    "service under a rule": ([ruled(SERVICE)], "alert"),
    "service beside a new author": ([with_service(TOOL), with_service(TOOL)], "alert digest"),
    "service with unread records": ([late(with_service(edit(has_gaps=True)))], "alert"),
    "service is no known author": ([ruled(SERVICE), late(UNKNOWN)], "alert alert"),
    "pending write of a service": ([late(SERVICE)], "wait"),
    "service's write that cannot wait": ([late(SERVICE, can_wait=False)], "digest"),
    "service's undo that cannot wait": (
        [high(TOOL), high(undo(late(SERVICE, can_wait=False)))],
        "alert digest",
    ),
    "service's other operation": ([late(by_service(certainty="resource only"))], "alert"),
    "service's change event": (
        [late(by_service(certainty="resource only", is_from_change_event=True))],
        "wait",
    ),
    "undo of a service's write at high": ([high(SERVICE), high(undo(OTHER))], "digest alert"),
    "overwrite at high": ([high(TOOL), high(OTHER), high(OTHER), high(TOOL)], "alert alert digest alert"),
    "milder overwrite of a high value": ([high(TOOL), OTHER, high(TOOL)], "alert alert alert"),
    "another author after a deploy": (
        [high(TOOL), high(DEPLOY), high(OTHER), high(DEPLOY), high(TOOL)],
        "alert digest alert digest digest",
    ),
    "acceptance after an alert": ([TOOL, TOOL, ACCEPT], "alert digest alert"),
    "acceptance": ([TOOL, DEPLOY, TOOL, ACCEPT], "alert digest digest digest"),
    "acceptance at high": (list(map(high, [TOOL, DEPLOY, TOOL, ACCEPT])), "alert digest digest alert"),
    "pending first author": ([late(UNKNOWN), late(UNKNOWN)], "alert alert"),
    "pending is not unknown": ([UNKNOWN, late(UNKNOWN, can_wait=False)], "alert alert"),
    "pending known author": ([TOOL, late(TOOL)], "alert wait"),
    "pending with a bystander": ([TOOL, late(edit("Tool", "Other"))], "alert wait"),
    "pending new author": ([TOOL, late(OTHER)], "alert alert"),
    "pending at another severity": ([TOOL, high(late(UNKNOWN))], "alert alert"),
    "pending undo": ([TOOL, undo(late(UNKNOWN))], "alert wait"),
}


@pytest.mark.parametrize("situation", [LISTED, FLEET_RUN], ids=["listed", "fleet"])
@pytest.mark.parametrize(("steps", "outcomes"), SEQUENCES.values(), ids=SEQUENCES)
def test_sequence(steps: list[Revision], outcomes: str, situation: Situation) -> None:
    assert Sender(situation).scan(*steps) == outcomes


@pytest.mark.parametrize(
    ("level", "steps", "outcomes"),
    [
        (HIGH, [TOOL, undo(OTHER), late(OTHER)], "digest digest wait"),
        (HIGH, [high(TOOL), OTHER], "alert alert"),
        (CRITICAL, [high(TOOL), high(ACCEPT)], "digest alert"),
        (CRITICAL, [ruled(OTHER), EXPOSURE], "alert alert"),
    ],
)
def test_digest_below(level: SeverityLevel, steps: list[Revision], outcomes: str) -> None:
    assert Sender(settings=AlertSettings(digest_below=level)).scan(*steps) == outcomes


@pytest.mark.parametrize(
    ("level", "steps", "name", "sentence"),
    [
        (LOW, [TOOL, TOOL], "knownAuthor", "An automated role made the edit"),
        (LOW, [SERVICE], "service", "only to an AWS service"),
        (LOW, [TOOL, undo(OTHER)], "end", "only closes the finding"),
        (HIGH, [PERSON], "digestBelow", "below the rule file's `digest_below`"),
        (HIGH, [SERVICE, OTHER], "digestBelow", "below the rule file's `digest_below`"),
    ],
)
def test_reason_for_the_digest_is_stored_and_explained(
    level: SeverityLevel, steps: list[Revision], name: str, sentence: str
) -> None:
    sender = Sender(settings=AlertSettings(digest_below=level))
    sender.scan(*steps[:-1])
    sender.add(steps[-1])
    ((_, before),) = explain_alerts(sender.histories[A], sender.sent, sender.situation)
    sender.deliver()
    ((_, after),) = explain_alerts(sender.histories[A], sender.sent, sender.situation)
    assert [alert.digest_reason for alert in sender.histories[A].sent.alerts.values()] == [name]
    assert (sentence in before, sentence in after) == (True, True)


@pytest.mark.parametrize(
    "situation",
    [{"manual_stacks": {A}}, {"settings": AlertSettings(every_scan=True)}, {"is_saved": False}],
)
def test_known_author_and_service_still_alert(situation: dict[str, Any]) -> None:
    assert Sender(**situation).scan(TOOL, TOOL, SERVICE) == "alert alert alert"


def test_scan_that_a_person_started_sends_an_end() -> None:
    assert Sender(manual_stacks={A}).scan(TOOL, DEPLOY) == "alert alert"


def test_end_that_is_not_fixed_is_sent() -> None:
    sender = Sender()
    sender.scan(TOOL)
    assert sender.scan(end("removed"), remains_live=True) == "alert"


def test_author_of_an_undo_that_alerted_is_new_to_setting_a_value() -> None:
    sender = Sender(manual_stacks={A})
    sender.scan(TOOL, undo(OTHER))
    sender.situation = replace(sender.situation, manual_stacks=())
    assert sender.scan(OTHER) == "alert"


def test_no_alert_waits_after_a_late_author_turned_out_to_be_a_service() -> None:
    sender = Sender()
    sender.scan(late(UNKNOWN))
    sender.confirm(1, SERVICE)
    assert [sender.deliver(), sender.scan(late(UNKNOWN), stack=B)] == ["", "alert"]


def test_author_is_known_for_30_days_after_its_last_edit() -> None:
    sender = Sender()
    for days, outcome in ((0, "alert"), (29, "digest"), (29, "digest"), (30, "alert")):
        sender.wait(days=days)
        assert sender.scan(TOOL) == outcome


def test_oldest_author_is_forgotten_when_the_record_is_full(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("driftwarden.notifications.triage.known_authors.MAX_ENTRIES", 1)
    assert Sender().scan(TOOL, OTHER, OTHER, TOOL) == "alert alert digest alert"


@pytest.mark.parametrize(
    ("steps", "situation", "tools"),
    [
        ([TOOL], {}, ("role Tool",)),
        ([late(UNKNOWN)], {}, ()),
        ([OLD], {}, ()),
        ([UNKNOWN], {}, ()),
        ([late(PERSON)], {}, ()),
        ([EXPOSURE], {}, ()),
        ([ruled(OTHER)], {}, ()),
        ([high(TOOL), high(undo(OTHER))], {}, ()),
        ([TOOL, undo(OTHER), TOOL], {}, ("role Tool",)),
        ([TOOL, OTHER], {}, ()),
        ([TOOL, PERSON, TOOL], {}, ()),
        ([TOOL, REVERT, TOOL], {}, ()),
        ([rated(step, "P-SG-ADMIN") for step in (TOOL, undo(OTHER), TOOL)], {}, ()),
        ([TOOL, TOOL], {"manual_stacks": {A}}, ()),
        ([TOOL], {"settings": AlertSettings(every_scan=True)}, ()),
    ],
)
def test_alert_promises_the_digest_only_if_the_same_change_goes_there_next(
    steps: list[Revision], situation: dict[str, Any], tools: tuple[str, ...]
) -> None:
    sender = Sender(**situation)
    sender.scan(*steps[:-1])
    sender.add(steps[-1])
    updates = list_updates(sender.histories[A], sender.situation.now)
    (message,) = decide(updates, sender.sent, sender.situation).messages
    assert [update.new_automated_roles for update in message.updates] == [tools]


def test_digest_makes_no_author_known() -> None:
    sender = Sender(settings=AlertSettings(digest_below=HIGH))
    sender.scan(TOOL)
    sender.situation = replace(sender.situation, settings=AlertSettings())
    assert sender.scan(TOOL) == "alert"


@pytest.mark.parametrize("first", [TOOL, late(TOOL)])
def test_inventory_is_immediate_and_makes_no_author_known(first: Revision) -> None:
    sender = Sender(FLEET_RUN, initial_stacks={A}, settings=AlertSettings(digest_below=HIGH))
    assert sender.scan(first, is_initial=True) == "alert"
    sender.confirm(1, TOOL)
    sender.situation = replace(sender.situation, settings=AlertSettings())
    assert sender.scan(TOOL) == "alert"


@pytest.mark.parametrize(
    ("step", "first", "second", "outcome"),
    [
        (TOOL, {}, {}, "digest"),
        (PERSON, {}, {}, "alert"),
        (UNKNOWN, {}, {}, "alert"),
        (high(TOOL), {}, {}, "alert"),
        (TOOL, {}, {"type": "AWS::SNS::Topic"}, "alert"),
        (TOOL, {"path": "Variables.A"}, {"path": "Variables.B"}, "alert"),
        (
            edit("Tool", level=LOW),
            {"path": "Tags.A"},
            {"path": "Tags.A", "type": "AWS::SNS::Topic"},
            "digest",
        ),
    ],
)
def test_same_author_in_another_stack(
    step: Revision, first: dict[str, Any], second: dict[str, Any], outcome: str
) -> None:
    sender = Sender(FLEET_RUN)
    sender.scan(step, **first)
    assert sender.scan(step, stack=B, **second) == outcome


@pytest.mark.parametrize(
    ("first", "second", "outcome"),
    [
        (late(UNKNOWN), late(UNKNOWN), "wait"),
        (late(PERSON), late(UNKNOWN), "alert"),
        (OLD, late(UNKNOWN), "alert"),
        (late(UNKNOWN), OLD, "alert"),
        (TOOL, OLD, "wait"),
    ],
)
def test_edit_in_another_stack_waits_only_if_a_tool_may_have_made_both(
    first: Revision, second: Revision, outcome: str
) -> None:
    sender = Sender()
    assert [sender.scan(first), sender.scan(second, stack=B)] == ["alert", outcome]


@pytest.mark.parametrize(
    ("level", "is_grouped", "outcome"),
    [(LOW, False, "digest"), (HIGH, True, "digest"), (CRITICAL, True, "digest"), (CRITICAL, False, "alert")],
)
def test_end_by_a_new_rule(level: SeverityLevel, is_grouped: bool, outcome: str) -> None:
    sender = Sender(FLEET_RUN, manual_stacks={A})
    step = replace(PERSON, severity=make_severity(level))
    if is_grouped:
        sender.add(step, B)
    sender.scan(step)
    assert (
        sender.scan(replace(end("ignored"), severity=make_severity(level)), end_note="a rule hides it")
        == outcome
    )
    assert {update.sent_alert.digest_reason for update in sender.deferred} <= {"newRule"}


def test_each_owner_gets_the_first_alert() -> None:
    sender = Sender(FLEET_RUN)
    sender.change(B, owner="data")
    assert [sender.scan(TOOL), sender.scan(TOOL, stack=B)] == ["alert", "alert"]


def test_changes_of_one_run_are_judged_by_the_authors_before_it() -> None:
    sender = Sender(FLEET_RUN)
    sender.add(TOOL, B)
    assert sender.scan(TOOL) == "alert+alert"


@pytest.mark.parametrize("route", [Route.ALERTS, Route.CHAT])
def test_route_that_missed_the_first_alert_gets_it_later(route: Route) -> None:
    sender = Sender(routes=(Route.ALERTS, Route.CHAT))
    sender.add(TOOL)
    assert [sender.deliver(failing=route), sender.deliver()] == ["alert", "alert"]
    assert sender.scan(TOOL) == "digest+digest"


@pytest.mark.parametrize(
    "unsent", [[OTHER], [REVERT], [OTHER, *[TOOL] * MAX_REVISIONS]], ids=["new author", "revert", "too many"]
)
def test_known_authors_value_hides_no_unsent_change(unsent: list[Revision]) -> None:
    sender = Sender()
    sender.scan(TOOL, DEPLOY, TOOL)
    for step in unsent:
        sender.add(step)
    assert sender.scan(TOOL) == "alert"


@pytest.mark.parametrize(("author", "outcome"), [(TOOL, "digest"), (OTHER, "alert"), (UNKNOWN, "alert")])
def test_waiting_edit_is_judged_by_its_final_author(author: Revision, outcome: str) -> None:
    sender = Sender()
    sender.scan(TOOL, late(UNKNOWN))
    sender.confirm(2, author)
    assert sender.deliver() == outcome


@pytest.mark.parametrize("step", [late(TOOL), ruled(late(TOOL))])
def test_wait_ends_after_an_hour(step: Revision) -> None:
    sender = Sender()
    sender.scan(TOOL, step)
    sender.wait(hours=1)
    assert sender.deliver() == "alert"


def test_pending_edit_does_not_hold_the_one_before_it() -> None:
    sender = Sender()
    sender.scan(TOOL, late(TOOL))
    sender.confirm(2, TOOL)
    assert [sender.scan(late(TOOL)), sender.deliver()] == ["digest+wait", "wait"]


@pytest.mark.parametrize(("ending", "outcome"), [(DEPLOY, "digest"), (REVERT, "alert")])
def test_author_is_learned_after_its_alert_unless_reverted(ending: Revision, outcome: str) -> None:
    sender = Sender()
    sender.scan(late(UNKNOWN), ending)
    sender.confirm(1, TOOL)
    assert sender.scan(TOOL) == outcome


@pytest.mark.parametrize(
    ("level", "author", "outcomes"),
    [
        (MEDIUM, TOOL, ["digest", "digest"]),
        (MEDIUM, OTHER, ["digest", "alert"]),
        (HIGH, TOOL, ["digest", "digest"]),
        (HIGH, OTHER, ["alert", "alert"]),
    ],
)
def test_waiting_undo_is_judged_by_its_final_author(
    level: SeverityLevel, author: Revision, outcomes: list[str]
) -> None:
    sender = Sender()
    step = replace(TOOL, severity=make_severity(level))
    sender.scan(step, replace(undo(late(UNKNOWN)), severity=make_severity(level)))
    sender.confirm(2, author)
    assert [sender.deliver(), sender.scan(step)] == outcomes


@pytest.mark.parametrize(
    ("short_lived", "level", "outcome"),
    [({A}, MEDIUM, "digest+digest"), ({A}, HIGH, "alert+alert"), ((), MEDIUM, "alert+alert")],
)
def test_deleted_stack(short_lived: set[StackId], level: SeverityLevel, outcome: str) -> None:
    sender = Sender(FLEET_RUN, short_lived=short_lived)
    sender.scan(replace(TOOL, severity=make_severity(level)))
    sender.change(A, destroyed_at=NOW, pending_notices=[Notice(kind="stackDestroyed", message="It is gone.")])
    assert sender.scan(replace(end("removed"), severity=make_severity(level)), remains_live=True) == outcome
    assert {update.sent_alert.digest_reason for update in sender.deferred} <= {"shortLivedStack"}


def test_change_in_a_deleted_stack_waits_for_no_author() -> None:
    sender = Sender(FLEET_RUN, short_lived={A})
    sender.scan(TOOL)
    sender.change(A, destroyed_at=NOW, pending_notices=[Notice(kind="stackDestroyed", message="It is gone.")])
    assert sender.scan(late(UNKNOWN)) == "alert+digest"


def read_last_change(*steps: Revision) -> FindingChange:
    """Return the last of several changes, of which none was sent."""
    sender = Sender()
    for step in steps:
        sender.add(step)
    history = sender.histories[A]
    return ChangeReader(history, history.findings[0], None, sender.situation.now).read_unsent().items[-1]


@pytest.mark.parametrize(
    ("value", "is_hidden"),
    [(TOOL, False), (replace(ruled(TOOL), trusted_roles=("Tool",)), True), (ruled(late(UNKNOWN)), True)],
    ids=["unsent", "hidden by a rule", "waits for a rule"],
)
def test_end_is_hidden_only_with_its_value(value: Revision, *, is_hidden: bool) -> None:
    assert read_last_change(value, DEPLOY).is_suppressed is is_hidden


@pytest.mark.parametrize(("second", "is_repeat"), [(TOOL, True), (undo(OTHER), False), (DEPLOY, False)])
def test_only_a_known_tool_makes_a_repeat(second: Revision, is_repeat: bool) -> None:
    sender = Sender()
    assert sender.scan(TOOL, second) == "alert digest"
    (update,) = sender.deferred
    assert update.finding_changes
    assert update.finding_changes.items[-1].is_repeat is is_repeat
