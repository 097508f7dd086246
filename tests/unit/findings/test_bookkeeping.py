"""One row for each condition about a history's event log, read times and next scan."""

import json
from dataclasses import replace
from datetime import datetime
from typing import Any

from driftwarden.core.faults import Fault
from driftwarden.core.findings import UNKNOWN_AUTHOR, Suppression, SuppressionKind
from driftwarden.core.formatting.timestamps import format_timestamp, parse_timestamp
from driftwarden.core.model import NotComparedCause
from driftwarden.core.rules.rule_file import parse_rules
from driftwarden.core.stacks import SourceKind
from driftwarden.core.summary import Summary
from driftwarden.findings.health.scan_times import record_scan
from driftwarden.findings.lifecycle import mark_reverted, restore_findings
from driftwarden.findings.log.outbox import queue_events
from driftwarden.findings.model.finding import FindingState, TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.notices.rules import (
    RuleFileFacts,
    build_change_notice,
    describe_rule,
    hash_rule,
    identify_rule,
    index_override_levels,
    track_rule_file_entries,
)
from driftwarden.findings.schedule import track_schedule
from driftwarden.findings.tracking.closing import close_finding
from driftwarden.findings.tracking.destroyed import detect_destroyed
from driftwarden.reports.document import ScanFailure, ScanReport
from tests.support.findings.scans import (
    DEPLOYING,
    FAILED,
    ONLY_OTHER,
    ONLY_QUEUE,
    make_edited_queue,
    make_evidence,
    make_queue,
    make_scan,
    make_unread_queue,
)
from tests.support.notifications.builders import (
    CRITICAL,
    EARLIER,
    HIGH,
    LOW,
    NOW,
    ago,
    change_finding,
    make_finding,
    make_history,
)
from tests.support.tables import table

OPEN = make_finding(HIGH, first_seen=ago(hours=3))
RESOLVED = replace(OPEN, state=FindingState.RESOLVED)
ACCEPTANCE = Suppression(kind=SuppressionKind.ACCEPTANCE, by="ann", at=format_timestamp(ago(hours=2)))
ACCEPTED = replace(OPEN, state=FindingState.ACCEPTED, suppression=ACCEPTANCE)
CLEAN = make_scan(make_queue())


def suppress(finding: TrackedFinding, **fields: Any) -> FindingHistory:
    return make_history(suppressed=[finding], **fields)


@table(
    "before, after, events",
    {
        "opened": (make_history(), make_history(OPEN), [("opened", ago(hours=3))]),
        "unchanged": (make_history(OPEN), make_history(OPEN), []),
        "other value": (make_history(OPEN), make_history(replace(OPEN, live_hash="2")), [("changed", NOW)]),
        "ended": (make_history(OPEN), make_history(RESOLVED), [("ended", EARLIER)]),
        "ended before it was logged": (
            make_history(),
            make_history(RESOLVED),
            [("opened", ago(hours=3)), ("ended", EARLIER)],
        ),
        "closed for another reason": (make_history(RESOLVED), make_history(ACCEPTED), []),
        "reopened": (make_history(RESOLVED), make_history(OPEN), [("opened", NOW)]),
        "accepted": (make_history(OPEN), suppress(ACCEPTED), [("accepted", ago(hours=2))]),
        "accepted in the future": (
            make_history(OPEN),
            suppress(replace(ACCEPTED, suppression=replace(ACCEPTANCE, at=format_timestamp(ago(hours=-1))))),
            [("accepted", EARLIER)],
        ),
        "never open": (
            make_history(),
            suppress(change_finding(ACCEPTED, first_seen=EARLIER)),
            [("accepted", EARLIER)],
        ),
        "other ignored value": (
            suppress(replace(ACCEPTED, state=FindingState.IGNORED)),
            suppress(replace(ACCEPTED, state=FindingState.IGNORED, live_hash="2")),
            [("ignored", NOW)],
        ),
        "accepted value is gone": (suppress(ACCEPTED), make_history(), [("ended", NOW)]),
        "destroyed": (make_history(OPEN), make_history(OPEN, destroyed_at=NOW), [("ended", NOW)]),
        "destroyed with an acceptance": (
            suppress(ACCEPTED),
            suppress(ACCEPTED, destroyed_at=NOW),
            [("ended", NOW)],
        ),
    },
)
def test_logged_events(before: FindingHistory, after: FindingHistory, events: Any) -> None:
    logged = queue_events(before.model_copy(update={"updated_at": NOW})).logged
    history = queue_events(after.model_copy(update={"logged": logged, "updated_at": NOW}), before.suppressed)
    lines = [json.loads(line) for body in history.pending_events.values() for line in body.splitlines()]
    assert [(line["event"], parse_timestamp(line["occurredAt"])) for line in lines] == events
    assert history.event_batches == int(bool(events))


SIDE_EFFECT = Suppression(kind=SuppressionKind.SIDE_EFFECT, recheck_at=format_timestamp(ago(hours=-1)))


@table(
    "scan, read_at, recheck_at",
    {
        "full": (CLEAN, NOW, None),
        "failed": (make_scan(**FAILED), EARLIER, NOW),
        "during a deploy": (make_scan(make_queue(), **DEPLOYING), EARLIER, NOW),
        "without the snapshot": (make_scan(make_queue(), snapshot_reset=True), EARLIER, NOW),
        "unread": (make_scan(make_unread_queue()), EARLIER, None),
        "unresolved reference": (
            make_scan(make_unread_queue(cause=NotComparedCause.UNRESOLVED_TOKEN)),
            NOW,
            None,
        ),
        "side effect": (
            make_scan(make_edited_queue(SIDE_EFFECT)),
            EARLIER,
            parse_timestamp(SIDE_EFFECT.recheck_at),
        ),
        "partial": (make_scan(make_queue(), **ONLY_QUEUE), NOW, NOW),
        "outside a partial scan": (make_scan(**ONLY_OTHER), EARLIER, NOW),
    },
)
def test_read_time(scan: ScanReport, read_at: datetime | None, recheck_at: datetime | None) -> None:
    history = record_scan(make_history(read_at={"": EARLIER}, recheck_at=NOW), scan)
    assert (history.get_read_time("Queue"), history.recheck_at) == (read_at, recheck_at)


@table(
    "fields, has_summary",
    {"full": ({}, True), "partial": (ONLY_QUEUE, False), "failed and partial": (ONLY_QUEUE | FAILED, True)},
)
def test_summary_of_the_last_scan(fields: Any, has_summary: bool) -> None:
    assert (record_scan(make_history(), make_scan(**fields)).last_scan is not None) is has_summary


def test_finding_that_a_deploy_ended_keeps_no_part_of_its_sentence() -> None:
    summary = Summary("a variable changed").add_detail("Token changed from a to planted")
    finding = make_finding()
    finding = replace(finding, value=replace(finding.value, summary=summary))
    assert "planted" not in repr(close_finding(finding, FindingState.OVERWRITTEN, EARLIER))


def test_time_of_destruction_stays() -> None:
    assert record_scan(make_history(destroyed_at=EARLIER), make_scan(destroyed=True)).destroyed_at == EARLIER


def lose_state(uri: str = "", **fields: Any) -> ScanReport:
    return make_scan(
        error=ScanFailure.model_validate({"class": "StateNotFound", "message": "No.", "stateUri": uri}),
        **fields,
    )


@table(
    "scan, state_uri, is_destroyed",
    {
        "same place": (lose_state("s3://state"), "s3://state", True),
        "other place": (lose_state("s3://other"), "s3://state", False),
        "place with a longer name": (lose_state("s3://state2"), "s3://state", False),
        "CloudFormation": (lose_state(source=SourceKind.CLOUDFORMATION), "arn", True),
        "never read": (lose_state(), "", False),
        "other error": (make_scan(source=SourceKind.CLOUDFORMATION, **FAILED), "arn", False),
    },
)
def test_destroyed_stack(scan: ScanReport, state_uri: str, is_destroyed: bool) -> None:
    assert detect_destroyed(scan, make_history(state_uri=state_uri)).destroyed is is_destroyed


THROTTLED = make_scan(make_unread_queue(fault=Fault("sqs is throttled", is_temporary=True)))
SCANNED = {"scanned_at": EARLIER, "revision": "1"}


@table(
    "before, scan, stack_revision, revision",
    {
        "full": (SCANNED, CLEAN, "2", "2"),
        "partial": (SCANNED, make_scan(make_queue(), **ONLY_QUEUE), "2", "1"),
        "partial without a revision": (SCANNED, make_scan(make_queue(), **ONLY_QUEUE), "", ""),
        "partial and unread": (SCANNED, make_scan(make_unread_queue(), **ONLY_QUEUE), "2", ""),
        "during a deploy": (SCANNED, make_scan(make_queue(), **DEPLOYING), "2", ""),
        "throttled": (SCANNED, THROTTLED, "2", "2"),
        "throttled first scan": ({}, THROTTLED, "2", "2"),
        "throttled retry": ({"scanned_at": EARLIER}, THROTTLED, "2", ""),
        "denied retry": ({"scanned_at": EARLIER}, make_scan(make_unread_queue()), "2", "2"),
    },
)
def test_empty_revision_forces_a_full_scan(
    before: Any, scan: ScanReport, stack_revision: str, revision: str
) -> None:
    history = make_history(**before)
    evidence = make_evidence(scan, stack_revision=stack_revision)
    assert track_schedule(history, history, evidence).revision == revision


@table(
    "fields, services, findings, outcome",
    {
        "full": ({}, {"sqs": format_timestamp(NOW)}, [], (0, "", ["sqs"])),
        "failed": (FAILED, {}, [], (0, "waits", [])),
        "of a service": (ONLY_QUEUE, {"sqs": format_timestamp(NOW)}, [], (0, "", ["sns", "sqs"])),
        "quiet event": (ONLY_QUEUE, {}, [], (2, "waits", ["sns"])),
        "event with news": (ONLY_QUEUE, {}, [OPEN], (1, "waits", ["sns"])),
        "event with a gap": (ONLY_QUEUE, {}, [replace(OPEN, type="")], (2, "waits", ["sns"])),
    },
)
def test_quiet_scans(fields: Any, services: Any, findings: Any, outcome: Any) -> None:
    before = make_history(quiet_scans=1, waiting_event="waits", services={"sns": format_timestamp(EARLIER)})
    evidence = make_evidence(make_scan(**fields), services=services)
    after = track_schedule(before, before.model_copy(update={"findings": findings}), evidence)
    assert (after.quiet_scans, after.waiting_event, sorted(after.services or {})) == outcome


@table(
    "stored, unsaved, outcome",
    {
        "unknown": ([], OPEN, (True, 1)),
        "known": ([OPEN], OPEN, (True, 1)),
        "changed": ([OPEN], make_finding(HIGH, CRITICAL), (True, 2)),
        "returned": ([RESOLVED], OPEN, (True, 1)),
        "ended since": ([change_finding(RESOLVED, since=NOW)], OPEN, (False, 1)),
    },
)
def test_unsaved_finding(stored: Any, unsaved: TrackedFinding, outcome: Any) -> None:
    (finding,) = restore_findings(make_history(*stored), [unsaved]).findings
    assert (finding.is_open, finding.revisions.number) == outcome


@table(
    "finding, is_reverted",
    {"open": (OPEN, True), "closed": (RESOLVED, False), "other": (replace(OPEN, path="Tags"), False)},
)
def test_only_a_verified_open_finding_is_reverted(finding: TrackedFinding, is_reverted: bool) -> None:
    (after,) = mark_reverted(make_history(finding), {("Queue", "Policy")}, NOW).findings
    assert (after.state is FindingState.REVERTED) is is_reverted


def parse_rule(kind: str = "ignore", **fields: str) -> Any:
    lines = [f'{name} = "{value}"' for name, value in {"path": "Policy", "reason": "known", **fields}.items()]
    (rule,) = parse_rules("\n".join([f"[[{kind}]]", *lines]))
    return rule


RULE = parse_rule(logical_id="Queue")
FOREIGN_RULE = parse_rule(logical_id="Queue", stack="B")


@table(
    "rule, inherited, stack_rules, is_added",
    {
        "known": (RULE, False, {}, False),
        "missed by the stack": (RULE, True, {}, True),
        "known to the stack": (RULE, True, {hash_rule(RULE): ""}, False),
        "stack was never scanned": (RULE, True, None, False),
        "for another stack": (FOREIGN_RULE, True, {}, False),
    },
)
def test_rule_from_before_the_record(rule: Any, inherited: bool, stack_rules: Any, is_added: bool) -> None:
    key = identify_rule(rule)
    facts = RuleFileFacts(uri="", changed_at=None, rules={key: ""}, inherited=[key] * inherited)
    assert facts.find_changes({key: rule}, make_history(rules=stack_rules)) == ([key] * is_added, {})


def test_added_and_removed_rules() -> None:
    facts = RuleFileFacts(uri="", changed_at=None, rules={"old": "removed"})
    key = identify_rule(RULE)
    changes = facts.find_changes({key: RULE}, make_history(rules={"older": "removed earlier"}))
    assert changes == ([key], {"old": "removed", "older": "removed earlier"})


@table(
    "scan, used",
    {
        "full": (CLEAN, []),
        "partial": (make_scan(**ONLY_QUEUE), ["id"]),
        "incomplete": (make_scan(make_unread_queue()), ["id"]),
    },
)
def test_rule_stays_used_until_everything_is_compared(scan: ScanReport, used: list[str]) -> None:
    history = track_rule_file_entries(
        make_history(used_rules=["id"]), make_evidence(scan, rules=(RULE, FOREIGN_RULE))
    )
    assert (history.used_rules, len(history.rules or {})) == (used, 1)


def test_description_names_each_limit_of_a_rule() -> None:
    rule = parse_rule(logical_id="Queue", by="release", max_severity="high", owner="ann")
    assert describe_rule(rule).startswith("ignore changes up to high by role release at Policy of Queue")
    assert "owner ann" in describe_rule(rule)


def test_description_keeps_a_reason_that_reads_like_a_missing_owner() -> None:
    rule = parse_rule(logical_id="Queue", owner="ann", reason="tag owner not set, see ticket")
    assert describe_rule(rule).endswith("owner ann, expires never): tag owner not set, see ticket")
    assert "owner" not in describe_rule(RULE)


def test_removed_override_has_the_level_that_it_set() -> None:
    override = parse_rule("severity", level="medium")
    keys = [identify_rule(override), identify_rule(RULE)]
    facts = RuleFileFacts(uri="", changed_at=None, rules=dict.fromkeys(keys, ""))
    facts = facts.model_copy(update={"override_levels": index_override_levels([override, RULE])})
    assert [facts.rate_removal(key, None) for key in keys] == ["medium", LOW]


def test_override_that_only_the_stack_remembers_has_the_level_that_it_set() -> None:
    override = parse_rule("severity", level="medium")
    history = track_rule_file_entries(make_history(), make_evidence(make_scan(), rules=(override,)))
    facts = RuleFileFacts(uri="", changed_at=None, rules={})
    assert facts.rate_removal(hash_rule(override), history) == "medium"


def test_notice_of_a_change_has_only_a_known_author() -> None:
    authors = ("arn:ann", UNKNOWN_AUTHOR, "")
    notices = [build_change_notice("New rule", "text", LOW, author) for author in authors]
    assert [notice.author for notice in notices] == ["arn:ann", "", ""]
