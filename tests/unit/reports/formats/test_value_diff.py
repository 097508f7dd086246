"""The HTML report's diff of JSON values."""

import json
from typing import Any

import pytest

from driftwarden.core.model import ABSENT
from driftwarden.reports.formats.value_diff import format_diff_side


def join_marked(value: Any, other: Any) -> str:
    return "".join(line.text.strip(" ,") for line in format_diff_side(value, other) if line.is_changed)


@pytest.mark.parametrize(
    ("before", "after", "removed", "added"),
    [
        pytest.param(["read"], ["read", "admin"], "", '"admin"', id="appended item"),
        pytest.param({"a": 1}, {"a": 1, "b": 2}, "", '"b": 2', id="appended member"),
        pytest.param([1, 2], [2, 3, 1], "", "3", id="reordered and added"),
        pytest.param([1, 2, 3], [2, 1, 3], "12", "21", id="only reordered"),
        pytest.param([1], [1, 1], "", "1", id="duplicate"),
        pytest.param([{"a": 1, "b": 2}], [{"b": 2, "a": 1}, {"a": 1}], "", '{"a": 1}', id="whole item"),
        pytest.param([{"Sid": "s", "A": [1]}], [{"Sid": "s", "A": [1, 2]}], "", "2", id="edited statement"),
        pytest.param(ABSENT, [None], "", "[null]", id="absent"),
        pytest.param(1, True, "1", "true", id="type"),
        pytest.param([*range(500)], [*range(501)], "", "500", id="end of a long list"),
    ],
)
def test_marks_only_what_changed(before: Any, after: Any, removed: str, added: str) -> None:
    assert (join_marked(before, after), join_marked(after, before)) == (removed, added)


def test_lines_are_indented_json() -> None:
    value = {"a": [1, {"b": None}, []], "c": {}}
    assert [line.text for line in format_diff_side(value, 0)] == json.dumps(value, indent=2).splitlines()
