"""Refuse an update that would also change a setting which someone accepted.

For example, a queue's KMS key was accepted. To turn SQS-managed encryption on again would remove that key.
"""

from collections.abc import Iterable

from driftwarden.core.findings import SuppressionKind
from driftwarden.core.property_paths import overlaps
from driftwarden.remediation.write.dependents import Dependent
from driftwarden.scan.resource.result import EvaluatedResource
from driftwarden.wording.display import format_location


def find_setting_refusal(result: EvaluatedResource, dependents: Iterable[Dependent]) -> str:
    """Return a refusal if AWS requires an update to change another setting that was accepted, or else ""."""
    paths = [dependent.path for dependent in dependents]
    for difference, finding in result.pairs:
        suppression = difference.suppression
        if not (suppression and overlaps(difference.path, paths)):
            continue
        change = f"the revert would also change {format_location(finding)}, whose value was accepted"
        if suppression.kind is SuppressionKind.ACCEPTANCE:
            return f"{change}. {advise_withdrawal(finding.id)}"
        if suppression.pins_value and suppression.is_exception:  # `accept --ignore-file` writes such a rule.
            return f"{change}. To revert both values, first remove {suppression.by}"
    return ""


def advise_withdrawal(finding_id: str) -> str:
    """Return the next step for a revert that an acceptance stops."""
    return f"To undo that too, first withdraw the acceptance: driftwarden accept {finding_id} --withdraw"
