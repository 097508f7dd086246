"""Find declared properties that cannot be compared because AWS does not return them."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from driftwarden.compare.rules import root
from driftwarden.model import UNKNOWN, Path, Properties, Record, Unanswered

NOWHERE: Final = "missing from both the observed baseline and the AWS response"


def unanswered(record: Record, live: Properties) -> tuple[Unanswered, ...]:
    """Return the declared properties that are missing from the AWS response.

    Excludes write-only inputs (passwords, restore sources), create-only properties, and values that AWS omits
    because they are false or the default.

    Args:
        record: The resource's entry in the state file.
        live: Properties read from AWS, in CloudFormation format.

    Returns:
        The path and reason for each property, sorted by path.
    """
    place = root(record.resource_type, by_service=record.provisioned_by != "cc-api")
    held = {
        path: place.rules.held[pattern]
        for pattern in place.rules.held
        for path in _places(record.properties, pattern, ())
        if path[0] not in live
    }
    captured = record.observed if record.observed is not None else record.properties
    for name, value in record.properties.items():
        alternate = place.rules.alternates.get(name, "")
        if {name, alternate} & (live.keys() | captured.keys()) or _says_nothing(value):
            continue
        member = place.member(name)
        if not (
            member.never_read_back or member.create_only or member.default_in(record.properties) == value
        ):
            held.setdefault((name,), NOWHERE)
    return tuple(Unanswered(path=path, reason=reason) for path, reason in sorted(held.items(), key=str))


def is_hollow(value: Any) -> bool:
    """Return whether a value is None, empty or UNKNOWN, or contains only such values."""
    if isinstance(value, Mapping):
        return all(map(is_hollow, value.values()))
    if isinstance(value, list):
        return all(map(is_hollow, value))
    return value is None or value == "" or value is UNKNOWN


def _says_nothing(value: Any) -> bool:
    return value is False or str(value).lower() == "false" or is_hollow(value)


def _places(value: Any, pattern: tuple[str, ...], path: Path) -> Iterator[Path]:
    """Yield the paths that match a pattern and have a value. `*` matches any key or index."""
    if not pattern:
        if not _says_nothing(value):
            yield path
        return
    head, *rest = pattern
    if isinstance(value, Mapping):
        names = value if head == "*" else [head]
        for name in names:
            if name in value:
                yield from _places(value[name], tuple(rest), (*path, name))
    elif isinstance(value, list) and head == "*":
        for index, item in enumerate(value):
            yield from _places(item, tuple(rest), (*path, index))
