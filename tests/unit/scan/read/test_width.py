"""Calls under way at once: few where the CPU is the limit, all that are allowed where answers take long."""

from __future__ import annotations

from driftwarden.scan.read.width import FEW, SPAN, Width

MOST = 32


class Process:
    """A process with one core, of which each call takes a millisecond. `away`: how long its answer takes."""

    def __init__(self, away: float) -> None:
        self.now = self.used = 0.0
        self.away = away
        self._width = Width(MOST, clock=lambda: self.now, cpu=lambda: self.used)

    def run(self, spans: int) -> list[int]:
        """How many calls were allowed after each span."""
        allowed = []
        for _ in range(spans):
            calls = self._width()
            self.now += SPAN
            self.used += SPAN * min(1.0, calls * 0.001 / (0.001 + self.away))
            allowed.append(self._width())
        return allowed


def test_a_few_calls_are_enough_where_answers_come_at_once() -> None:
    assert set(Process(away=0.001).run(20)) == {FEW}


def test_slow_answers_are_waited_for_side_by_side_from_the_first_moment() -> None:
    assert set(Process(away=0.04).run(20)) == {MOST}


def test_a_service_that_slows_down_is_noticed_at_once() -> None:
    process = Process(away=0.001)
    process.run(20)
    process.away = 0.04
    assert process.run(1) == [MOST]


def test_a_limit_below_a_few_holds() -> None:
    assert Width(1)() == 1
