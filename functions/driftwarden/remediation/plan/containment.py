"""Keep `drift STACK --revert` from undoing incident response that its user may not know of.

For example, a responder closes a declared SSH port, and a pipeline reverts the stack to undo a timeout. The
plan leaves the port closed, and gives the command that names it. The approval gate has its own, stricter
limits for a whole stack (`gate/plan_limits.py`).
"""

from typing import Final

from driftwarden.core.selector import ResourceSelector
from driftwarden.remediation.model.items import ItemKey, PlanItem, PlannedRemoval
from driftwarden.remediation.model.plan import PlanContent
from driftwarden.remediation.plan.checks import RESTORES_MASKED_VALUE
from driftwarden.remediation.plan.halves import list_inseparable
from driftwarden.remediation.safeguards.masked_values import may_restore_credential
from driftwarden.scan.stack import StackScanDetails

REPLACES: Final = "it may replace a declared value that this revert does not restore"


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
    return plan.add_safeguards(left)


def guard_halves(
    plan: PlanContent, scan: StackScanDetails, removals: ResourceSelector | None
) -> tuple[PlanContent, list[list[ItemKey]]]:
    """Add a safeguard to each unnamed removal that must wait for a put-back which has a safeguard.

    Args:
        plan: A plan with all its other safeguards.
        scan: The scan from which it was made.
        removals: Selects the undeclared values to remove.

    Returns:
        The plan, and the items of each edit that it holds back as a whole.
    """
    settings = scan.settings
    if settings.follows_cdkd:
        return plan, []
    held = {ItemKey(name, item.path_segments) for name, item in plan.list_items() if item.safeguard}

    def joins(key: ItemKey, item: PlanItem) -> bool:
        if isinstance(item, PlannedRemoval):
            # The plan prints a command for each item with a safeguard, even if it is not selected.
            is_offered = item.safeguard or (removals is not None and removals.covers(*key))
            if item.cannot or not is_offered:
                return False
        # To remove a block, such as a responder's `Deny`, takes a decision of its own.
        return not (settings.only.names(*key) or (item.mark and item.safeguard))

    edits = []
    waiting: set[ItemKey] = set()
    for replacement in list_inseparable(plan, held):
        if keys := [key for key, item in replacement.removals.items() if joins(key, item)]:
            edits.append([*replacement.put_backs, *keys])
            waiting.update(keys)
    return plan.add_safeguards(dict.fromkeys(waiting - held, REPLACES)), edits
