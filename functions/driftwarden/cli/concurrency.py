"""Ordered, bounded prefetching of several iterators.

`Executor.map` is not enough: it returns one value per task and buffers all results.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Generator, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from queue import SimpleQueue
from threading import Event, Semaphore
from typing import Generic, TypeVar

T = TypeVar("T")


def chain_concurrently(
    streams: Iterable[Iterator[T]], *, max_workers: int, buffer_size: int, stop_event: Event
) -> Generator[T]:
    """Chain iterators in order while consuming them on worker threads.

    An exception from a stream is re-raised at its position in the output.

    Args:
        streams: Iterators to chain.
        max_workers: Number of streams consumed concurrently.
        buffer_size: Maximum number of unconsumed items per stream.
        stop_event: Set when the generator ends for any reason. Workers then stop at their next item.
    """
    workers: deque[_StreamWorker[T]] = deque()
    with ThreadPoolExecutor(max_workers, thread_name_prefix="stream") as pool:
        try:
            for stream in streams:
                workers.append(_StreamWorker(stream, buffer_size, stop_event))
                pool.submit(workers[-1].run)
                if len(workers) == max_workers:
                    yield from workers[0].iter_items()
                    workers.popleft()
            for worker in workers:
                yield from worker.iter_items()
        finally:
            stop_event.set()
            for worker in workers:
                worker.free_slots.release()


@dataclass(frozen=True, slots=True)
class _EndOfStream:
    """End marker that carries the stream's exception, if any."""

    error: Exception | None = None


class _StreamWorker(Generic[T]):
    """Consumer that fills a bounded buffer from one stream."""

    def __init__(self, stream: Iterator[T], buffer_size: int, stop_event: Event) -> None:
        self.free_slots = Semaphore(buffer_size)
        self._stream = stream
        self._stop_event = stop_event
        self._buffer: SimpleQueue[T | _EndOfStream] = SimpleQueue()

    def iter_items(self) -> Iterator[T]:
        """Yield buffered items until the stream ends, then raise its exception, if any."""
        while not isinstance(item := self._buffer.get(), _EndOfStream):
            yield item
            self.free_slots.release()
        if item.error is not None:
            raise item.error

    def run(self) -> None:
        """Fill the buffer until the stream ends or the stop event is set."""
        end = _EndOfStream()
        try:
            for item in self._stream:
                self._buffer.put(item)
                self.free_slots.acquire()
                if self._stop_event.is_set():
                    break
        except Exception as error:
            end = _EndOfStream(error)
        self._buffer.put(end)
