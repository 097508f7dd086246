"""Interpret property values for the severity rules."""

import re
from collections.abc import Iterable
from ipaddress import IPv4Network, IPv6Network
from typing import Any, Final

from driftwarden.core.model import ABSENT
from driftwarden.core.property_paths import iter_strings
from driftwarden.resources.spec.networks import parse_cidr
from driftwarden.severity.patterns import includes_pattern

LABELS: Final = ("Tags", "Description")
"""At worst, a change of these is high: access control depends on a tag, or a text holds a credential."""
_ENABLED_VALUES: Final = frozenset({"true", "enable", "on", "active", "1", "yes"})
_MIN_PREFIX_LENGTHS: Final = {4: 8, 6: 32}
"""By IP version. Wider ranges count as public (Amazon S3 User Guide, "The meaning of public")."""
_UNIQUE_LOCAL_PREFIXES: Final = ("fc", "fd")
_DURATION: Final = re.compile(r"PT(?:(\d+)H)?(?:(\d+)M)?")
"""An ISO 8601 duration in hours and minutes: `PT1H30M`."""


def is_enabled(value: Any) -> bool:
    """Return whether a value means enabled, such as `true`, `1` or a keyword that starts with `ENABLED`."""
    text = to_text(value).lower()
    return text in _ENABLED_VALUES or text.startswith("enabled")


def is_unset(value: Any) -> bool:
    """Return whether a value is missing or empty."""
    return value is ABSENT or value is None or value in ("", [], {})


def is_masked(value: Any) -> bool:
    """Return whether any part of a value is unknown or secret."""
    return any("***" in text for text in iter_strings(value))


def to_text(value: Any) -> str:
    """Return a scalar as text, and an empty string for other values."""
    if not isinstance(value, str | int):
        return ""
    return str(value)


def parse_number(value: Any) -> float | None:
    """Convert a number, a numeric string or a duration such as `PT1H30M` (to minutes). Otherwise None."""
    if isinstance(value, str):
        duration = _DURATION.fullmatch(value)
        if duration:
            hours, minutes = duration.groups(default="0")
            return 60 * float(hours) + float(minutes)
    if isinstance(value, bool) or not isinstance(value, int | float | str):
        return None
    try:
        return float(value)
    except ValueError:
        return None


def is_public_range(value: Any) -> bool:
    """Return whether a value is a CIDR block such as `0.0.0.0/0`, or half of it such as `128.0.0.0/1`."""
    network = parse_network(value)
    if network is None or network.exploded.startswith(_UNIQUE_LOCAL_PREFIXES):
        return False
    return network.prefixlen < _MIN_PREFIX_LENGTHS[network.version]


def are_narrow_ranges(values: Iterable[str]) -> bool:
    """Return whether all values are CIDR blocks, and together are smaller than any public range."""
    share = 0.0
    for value in values:
        network = parse_network(value)
        if network is None or is_public_range(value):
            return False
        if not network.is_private:
            share += 2 ** (_MIN_PREFIX_LENGTHS[network.version] - 1 - network.prefixlen)
    return share < 1


def is_narrower(before: Any, after: Any) -> bool:
    """Return whether a CIDR block or wildcard pattern is replaced by another value that it includes."""
    wide = parse_network(before)
    narrow = parse_network(after)
    if wide and narrow:
        return wide.prefixlen < narrow.prefixlen and narrow.network_address in wide
    if not (isinstance(before, str) and isinstance(after, str)) or before == after:
        return False
    return "*" in before and includes_pattern(before, after)


def parse_network(value: Any) -> IPv4Network | IPv6Network | None:
    """Return a CIDR block or an address as a network, and None for any other value."""
    if not isinstance(value, str):
        return None
    try:
        return parse_cidr(value)
    except ValueError:
        return None


def to_list(value: Any) -> list[Any]:
    """Return a value as a list. None is an empty list, and any other single value is the only element."""
    if isinstance(value, list):
        return value
    if value is None:
        return []
    return [value]
