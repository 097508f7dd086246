"""Tests of the lock under every interleaving of two writers, and a crash at every request."""

import json
from contextlib import suppress
from datetime import timedelta
from itertools import product
from typing import Any

import pytest
from hypothesis import settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, invariant, rule

from driftwarden.core.errors import LockHeld, StateConflict, StateError
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.state.lock import TIME_TO_LIVE, LockOperation, StackLock
from tests.support import clock
from tests.support.state.fake_bucket import FakeStateBucket, raise_connection_lost
from tests.support.state.stepped_program import SteppedProgram, pause_before

REF = StackRef("Shop", "eu-west-1", SourceKind.CDKD)
LOCK, STATE = "lock.json", "state.json"
REQUESTS = 8
"""Number of scheduling choices to enumerate. The processes then finish sequentially."""

EXPIRED_LOCK = b'{"owner": "dead", "expiresAt": 1}'
ACTIVE_LOCK = b'{"owner": "deploy", "expiresAt": 99999999999999}'


class CounterScenario:
    """Writers that increment a counter in the state while holding the lock."""

    def __init__(self, lock: bytes | None = None) -> None:
        self.bucket: Any = FakeStateBucket()
        clock.freeze(clock.START)
        self.successful_writes = 0
        self.bucket.put(STATE, b'{"count": 0}', etag=None)
        if lock:
            self.bucket.put(LOCK, lock, etag=None)
        self.bucket.before_request = pause_before

    def start(self) -> SteppedProgram:
        """Return a writer that is paused before its first request."""
        return SteppedProgram("writer", self._increment).advance(0)

    def lock(self) -> StackLock:
        return StackLock(self.bucket, key=LOCK, ref=REF, operation=LockOperation.ACCEPT)

    def count(self) -> int:
        return int(json.loads(self.bucket.objects[STATE][0])["count"])

    def _increment(self) -> None:
        lock = self.lock()
        with suppress(StateError):
            try:
                lock.acquire()
                stored = self.bucket.get(STATE)
                updated = {"count": json.loads(stored.body)["count"] + 1}
                lock.check(REF)
                self.bucket.put(STATE, json.dumps(updated).encode(), etag=stored.etag)
                self.successful_writes += 1
            finally:
                lock.release()


def finish(*programs: SteppedProgram) -> None:
    for program in programs:
        assert program.advance(50).finished
        assert program.error is None


@pytest.mark.parametrize("existing_lock", [None, EXPIRED_LOCK], ids=["free", "expired"])
def test_no_interleaving_loses_a_write_or_leaks_the_lock(existing_lock: bytes | None) -> None:
    for order in product((0, 1), repeat=REQUESTS):
        scenario = CounterScenario(existing_lock)
        pair = scenario.start(), scenario.start()
        for choice in order:
            pair[choice].advance(1)
        finish(*pair)
        assert scenario.count() == scenario.successful_writes >= 1
        assert LOCK not in scenario.bucket.objects


def test_active_lock_blocks_all_writers() -> None:
    for order in product((0, 1), repeat=4):
        scenario = CounterScenario(ACTIVE_LOCK)
        pair = scenario.start(), scenario.start()
        for choice in order:
            pair[choice].advance(1)
        finish(*pair)
        assert scenario.count() == scenario.successful_writes == 0
        assert scenario.bucket.objects[LOCK][0] == ACTIVE_LOCK


@pytest.mark.parametrize("existing_lock", [None, EXPIRED_LOCK], ids=["free", "expired"])
def test_crash_leaves_valid_state_and_expiring_lock(
    existing_lock: bytes | None,
) -> None:
    for steps in range(10):
        scenario = CounterScenario(existing_lock)
        scenario.start().advance(steps).kill()
        before = scenario.count()
        assert before in (0, 1)
        clock.advance(timedelta(seconds=TIME_TO_LIVE + 1), tick=False)
        finish(scenario.start())
        assert scenario.count() == before + 1
        assert LOCK not in scenario.bucket.objects


class LockStateMachine(RuleBasedStateMachine):
    """Three processes, a clock, and a connection that loses requests or responses."""

    index = st.integers(0, 2)

    def __init__(self) -> None:
        super().__init__()
        self.scenario = CounterScenario()
        self.locks = [self.scenario.lock() for _ in range(3)]
        self.read: list[Any] = [None] * 3

    def _try_call(self, index: int, call: str) -> bool:
        try:
            getattr(self.locks[index], call)()
        except StateError:
            return False
        return True

    def _holds(self, index: int) -> bool:
        try:
            self.locks[index].check(REF)
        except LockHeld:
            return False
        return True

    @rule(index=index)
    def acquire(self, index: int) -> None:
        if not self._holds(index):
            self.locks[index] = self.scenario.lock()
            if not self._try_call(index, "acquire"):
                self.locks[index].release()

    @rule(index=index)
    def renew(self, index: int) -> None:
        self._try_call(index, "renew")

    @rule(index=index)
    def release(self, index: int) -> None:
        self.locks[index].release()

    @rule(index=index)
    def crash(self, index: int) -> None:
        self.locks[index] = self.scenario.lock()

    @rule(seconds=st.sampled_from([1, 600, 1200, 1801]))
    def advance_clock(self, seconds: int) -> None:
        clock.advance(timedelta(seconds=seconds), tick=False)

    @rule(index=index)
    def read_state(self, index: int) -> None:
        self.read[index] = self.scenario.bucket.get(STATE)

    @rule(index=index)
    def write_state(self, index: int) -> None:
        stored = self.read[index]
        if stored and self._holds(index):
            updated = {"count": json.loads(stored.body)["count"] + 1}
            with suppress(StateConflict):
                self.scenario.bucket.put(STATE, json.dumps(updated).encode(), etag=stored.etag)
                self.scenario.successful_writes += 1

    @rule(index=index, call=st.sampled_from(["acquire", "renew", "release"]), after=st.booleans())
    def lose_request(self, index: int, call: str, after: bool) -> None:
        name = "after_request" if after else "before_request"
        original = getattr(self.scenario.bucket, name)
        setattr(self.scenario.bucket, name, raise_connection_lost)
        try:
            if call != "acquire" or not self._holds(index):
                self._try_call(index, call)
        finally:
            setattr(self.scenario.bucket, name, original)

    @invariant()
    def one_holder_at_the_most(self) -> None:
        assert sum(self._holds(index) for index in range(3)) <= 1

    @invariant()
    def no_write_is_lost(self) -> None:
        assert self.scenario.count() == self.scenario.successful_writes


TestLocks = LockStateMachine.TestCase
TestLocks.settings = settings(max_examples=60, stateful_step_count=30, deadline=None)
