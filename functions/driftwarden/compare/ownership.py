"""Exclude from a comparison the live values that other stacks declare.

Another stack can own three kinds of value: an element of a shared list, such as an ingress rule; a resource
policy, such as a bucket's; and an account-wide setting, such as API Gateway's logging role. If the owner is
uncertain, the difference is kept, and its `is_foreign` is unknown.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from functools import partial
from typing import Any, Final

from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.compare.canonical.policy import is_policy
from driftwarden.compare.context import ComparisonResult
from driftwarden.compare.coverage import is_deeply_empty
from driftwarden.compare.differ import ResourceDiffer
from driftwarden.compare.elements import replace_element
from driftwarden.compare.foreign_values import check_candidates, check_policy, iter_declarations
from driftwarden.compare.siblings.other_stacks import list_shared_properties
from driftwarden.compare.siblings.owned import has_policy_resource
from driftwarden.core.answer import combine_any
from driftwarden.core.difference import Difference
from driftwarden.core.formatting.names import format_stack_name
from driftwarden.core.model import ABSENT, ForeignResource, Properties, ResourceState, StackRef
from driftwarden.core.unknown_values import has_masked, is_hidden
from driftwarden.resources.registry import get_declaration

_TARGET_PROPERTIES: Final = frozenset({"Groups", "Roles", "Users"})
"""An AWS::IAM::Policy's physical id is its name, which is unique only per principal."""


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

    changes = [change for change in result.changes if not _find_setting_owners(differ, change, live)]
    undeclared = [change for change in result.undeclared if not _find_setting_owners(differ, change, live)]
    undeclared = [change for change in undeclared if not _list_stacks_with_same_policy(differ, change.live)]
    return replace(
        result,
        changes=tuple(_set_is_foreign(differ, change, own_live, undeclared=False) for change in changes),
        undeclared=tuple(_set_is_foreign(differ, change, own_live, undeclared=True) for change in undeclared),
    )


def find_duplicate_declarations(differ: ResourceDiffer) -> Iterator[ForeignResource]:
    """Yield the entries of other stacks that describe the same AWS resource or account-wide setting."""
    record = differ.record
    # Some physical ids, such as a stage name, are unique only within a parent that is set at creation.
    scope = _TARGET_PROPERTIES | {path[0] for path in differ.root.rules.schema.create_only if len(path) == 1}
    for other in differ.context.other_stacks.find_by_type(record.resource_type):
        if _is_account_wide(differ):
            yield other
        elif other.physical_id == record.physical_id:
            names = scope & record.properties.keys() & other.properties.keys()
            if all(record.properties[name] == other.properties[name] for name in names):
                yield other


def declares_value(differ: ResourceDiffer, other: ResourceState, name: str, values: Properties) -> bool:
    """Return whether another stack declares a given value for the same resource.

    Args:
        differ: Supplies the resource's comparison rules.
        other: The other stack's entry for the resource.
        name: Top-level property name.
        values: Live or desired properties, from which the value of `name` is taken.
    """
    return name in other.properties and differ.matches_template(
        differ.root.get_child(name), other.properties[name], values.get(name, ABSENT)
    )


def describe_owners(differ: ResourceDiffer, difference: Difference, live: Properties) -> str:
    """Return the names of the other stacks that declare the live value of a difference, or ""."""
    if others := _find_setting_owners(differ, difference, live):
        return _format_stacks(other.stack for other in others if isinstance(other, ForeignResource))

    only_this_value = replace_element(differ.record.resource_type, {}, difference.path, difference.live)
    owners = []
    for shared in list_shared_properties(differ, [difference.path]):
        owners += shared.list_owners(only_this_value)
    return _format_stacks(owners or _list_stacks_with_same_policy(differ, difference.live))


def add_element_owner(differ: ResourceDiffer, difference: Difference) -> Difference:
    """Narrow the ownership of a list to one differing element, and mask another stack's secrets.

    `difference.parent` is the whole list's difference, whose ownership the element has inherited. For
    example, of two added rules only one may belong to a stack that is still deploying.
    """
    if difference.parent:
        for shared in list_shared_properties(differ, [difference.path]):
            if owners := shared.find_policy_resources(difference.live):
                answer = shared.check_policy_owners(difference.live)
                if not answer.is_yes:
                    difference = replace(difference, owner_stack=_format_stacks(owners), is_foreign=answer)
            elif difference.is_foreign.is_unknown and shared.prop.path == difference.path[:-1]:
                difference = replace(difference, is_foreign=shared.check_value([difference.live]))

    if difference.owner_stack or difference.is_foreign.is_unknown:
        return replace(difference, hides_values=has_secret_declaration(differ, difference))
    return difference


def has_secret_declaration(differ: ResourceDiffer, difference: Difference) -> bool:
    """Return whether another stack built the live policy from a secret, which this scan cannot redact."""
    owners = _find_policy_resources(differ, difference.live)
    for shared in list_shared_properties(differ, [difference.path]):
        owners += shared.find_policy_resources(difference.live).values()
        if difference.is_foreign.is_unknown:
            owners += shared.find_undeployed_owners(difference.live)
    return any(has_masked(owner.properties) for owner in owners)


def _set_is_foreign(
    differ: ResourceDiffer, change: Difference, live: Properties, *, undeclared: bool
) -> Difference:
    """Return a remaining difference with the answer to whether another stack may still declare it.

    The three branches are the three kinds of value: a resource policy, an account-wide setting, and a shared
    list.
    """
    context = differ.context
    if undeclared and is_policy(try_parse_json(change.live)):
        if owners := _list_foreign_policy_resources(differ, change.live):
            answer = combine_any(check_policy(other, change.live, context) for other in owners)
            return replace(change, is_foreign=answer, owner_stack=_format_stacks(o.stack for o in owners))
        answer = check_candidates(context, _list_policy_types(differ), partial(_may_attach_policy, differ))
    elif _is_account_wide(differ):
        may_declare = partial(_may_declare_setting, differ, str(change.path[0]), live)
        answer = check_candidates(context, [differ.record.resource_type], may_declare)
    else:
        shared = list_shared_properties(differ, [change.path])
        answer = combine_any(item.check_additions(differ.baseline, live) for item in shared)
    return replace(change, is_foreign=answer)


def _find_setting_owners(differ: ResourceDiffer, change: Difference, live: Properties) -> list[ResourceState]:
    """Return the other deployed resources, of any stack, that declare the live value of an account's setting.

    The last one to be deployed wins. For example, the CDK can declare a logging role for each REST API.
    """
    if not _is_account_wide(differ):
        return []

    name = str(change.path[0])
    owners = []
    for other in iter_declarations(differ.context, differ.record.resource_type):
        is_certain = other.is_deployed.is_yes and not is_hidden(other.properties.get(name))
        if is_certain and _may_declare_setting(differ, name, live, other):
            owners.append(other)
    return owners


def _may_declare_setting(differ: ResourceDiffer, name: str, live: Properties, other: ResourceState) -> bool:
    """Match another resource that declares the live setting, or whose value is secret or unresolved."""
    if not isinstance(other, ForeignResource) and other.logical_id == differ.record.logical_id:
        return False
    is_set = not is_deeply_empty(live.get(name))
    return is_set and (is_hidden(other.properties.get(name)) or declares_value(differ, other, name, live))


def _is_account_wide(differ: ResourceDiffer) -> bool:
    """Return whether the resource is an account-wide setting.

    Cloud Control identifies most such settings by the account id.
    """
    spec = get_declaration(differ.record.resource_type)
    return bool(spec and spec.account_wide) or differ.record.physical_id == differ.context.account_id


def _list_policy_types(differ: ResourceDiffer) -> tuple[str, ...]:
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
    return is_hidden(targets) or has_policy_resource(differ.record, differ.context.isolate(other))


def _list_foreign_policy_resources(differ: ResourceDiffer, value: Any) -> list[ForeignResource]:
    """Return other stacks' deployed resources that attach a policy here, whatever its statements."""
    others = _find_policy_resources(differ, value)
    return [other for other in others if isinstance(other, ForeignResource) and other.is_deployed.is_yes]


def _list_stacks_with_same_policy(differ: ResourceDiffer, value: Any) -> list[StackRef]:
    owners = _list_foreign_policy_resources(differ, value)
    return [other.stack for other in owners if check_policy(other, value, differ.context).is_yes]


def _format_stacks(refs: Iterable[StackRef]) -> str:
    return ", ".join(map(format_stack_name, sorted(set(refs))))
