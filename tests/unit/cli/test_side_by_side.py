"""Ordered concurrent consumption of iterators."""

from __future__ import annotations

import threading
from collections.abc import Iterator

import pytest

from driftwarden.cli.side_by_side import side_by_side


def _stream(name: str, length: int, made: list[str] | None = None) -> Iterator[str]:
    for number in range(length):
        if made is not None:
            made.append(f"{name}{number}")
        yield f"{name}{number}"


def test_preserves_order() -> None:
    streams = (_stream(name, 5) for name in "abcde")
    found = list(side_by_side(streams, at_once=3, ahead=2, over=threading.Event()))
    assert found == [f"{name}{number}" for name in "abcde" for number in range(5)]


def test_streams_run_concurrently() -> None:
    both = threading.Barrier(2, timeout=60)

    def meeting(name: str) -> Iterator[str]:
        both.wait()
        yield name

    assert list(side_by_side(map(meeting, "ab"), at_once=2, ahead=1, over=threading.Event())) == ["a", "b"]


def test_buffer_is_bounded() -> None:
    made: list[str] = []
    taken = side_by_side(
        (_stream(name, 100, made) for name in "ab"), at_once=2, ahead=3, over=threading.Event()
    )
    for _ in range(100):
        assert next(taken)[0] == "a"
        assert sum(item[0] == "b" for item in tuple(made)) <= 4
    taken.close()


def test_error_is_raised_in_order_and_stops_workers() -> None:
    def broken() -> Iterator[str]:
        yield "b0"
        raise ValueError("no more")

    over = threading.Event()
    found = side_by_side((_stream("a", 2), broken(), _stream("c", 10_000)), at_once=3, ahead=2, over=over)
    assert [next(found) for _ in range(3)] == ["a0", "a1", "b0"]
    with pytest.raises(ValueError, match="no more"):
        next(found)
    assert over.is_set()


def test_close_stops_workers() -> None:
    over = threading.Event()

    def endless() -> Iterator[int]:
        while not over.is_set():
            yield 1

    found = side_by_side((endless(), endless()), at_once=2, ahead=2, over=over)
    next(found)
    found.close()
    assert over.is_set()
