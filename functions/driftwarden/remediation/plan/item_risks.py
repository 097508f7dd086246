"""Rate the consequences of one write. A plan shows them as its risks."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final, NamedTuple

from driftwarden.compare.severity.classify import StackClassifier
from driftwarden.compare.severity.risks import classify_update
from driftwarden.core.difference import Difference
from driftwarden.core.model import SeverityLevel
from driftwarden.remediation.plan.checks import ResourceChecks
from driftwarden.remediation.safeguards.masked_values import loses_masked_value
from driftwarden.remediation.safeguards.model import Safeguard
from driftwarden.remediation.safeguards.snapshot_values import SNAPSHOT_LABEL, is_from_snapshot
from driftwarden.remediation.write.dependents import Dependent, list_known_changes

_LOST_VALUE: Final = "a masked value is lost, because no copy of it is kept; save it first if it is needed"


class Consequence(NamedTuple):
    """What a write may cause, such as a weakened protection."""

    level: SeverityLevel
    reason: str


class WriteRisks(NamedTuple):
    """The consequences of a write, and the safeguards that keep it out of a revert of a whole stack."""

    consequences: Sequence[Consequence]
    safeguards: Sequence[Safeguard]


def assess_write(
    checks: ResourceChecks, difference: Difference, written: Any, dependents: Sequence[Dependent]
) -> WriteRisks:
    """Rate the write that undoes a difference with the value `written`, and also changes `dependents`."""
    if difference.path:
        changes = [difference]
    else:
        # A deleted attachment is put back with all its properties.
        changes = [Difference(path=(name,), expected=value) for name, value in written.items()]
    changes += list_known_changes(dependents)

    consequences = []
    for change in changes:
        for severity in classify_update(checks.result.record, change.path, change.live, change.expected):
            consequences.append(Consequence(severity.level, severity.reason))

    safeguards = checks.safeguards.list_all(difference)
    consequences += (Consequence(safeguard.level, safeguard.consequence) for safeguard in safeguards)
    if loses_masked_value(checks.result, difference, written):
        consequences.append(Consequence(SeverityLevel.MEDIUM, _LOST_VALUE))
    return WriteRisks(consequences, [safeguard for safeguard in safeguards if not safeguard.only_warns])


def rate_snapshot_value(
    checks: ResourceChecks, difference: Difference, own_accounts: list[str]
) -> Consequence | None:
    """Rate a write whose value comes from the snapshot. Return None for any other.

    A compromised scanner could have chosen that value, so the write is rated like a manual edit.
    """
    if not is_from_snapshot(checks.result, difference):
        return None

    record = checks.result.record
    edit = Difference(path=difference.path, expected=difference.live, live=difference.expected)
    classifier = StackClassifier(checks.scanner.state.records, own_accounts)
    rating = classifier.classify(edit, record.resource_type, record.baseline)
    reason = checks.scanner.resolver.redactor.redact_text(f"{SNAPSHOT_LABEL}; as an edit: {rating.reason}")
    return Consequence(rating.level, reason)
