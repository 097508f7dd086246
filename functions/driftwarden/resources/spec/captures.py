"""Helpers for `ResourceType.to_capture_format`."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any


def omit_field(name: str) -> Callable[[Any, Any], Any]:
    """Drop a field that cdkd does not capture from a declared object, or from each one in a list."""

    def convert(declared: Any, captured: Any) -> Any:
        if isinstance(declared, list):
            return [convert(item, captured) for item in declared]
        if isinstance(declared, Mapping):
            return {key: value for key, value in declared.items() if key != name}
        return declared

    return convert
