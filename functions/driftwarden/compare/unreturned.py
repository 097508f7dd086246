"""Find declared properties that cannot be compared because AWS does not return them."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.compare.canonical.policy import is_policy
from driftwarden.compare.rules import PropertyContext, get_root_context
from driftwarden.core.findings import Gap, GapCause
from driftwarden.core.model import UNKNOWN, Path, Properties, ResourceState

NOT_RETURNED_REASON: Final = "missing from both the observed baseline and the AWS response"


def find_unreturned(record: ResourceState, live: Properties) -> tuple[Gap, ...]:
    """Return the declared properties that are missing from the AWS response.

    Excludes write-only inputs (passwords, restore sources), create-only properties, and values that AWS omits
    because they are false or the default.

    Args:
        record: The resource's entry in the state file.
        live: Properties read from AWS, in CloudFormation format.

    Returns:
        The path and reason for each property, sorted by path.
    """
    root_context = get_root_context(record.resource_type, by_service=record.provisioned_by != "cc-api")
    reasons = {
        path: root_context.rules.partly_compared[pattern]
        for pattern in root_context.rules.partly_compared
        for path in _expand_pattern(record.properties, pattern, ())
        if path[0] not in live
    }
    baseline = record.observed if record.observed is not None else record.properties
    for name, value in record.properties.items():
        alternate = root_context.rules.alternates.get(name, "")
        if {name, alternate} & (live.keys() | baseline.keys()) or _is_false_or_empty(value):
            continue
        prop = root_context.get_child(name)
        if not (
            _is_removable(prop, value)
            or prop.never_read_back
            or prop.create_only
            or prop.is_default(value, record.properties)
        ):
            reasons.setdefault((name,), NOT_RETURNED_REASON)
    return tuple(
        Gap(path=path, cause=GapCause.UNRETURNED, reason=reason)
        for path, reason in sorted(reasons.items(), key=str)
    )


def find_removed(record: ResourceState, live: Properties) -> list[str]:
    """Return the names of the declared properties that `live` lacks although AWS returns them when set."""
    root = get_root_context(record.resource_type, by_service=record.provisioned_by != "cc-api")
    return [
        name
        for name, value in record.properties.items()
        if name not in live
        and name not in root.rules.uncaptured
        and root.rules.alternates.get(name) not in live
        and _is_removable(root.get_child(name), value)
    ]


def _is_removable(prop: PropertyContext, value: Any) -> bool:
    """Return whether the property can be unset, and the reader returns it whenever it is set."""
    rules = prop.rules
    if prop.shape.required or _is_false_or_empty(value):
        return False
    if prop.name in rules.uncaptured or prop.is_resource_tags or is_policy(try_parse_json(value)):
        return prop.name in rules.service_readable or not rules.service_readable
    return prop.name in rules.service_readable and prop.pattern in rules.never_defaulted


def is_deeply_empty(value: Any) -> bool:
    """Return whether a value is None, empty or UNKNOWN, or contains only such values."""
    if isinstance(value, Mapping):
        return all(map(is_deeply_empty, value.values()))
    if isinstance(value, list):
        return all(map(is_deeply_empty, value))
    return value is None or value == "" or value is UNKNOWN


def _is_false_or_empty(value: Any) -> bool:
    return value is False or str(value).lower() == "false" or is_deeply_empty(value)


def _expand_pattern(value: Any, pattern: tuple[str, ...], path: Path) -> Iterator[Path]:
    """Yield the paths that match a pattern and have a value. `*` matches any key or index."""
    if not pattern:
        if not _is_false_or_empty(value):
            yield path
        return
    head, *rest = pattern
    if isinstance(value, Mapping):
        names = value if head == "*" else [head]
        for name in names:
            if name in value:
                yield from _expand_pattern(value[name], tuple(rest), (*path, name))
    elif isinstance(value, list) and head == "*":
        for index, item in enumerate(value):
            yield from _expand_pattern(item, tuple(rest), (*path, index))
