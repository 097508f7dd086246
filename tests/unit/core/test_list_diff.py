"""Order-insensitive list diffs."""

from __future__ import annotations

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from driftwarden.core.list_diff import diff_lists


@pytest.mark.parametrize(
    ("state", "aws", "removed", "added"),
    [
        ([1, 2], [2, 3], [1], [3]),
        ([{"a": 1}], [{"a": 1}, {"a": 2}], [], [{"a": 2}]),
        ([1, 1], [1], [1], []),
        ([1, 2], [2, 1], [], []),
        ([], [], [], []),
    ],
)
def test_returns_removed_and_added_elements(
    state: list[Any], aws: list[Any], removed: list[Any], added: list[Any]
) -> None:
    assert diff_lists(state, aws) == (removed, added)


@given(st.lists(st.integers(0, 5)), st.lists(st.integers(0, 5)))
def test_applying_diff_yields_live_list(state: list[int], aws: list[int]) -> None:
    removed, added = diff_lists(state, aws)
    for element in removed:
        state = [*state]
        state.remove(element)
    assert sorted([*state, *added]) == sorted(aws)
