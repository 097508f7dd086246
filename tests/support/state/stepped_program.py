"""Run programs one AWS request at a time.

Each program runs in a thread and pauses before every request, so a test can choose any interleaving or kill a
program at any point.
"""

import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, Final

import pytest
from botocore.client import BaseClient

from driftwarden.aws.clients import Clients
from driftwarden.read import scheduler
from tests.support.reverts.delays import skip_revert_delays

_TIMEOUT_SECONDS: Final = 60.0


class Killed(BaseException):
    """Simulates process death: no further request reaches AWS."""


class SteppedProgram:
    """A program under test control. `operations` lists its completed requests.

    `stops(operation, params)` selects the requests to pause at. Others are not paused or counted.
    """

    def __init__(
        self, name: str, work: Callable[[], Any], stops: Callable[[str, Any], bool] = lambda *_: True
    ) -> None:
        self.operations: list[str] = []
        self._stops = stops
        self.result: Any = None
        self.error: BaseException | None = None
        self._work = work
        self._condition = threading.Condition()
        self._allowed = self._waiting = self._in_flight = 0
        self._killed = self._finished = False
        self._thread = threading.Thread(target=self._run, name=name, daemon=True)
        self._thread.owner = self  # type: ignore[attr-defined]

    @property
    def finished(self) -> bool:
        """Whether the program has returned or raised."""
        return self._finished

    def advance(self, requests: int) -> SteppedProgram:
        """Allow up to `requests` requests, then pause before the next."""
        if not self._thread.ident:
            self._thread.start()
            self._wait_until_paused()
        for _ in range(requests):
            if self._finished:
                break
            with self._condition:
                self._allowed += 1
                self._condition.notify_all()
            self._wait_until_paused()
        return self

    def finish(self) -> SteppedProgram:
        """Run to completion."""
        while not self.advance(1).finished:
            pass
        return self

    def kill(self) -> SteppedProgram:
        """Stop the program without cleanup requests, as `kill -9` does."""
        with self._condition:
            self._killed = True
            self._condition.notify_all()
        self._thread.join(_TIMEOUT_SECONDS)
        assert self._finished
        return self

    def is_exempt(self, operation: str, params: Any) -> bool:
        """Return whether a request may skip the pause. A killed program's requests never do."""
        return not self._killed and not self._stops(operation, params)

    def send_when_allowed(self, request: Callable[[], Any], operation: str) -> Any:
        """Block until the test allows a request, then send it."""
        with self._condition:
            self._waiting += 1
            self._condition.notify_all()
            self._condition.wait_for(lambda: self._killed or (self._allowed and not self._in_flight))
            self._waiting -= 1
            if self._killed:
                raise Killed
            self._allowed -= 1
            self._in_flight += 1
        try:
            return request()
        finally:
            with self._condition:
                self.operations.append(operation)
                self._in_flight -= 1
                self._condition.notify_all()

    def _wait_until_paused(self) -> None:
        with self._condition:
            stopped = self._condition.wait_for(
                lambda: self._finished or (self._waiting and not self._allowed and not self._in_flight),
                _TIMEOUT_SECONDS,
            )
            assert stopped, f"{self._thread.name} neither sent a request nor finished"

    def _run(self) -> None:
        try:
            self.result = self._work()
        except BaseException as error:
            self.error = error
        with self._condition:
            self._finished = True
            self._condition.notify_all()


def pause_before(operation: str) -> None:
    """Pause the calling program before a request to a fake, which `enable_stepping` does not see."""
    if owner := _get_owner():
        owner.send_when_allowed(lambda: None, operation)


def _get_owner() -> SteppedProgram | None:
    return getattr(threading.current_thread(), "owner", None)


@contextmanager
def enable_stepping() -> Iterator[None]:
    """Pause the requests of programs, but not those of the test itself.

    A thread belongs to the program that started it. Reads are sequential, so the request order is
    deterministic. Programs that a failed test leaves paused are killed, so that they hold no lock afterwards.
    """
    request, start = BaseClient._make_api_call, threading.Thread.start
    programs: set[SteppedProgram] = set()

    def intercept(client: Any, operation: str, params: Any) -> Any:
        owner = _get_owner()
        if owner is None or owner.is_exempt(operation, params):
            return request(client, operation, params)
        programs.add(owner)
        return owner.send_when_allowed(lambda: request(client, operation, params), operation)

    def start_owned(thread: threading.Thread) -> None:
        owner = _get_owner()
        if owner is not None:
            thread.owner = owner  # type: ignore[attr-defined]
        start(thread)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(BaseClient, "_make_api_call", intercept)
        patch.setattr(threading.Thread, "start", start_owned)
        patch.setattr(scheduler, "MAX_ACTIVE_THREADS", 1)
        skip_revert_delays(patch)
        patch.setattr(Clients, "account_id", "123456789012")
        try:
            yield
        finally:
            for program in programs:
                program.kill()
