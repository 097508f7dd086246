"""Checks that run as one test fail it, each with its name and reason."""

from __future__ import annotations

import os

import pytest

from tests.checks import Checks


def test_all_that_fail_are_named_and_nothing_that_they_patch_stays() -> None:
    item = Checks()

    @item
    def test_it_is_odd(number: int, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setenv("DRIFTWARDEN_SEEN", str(number))
        assert number % 2, "it is even"

    @item
    def test_it_is_small(number: int) -> None:
        assert "DRIFTWARDEN_SEEN" not in os.environ
        assert number < 10, "it is large"

    @item
    def test_it_divides(number: int) -> None:
        assert 1 / number

    test = item.over({"one": (1,), "twelve": (12,), "nothing": (0,)})
    test((1,))
    with pytest.raises(pytest.fail.Exception) as failed:
        test((12,))
    assert "test_it_is_odd: AssertionError: it is even" in str(failed.value)
    assert "test_it_is_small: AssertionError: it is large" in str(failed.value)
    with pytest.raises(pytest.fail.Exception, match="test_it_divides: ZeroDivisionError"):
        test((0,))
