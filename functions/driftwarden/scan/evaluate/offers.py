"""Decides whether a finding offers a revert, as far as its type's declaration shows.

The planner can write a value in several ways, such as by unsetting it or by sending its default. A finding
loses its offer only if the declaration refuses all of them. Nothing is read from AWS.
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from driftwarden.core.changed_fields import undo_fields
from driftwarden.core.difference import Difference
from driftwarden.core.errors import ReadError, UpdateFailed
from driftwarden.core.fallback import fall_back_to
from driftwarden.core.findings import Kind
from driftwarden.core.model import ABSENT, UNKNOWN, Properties
from driftwarden.core.property_paths import get_value, overlaps, replace_value
from driftwarden.properties.rules.couplings import list_coupled_paths, split_path
from driftwarden.properties.rules.elements import get_property, replace_element
from driftwarden.resources.registry import find_parent_type, get_declaration
from driftwarden.resources.spec.siblings import list_or_empty, mapping_or_empty
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.writes import Write
from driftwarden.resources.writability import find_missing_removal, find_missing_write
from driftwarden.scan.resource.inherited_tags import find_inherited_tag_refusal
from driftwarden.scan.resource.result import ComparedResource, ReconciledResource
from driftwarden.scan.resource.scope import StackScope
from driftwarden.scan.resource.undeclared_targets import (
    choose_undeclared_target,
    find_held_data,
    has_replacement,
)
from driftwarden.scan.resource.update_values import UpdateValues


class _OfflineUpdate(UpdateValues):
    """An update for the checks of writes. It raises ReadError for whatever the scan has not read."""

    def get(self, path: str, default: Any = ABSENT) -> Any:
        if "main" not in self.read_context.responses:
            raise ReadError(f"{path} was not read")
        return self.read_context.get(path, default)

    def fill(self, template: Any) -> Any:
        return self.read_context.fill(template)

    def call_read(
        self, operation: str, params: Mapping[str, Any], *, not_configured_codes: tuple[str, ...] = ()
    ) -> Any:
        raise ReadError(f"a scan does not send {operation}")


@fall_back_to(lambda *_: True)
def has_write(result: ReconciledResource, difference: Difference, scope: StackScope) -> bool:
    """Return False only if the planner is certain to refuse a difference, whatever its permissions."""
    if not difference.path:
        return True  # `may_restore` decides about a deleted resource.
    if difference.kind is Kind.ADDITION:
        return _has_child_removal(result.compared, difference)
    baseline = result.compared.resolved_baseline
    if baseline and difference.path[0] in baseline.unwritable:
        return False
    if find_inherited_tag_refusal(result.compared, difference):
        return False
    if scope.unique_values.find_holder(result.record, difference, scope.state.records.values()):
        return False
    if _is_dependent(result, difference):
        return True
    if _is_undeclared_value(difference):
        return _has_value_removal(result, difference)
    return all(_has_change(result, part) for part in difference.parts or [difference])


def _is_dependent(result: ReconciledResource, difference: Difference) -> bool:
    """Return whether the revert of another difference changes this value too. The planner adds that one."""
    declaration = get_declaration(result.record.resource_type)
    if declaration is None:
        return False
    live = result.compared.live or {}

    def is_at(item: Difference, paths: Iterable[str]) -> bool:
        return overlaps(item.path, [split_path(declaration.name, path) for path in paths])

    for dependency in declaration.dependencies:
        if dependency.value is UNKNOWN or not is_at(difference, dependency.paths):
            continue
        for cause in (item for item in result.differences if is_at(item, dependency.on)):
            desired = _set_value(result.compared, live, cause, cause.expected)
            name = str(cause.path[0])
            if dependency.is_triggered_by(desired, live) and _is_writable(result.compared, name, desired):
                return True
    return False


def _is_undeclared_value(difference: Difference) -> bool:
    return difference.kind is Kind.UNDECLARED and difference.live is not ABSENT and not difference.parts


def _has_child_removal(compared: ComparedResource, difference: Difference) -> bool:
    if addition := compared.get_addition(difference.path):
        return not find_missing_removal(addition.collection, addition.child)
    parent = find_parent_type(compared.record.resource_type)
    if parent is None:
        return True
    collections = [item for item in parent.children if item.name == difference.path[0]]
    return not any(find_missing_removal(item, None) for item in collections)


def _has_value_removal(result: ReconciledResource, difference: Difference) -> bool:
    name = str(difference.path[0])
    live = result.compared.live or {}
    for value in _list_replacements(result, difference):
        desired = _set_value(result.compared, live, difference, value)
        holds_data = find_held_data(result.record, name, difference.live, desired, live)
        if not holds_data and _is_writable_with_coupled(result, name, desired):
            return True
    return False


def _list_replacements(result: ReconciledResource, difference: Difference) -> list[Any]:
    """Return the values that the planner tries in place of an undeclared one."""
    target = difference
    if difference.revertible:
        target = choose_undeclared_target(result.compared, result.memory, difference)
    if has_replacement(target):
        return [target.expected]
    parent = mapping_or_empty(get_value(result.compared.live, difference.path[:-1]))
    return [ABSENT, get_property(result.record.resource_type, difference.path).get_default(parent)]


def _has_change(result: ReconciledResource, difference: Difference) -> bool:
    name = str(difference.path[0])
    live = result.compared.live or {}
    updates = [_set_value(result.compared, live, difference, item) for item in _list_targets(difference)]
    return any(_is_writable_with_coupled(result, name, desired) for desired in updates)


def _is_writable_with_coupled(result: ReconciledResource, name: str, desired: Properties) -> bool:
    """Try a write alone, and then with its coupled changes, which the planner adds."""
    if _is_writable(result.compared, name, desired):
        return True
    complete = desired
    for other in _iter_coupled(result, name):
        complete = _set_value(result.compared, complete, other, other.expected)
    return complete is not desired and _is_writable(result.compared, name, complete)


def _list_targets(difference: Difference) -> list[Any]:
    """Return the expected value, and the same with the undeclared fields that the planner may keep."""
    expected = difference.expected
    live = difference.live
    if difference.fields:
        return [expected, undo_fields(expected, live, difference.fields)]
    if isinstance(expected, Mapping) and isinstance(live, Mapping):
        return [expected, {**live, **expected}]
    return [expected]


def _iter_coupled(result: ReconciledResource, name: str) -> Iterator[Difference]:
    """Yield the changes of the other top-level properties that are reverted together with one."""
    coupled = list_coupled_paths(result.record.resource_type, (name,), result.compared.live or {})
    if names := {path[0] for path in coupled} - {name}:
        changes = (item for item in result.differences if item.kind not in (Kind.UNDECLARED, Kind.ADDITION))
        yield from (item for item in changes if item.path[0] in names)


def _set_value(compared: ComparedResource, values: Properties, item: Difference, value: Any) -> Properties:
    """Return the properties with `value` in place of a difference's live value."""
    siblings = get_value(values, item.path[:-1])
    current = get_value(values, item.path)
    if item.parent and isinstance(siblings, list) and (item.live is ABSENT or item.live in siblings):
        # To index a long list for each of its findings would be slow, and no refusal depends on the order.
        elements = [other for other in (*siblings, value) if other is not ABSENT and other != item.live]
        updated: Properties = replace_value(values, item.path[:-1], elements)
    elif isinstance(current, list) and isinstance(item.live, list) and len(current) > len(item.live):
        # Other resources declare the rest of the list.
        rest = [other for other in current if other not in item.live]
        updated = replace_value(values, item.path, [*rest, *list_or_empty(value)])
    else:
        updated = replace_element(compared.record.resource_type, values, item.path, value)
    return updated


def _is_writable(compared: ComparedResource, name: str, desired: Properties) -> bool:
    live = compared.live or {}
    if find_missing_write(compared.record, name, desired, live):
        return False
    declaration = get_declaration(compared.record.resource_type)
    if declaration is None or compared.read_context is None:
        return True
    drifted = frozenset(key for key in {*desired, *live} if desired.get(key) != live.get(key))
    return _passes_checks(declaration, _OfflineUpdate(compared.read_context, desired, live, drifted))


def _passes_checks(declaration: ResourceType, update: _OfflineUpdate) -> bool:
    """Return False if the check of a write fails, and neither a read nor a dependency can change that."""
    for dependency in declaration.dependencies:
        if any(map(update.differs, dependency.on)) and dependency.is_triggered_by(
            update.desired, update.live
        ):
            return True

    props = (prop for path, prop in declaration.properties.items() if update.differs(path))
    for write in dict.fromkeys(write for prop in props for write in prop.writes):
        if not write.check:
            continue
        try:
            if not isinstance(write, Write) or write.when is None or write.when(update):
                write.check(update)
        except UpdateFailed:
            return False
        except ReadError:
            continue
    return True
