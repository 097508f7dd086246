"""Counts the AWS requests of a feature, and its depth: the round trips that follow one another.

On AWS, a feature waits 20 to 100 ms for each round trip, however many requests are in flight. So each request
is held until no thread can go on, and then all are answered at once. The counts do not depend on the speed or
the load of the machine. They are exact only on Linux, which shows whether a thread is waiting for a core.
"""

import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final, NamedTuple

import pytest
from botocore.client import BaseClient

_POLL_SECONDS: Final = 0.001
_QUIET_POLLS: Final = 3
"""A thread that waits for the interpreter's lock looks blocked, but it moves before the next poll."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Traffic[T]:
    """The result of a feature, and the requests of each round trip, such as `GetObject rules.toml`."""

    result: T
    rounds: list[list[str]]

    @property
    def figures(self) -> dict[str, int]:
        return {"requests": sum(map(len, self.rounds)), "depth": len(self.rounds)}


class _Request(NamedTuple):
    client: Any
    operation: str
    parameters: dict[str, Any]
    response: Future[Any]

    def describe(self) -> str:
        subjects = (self.parameters.get(name) for name in ("Key", "Prefix", "StackName"))
        return f"{self.operation} {next(filter(None, subjects), '')}".strip()


def observe[T](feature: Callable[[], T]) -> Traffic[T]:
    """Run a feature against an in-memory account, without the waits of its rate limiter.

    The work of a function or state machine that the feature starts is not counted.
    """
    network = _Network(BaseClient._make_api_call, time.sleep)
    thread = threading.Thread(target=network.serve, daemon=True)

    def call(client: Any, operation: str, parameters: dict[str, Any]) -> Any:
        return network.call(client, operation, parameters)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(BaseClient, "_make_api_call", call)
        patch.setattr(time, "sleep", lambda _: None)
        thread.start()
        try:
            return Traffic(result=feature(), rounds=network.rounds)
        finally:
            network.is_closed = True
            thread.join()


class _Network:
    def __init__(self, send: Callable[..., Any], sleep: Callable[[float], None]) -> None:
        self.rounds: list[list[str]] = []
        self.is_closed = False
        self._send = send
        self._sleep = sleep
        self._held: list[_Request] = []
        self._is_answering = False

    def call(self, client: Any, operation: str, parameters: dict[str, Any]) -> Any:
        if (
            self._is_answering
        ):  # The feature's threads are all blocked, so this is a function that it invoked.
            return self._send(client, operation, parameters)
        request = _Request(client, operation, parameters, Future())
        self._held.append(request)
        return request.response.result()

    def serve(self) -> None:
        quiet_polls, last = 0, None
        while self._held or not self.is_closed:
            self._sleep(_POLL_SECONDS if self._held else 5 * _POLL_SECONDS)
            if not self._held:
                continue
            seen = len(self._held), _list_positions()
            quiet_polls = quiet_polls + 1 if seen == last and not _is_other_thread_runnable() else 0
            last = seen
            if quiet_polls == _QUIET_POLLS:
                self._answer()
                quiet_polls, last = 0, None

    def _answer(self) -> None:
        batch = self._held[:]
        del self._held[: len(batch)]
        self.rounds.append([request.describe() for request in batch])
        outcomes = []
        self._is_answering = True
        for client, operation, parameters, response in batch:
            try:
                outcomes.append((response.set_result, self._send(client, operation, parameters)))
            except BaseException as error:
                outcomes.append((response.set_exception, error))
        self._is_answering = False
        for deliver, outcome in outcomes:
            deliver(outcome)


def _list_positions() -> list[tuple[int, int]]:
    own = threading.get_ident()
    frames = sys._current_frames()
    return [(id(frame), frame.f_lasti) for thread, frame in frames.items() if thread != own]


def _is_other_thread_runnable() -> bool:
    own = str(threading.get_native_id())
    for task in Path("/proc/self/task").glob("*"):
        with suppress(OSError):  # The thread has ended.
            if task.name != own and (task / "stat").read_bytes().rpartition(b") ")[2][:1] in b"RD":
                return True
    return False
