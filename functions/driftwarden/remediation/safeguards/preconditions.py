"""Find the properties that a revert must refuse to write, before any request is built.

For example, a queue's name can only be set at creation, and a table's capacity may be set by autoscaling,
which a revert would undo. These checks use only the resource type's declaration and the stacks' templates.
The code that builds the requests has further checks, which run in `write/dry_run.py`.
"""

from collections.abc import Callable, Iterator, Mapping
from functools import partial
from typing import Any

from driftwarden.compare.coverage import find_gaps
from driftwarden.compare.differ.autoscaling import get_autoscaled_paths, is_element_scaled
from driftwarden.core.advice import RESTORE_BY_HAND
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import ABSENT, Properties, PropertyPath, ResourceState
from driftwarden.core.property_paths import get_value
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.properties.rules.elements import get_property
from driftwarden.remediation.model.plan import RefusalKind
from driftwarden.remediation.permissions.write_permissions import uses_cloud_control
from driftwarden.remediation.safeguards.shared_resources import find_conflicts
from driftwarden.remediation.write.declarations import get_written_properties
from driftwarden.remediation.write.desired import DesiredProperties
from driftwarden.remediation.write.dry_run import Blocker
from driftwarden.remediation.write.update import list_write_operations
from driftwarden.resources.registry import select_reader, select_writer
from driftwarden.resources.schema.types import SchemaPath
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.writes import AnyWrite, CustomWrite, Write
from driftwarden.resources.writability import find_missing_write


def find_blockers(
    record: ResourceState, desired: DesiredProperties, live: Properties, context: ComparisonContext
) -> dict[str, Blocker]:
    """Return why each top-level property that cannot be reverted is refused, by property name.

    Only the properties in `desired.drifted` are checked. A property is also refused if the same API request
    would have to send a refused property.
    """
    # If several checks block a property, the plan shows the reason of the last one.
    blockers = _find_missing_writes(record, desired, live)
    blockers |= _find_autoscaled(record, desired, live, context)
    blockers |= find_conflicts(record, desired, live, context)
    blockers |= _find_unreadable(record, desired, live)

    coupled = _find_coupled(select_reader(record), blockers, desired.drifted)
    return coupled | blockers


def _find_unreadable(
    record: ResourceState, desired: DesiredProperties, live: Properties
) -> dict[str, Blocker]:
    """Find the properties whose write would also overwrite a declared value that Driftwarden cannot read."""
    blockers = {}
    for gap in find_gaps(record, live):
        if not gap.is_unsupported:
            continue
        reason = (
            f"the update would also replace {format_path(gap.path)}, and {gap.reason}. Instead, "
            f"{RESTORE_BY_HAND}"
        )
        for name in sorted(desired.drifted):
            if _may_replace(record, name, gap.path):
                blockers[name] = Blocker(RefusalKind.REFUSED, reason)
    return blockers


def _may_replace(record: ResourceState, name: str, path: PropertyPath) -> bool:
    """Return whether writing the property `name` may overwrite the value at `path`."""
    if path[0] == name or uses_cloud_control(record, name):
        return True

    # A request that overwrites several properties may also reset an unreadable one, or an unreadable field
    # inside one of them.
    spec = select_writer(record, name)
    for write in spec.writes:
        if isinstance(write, Write) and write.resends_unchanged:
            names = {key.partition(".")[0] for key in get_written_properties(spec, write)}
            is_sent_with_others = {name} < names
            if is_sent_with_others and (len(path) == 1 or path[0] in names):
                return True
    return False


def _find_missing_writes(
    record: ResourceState, desired: DesiredProperties, live: Properties
) -> dict[str, Blocker]:
    blockers = {}
    for name in sorted(desired.drifted):
        if missing := find_missing_write(record, name, desired.values, live):
            kind = RefusalKind.REFUSED if missing.is_refused else RefusalKind.UPDATE_NOT_SUPPORTED
            blockers[name] = Blocker(kind, missing.reason)
    return blockers


def _find_autoscaled(
    record: ResourceState, desired: DesiredProperties, live: Properties, context: ComparisonContext
) -> dict[str, Blocker]:
    """Return a refusal, by name, for each property whose revert would overwrite an autoscaled value."""
    blockers = {}
    for pattern in get_autoscaled_paths(record, context):
        if get_property(record.resource_type, pattern).spec.stops_at_zero and get_value(live, pattern) == 0:
            continue  # A zero is drift only if the scaling does not allow it, so the scaling did not set it.
        is_scaled = partial(is_element_scaled, record, context, pattern)
        if pattern[0] in desired.drifted and _changes_scaled_value(desired.values, live, pattern, is_scaled):
            reason = (
                f"{format_path(pattern)} is set by scaling, which a revert would undo. If {pattern[0]} must "
                "change, change it manually"
            )
            blockers[pattern[0]] = Blocker(RefusalKind.REFUSED, reason)
    return blockers


def _find_coupled(
    spec: ResourceType, refused: Mapping[str, Blocker], drifted: frozenset[str]
) -> dict[str, Blocker]:
    """Return a refusal, by name, for each drifted property that shares an API request with a refused one.

    Such a request sends all its properties together, so it cannot revert only some of them.
    """
    blockers: dict[str, Blocker] = {}
    for write in spec.writes:
        if not _is_one_request(write):
            continue
        names = {path.partition(".")[0] for path in get_written_properties(spec, write)} & drifted
        if blocked := names & refused.keys():
            operation = list_write_operations(write)[0].operation
            why = f"{operation} sends it together with {min(blocked)}, whose revert is refused"
            for name in sorted(names - refused.keys()):
                blockers[name] = Blocker(RefusalKind.REFUSED, f"{name} cannot be reverted, because {why}")
    return blockers


def _is_one_request(write: AnyWrite) -> bool:
    """Return whether a write always sends its properties together, so that none can be left out.

    A custom write is assumed to, unless it can write any property, as a Cloud Control patch can.
    """
    if isinstance(write, CustomWrite):
        return not write.writes_all_properties
    return isinstance(write, Write) and (write.resends_unchanged or write.finalize_request is not None)


def _changes_scaled_value(
    desired: Mapping[str, Any], live: Properties, pattern: SchemaPath, is_scaled: Callable[[Any], bool]
) -> bool:
    """Return whether the revert changes an autoscaled value. `*` in `pattern` is a DynamoDB index."""
    target = dict(_iter_values(desired, pattern, ()))
    current = dict(_iter_values(live, pattern, ()))
    return any(
        target[location] != current[location]
        for location in target.keys() & current.keys()
        if "*" not in pattern or is_scaled({"IndexName": location[pattern.index("*")]})
    )


def _iter_values(
    value: Any, pattern: SchemaPath, location: tuple[Any, ...]
) -> Iterator[tuple[tuple[Any, ...], Any]]:
    """Yield (location, value) for each match of a schema path. List elements are keyed by IndexName."""
    if not pattern:
        yield location, value
    elif pattern[0] == "*":
        if not isinstance(value, list):
            return
        for item in value:
            name = None
            if isinstance(item, Mapping):
                name = item.get("IndexName")
            yield from _iter_values(item, pattern[1:], (*location, name))
    elif isinstance(value, Mapping) and value.get(pattern[0], ABSENT) is not ABSENT:
        yield from _iter_values(value[pattern[0]], pattern[1:], (*location, pattern[0]))
