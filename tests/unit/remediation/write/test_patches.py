"""API Gateway patch operations."""

from typing import Any

import pytest

from driftwarden.remediation.write.operations import PatchOperation, build_patch_operations


def make_replace(path: str, value: str) -> PatchOperation:
    return {"op": "replace", "path": path, "value": value}


@pytest.mark.parametrize(
    ("desired", "live", "expected"),
    [
        (5, 5, []),
        (5, None, [make_replace("/at", "5")]),
        (False, True, [make_replace("/at", "false")]),
        (None, {"a": 1}, [{"op": "remove", "path": "/at"}]),
        ({"a/b": 1, "c": 2}, {"a/b": 3, "c": 2}, [make_replace("/at/a~1b", "1")]),
        ({}, {"x~y": "1"}, [{"op": "remove", "path": "/at/x~0y"}]),
        ({"a": {"b": 1}}, None, [make_replace("/at/a/b", "1")]),
        (
            ["a", "b"],
            ["c", "a"],
            [{"op": "add", "path": "/at", "value": "b"}, {"op": "remove", "path": "/at", "value": "c"}],
        ),
    ],
)
def test_one_operation_per_difference(desired: Any, live: Any, expected: list[PatchOperation]) -> None:
    assert list(build_patch_operations("/at", desired, live)) == expected


def test_live_only_block_is_kept() -> None:
    assert list(build_patch_operations("", {"a": {"b": 1}}, {"a": {"b": 1}, "other": {"b": 2}})) == []


def test_binary_media_types_are_named_in_the_path() -> None:
    operations = build_patch_operations("/binaryMediaTypes", ["image/png"], ["*/*"])
    assert [(item["op"], item["path"]) for item in operations] == [
        ("add", "/binaryMediaTypes/image~1png"),
        ("remove", "/binaryMediaTypes/*~1*"),
    ]
