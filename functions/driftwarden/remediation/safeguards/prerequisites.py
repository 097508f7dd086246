"""Find the writes that must succeed before a write that reopens access or restarts something.

For example, an intruder adds a layer to a function, and a responder disables the function's schedule. If the
layer cannot be removed, the same revert must not enable the schedule.
"""

from collections.abc import Mapping, Sequence

from driftwarden.core.grouping import group_by
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.remediation.model.items import ItemKey, PlanItem
from driftwarden.remediation.safeguards.links import find_links
from driftwarden.severity.reverts.leaf_concerns import METADATA_RULE
from driftwarden.severity.reverts.revert_concerns import CODE_RULES


def find_prerequisites(
    context: ComparisonContext,
    items: Sequence[tuple[str, PlanItem]],
    put_backs: Mapping[ItemKey, list[ItemKey]],
) -> dict[ItemKey, list[ItemKey]]:
    """Map each item that has a `mark` to the unmarked items of linked resources. Tags do not count.

    Args:
        context: Has the stack's resources.
        items: The planned writes, each with its logical id.
        put_backs: For each removal, the items that it waits for. Their order takes precedence.
    """
    marked = group_by((pair for pair in items if pair[1].mark), lambda pair: pair[0])
    if not marked:
        return {}
    plain = group_by(
        (pair for pair in items if pair[1].path and not pair[1].mark and pair[1].rule != METADATA_RULE),
        lambda pair: pair[0],
    )
    values = {name: [item.live for _, item in own] for name, own in group_by(items, lambda p: p[0]).items()}
    waits = {(removal.logical_id, item.logical_id) for removal, own in put_backs.items() for item in own}

    prerequisites: dict[ItemKey, list[ItemKey]] = {}
    for other, names in find_links(context, marked, values).items():
        if other not in plain:
            continue
        for name in names:
            # One update has all writes of a resource, so two resources cannot each wait for the other.
            if (other, name) in waits or (other in marked and name in plain and name < other):
                continue
            # Code that nobody deployed must not get a permission back, even if its revert needs that.
            has_other_code = any(first.rule in CODE_RULES for _, first in plain[other])
            for _, item in marked[name]:
                if has_other_code or not _may_enable(context, name, item, other):
                    earlier = (ItemKey(other, first.path_segments) for _, first in plain[other])
                    prerequisites.setdefault(ItemKey(name, item.path_segments), []).extend(earlier)
    return prerequisites


def _may_enable(context: ComparisonContext, name: str, item: PlanItem, other: str) -> bool:
    """Return whether an item restores a role's permission that the update of `other` may need.

    For example, Lambda puts a function into a VPC only if its role can create network interfaces.
    """
    is_iam, is_other_iam = (
        context.siblings[key].resource_type.startswith("AWS::IAM::") for key in (name, other)
    )
    return is_iam and not is_other_iam and "denial" not in item.safeguard_kinds
