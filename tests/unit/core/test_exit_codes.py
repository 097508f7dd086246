"""The exit code is 1 for drift, 2 for an incomplete comparison, and otherwise 0."""

from dataclasses import replace

import pytest

from driftwarden.core.exit_codes import compute_exit_code
from driftwarden.core.findings import (
    DriftPolicy,
    Finding,
    Kind,
    RedactedResource,
    ResourceResult,
    StackReport,
    Suppression,
    SuppressionKind,
)
from driftwarden.core.model import NotComparedCause, Outcome
from driftwarden.core.severity import Severity, SeverityLevel
from driftwarden.core.stacks import SourceKind, StackRef

FINDING = Finding(
    logical_id="A", resource_type="T", severity=Severity(level=SeverityLevel.LOW, reason="", rule="")
)


def _status(*verdicts: tuple[Outcome, NotComparedCause | None]) -> int:
    """Compute the exit code for one stack per (outcome, cause)."""
    return compute_exit_code(
        StackReport(
            ref=StackRef("Shop", "us-east-1", SourceKind.CDKD),
            findings=(FINDING,) if outcome in (Outcome.DRIFTED, Outcome.DELETED) else (),
            resources=(
                RedactedResource(
                    ResourceResult(logical_id="A", resource_type="T", outcome=outcome, cause=cause)
                ),
            ),
            policy=DriftPolicy(strict=False),
        )
        for outcome, cause in verdicts
    )


CLEAN = (Outcome.CLEAN, None)
DRIFTED = (Outcome.DRIFTED, None)
FAILED = (Outcome.NOT_COMPARED, NotComparedCause.READ_FAILED)


@pytest.mark.parametrize("kind", Kind)
@pytest.mark.parametrize(
    ("level", "fail_on"), [(SeverityLevel.CRITICAL, None), (SeverityLevel.LOW, SeverityLevel.LOW)]
)
def test_severity_fails_every_kind_unless_suppressed(
    kind: Kind, level: SeverityLevel, fail_on: SeverityLevel | None
) -> None:
    finding = replace(FINDING, kind=kind, severity=replace(FINDING.severity, level=level))
    for item, status in (
        (finding, 1),
        (replace(finding, suppression=Suppression(kind=SuppressionKind.RULE)), 0),
    ):
        assert (
            compute_exit_code(
                [
                    StackReport(
                        ref=StackRef("Shop", "us-east-1", SourceKind.CDKD),
                        findings=(item,),
                        policy=DriftPolicy(strict=False),
                    )
                ],
                fail_on,
            )
            == status
        )


def test_no_stack_at_all_is_clean() -> None:
    assert _status() == 0


@pytest.mark.parametrize("outcome", [Outcome.DRIFTED, Outcome.DELETED])
def test_drift_and_deletion_are_status_1(outcome: Outcome) -> None:
    assert _status((outcome, None)) == 1


@pytest.mark.parametrize("outcome", [Outcome.CLEAN, Outcome.NOT_SUPPORTED, Outcome.SKIPPED])
def test_clean_unsupported_and_skipped_are_status_0(outcome: Outcome) -> None:
    assert _status((outcome, None)) == 0


@pytest.mark.parametrize(
    "cause", [cause for cause in NotComparedCause if cause is not NotComparedCause.UNRESOLVED_TOKEN]
)
def test_fixable_cause_is_status_2(cause: NotComparedCause) -> None:
    assert _status((Outcome.NOT_COMPARED, cause)) == 2


def test_unresolved_token_is_status_0() -> None:
    assert _status((Outcome.NOT_COMPARED, NotComparedCause.UNRESOLVED_TOKEN)) == 0


@pytest.mark.parametrize("verdicts", [(FAILED, DRIFTED), (DRIFTED, FAILED)])
def test_drift_outranks_an_incomplete_comparison_in_any_order(
    verdicts: tuple[tuple[Outcome, NotComparedCause | None], ...],
) -> None:
    assert _status(*verdicts) == 1


def test_one_incomplete_stack_is_status_2() -> None:
    assert _status(CLEAN, FAILED, CLEAN) == 2


def test_not_compared_without_cause_is_status_2() -> None:
    assert _status((Outcome.NOT_COMPARED, None)) == 2
