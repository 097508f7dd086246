"""Find the removals that must wait for a put-back, because what they remove may be its replacement.

For example, a role's policy `app` is deleted and `fix` is added. If `app` cannot be put back, `fix` stays.

A put-back is a plan item that restores something missing. Here, every other item counts as a removal. A
removal waits for a put-back if both have the same policy effect (`Allow` or `Deny`), and either:

1. They change the same list, or lists that can replace each other, such as inline and managed policies.
2. The value that the put-back overwrites still refers to the removed child.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any, Final

from driftwarden.compare.children import ChildMatcher
from driftwarden.compare.context import ComparisonContext
from driftwarden.compare.elements import get_property
from driftwarden.compare.severity.policies import extract_statements
from driftwarden.compare.severity.policy_scope import find_uncovered
from driftwarden.compare.siblings.owned import list_owning_siblings
from driftwarden.core.model import ABSENT, Path, ResourceState
from driftwarden.core.property_paths import iter_strings
from driftwarden.remediation.model.items import ItemKey, PlanItem
from driftwarden.resources.registry import find_parent_type, get_declaration
from driftwarden.resources.spec.siblings import list_or_empty, refers_to
from driftwarden.resources.spec.tags import is_tag_property

_AWS_GRANT: Final = re.compile(r"arn:[^:]+:iam::aws:policy/(?!.*(?:Deny|Quarantine))")


@dataclass(frozen=True)
class _Change:
    """A plan item with its resource. The path is empty if the whole resource is put back."""

    record: ResourceState
    path: Path
    before: Any
    after: Any

    @property
    def key(self) -> ItemKey:
        return ItemKey(self.record.logical_id, self.path)

    @property
    def property_name(self) -> str:
        if not self.path:
            return ""
        return str(self.path[0])

    @cached_property
    def restored_effects(self) -> set[str]:
        """The policy effects, `Allow` or `Deny`, that it brings back. A removal has none."""
        return _list_extra_effects(self.after, self.before)

    @cached_property
    def affects_other_resource(self) -> bool:
        """Whether it changes what the resource gives to another one, and not only a setting."""
        declaration = get_declaration(self.record.resource_type)
        if declaration and self.property_name in declaration.located_by:
            return True  # These are its targets, such as the `Roles` of an inline policy.
        prop = get_property(self.record.resource_type, self.path[:1])
        return not self.path or prop.spec.detachable or bool(extract_statements(self.after))


def find_required_put_backs(
    context: ComparisonContext, items: Iterable[tuple[str, PlanItem]]
) -> dict[ItemKey, list[ItemKey]]:
    """Map each removal to the put-backs for which it waits. `items` are paired with their logical ids."""
    changes = []
    for logical_id, item in items:
        if record := context.siblings.get(logical_id):
            change = _Change(record, item.path_segments, item.live, item.target)
            if not is_tag_property(change.property_name):
                changes.append(change)

    removals = [change for change in changes if not change.restored_effects]
    return {removal.key: _find_replaced(context, removal, changes) for removal in removals}


def _find_replaced(context: ComparisonContext, removal: _Change, changes: list[_Change]) -> list[ItemKey]:
    """Return the put-backs of the values that the removed value may have replaced."""
    removed = _list_extra_effects(removal.before, removal.after)
    candidates = [change for change in changes if change.restored_effects & removed]
    if not candidates:
        return []

    lists = list(_iter_affected_lists(context, removal))
    replaced = []
    for change in candidates:
        if _names_removed_child(change, removal) or any(
            _restores_element(context, change, parent, names) for parent, names in lists
        ):
            replaced.append(change.key)
    return replaced


def _restores_element(
    context: ComparisonContext, change: _Change, parent: ResourceState, names: Collection[str]
) -> bool:
    if change.record is parent:
        return change.property_name in names
    return change.affects_other_resource and _adds_to(context, change.record, parent, names)


def _iter_affected_lists(
    context: ComparisonContext, removal: _Change
) -> Iterator[tuple[ResourceState, Collection[str]]]:
    """Yield each resource that loses something, with the names of the lists that could replace it."""
    record = removal.record
    alternatives = (names for names in _get_interchangeable_lists(record) if removal.property_name in names)
    yield record, next(alternatives, (removal.property_name,))

    # If a policy loses statements, so do its principals.
    if extract_statements(removal.after):
        for parent in context.siblings.values():
            for names in _get_interchangeable_lists(parent):
                if _adds_to(context, record, parent, names):
                    yield parent, names


def _adds_to(
    context: ComparisonContext, sibling: ResourceState, parent: ResourceState, names: Collection[str]
) -> bool:
    """Return whether a resource is, or declares, an element of the parent's named lists or children."""
    sibling_only = replace(context, siblings={sibling.logical_id: sibling})
    if spec := find_parent_type(parent.resource_type):
        for collection in spec.children:
            if collection.name not in names:
                continue
            # An empty listing lacks exactly the children that the sibling declares.
            if ChildMatcher(collection, parent, sibling_only, sibling_only.region).find_missing([]):
                return True

    for name in names:
        if list_owning_siblings(parent, sibling_only, get_property(parent.resource_type, (name,))):
            return True
        if any(refers_to(value, sibling) for value in list_or_empty(parent.properties.get(name))):
            return True
    return False


def _names_removed_child(change: _Change, removal: _Change) -> bool:
    """Return whether a live value names the removed child, as a route names an added authorizer."""
    is_named = len(removal.path) > 1 and str(removal.path[1]) in iter_strings(change.before)
    return is_named and any(refers_to(value, removal.record) for value in change.record.properties.values())


def _get_interchangeable_lists(record: ResourceState) -> tuple[tuple[str, ...], ...]:
    declaration = get_declaration(record.resource_type)
    if not declaration:
        return ()
    return declaration.alternatives


def _list_extra_effects(value: Any, other: Any) -> set[str]:
    """Return the policy effects of what `value` has and `other` lacks. An unknown effect counts as both."""
    if statements := extract_statements(value):
        return {str(item.get("Effect")) for item in find_uncovered(statements, extract_statements(other))}
    if value is ABSENT or (isinstance(value, list) and all(item in list_or_empty(other) for item in value)):
        return set()
    if _AWS_GRANT.match(str(value)):
        return {"Allow"}
    return {"Allow", "Deny"}
