"""Exclude from a comparison the live values that other stacks declare."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from typing import Any, Final

from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.compare.canonical.policy import is_policy
from driftwarden.compare.context import ComparisonResult
from driftwarden.compare.differ import ResourceDiffer
from driftwarden.compare.elements import replace_element
from driftwarden.compare.foreign_values import is_deploying, matches_policy
from driftwarden.compare.siblings.other_stacks import list_shared_properties
from driftwarden.compare.siblings.owned import has_policy_resource
from driftwarden.core.difference import Difference
from driftwarden.core.formatting.names import format_stack_name
from driftwarden.core.model import ABSENT, ForeignResource, Properties, ResourceState, StackRef
from driftwarden.core.unknown_values import has_masked
from driftwarden.resources.registry import get_declaration
from driftwarden.resources.spec.siblings import ChainedLookup

_TARGET_PROPERTIES: Final = frozenset({"Groups", "Roles", "Users"})
"""An AWS::IAM::Policy's physical id is its name, which is unique only per principal."""


def apply_ownership(
    differ: ResourceDiffer,
    live: Properties,
    result: ComparisonResult,
    compare_again: Callable[[Properties, Properties], ComparisonResult],
) -> ComparisonResult:
    """Drop the changes that other stacks declare, and flag those with conflicting or unverified owners.

    Other stacks are read only if one of them could explain a change. `compare_again` compares a baseline with
    live properties, regardless of other stacks.
    """
    if differ.context.ignore_undeclared:
        result = replace(result, undeclared=())
    baseline, own_live = differ.baseline, live
    for shared in list_shared_properties(differ, (c.path for c in (*result.changes, *result.undeclared))):
        baseline, own_live = shared.exclude(baseline, own_live)
    if baseline is not differ.baseline or own_live is not live:
        result = compare_again(baseline, own_live)
    undeclared = [change for change in result.undeclared if not _list_policy_owners(differ, change.live)]
    return replace(
        result,
        changes=tuple(_annotate(differ, change, own_live, undeclared=False) for change in result.changes),
        undeclared=tuple(_annotate(differ, change, own_live, undeclared=True) for change in undeclared),
    )


def find_duplicate_declarations(differ: ResourceDiffer) -> Iterator[ForeignResource]:
    """Yield the entries of other stacks that describe the same AWS resource or account-wide setting."""
    record = differ.record
    # Some physical ids, such as a stage name, are unique only within a parent that is set at creation.
    scope = _TARGET_PROPERTIES | {path[0] for path in differ.root.rules.create_only if len(path) == 1}
    for other in differ.context.other_stacks.find_by_type(record.resource_type):
        names = scope & record.properties.keys() & other.properties.keys()
        if _is_account_wide(differ) or (
            other.physical_id == record.physical_id
            and all(record.properties[name] == other.properties[name] for name in names)
        ):
            yield other


def declares_value(differ: ResourceDiffer, other: ForeignResource, name: str, values: Properties) -> bool:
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


def describe_owners(differ: ResourceDiffer, difference: Difference) -> str:
    """Return the names of the other stacks that declare the live value of a difference, or ""."""
    live = replace_element(differ.record.resource_type, {}, difference.path, difference.live)
    owners = [
        ref
        for shared in list_shared_properties(differ, [difference.path])
        for ref in shared.list_owners(live)
    ]
    return _format_stacks(owners or _list_policy_owners(differ, difference.live))


def add_element_owner(differ: ResourceDiffer, difference: Difference) -> Difference:
    """Set `owner_stack` if another stack declares the differing list element with another value."""
    shared = list_shared_properties(differ, [difference.path]) if difference.parent else ()
    owners = _format_stacks(ref for item in shared for ref in item.list_contradicted(difference.live))
    if owners := owners or difference.owner_stack:
        return replace(
            difference,
            owner_stack=owners,
            ownership_unverified=False,
            hides_values=has_secret_declaration(differ, difference),
        )
    return difference


def has_secret_declaration(differ: ResourceDiffer, difference: Difference) -> bool:
    """Return whether another stack built the live policy from a secret, which this scan cannot redact."""
    owners: list[ResourceState] = [*_find_policy_resources(differ, difference.live)]
    for shared in list_shared_properties(differ, [difference.path]):
        owners += shared.find_policy_resources(difference.live).values()
    return any(has_masked(owner.properties) for owner in owners)


def _annotate(
    differ: ResourceDiffer, change: Difference, live: Properties, *, undeclared: bool
) -> Difference:
    if conflict := _describe_conflict(differ, str(change.path[0]), live):
        return replace(change, conflicting_stacks=conflict)
    if _is_account_wide(differ) or (undeclared and is_policy(try_parse_json(change.live))):
        unverified = _has_policy_with_unknown_target(differ) or differ.context.other_stacks.describe_failure()
        owners = _format_stacks(
            other.stack for other in _find_policy_resources(differ, change.live) if undeclared
        )
        return replace(change, ownership_unverified=bool(unverified), owner_stack=owners)
    shared = list_shared_properties(differ, [change.path])
    return replace(change, ownership_unverified=any(s.is_unverified(differ.baseline, live) for s in shared))


def _describe_conflict(differ: ResourceDiffer, name: str, live: Properties) -> str:
    others = find_duplicate_declarations(differ) if _is_account_wide(differ) else ()
    return _format_stacks(other.stack for other in others if declares_value(differ, other, name, live))


def _is_account_wide(differ: ResourceDiffer) -> bool:
    """Return whether the resource is an account-wide setting.

    Cloud Control identifies most such settings by the account id.
    """
    spec = get_declaration(differ.record.resource_type)
    return bool(spec and spec.account_wide) or differ.record.physical_id == differ.context.account_id


def _list_policy_types(differ: ResourceDiffer) -> tuple[str, ...]:
    name = differ.record.resource_type
    return f"{name}Policy", f"{name}InlinePolicy", f"{name.rpartition('::')[0]}::ResourcePolicy"


def _find_policy_resources(differ: ResourceDiffer, value: Any) -> list[ForeignResource]:
    """Return the resources of other stacks that attach a policy to this resource, if `value` is one."""
    if not is_policy(try_parse_json(value)):
        return []
    return [
        other
        for other in differ.context.other_stacks.find_by_type(*_list_policy_types(differ))
        if has_policy_resource(differ.record, replace(differ.context, siblings={"": other}))
    ]


def _list_policy_owners(differ: ResourceDiffer, value: Any) -> list[StackRef]:
    return [
        other.stack
        for other in _find_policy_resources(differ, value)
        if matches_policy(other, value, differ.context) or is_deploying(other.stack, differ.context)
    ]


def _has_policy_with_unknown_target(differ: ResourceDiffer) -> bool:
    stacks = ChainedLookup(differ.context, differ.context.other_stacks)
    return any(other.id_error for other in stacks.find_by_type(*_list_policy_types(differ)))


def _format_stacks(refs: Iterable[StackRef]) -> str:
    return ", ".join(map(format_stack_name, sorted(set(refs))))
