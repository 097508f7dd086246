"""Find the recurring scaling actions that someone added. Each is a finding; the capacity it sets is not.

Suppose that someone adds a schedule that sets a group's `MinSize` to 0 each night. The schedule is reported
once. So that `MinSize` does not also drift each night, we make up the resource that would declare the
schedule, and the caller compares again as if the stack had it.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from driftwarden.compare.differ.autoscaling import get_autoscaled_paths
from driftwarden.compare.owners.children import ChildMatcher
from driftwarden.core.difference import Difference
from driftwarden.core.errors import ReadError
from driftwarden.core.model import ResourceState
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.properties.rules.type_rules import get_type_rules
from driftwarden.read.api import create_read_context
from driftwarden.read.children import ChildReadContext
from driftwarden.read.context import ReadContext
from driftwarden.resources.registry import find_parent_type
from driftwarden.resources.spec.siblings import ChainedLookup


def find_added_schedules(
    read: ReadContext, differences: Sequence[Difference], context: ComparisonContext
) -> dict[str, ResourceState]:
    """Return the resources that would declare the added schedules of a resource, by logical id.

    The schedules belong to the resource itself or to a scalable target in its stack. They are listed only if
    a scaled value differs. If that fails, the difference stays, and the scan of the parent reports the gap.
    """
    rules = get_type_rules(read.record.resource_type)
    scaled = {pattern[0] for pattern in (*rules.autoscaled_by, *rules.controlled_by)}
    # A schedule that is not reported must not explain anything.
    if context.ignore_undeclared or all(item.path[0] not in scaled for item in differences):
        return {}
    return {
        declared.logical_id: declared
        for parent in context.siblings.values()
        for declared in _declare_schedules(parent, read, context)
    }


def _declare_schedules(
    parent: ResourceState, read: ReadContext, context: ComparisonContext
) -> Iterator[ResourceState]:
    parent_type = find_parent_type(parent.resource_type)
    if parent_type is None:
        return
    # Only a collection of schedules has `as_declared`, which turns its children into such resources.
    collection = next((item for item in parent_type.children if item.as_declared), None)
    if collection is None or collection.as_declared is None:
        return

    # Another parent matters only if it is a scalable target of this resource.
    if parent.logical_id != read.record.logical_id:
        if not get_autoscaled_paths(read.record, replace(context, siblings={parent.logical_id: parent})):
            return
        read = create_read_context(parent, read.access, read.siblings, parent.properties)
    try:
        children = ChildReadContext(parent_type, read, {}).list_children(collection)
    except ReadError:
        return

    stacks = ChainedLookup(context, context.other_stacks)
    owners = ChildMatcher(collection, parent, stacks, context.region).find_declarations(children)
    if added := [child for child, owner in zip(children, owners, strict=True) if owner is None]:
        yield from collection.as_declared(parent, added)
