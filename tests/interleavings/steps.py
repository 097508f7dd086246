"""Run programs one AWS request at a time.

Each program runs in a thread and pauses before every request, so a test can choose any interleaving or kill a
program at any point.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, Final

import pytest
from botocore.client import BaseClient

from driftwarden.clients import Clients
from driftwarden.read import pool
from driftwarden.remedy import revert

_PATIENCE: Final = 60.0


class Killed(BaseException):
    """Simulates process death: no further request reaches AWS."""


class Program:
    """A program under test control. `operations` lists its completed requests.

    `stops(operation, params)` selects the requests to pause at. Others are not paused or counted.
    """

    def __init__(
        self, name: str, work: Callable[[], Any], stops: Callable[[str, Any], bool] = lambda *_: True
    ) -> None:
        self.made: list[str] = []
        self._stops = stops
        self.answer: Any = None
        self.error: BaseException | None = None
        self._work = work
        self._turn = threading.Condition()
        self._allowed = self._waiting = self._under_way = 0
        self._dead = self._over = False
        self._thread = threading.Thread(target=self._run, name=name, daemon=True)
        self._thread.owner = self  # type: ignore[attr-defined]

    @property
    def over(self) -> bool:
        """Whether the program has returned or raised."""
        return self._over

    def go(self, requests: int) -> Program:
        """Allow up to `requests` requests, then pause before the next."""
        if not self._thread.ident:
            self._thread.start()
            self._settle()
        for _ in range(requests):
            if self._over:
                break
            with self._turn:
                self._allowed += 1
                self._turn.notify_all()
            self._settle()
        return self

    def finish(self) -> Program:
        """Run to completion."""
        while not self.go(1).over:
            pass
        return self

    def kill(self) -> Program:
        """Stop the program without cleanup requests, as `kill -9` does."""
        with self._turn:
            self._dead = True
            self._turn.notify_all()
        self._thread.join(_PATIENCE)
        assert self._over
        return self

    def lets_pass(self, operation: str, params: Any) -> bool:
        """Return whether a request may skip the pause. A killed program's requests never do."""
        return not self._dead and not self._stops(operation, params)

    def passes(self, request: Callable[[], Any], operation: str) -> Any:
        """Block until the test allows a request, then send it."""
        with self._turn:
            self._waiting += 1
            self._turn.notify_all()
            self._turn.wait_for(lambda: self._dead or (self._allowed and not self._under_way))
            self._waiting -= 1
            if self._dead:
                raise Killed
            self._allowed -= 1
            self._under_way += 1
        try:
            return request()
        finally:
            with self._turn:
                self.made.append(operation)
                self._under_way -= 1
                self._turn.notify_all()

    def _settle(self) -> None:
        with self._turn:
            stopped = self._turn.wait_for(
                lambda: self._over or (self._waiting and not self._allowed and not self._under_way), _PATIENCE
            )
            assert stopped, f"{self._thread.name} neither sent a request nor finished"

    def _run(self) -> None:
        try:
            self.answer = self._work()
        except BaseException as error:
            self.error = error
        with self._turn:
            self._over = True
            self._turn.notify_all()


@contextmanager
def stepping() -> Iterator[None]:
    """Pause the requests of programs, but not those of the test itself.

    A thread belongs to the program that started it. Reads are sequential, so the request order is
    deterministic.
    """
    request, start = BaseClient._make_api_call, threading.Thread.start

    def ask(client: Any, operation: str, params: Any) -> Any:
        owner: Program | None = getattr(threading.current_thread(), "owner", None)
        if owner is None or owner.lets_pass(operation, params):
            return request(client, operation, params)
        return owner.passes(lambda: request(client, operation, params), operation)

    def start_owned(thread: threading.Thread) -> None:
        owner = getattr(threading.current_thread(), "owner", None)
        if owner is not None:
            thread.owner = owner  # type: ignore[attr-defined]
        start(thread)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(BaseClient, "_make_api_call", ask)
        patch.setattr(threading.Thread, "start", start_owned)
        patch.setattr(pool, "THREADS", 1)
        patch.setattr(revert, "_pause", lambda stop: lambda seconds: None)
        # A cached property's lock would make programs wait for each other, unlike real processes.
        patch.setattr(Clients, "account_id", "123456789012")
        yield
