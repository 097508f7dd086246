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
from typing import Any, Final, TypeAlias

from driftwarden.compare.children import ChildMatcher
from driftwarden.compare.context import ComparisonContext
from driftwarden.compare.elements import get_property
from driftwarden.compare.severity.policies import extract_statements
from driftwarden.compare.severity.policy_scope import find_uncovered
from driftwarden.compare.siblings.owned import list_owning_siblings
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import ABSENT, Path, ResourceState
from driftwarden.core.property_paths import iter_strings, overlaps
from driftwarden.remediation.model.items import PlanItem
from driftwarden.remediation.model.plan import RefusedResource
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.resources.registry import find_parent_type, get_declaration
from driftwarden.resources.spec.siblings import list_or_empty, refers_to
from driftwarden.resources.spec.tags import is_tag_property

_Items: TypeAlias = Iterable[tuple[str, PlanItem]]
_AWS_GRANT: Final = re.compile(r"arn:[^:]+:iam::aws:policy/(?!.*(?:Deny|Quarantine))")


@dataclass(frozen=True)
class _Change:
    """A plan item with its resource. The path is empty if the whole resource is put back."""

    record: ResourceState
    path: Path
    before: Any
    after: Any

    @property
    def key(self) -> tuple[str, Path]:
        return self.record.logical_id, self.path

    @property
    def property_name(self) -> str:
        if not self.path:
            return ""
        return str(self.path[0])

    @cached_property
    def restored_effects(self) -> set[str]:
        """The policy effects, `Allow` or `Deny`, that it brings back. A removal has none."""
        return _list_effects(self.after, self.before)

    @cached_property
    def is_attachment(self) -> bool:
        """Whether it changes what the resource gives to another one, and not only a setting."""
        declaration = get_declaration(self.record.resource_type)
        if declaration and self.property_name in declaration.located_by:
            return True  # These are its targets, such as the `Roles` of an inline policy.
        prop = get_property(self.record.resource_type, self.path[:1])
        return not self.path or prop.spec.detachable or bool(extract_statements(self.after))


class PutBackTracker:
    """Tracks the put-backs on which the removals of one revert depend. A refused one counts as failed.

    Attributes:
        dependencies: By removal, its put-backs. Each is a logical id and a printed path.
    """

    def __init__(
        self, context: ComparisonContext, items: _Items, refused: Iterable[RefusedResource] = ()
    ) -> None:
        self._context = context
        unwritten = [(entry.logical_id, item) for entry in refused for item in entry.changes]
        self._failed: set[tuple[str, Path]] = {(name, item.path_segments) for name, item in unwritten}

        changes = []
        for name, item in (*items, *unwritten):
            if record := context.siblings.get(name):
                changes.append(_Change(record, item.path_segments, item.live, item.recorded))
        changes = [change for change in changes if not is_tag_property(change.property_name)]
        self.dependencies = {
            change.key: self._find_replaced(change, changes)
            for change in changes
            if not change.restored_effects
        }

    def record(self, logical_id: str, status: RevertStatus, remaining: Collection[Path]) -> None:
        """Record a resource's result. A put-back has succeeded only if a read confirmed it.

        `remaining` has the paths that still differ. If a failed result has none, all its put-backs failed.
        """
        if status is RevertStatus.REVERTED:
            return
        for put_backs in self.dependencies.values():
            for name, path in put_backs:
                if name == logical_id and (not remaining or overlaps(path, remaining)):
                    self._failed.add((name, path))

    def find_blocked(self, logical_id: str) -> dict[Path, str]:
        """Return a reason, by printed path, for each removal of a resource whose put-back has failed."""
        reasons = {}
        for (name, path), put_backs in self.dependencies.items():
            if name != logical_id:
                continue
            if failed := [put_back for put_back in put_backs if put_back in self._failed]:
                replaced = " and ".join(format_path((other, *other_path)) for other, other_path in failed)
                reasons[path] = (
                    f"{format_path(path)} was kept, because it may replace {replaced}, which was "
                    "not put back. Fix that first, or select only this finding to remove it anyway"
                )
        return reasons

    def _find_replaced(self, removal: _Change, changes: list[_Change]) -> list[tuple[str, Path]]:
        """Return the put-backs of the values that the removed value may have replaced."""
        removed = _list_effects(removal.before, removal.after)
        candidates = [change for change in changes if change.restored_effects & removed]
        if not candidates:
            return []

        lists = list(self._iter_lists(removal))
        replaced = []
        for change in candidates:
            if _uses(change, removal) or any(
                self._restores_element(change, parent, names) for parent, names in lists
            ):
                replaced.append(change.key)
        return replaced

    def _restores_element(self, change: _Change, parent: ResourceState, names: Collection[str]) -> bool:
        if change.record is parent:
            return change.property_name in names
        return change.is_attachment and self._adds_to(change.record, parent, names)

    def _iter_lists(self, removal: _Change) -> Iterator[tuple[ResourceState, Collection[str]]]:
        """Yield each resource that loses something, with the names of the lists that could replace it."""
        record = removal.record
        alternatives = (names for names in _list_alternatives(record) if removal.property_name in names)
        yield record, next(alternatives, (removal.property_name,))

        # If a policy loses statements, so do its principals.
        if extract_statements(removal.after):
            for parent in self._context.siblings.values():
                for names in _list_alternatives(parent):
                    if self._adds_to(record, parent, names):
                        yield parent, names

    def _adds_to(self, sibling: ResourceState, parent: ResourceState, names: Collection[str]) -> bool:
        """Return whether a resource is, or declares, an element of the parent's named lists or children."""
        alone = replace(self._context, siblings={sibling.logical_id: sibling})
        if spec := find_parent_type(parent.resource_type):
            for collection in spec.children:
                if collection.name not in names:
                    continue
                # An empty listing lacks exactly the children that the sibling declares.
                if ChildMatcher(collection, parent, alone, alone.region).find_missing([]):
                    return True

        for name in names:
            if list_owning_siblings(parent, alone, get_property(parent.resource_type, (name,))):
                return True
            if any(refers_to(value, sibling) for value in list_or_empty(parent.properties.get(name))):
                return True
        return False


def _uses(change: _Change, removal: _Change) -> bool:
    """Return whether a live value names the removed child, as a route names an added authorizer."""
    is_named = len(removal.path) > 1 and str(removal.path[1]) in iter_strings(change.before)
    return is_named and any(refers_to(value, removal.record) for value in change.record.properties.values())


def _list_alternatives(record: ResourceState) -> tuple[tuple[str, ...], ...]:
    declaration = get_declaration(record.resource_type)
    if not declaration:
        return ()
    return declaration.alternatives


def _list_effects(value: Any, other: Any) -> set[str]:
    """Return the policy effects of what `value` has and `other` lacks. An unknown effect counts as both."""
    if statements := extract_statements(value):
        return {str(item.get("Effect")) for item in find_uncovered(statements, extract_statements(other))}
    if value is ABSENT or (isinstance(value, list) and all(item in list_or_empty(other) for item in value)):
        return set()
    if _AWS_GRANT.match(str(value)):
        return {"Allow"}
    return {"Allow", "Deny"}
