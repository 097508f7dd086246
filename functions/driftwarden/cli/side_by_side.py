"""Ordered, bounded prefetching of several iterators.

`Executor.map` is not enough: it returns one value per task and buffers all results.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Generator, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from itertools import islice
from queue import SimpleQueue
from threading import Event, Semaphore
from typing import Generic, TypeVar

from driftwarden.frozen import dataclass

T = TypeVar("T")


def side_by_side(streams: Iterable[Iterator[T]], *, at_once: int, ahead: int, over: Event) -> Generator[T]:
    """Chain iterators in order while consuming them on worker threads.

    An exception from a stream is re-raised at its position in the output.

    Args:
        streams: Iterators to chain.
        max_workers: Number of streams consumed concurrently.
        buffer_size: Maximum number of unconsumed items per stream.
        stop_event: Set when the generator ends for any reason. Workers then stop at their next item.
    """
    waiting = iter(streams)
    lanes: deque[_Lane[T]] = deque()
    with ThreadPoolExecutor(at_once, thread_name_prefix="stream") as pool:
        try:
            lanes.extend(_started(stream, ahead, over, pool) for stream in islice(waiting, at_once))
            while lanes:
                yield from lanes[0].items()
                lanes.popleft()
                lanes.extend(_started(stream, ahead, over, pool) for stream in islice(waiting, 1))
        finally:
            over.set()
            for lane in lanes:
                lane.room.release()


@dataclass(frozen=True, slots=True)
class _End:
    """End marker that carries the stream's exception, if any."""

    error: Exception | None = None


class _Lane(Generic[T]):
    """Consumer that fills a bounded buffer from one stream."""

    def __init__(self, stream: Iterator[T], ahead: int, over: Event) -> None:
        self.room = Semaphore(ahead)
        self._stream = stream
        self._over = over
        self._made: SimpleQueue[T | _End] = SimpleQueue()

    def items(self) -> Iterator[T]:
        """Yield buffered items until the stream ends, then raise its exception, if any."""
        while not isinstance(item := self._made.get(), _End):
            yield item
            self.room.release()
        if item.error is not None:
            raise item.error

    def run(self) -> None:
        """Fill the buffer until the stream ends or the stop event is set."""
        end = _End()
        try:
            for item in self._stream:
                self._made.put(item)
                self.room.acquire()
                if self._over.is_set():
                    break
        except Exception as error:
            end = _End(error)
        self._made.put(end)


def _started(stream: Iterator[T], ahead: int, over: Event, pool: ThreadPoolExecutor) -> _Lane[T]:
    lane = _Lane(stream, ahead, over)
    pool.submit(lane.run)
    return lane
