"""Keep `drift STACK --revert` from undoing incident response that its user may not know of.

For example, a responder closes a declared SSH port, and a pipeline reverts the stack to undo a timeout. The
plan leaves the port closed, and gives the command that names it. The approval gate has its own, stricter
limits for a whole stack (`gate/plan_limits.py`).
"""

from __future__ import annotations

from driftwarden.core.model import ABSENT
from driftwarden.core.severity import SeverityLevel
from driftwarden.remediation.model.items import ItemKey, PlanItem
from driftwarden.remediation.model.plan import PlanContent
from driftwarden.remediation.plan.checks import RESTORES_MASKED_VALUE
from driftwarden.remediation.safeguards.masked_values import may_restore_credential
from driftwarden.scan.stack import StackScanDetails


def guard_containment(plan: PlanContent, scan: StackScanDetails) -> PlanContent:
    """Add a safeguard to each unnamed write that reopens access, restarts something or restores a credential.

    A revert that follows cdkd makes these writes, as `cdkd drift --revert` does.
    """
    settings = scan.settings
    if settings.follows_cdkd:
        return plan
    credentials = {
        ItemKey(result.record.logical_id, finding.path)
        for result in scan.results
        for difference, finding in result.pairs
        if may_restore_credential(result.compared, difference)
    }

    unnamed = {
        ItemKey(name, item.path_segments): item
        for name, item in plan.list_items()
        if not (
            item.safeguard or settings.only.paths.get(name) or settings.only.names(name, item.path_segments)
        )
    }

    left = {
        key: item.concern
        for key, item in unnamed.items()
        if item.mark and (item.concern != RESTORES_MASKED_VALUE.reason or key in credentials)
    }
    replacements = {
        key: "it may replace a declared policy that this revert does not restore"
        for key, item in unnamed.items()
        if not left.keys().isdisjoint(plan.put_backs.get(key, ()))
        and waits_for_put_back(scan.state.records[key.logical_id].resource_type, item)
    }
    return plan.add_safeguards(replacements | left)


def waits_for_put_back(resource_type: str, item: PlanItem) -> bool:
    """Return whether a stack's revert keeps an added value while the value that it may replace is missing.

    Only an IAM policy is kept, because a role may now depend on it. A critical one is more likely an
    intruder's, so it is removed anyway.
    """
    removes_policy = resource_type.startswith("AWS::IAM::") and item.target is ABSENT
    return removes_policy and item.severity is not SeverityLevel.CRITICAL
