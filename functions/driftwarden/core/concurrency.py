"""Runs independent requests in threads."""

from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from typing import Any, overload


def map_concurrently[T, R](function: Callable[[T], R], items: Iterable[T], max_workers: int = 16) -> list[R]:
    """Return the result for each item, in order. An error is raised once the running calls have ended."""
    with ThreadPoolExecutor(max_workers) as pool:
        return list(pool.map(function, items))


@overload
def call_concurrently[R, S](first: Callable[[], R], second: Callable[[], S], /) -> tuple[R, S]: ...
@overload
def call_concurrently[R, S, T](
    first: Callable[[], R], second: Callable[[], S], third: Callable[[], T], /
) -> tuple[R, S, T]: ...
def call_concurrently(*functions: Callable[[], Any]) -> tuple[Any, ...]:
    """Return the result of each function. If several fail, the error is that of the first in order.

    Put the one that needs the most memory first. It runs in the calling thread, because glibc does not give
    what one thread has freed to another.
    """
    first, *others = functions
    with ThreadPoolExecutor() as pool:
        futures = [pool.submit(function) for function in others]
        return first(), *(future.result() for future in futures)
