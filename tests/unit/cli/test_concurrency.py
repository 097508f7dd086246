"""Ordered concurrent consumption of iterators."""

from __future__ import annotations

import threading
from collections.abc import Iterator

import pytest

from driftwarden.cli.concurrency import chain_concurrently


def _generate(name: str, length: int, produced: list[str] | None = None) -> Iterator[str]:
    for number in range(length):
        if produced is not None:
            produced.append(f"{name}{number}")
        yield f"{name}{number}"


def test_preserves_order() -> None:
    streams = (_generate(name, 5) for name in "abcde")
    actual = list(chain_concurrently(streams, max_workers=3, buffer_size=2, stop_event=threading.Event()))
    assert actual == [f"{name}{number}" for name in "abcde" for number in range(5)]


def test_streams_run_concurrently() -> None:
    barrier = threading.Barrier(2, timeout=60)

    def yield_after_barrier(name: str) -> Iterator[str]:
        barrier.wait()
        yield name

    assert list(
        chain_concurrently(
            map(yield_after_barrier, "ab"), max_workers=2, buffer_size=1, stop_event=threading.Event()
        )
    ) == ["a", "b"]


def test_buffer_is_bounded() -> None:
    produced: list[str] = []
    items = chain_concurrently(
        (_generate(name, 100, produced) for name in "ab"),
        max_workers=2,
        buffer_size=3,
        stop_event=threading.Event(),
    )
    for _ in range(100):
        assert next(items)[0] == "a"
        assert sum(item[0] == "b" for item in tuple(produced)) <= 4
    items.close()


def test_error_is_raised_in_order_and_stops_workers() -> None:
    def yield_then_raise() -> Iterator[str]:
        yield "b0"
        raise ValueError("no more")

    stop_event = threading.Event()
    actual = chain_concurrently(
        (_generate("a", 2), yield_then_raise(), _generate("c", 10_000)),
        max_workers=3,
        buffer_size=2,
        stop_event=stop_event,
    )
    assert [next(actual) for _ in range(3)] == ["a0", "a1", "b0"]
    with pytest.raises(ValueError, match="no more"):
        next(actual)
    assert stop_event.is_set()


def test_close_stops_workers() -> None:
    stop_event = threading.Event()

    def yield_until_stopped() -> Iterator[int]:
        while not stop_event.is_set():
            yield 1

    actual = chain_concurrently(
        (yield_until_stopped(), yield_until_stopped()), max_workers=2, buffer_size=2, stop_event=stop_event
    )
    next(actual)
    actual.close()
    assert stop_event.is_set()
