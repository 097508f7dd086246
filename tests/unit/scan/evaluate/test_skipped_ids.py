"""An id is skipped only if its finding is known to be closed, and another id remains."""

from dataclasses import replace
from datetime import UTC, datetime

import pytest

from driftwarden.core.errors import PublishError, UsageError
from driftwarden.core.findings import Gap, RedactedResource, StackReport, Suppression, SuppressionKind
from driftwarden.core.model import NotComparedCause
from driftwarden.core.severity import Severity, SeverityLevel
from driftwarden.findings.model.author import Author, AuthorState, Writer
from driftwarden.findings.model.finding import FindingState, TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.model.parts import Attribution, Timeline
from driftwarden.findings.model.value_hashes import identify_value
from driftwarden.scan.evaluate.skipped_ids import list_skipped_ids, list_skipped_reverts
from tests.support.scanners import REF, make_record, scan_offline

NOW = datetime(2026, 3, 1, tzinfo=UTC)
ENDED = "0123456789ab-0123456789abcdef01234567"
UNKNOWN = "0123456789ab-fedcba9876543210fedcba98"


@pytest.fixture
def report() -> StackReport:
    """The report of a queue with two findings."""
    record = make_record("SQS::Queue", {"DelaySeconds": 0, "VisibilityTimeout": 30})
    return scan_offline((record, {"DelaySeconds": 5, "VisibilityTimeout": 90}))[0]


def make_history(report: StackReport, state: FindingState = FindingState.NEW) -> FindingHistory:
    """Return a history with the finding `ENDED`, which the report lacks."""
    tracked = TrackedFinding(
        key="k",
        masked_id=ENDED,
        logical_id=report.findings[0].logical_id,
        type="AWS::SQS::Queue",
        path="Policy",
        state=state,
        severity=Severity(level=SeverityLevel.HIGH, rule="", reason=""),
        live_hash="00",
        timeline=Timeline(first_seen=NOW, last_seen=NOW, since=NOW),
    )
    return FindingHistory.from_ref(REF).model_copy(update={"findings": [tracked], "updated_at": NOW})


def skip(report: StackReport, history: FindingHistory | None, *ids: str) -> list[str]:
    return [item.id for item in list_skipped_ids(ids, report, lambda: history, skips_suppressed=True)]


def test_finding_that_the_scan_no_longer_finds_is_skipped_only_beside_another(report: StackReport) -> None:
    assert skip(report, make_history(report), ENDED, report.findings[0].id) == [ENDED]
    assert skip(report, make_history(report), ENDED, ENDED) == []
    assert skip(report, None, ENDED, UNKNOWN) == []


def test_unknown_or_mistyped_id_is_not_skipped(report: StackReport) -> None:
    first, second = (finding.id for finding in report.findings)
    assert skip(report, make_history(report), UNKNOWN, first) == []
    assert skip(report, None, f"{second[:-2]}00", first) == []
    with pytest.raises(UsageError, match="cut off"):
        skip(report, None, ENDED[:-9], first)


def test_open_finding_that_was_not_compared_is_not_skipped(report: StackReport) -> None:
    ids = (ENDED, report.findings[0].id)
    (resource,) = report.resources
    unread = replace(
        report, resources=(RedactedResource(replace(resource, cause=NotComparedCause.READ_FAILED)),)
    )
    with_gap = replace(
        report, resources=(RedactedResource(replace(resource, gaps=(Gap(path=("Policy",)),))),)
    )
    assert skip(unread, None, *ids) == []
    assert skip(unread, make_history(report), *ids) == []
    assert skip(with_gap, make_history(report), *ids) == []
    assert skip(unread, make_history(report, FindingState.RESOLVED), *ids) == [ENDED]


@pytest.mark.parametrize(
    ("suppression", "is_skipped"),
    [
        (Suppression(kind=SuppressionKind.ACCEPTANCE), True),
        (Suppression(kind=SuppressionKind.RULE), True),
        (Suppression(kind=SuppressionKind.RULE, author="Release"), False),
        (Suppression(kind=SuppressionKind.OTHER_STACK), False),
    ],
)
def test_suppressed_finding(report: StackReport, suppression: Suppression, *, is_skipped: bool) -> None:
    first, second = report.findings
    report = replace(report, findings=(replace(first, suppression=suppression), second))
    assert skip(report, None, first.id, second.id) == [first.id] * is_skipped
    assert list_skipped_ids([first.id, second.id], report, lambda: None, skips_suppressed=False) == []


def test_revert_skips_an_open_finding_that_was_not_compared(report: StackReport) -> None:
    (resource,) = report.resources
    unread = replace(report, resources=(RedactedResource(replace(resource, gaps=(Gap(path=("Policy",)),))),))
    (skipped,) = list_skipped_reverts([ENDED, report.findings[0].id], unread, lambda: make_history(report))
    assert (skipped.id, skipped.is_open) == (ENDED, True)
    assert "could not be read" in str(skipped)
    assert list_skipped_reverts([ENDED], unread, lambda: make_history(report)) == []


def test_revert_skips_possible_containment_without_a_readable_history_unless_its_value_was_seen() -> None:
    def fail() -> FindingHistory:
        raise PublishError("denied")

    record = make_record("Lambda::Function", {"ReservedConcurrentExecutions": 5, "Timeout": 3})
    (report,) = scan_offline((record, {"ReservedConcurrentExecutions": 0, "Timeout": 9}))
    ids = {str(finding.live): finding.id for finding in report.findings}
    assert [item.id for item in list_skipped_reverts([*ids.values()], report, fail)] == [ids["0"]]
    assert list_skipped_reverts([*ids.values()], report, fail, confirmed=[ids["0"]]) == []
    assert list_skipped_reverts([ids["0"]], report, fail) == []
    assert list_skipped_reverts([*ids.values()], report, lambda: None) == []


def edit_again_in_one_request(report: StackReport) -> FindingHistory:
    """Return a history in which each finding had another value, until one API request set the present one."""
    history = make_history(report)
    (known,) = history.findings
    writer = Writer(person="ann", certainty="exact", url="/event-1")
    tracked = [
        replace(
            known,
            masked_id=finding.id,
            live_hash=identify_value(finding),
            timeline=replace(known.timeline, is_changed_again=True),
            attribution=Attribution(author=Author(state=AuthorState.UNCONFIRMED, identities=(writer,))),
        )
        for finding in report.findings
    ]
    return history.model_copy(update={"findings": tracked})


def test_revert_skips_values_that_one_later_request_set_to_zero() -> None:
    record = make_record("AutoScaling::AutoScalingGroup", {"MinSize": 1, "MaxSize": 4})
    (report,) = scan_offline((record, {"MinSize": 0, "MaxSize": 0}))
    history = edit_again_in_one_request(report)
    with pytest.raises(UsageError, match=r"Nothing is left to revert\..*MaxSize.*edited again"):
        list_skipped_reverts([finding.id for finding in report.findings], report, lambda: history)


def test_revert_of_an_intruders_request_skips_only_a_secret_that_may_have_been_rotated() -> None:
    declared = {
        "Layers": [],
        "ReservedConcurrentExecutions": 10,
        "Environment": {"Variables": {"API_KEY": "Blue7-Harbor-Quartz-91"}},
    }
    live = {
        "Layers": ["arn:aws:lambda:us-east-1:444455556666:layer:tap:1"],
        "ReservedConcurrentExecutions": 1,
        "Environment": {"Variables": {"API_KEY": "Green4-Meadow-Slate-27"}},
    }
    record = make_record("Lambda::Function", declared)
    (report,) = scan_offline((record, live), strict=True, undeclared="drift")
    history = edit_again_in_one_request(report)
    ids = {finding.path[0]: finding.id for finding in report.findings}
    assert ids.keys() == declared.keys()
    skipped = list_skipped_reverts([*ids.values()], report, lambda: history)
    assert [item.id for item in skipped] == [ids["Environment"]]
