"""Which messages are due, for a fleet whose facts change step by step."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from types import SimpleNamespace
from typing import Any, Final

import pytest

from driftwarden.core.answer import Answer
from driftwarden.core.errors import StateNotFound
from driftwarden.core.findings import Finding
from driftwarden.core.severity import Severity, SeverityLevel
from driftwarden.core.stacks import SourceKind, StackId, StackRef, StateOrigin
from driftwarden.findings.lifecycle import apply_scan
from driftwarden.findings.model.author import Author, AuthorQuery, AuthorState
from driftwarden.findings.model.facts import Facts, Problem
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.tracking.indexed_scan import IndexedScan
from driftwarden.fleet.discovery.alert_state import AlertState
from driftwarden.notifications.dedup.updates import list_updates
from driftwarden.notifications.incidents import build_incident
from driftwarden.notifications.model.situation import SenderKind, Situation
from driftwarden.notifications.model.update import Route, Update
from driftwarden.notifications.model.verdict import Hold
from driftwarden.notifications.record.sent_log import record_authors, record_messages, record_updates
from driftwarden.reports.builder import build_failure_report, build_scan_report
from driftwarden.reports.document import Notice, ScanReport
from driftwarden.secrets.by_value.redact import Redactor
from tests.support.findings.timelines import HOUR, START, make_clean, make_critical, make_drifted, make_unread
from tests.support.notifications.alerts import assume_ends
from tests.support.notifications.decisions import DeliveryPlan, decide
from tests.support.reports.builders import ScannedResource, make_report
from tests.support.reports.fixtures import make_scan_metadata

MINUTE: Final = timedelta(minutes=1)
WEEK: Final = timedelta(days=7)
STACKS: Final = {name: StackId("111122223333", "us-east-1", name, SourceKind.CDKD) for name in "AB"}


def change_difference(resource: ScannedResource, **fields: Any) -> ScannedResource:
    return replace(resource, changes=(replace(resource.changes[0], **fields),))


CLEAN, MEDIUM, CRITICAL, UNREAD = make_clean(), make_drifted(), make_critical(), make_unread()
CLOSED_URL: Final = make_clean("Url")
HIGH: Final = change_difference(MEDIUM, severity=Severity(level=SeverityLevel.HIGH, reason="", rule=""))
TAG: Final = make_drifted(path="Tags.Team", aws="shop")
DELETED, FAILED = StateNotFound("There is no state."), KeyError()
LOST_REGION: Final = Problem(
    key="region",
    kind="fleet",
    severity=SeverityLevel.HIGH,
    summary="watched stacks can no longer be listed",
    message="Denied.",
    is_lost_watch=True,
    since=START,
)
NEW_REGION: Final = LOST_REGION.model_copy(update={"severity": SeverityLevel.MEDIUM, "is_lost_watch": False})
DEPLOYING: Final = Answer.unknown("Another stack is being deployed.", awaits_deployment=True)
EVENT: Final = {"is_run": False}
UNSAVED: Final = {"sender_kind": SenderKind.LISTED_STACK, "is_saved": False}
URGENT: Final = {"routes": (Route.PAGER,)}
LOCKED: Final = {"during_deploy": "the stack is locked"}


@dataclass(frozen=True)
class Step:
    """What happens `after` the previous step, and the `expected` lines of `format_decision`.

    Attributes:
        scans: The one resource of each scanned stack, or the error that stops its scan.
        report: More fields of those scans' reports.
        problems: All that discovery finds.
        situation: Fields of `Situation`.
        is_sent: False if the sender stops before it publishes.
    """

    scans: Mapping[str, ScannedResource | Exception]
    expected: Sequence[str] = ()
    after: timedelta = HOUR
    report: Mapping[str, Any] = field(default_factory=dict)
    problems: Sequence[Problem] = ()
    notices: Sequence[Notice] = ()
    situation: Mapping[str, Any] = field(default_factory=dict)
    is_sent: bool = True


def make_notice_step(number: int, expected: str) -> Step:
    return Step({}, [expected], MINUTE, notices=[Notice(kind="coverageLost", message=str(number))])


CASES: Final[dict[str, list[Step]]] = {
    "each value of an unknown author is sent once": [
        Step({"A": MEDIUM}, ["topic: A new medium"]),
        Step({"A": MEDIUM}),
        Step({"A": HIGH}, ["topic: A raised high"]),
        Step({"A": change_difference(HIGH, live=90)}, ["topic: A changed high"]),
        Step({"A": CLEAN}, ["digest: A ended high"]),
        Step({"A": CLEAN}),
    ],
    "stacks with one cause share a message": [
        Step({"A": MEDIUM, "B": MEDIUM}, ["topic cause: A new medium, B new medium"]),
    ],
    "after an event, more of the same cause waits five minutes": [
        Step({"A": CLEAN, "B": CLEAN}),
        Step({"A": CRITICAL}, ["topic: A new critical"], situation=EVENT),
        Step({"B": CRITICAL}, ["held SAME_CAUSE: B new critical"], 4 * MINUTE, situation=EVENT),
        Step({}, ["topic: B new critical"], MINUTE, situation=EVENT),
    ],
    "a finding that ended before it was sent keeps its severity": [
        Step({"A": CRITICAL}, ["topic: A new critical"], is_sent=False),
        Step({"A": CLOSED_URL}, ["topic: A transient critical"]),
        Step({"A": CLOSED_URL}),
    ],
    "an unknown author's tag alerts in each stack, and its ends are in the digest": [
        Step({"A": TAG}, ["topic: A new low"]),
        Step({"B": TAG}, ["topic: B new low"]),
        Step({"A": CLEAN}, ["digest: A ended low"]),
        Step({}, [], WEEK),
        Step({"B": CLEAN}, ["digest: B ended low"]),
    ],
    "stacks that can no longer be listed alert once, and are cleared": [
        Step({}, ["topic cause: fleet new high"], problems=[LOST_REGION]),
        Step({}, [], WEEK, problems=[LOST_REGION]),
        Step({}, ["topic cause: fleet ended high"]),
        Step({}),
    ],
    "a failed scan alerts once, and is cleared": [
        Step({"A": FAILED}, ["topic: A new high"]),
        Step({"A": FAILED}, [], WEEK),
        Step({"A": CLEAN}, ["topic: A ended high"]),
    ],
    "a deleted stack has one message": [
        Step({"A": MEDIUM}, ["topic: A new medium"]),
        Step({"A": DELETED}, ["topic: A notice high, A destroyed medium"]),
        Step({"A": DELETED}, [], WEEK),
    ],
    "a deleted short-lived stack is in the digest": [
        Step({"A": MEDIUM}, ["topic: A new medium"]),
        Step(
            {"A": DELETED},
            ["digest: A notice high", "digest: A destroyed medium"],
            situation={"short_lived": [STACKS["A"]]},
        ),
        Step({}, [], WEEK),
    ],
    "a deleted short-lived stack with a high finding has a message": [
        Step({"A": HIGH}, ["topic: A new high"]),
        Step(
            {"A": DELETED},
            ["topic: A notice high, A destroyed high"],
            situation={"short_lived": [STACKS["A"]]},
        ),
    ],
    "a deploy holds a finding below critical for an hour": [
        Step({"A": HIGH, "B": CRITICAL}, ["topic: B new critical", "held DEPLOY: A new high"], report=LOCKED),
        Step({"A": HIGH}, ["topic: A new high"], report=LOCKED),
    ],
    "a difference that only a deploy showed is never sent": [
        Step({"A": HIGH}, ["held DEPLOY: A new high"], report=LOCKED),
        Step({"A": CLEAN}),
    ],
    "another stack's deploy holds a finding": [
        Step({"A": change_difference(MEDIUM, is_foreign=DEPLOYING)}, ["held OTHER_DEPLOY: A new medium"]),
        Step({"A": MEDIUM}, ["topic: A new medium"], MINUTE),
    ],
    "an unknown author's value alerts whenever it returns": [
        Step({"A": MEDIUM}, ["topic: A new medium"]),
        Step({"A": CLEAN}, ["digest: A ended medium"]),
        *2 * [Step({"A": MEDIUM}, ["topic: A new medium"]), Step({"A": CLEAN}, ["digest: A ended medium"])],
    ],
    "a value that a tool may have written waits for its author": [
        Step(
            {"A": change_difference(MEDIUM, trusted_roles=("Tool",), rule_roles=("Tool",))},
            ["held AUTHOR: A new medium"],
        ),
        Step({}, ["topic: A new medium"]),
    ],
    "a critical finding is never left to the digest": 4
    * [
        Step({"A": CRITICAL}, ["topic: A new critical"]),
        Step({"A": CLOSED_URL}, ["topic: A ended critical"]),
    ],
    "an end is held while scans cannot confirm it": [
        Step({"A": MEDIUM}, ["topic: A new medium"]),
        Step({"A": CLEAN}, ["digest: A ended medium"], is_sent=False),
        Step({"A": UNREAD}, ["topic: A new high", "held UNCHECKED: A ended medium"]),
        Step({"A": CLEAN}, ["topic: A ended high", "digest: A ended medium"]),
    ],
    "an end is held until it is stored": [
        Step({"A": MEDIUM}, ["topic: A new medium"], situation=UNSAVED),
        Step({"A": CLEAN}, ["held UNSAVED: A ended medium"], situation=UNSAVED),
        Step({"A": CLEAN}, ["digest: A ended medium"]),
    ],
    "first findings wait for the inventory of a run": [
        Step({"A": MEDIUM}, ["held NEXT_RUN: A new medium"], situation=EVENT),
        Step({}, ["topic inventory: A new medium"], situation={"initial_stacks": {STACKS["A"]: ""}}),
    ],
    "the eleventh notice of an hour waits": [
        *(make_notice_step(number, "topic cause: fleet notice high") for number in range(10)),
        make_notice_step(10, "held TOO_MANY: fleet notice high"),
        Step({}, ["topic cause: fleet notice high"]),
    ],
    "each route gets a critical finding, the urgent one first": [
        Step(
            {"A": CRITICAL},
            ["urgent: A new critical", "chat: A new critical", "topic: A new critical"],
            situation={"routes": tuple(Route)},
        ),
    ],
    "the urgent route gets only critical findings and their ends": [
        Step({"A": CRITICAL, "B": HIGH}, ["urgent: A new critical"], situation=URGENT),
        Step({"A": CRITICAL}, [], WEEK, situation=URGENT),
        Step({"A": CLOSED_URL, "B": CLEAN}, ["silent cause: A ended critical"], situation=URGENT),
    ],
    "the urgent route gets stacks that two runs could not list": [
        Step({}, problems=[LOST_REGION], situation=URGENT),
        Step({}, ["urgent cause: fleet new high"], problems=[LOST_REGION], situation=URGENT),
        Step({}, [], WEEK, problems=[LOST_REGION], situation=URGENT),
        Step({}, ["silent cause: fleet ended high"], situation=URGENT),
    ],
    "the urgent route gets a scan that fails twice": [
        Step({"A": FAILED, "B": FAILED}, situation=URGENT),
        Step({"A": FAILED, "B": CLEAN}, ["urgent: A new high"], situation=URGENT),
        Step({"A": CLEAN}, ["silent cause: A ended high"], situation=URGENT),
    ],
    "the urgent route gets no region that was never readable": 3
    * [Step({}, problems=[NEW_REGION], situation=URGENT)],
}


def find_author(finding: Finding) -> Author:
    """Event history is late for the findings that a rule could hide, and has no write for the others."""
    if finding.trusted_roles:
        return Author(state=AuthorState.PENDING, query=AuthorQuery(seen_at=START + HOUR))
    return Author(state=AuthorState.UNCONFIRMED)


LATE_HISTORY: Any = SimpleNamespace(
    find=find_author, refresh=lambda *_: Author(state=AuthorState.UNCONFIRMED)
)


def format_update(update: Update) -> str:
    return f"{update.stack.name if update.stack else 'fleet'} {update.change} {update.cause.level}"


def format_decision(decision: DeliveryPlan) -> Iterator[str]:
    """Yield a line for each message, and for each update that is in none."""
    for message in decision.messages:
        items = [format_update(update) for update in message.updates]
        yield f"{message.route} {message.grouping}".strip() + ": " + ", ".join(items)
    yield from (f"silent {update.sent_alert.grouping}: {format_update(update)}" for update in decision.silent)
    yield from (f"digest: {format_update(update)}" for update in decision.for_digest)
    yield from (
        f"held {update.hold and update.hold.name}: {format_update(update)}" for update in decision.held
    )


def build_report(name: str, step: Step, finished: datetime) -> ScanReport:
    ref, result = StackRef(name, "us-east-1", SourceKind.CDKD), step.scans[name]
    options: dict[str, Any] = {"scan": make_scan_metadata(), "finished": finished, "redactor": Redactor()}
    if isinstance(result, Exception):
        report = build_failure_report(ref, result, **options)
        return report.model_copy(update={"destroyed": result is DELETED})
    origin = StateOrigin(bucket="state", key=name, etag="e1")
    return build_scan_report(make_report(result, ref=ref, origin=origin, **step.report), **options)


def record_decision[R: Facts](facts: R, stack: StackId | None, decision: DeliveryPlan) -> R:
    sent: list[tuple[Update, str]] = [
        (u, m.grouping) for m in decision.messages if m.route is not Route.CHAT for u in m.updates
    ]
    sent += ((update, update.sent_alert.grouping) for update in (*decision.silent, *decision.for_digest))
    news = [
        (update, grouping)
        for update, grouping in sent
        if update.stack == stack and update.change != "unchanged"
    ]
    return record_updates(facts, news, {update.id for update in decision.held})


@pytest.mark.parametrize("steps", CASES.values(), ids=CASES)
def test_decision(steps: list[Step]) -> None:
    state, time = AlertState(), START
    histories = {
        name: FindingHistory(stack=name, region=stack.region, source=SourceKind.CDKD, account=stack.account)
        for name, stack in STACKS.items()
    }
    for number, step in enumerate(steps):
        time += step.after
        now = time
        for name in step.scans:
            report = build_report(name, step, time)
            histories[name] = apply_scan(
                histories[name], IndexedScan(report, assume_ends(report, histories[name])), LATE_HISTORY
            )
        problems = [problem.model_copy(update={"run": now}) for problem in step.problems]
        state = state.add_notices(step.notices).track_problems(problems, lambda _: True, now)

        situation = replace(Situation(sender_kind=SenderKind.FLEET, now=now, fleet="shops"), **step.situation)
        updates = []
        for facts in (state, *histories.values()):
            updates += list_updates(facts, now, routes=situation.routes)
        decision = decide(updates, state.sent, situation)

        assert list(format_decision(decision)) == list(step.expected), f"step {number}"
        if step.is_sent:
            histories = {
                name: record_decision(old, old.stack_id, decision) for name, old in histories.items()
            }
            state = record_decision(state, None, decision)
            quiet = [*decision.silent, *decision.for_digest]
            sent = record_authors(state.sent, decision.messages, quiet, now, list(SeverityLevel))
            sent = record_messages(sent, decision.messages, now)
            paged = (message for message in decision.messages if message.incident)
            incidents = {item.incident: build_incident(item, now, is_pending=False) for item in paged}
            state = state.model_copy(update={"sent": sent}).add_incidents(incidents)


def test_each_hold_has_a_case() -> None:
    lines = [line for steps in CASES.values() for step in steps for line in step.expected]
    held = {line.partition(":")[0].removeprefix("held ") for line in lines if line.startswith("held ")}
    assert held == {hold.name for hold in Hold}
