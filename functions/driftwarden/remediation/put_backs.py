"""Find the removals that must wait for a put-back, because what they remove may be its replacement.

For example, a role's policy `app` is deleted and `fix` is added. If `app` cannot be put back, `fix` stays.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator
from dataclasses import replace
from typing import Any, Final, NamedTuple

from driftwarden.compare.children import find_missing_children
from driftwarden.compare.context import ComparisonContext
from driftwarden.compare.elements import get_property
from driftwarden.compare.severity.policies import extract_statements, find_uncovered
from driftwarden.compare.siblings.owned import list_owning_siblings
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import ABSENT, Path, ResourceState
from driftwarden.core.property_paths import iter_strings, overlaps
from driftwarden.remediation.plan_models import PlanItem, RevertStatus
from driftwarden.resources.registry import find_parent_type, get_declaration
from driftwarden.resources.spec.siblings import list_or_empty, refers_to
from driftwarden.resources.spec.tags import is_tag_property

_AWS_GRANT: Final = re.compile(r"arn:[^:]+:iam::aws:policy/(?!.*(?:Deny|Quarantine))")


class _Change(NamedTuple):
    record: ResourceState
    path: Path
    before: Any
    after: Any

    @property
    def name(self) -> str:
        return str(self.path[0]) if self.path else ""

    @property
    def is_attachment(self) -> bool:
        """Whether it changes what the resource gives to another one, and not only a setting."""
        prop = get_property(self.record.resource_type, self.path[:1])
        return not self.path or prop.declaration.detachable or bool(extract_statements(self.after))


class PutBackTracker:
    """Tracks the put-backs on which the removals of one revert depend.

    Attributes:
        dependencies: By removal, its put-backs. Each is a logical id and a printed path.
    """

    def __init__(self, context: ComparisonContext, items: Iterable[tuple[str, PlanItem]]) -> None:
        self._context = context
        self._failed: set[tuple[str, Path]] = set()
        changes = [
            _Change(record, item.path_segments, *(item.to_dict().get(key, ABSENT) for key in ("from", "to")))
            for name, item in items
            if (record := context.siblings.get(name))
        ]
        rated = [(c, _list_effects(c.after, c.before)) for c in changes if not is_tag_property(c.name)]
        put_backs = [(change, effects) for change, effects in rated if effects]
        self.dependencies = {
            (removal.record.logical_id, removal.path): [
                (other.record.logical_id, other.path)
                for other, effects in put_backs
                if effects & _list_effects(removal.before, removal.after) and self._replaces(removal, other)
            ]
            for removal, restored in rated
            if not restored
        }

    def record(self, logical_id: str, status: RevertStatus, remaining: Collection[Path]) -> None:
        """Record a resource's result. A put-back has succeeded only if a read confirmed it."""
        self._failed.update(
            (name, path)
            for put_backs in self.dependencies.values()
            for name, path in put_backs
            if name == logical_id and status is not RevertStatus.REVERTED
            if not remaining or overlaps(path, remaining)
        )

    def find_blocked(self, logical_id: str) -> dict[Path, str]:
        """Return a reason, by printed path, for each removal of a resource whose put-back has failed."""
        return {
            path: f"{format_path(path)} was kept, because it may replace {' and '.join(failed)}, which was "
            "not put back. Fix that first, or select only this finding to remove it anyway"
            for (name, path), put_backs in self.dependencies.items()
            if name == logical_id
            and (failed := [format_path((key[0], *key[1])) for key in put_backs if key in self._failed])
        }

    def _replaces(self, removal: _Change, put_back: _Change) -> bool:
        owner = put_back.record
        # For example, a route uses an added authorizer until the route is reverted.
        is_used = len(removal.path) > 1 and str(removal.path[1]) in iter_strings(put_back.before)
        return (is_used and any(refers_to(v, removal.record) for v in owner.properties.values())) or any(
            put_back.name in names
            if owner.logical_id == parent.logical_id
            else put_back.is_attachment and self._adds_to(owner, parent, names)
            for parent, names in self._iter_lists(removal)
        )

    def _iter_lists(self, removal: _Change) -> Iterator[tuple[ResourceState, Collection[str]]]:
        """Yield the lists that lose something, by resource. A policy's principals lose its statements."""
        record = removal.record
        yield record, next((g for g in _list_alternatives(record) if removal.name in g), (removal.name,))
        for parent in self._context.siblings.values() if extract_statements(removal.after) else ():
            yield from ((parent, g) for g in _list_alternatives(parent) if self._adds_to(record, parent, g))

    def _adds_to(self, sibling: ResourceState, parent: ResourceState, names: Collection[str]) -> bool:
        """Return whether a resource is, or declares, an element of the parent's named lists or children."""
        alone = replace(self._context, siblings={sibling.logical_id: sibling})
        spec = find_parent_type(parent.resource_type)
        collections = [
            collection for collection in (spec.children if spec else ()) if collection.name in names
        ]
        return any(find_missing_children(c, [], parent, alone, alone.region) for c in collections) or any(
            list_owning_siblings(parent, alone, get_property(parent.resource_type, (name,)))
            or any(refers_to(value, sibling) for value in list_or_empty(parent.properties.get(name)))
            for name in names
        )


def _list_alternatives(record: ResourceState) -> tuple[tuple[str, ...], ...]:
    declaration = get_declaration(record.resource_type)
    return declaration.alternatives if declaration else ()


def _list_effects(value: Any, other: Any) -> set[str]:
    """Return the policy effects of what `value` has and `other` lacks. An unknown effect counts as both."""
    if statements := extract_statements(value):
        return {str(item.get("Effect")) for item in find_uncovered(statements, extract_statements(other))}
    if value is ABSENT or (isinstance(value, list) and all(item in list_or_empty(other) for item in value)):
        return set()
    return {"Allow"} if _AWS_GRANT.match(str(value)) else {"Allow", "Deny"}
