"""API Gateway patch operations."""

from __future__ import annotations

from typing import Any

import pytest

from driftwarden.remedy.patches import Operation, operations


def replaced(path: str, value: str) -> Operation:
    return {"op": "replace", "path": path, "value": value}


@pytest.mark.parametrize(
    ("wanted", "found", "made"),
    [
        (5, 5, []),
        (5, None, [replaced("/at", "5")]),
        (False, True, [replaced("/at", "false")]),
        (None, {"a": 1}, [{"op": "remove", "path": "/at"}]),
        ({"a/b": 1, "c": 2}, {"a/b": 3, "c": 2}, [replaced("/at/a~1b", "1")]),
        ({}, {"x~y": "1"}, [{"op": "remove", "path": "/at/x~0y"}]),
        ({"a": {"b": 1}}, None, [replaced("/at/a/b", "1")]),
        (
            ["a", "b"],
            ["c", "a"],
            [{"op": "add", "path": "/at", "value": "b"}, {"op": "remove", "path": "/at", "value": "c"}],
        ),
    ],
)
def test_one_operation_per_difference(wanted: Any, found: Any, made: list[Operation]) -> None:
    assert list(operations("/at", wanted, found)) == made


def test_live_only_block_is_kept() -> None:
    assert list(operations("", {"a": {"b": 1}}, {"a": {"b": 1}, "other": {"b": 2}})) == []
