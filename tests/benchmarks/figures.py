"""Measure a benchmark's figures, compare them with `baseline.toml`, and format them."""

import gc
import json
import time
import tomllib
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final, Protocol

from tests.benchmarks.sizes import choose
from tests.support.paths import ROOT

BASELINE: Final = Path(__file__).with_name("baseline.toml")
RESULTS: Final = ROOT / ".cache/benchmarks.toml"
"""All figures of the last full run."""
TOLERANCES: Final = {
    "requests": 1.05,
    "depth": 1.05,
    "simulated_minutes": 1.05,
    "megabytes": 1.1,
    "cpu_seconds": 2,
}
"""The guarded figures, and the factor by which each may exceed its baseline.

Requests vary a little with the order of threads, and CPU time varies much with the machine. Elapsed time
depends on the machine's load, so it has no guard.
"""
_UNITS: Final = {"requests": "{:,} requests", "megabytes": "{:,} MB", "cpu_seconds": "{:,} CPU seconds"}


class Record(Protocol):
    """The fixture `record`. `name` describes the full size, also in a tiny run."""

    def __call__(self, name: str, /, **figures: Any) -> None: ...


class RecordFeature(Protocol):
    """The fixture `record_feature`, for the figures at a usual size and at ten times that.

    `name` ends with the usual size. `floor` is the least that the job needs at that size, in words.
    """

    def __call__(
        self, name: str, usual: Mapping[str, float], large: Mapping[str, float], /, *, floor: str
    ) -> None: ...


@dataclass(frozen=True, slots=True, kw_only=True)
class Measurement[T]:
    """The result of a function's last call, and its lowest elapsed time and CPU time in this process."""

    result: T
    seconds: float
    cpu_seconds: float


def measure[T](function: Callable[[], T], *, rounds: int = 1) -> Measurement[T]:
    """Call a function `rounds` times, or once in a tiny run."""
    elapsed, cpu = [], []
    for _ in range(choose(tiny=1, full=rounds)):
        gc.collect()  # Otherwise a short call can pay for the garbage of earlier benchmarks.
        started, cpu_before = time.perf_counter(), time.process_time()
        result = function()
        elapsed.append(time.perf_counter() - started)
        cpu.append(time.process_time() - cpu_before)
    return Measurement(result=result, seconds=round(min(elapsed), 3), cpu_seconds=round(min(cpu), 2))


def load_baseline(name: str) -> dict[str, float]:
    """Return the guarded figures that were last measured for a benchmark. A new benchmark has none."""
    return dict(tomllib.loads(BASELINE.read_text(encoding="utf-8")).get(name, {}))


def list_regressions(figures: Mapping[str, Any], baseline: Mapping[str, float]) -> list[str]:
    """Describe each figure that exceeds its baseline by more than its tolerance."""
    return [
        f"{key} rose from {before} to {figures[key]}, which is more than {TOLERANCES[key]} times as much"
        for key, before in baseline.items()
        if figures[key] > before * TOLERANCES[key]
    ]


def format_entry(name: str, figures: Mapping[str, Any]) -> str:
    """Return figures as a table of `baseline.toml`, with the unguarded ones as comments."""
    lines = [f"[{json.dumps(name)}]"]
    for key, value in sorted(figures.items(), key=lambda item: (item[0] not in TOLERANCES, item[0])):
        lines.append(f"{'' if key in TOLERANCES else '# '}{key} = {json.dumps(value)}")
    return "\n".join(lines)


def format_feature_row(name: str, floor: str, usual: Mapping[str, float], large: Mapping[str, float]) -> str:
    """Return a row of the feature table in `README.md`."""
    cells = [name, _describe(usual), floor, _describe(large)]
    return f"| {' | '.join(cells)} |"


def _describe(figures: Mapping[str, float]) -> str:
    return ", ".join(_UNITS.get(key, f"{key} {{:,}}").format(value) for key, value in figures.items())
