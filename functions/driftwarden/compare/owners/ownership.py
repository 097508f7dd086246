"""Exclude from a comparison the live values that other stacks declare.

Another stack can own three kinds of value: an element of a shared list, such as an ingress rule; a resource
policy, such as a bucket's; and an account-wide setting, such as API Gateway's logging role. If the owner is
uncertain, the difference is kept, and its `is_foreign` is unknown.
"""

from collections.abc import Callable, Iterable
from dataclasses import replace
from functools import partial
from typing import Any

from driftwarden.compare.differ.sibling_values import has_policy_resource
from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.compare.owners.duplicate_declarations import (
    find_setting_owners,
    is_account_wide,
    may_declare_setting,
)
from driftwarden.compare.owners.foreign_values import check_candidates, check_policy, iter_declarations
from driftwarden.compare.owners.possible_owners import check_additions, check_value, find_undeployed_owners
from driftwarden.compare.owners.shared_property import SharedProperty, list_shared_properties
from driftwarden.core.answer import combine_any
from driftwarden.core.difference import Difference
from driftwarden.core.formatting.names import format_stack_name
from driftwarden.core.model import ForeignResource, Properties, ResourceState
from driftwarden.core.property_paths import overlaps
from driftwarden.core.stacks import StackRef
from driftwarden.core.unknown_values import has_masked, has_unknown_or_masked
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.properties.canonical.policy import is_policy
from driftwarden.properties.rules.context import ComparisonResult
from driftwarden.properties.rules.elements import replace_element


def apply_ownership(
    differ: ResourceDiffer,
    live: Properties,
    result: ComparisonResult,
    compare_again: Callable[[Properties, Properties], ComparisonResult],
) -> ComparisonResult:
    """Drop the changes that other stacks declare, and flag those with unknown owners.

    Other stacks are read only if one of them could explain a change. `compare_again` compares a baseline with
    live properties, regardless of other stacks.
    """
    if differ.context.ignore_undeclared:
        result = replace(result, undeclared=())
    baseline = differ.baseline
    own_live = live
    paths = [change.path for change in (*result.changes, *result.undeclared)]
    for shared in list_shared_properties(differ, paths):
        baseline, own_live = shared.exclude(baseline, own_live)
    if baseline is not differ.baseline or own_live is not live:
        result = compare_again(baseline, own_live)

    changes = [change for change in result.changes if not find_setting_owners(differ, change, live)]
    undeclared = [change for change in result.undeclared if not find_setting_owners(differ, change, live)]
    undeclared = [change for change in undeclared if not _list_stacks_with_same_policy(differ, change.live)]
    return replace(
        result,
        changes=tuple(_flag_possible_owner(differ, change, own_live) for change in changes),
        undeclared=tuple(_flag_undeclared(differ, change, own_live) for change in undeclared),
    )


class OwnerFinder:
    """Finds the owners of one resource's differences. They share what is known about the other stacks."""

    def __init__(self, differ: ResourceDiffer) -> None:
        self._differ = differ
        self._shared = list_shared_properties(differ, differ.root.rules.owned_by)

    def describe_owners(self, difference: Difference, live: Properties) -> str:
        """Return the names of the other stacks that declare the live value of a difference, or ""."""
        if others := find_setting_owners(self._differ, difference, live):
            return _format_stacks(other.stack for other in others if isinstance(other, ForeignResource))

        only_this_value = replace_element(
            self._differ.record.resource_type, {}, difference.path, difference.live
        )
        owners = []
        for shared in self._select_shared(difference):
            owners += shared.list_owners(only_this_value)
        return _format_stacks(owners or _list_stacks_with_same_policy(self._differ, difference.live))

    def add_element_owner(self, difference: Difference) -> Difference:
        """Narrow the ownership of a list to one differing element, and mask another stack's secrets.

        `difference.parent` is the whole list's difference, whose ownership the element has inherited. For
        example, of two added rules only one may belong to a stack that is still deploying.
        """
        if difference.parent:
            for shared in self._select_shared(difference):
                if owners := shared.find_policy_resources(difference.live):
                    answer = shared.check_policy_owners(difference.live)
                    if not answer.is_yes:
                        difference = replace(
                            difference, owner_stack=_format_stacks(owners), is_foreign=answer
                        )
                elif difference.is_foreign.is_unknown and shared.prop.path == difference.path[:-1]:
                    difference = replace(difference, is_foreign=check_value(shared, [difference.live]))

        if difference.owner_stack or difference.is_foreign.is_unknown:
            return replace(difference, hides_values=self.has_secret_declaration(difference))
        return difference

    def has_secret_declaration(self, difference: Difference) -> bool:
        """Return whether another stack built the live policy from a secret, which this scan cannot redact."""
        owners = _find_policy_resources(self._differ, difference.live)
        for shared in self._select_shared(difference):
            owners += shared.find_policy_resources(difference.live).values()
            if difference.is_foreign.is_unknown:
                owners += find_undeployed_owners(shared, difference.live)
        return any(has_masked(owner.properties) for owner in owners)

    def _select_shared(self, difference: Difference) -> list[SharedProperty]:
        return [shared for shared in self._shared if overlaps(shared.prop.schema_path, [difference.path])]


def _flag_possible_owner(differ: ResourceDiffer, change: Difference, live: Properties) -> Difference:
    """Set `is_foreign` to whether another stack may declare an account-wide setting or a list element."""
    if is_account_wide(differ):
        may_declare = partial(may_declare_setting, differ, str(change.path[0]), live)
        answer = check_candidates(differ.context, [differ.record.resource_type], may_declare)
    else:
        shared = list_shared_properties(differ, [change.path])
        answer = combine_any(check_additions(item, differ.baseline, live) for item in shared)
    return replace(change, is_foreign=answer)


def _flag_undeclared(differ: ResourceDiffer, change: Difference, live: Properties) -> Difference:
    """Set `is_foreign` for an undeclared value, which can also be a policy that another stack attached."""
    if not is_policy(try_parse_json(change.live)):
        return _flag_possible_owner(differ, change, live)

    if owners := _list_foreign_policy_resources(differ, change.live):
        answer = combine_any(check_policy(owner, change.live, differ.context) for owner in owners)
        return replace(change, is_foreign=answer, owner_stack=_format_stacks(owner.stack for owner in owners))
    answer = check_candidates(differ.context, _list_policy_types(differ), partial(_may_attach_policy, differ))
    return replace(change, is_foreign=answer)


def _format_stacks(refs: Iterable[StackRef]) -> str:
    return ", ".join(map(format_stack_name, sorted(set(refs))))


def _list_policy_types(differ: ResourceDiffer) -> tuple[str, ...]:
    """Return the names that a policy type for this resource can have, such as `AWS::S3::BucketPolicy`."""
    name = differ.record.resource_type
    return f"{name}Policy", f"{name}InlinePolicy", f"{name.rpartition('::')[0]}::ResourcePolicy"


def _find_policy_resources(differ: ResourceDiffer, value: Any) -> list[ResourceState]:
    """Return the resources that attach a policy to this resource or tried to, if `value` is a policy."""
    if not is_policy(try_parse_json(value)):
        return []
    others = iter_declarations(differ.context, *_list_policy_types(differ))
    return [other for other in others if has_policy_resource(differ.record, differ.context.isolate(other))]


def _may_attach_policy(differ: ResourceDiffer, other: ResourceState) -> bool:
    """Match a policy resource that could not be located, or an undeployed one that may target this one."""
    if other.is_deployed.is_yes:
        return bool(other.id_error)
    targets = [value for value in other.properties.values() if not is_policy(try_parse_json(value))]
    return has_unknown_or_masked(targets) or has_policy_resource(differ.record, differ.context.isolate(other))


def _list_foreign_policy_resources(differ: ResourceDiffer, value: Any) -> list[ForeignResource]:
    """Return other stacks' deployed resources that attach a policy here, whatever its statements."""
    others = _find_policy_resources(differ, value)
    return [other for other in others if isinstance(other, ForeignResource) and other.is_deployed.is_yes]


def _list_stacks_with_same_policy(differ: ResourceDiffer, value: Any) -> list[StackRef]:
    """Return the other stacks that certainly attach the policy `value` to this resource."""
    owners = _list_foreign_policy_resources(differ, value)
    return [other.stack for other in owners if check_policy(other, value, differ.context).is_yes]
