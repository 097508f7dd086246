"""Recognize blocks of settings that are empty or turned off, such as `{"Status": "Disabled"}`."""

from collections.abc import Mapping
from typing import Any

from driftwarden.core.model import UNKNOWN
from driftwarden.properties.canonical import scalars
from driftwarden.properties.rules import name_rules


def is_empty(value: Any) -> bool:
    """Return whether the value is None, an empty mapping or an empty list."""
    return value is None or (isinstance(value, Mapping | list) and not value)


def is_disabled(block: Mapping[str, Any]) -> bool:
    """Return whether an object is disabled by an `Enabled`, `Status` or `State` field."""
    if has_enabled_false(block):
        return True
    for key, value in block.items():
        is_status = key in name_rules.STATUS_FIELDS and isinstance(value, str)
        if is_status and value.lower() in name_rules.DISABLED_VALUES:
            return True
    return False


def has_enabled_false(block: Mapping[str, Any]) -> bool:
    """Return whether a settings block has an enabled flag that is false."""
    return any(
        name_rules.ENABLED_FLAG.search(key) and scalars.stringify_scalar(value) == "false"
        for key, value in block.items()
    )


def is_deeply_empty(value: Any) -> bool:
    """Return whether a value is None, empty or UNKNOWN, or contains only such values."""
    if isinstance(value, Mapping):
        return all(map(is_deeply_empty, value.values()))
    if isinstance(value, list):
        return all(map(is_deeply_empty, value))
    return value is None or value == "" or value is UNKNOWN


def is_false_or_empty(value: Any) -> bool:
    """Return whether a value is false, also as a string, or is deeply empty."""
    return value is False or str(value).lower() == "false" or is_deeply_empty(value)
