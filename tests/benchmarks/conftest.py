"""Fixtures of all benchmarks."""

from collections.abc import Iterator, Mapping
from typing import Any

import pytest

from scripts.emulator.server import Emulator
from tests.benchmarks.features import empty_caches
from tests.benchmarks.figures import (
    RESULTS,
    TOLERANCES,
    Record,
    RecordFeature,
    format_entry,
    format_feature_row,
    list_regressions,
    load_baseline,
)
from tests.benchmarks.sizes import IS_FULL


@pytest.fixture(scope="module", autouse=True)
def start_with_empty_caches() -> Iterator[None]:
    """This has the scope of a module, so that it also covers the fixtures that invoke handlers."""
    with pytest.MonkeyPatch.context() as patch:
        empty_caches(patch)
        yield


@pytest.fixture(scope="module")
def emulator() -> Iterator[Emulator]:
    """An empty emulator that does not enforce IAM."""
    with Emulator(enforce_iam=False) as started:
        yield started


@pytest.fixture(scope="session")
def results() -> Iterator[list[str]]:
    """Collect the paragraphs of the results file, which a full run writes even if it fails."""
    paragraphs: list[str] = []
    yield paragraphs
    if IS_FULL:
        RESULTS.parent.mkdir(exist_ok=True)
        RESULTS.write_text("\n\n".join(paragraphs) + "\n", encoding="utf-8")


@pytest.fixture
def record(capsys: pytest.CaptureFixture[str], results: list[str]) -> Iterator[Record]:
    """Provide `record(name, **figures)`, which prints, stores and guards the figures of a full run.

    A tiny run only checks that each guarded figure has a baseline. The test fails after its end, so that one
    regression does not hide the other figures.
    """
    problems = []

    def record_figures(name: str, /, **figures: Any) -> None:
        if IS_FULL:
            results.append(format_entry(name, figures))
            with capsys.disabled():
                print(f"\n{results[-1]}")
        baseline, guarded = load_baseline(name), figures.keys() & TOLERANCES.keys()
        if baseline.keys() != guarded:
            problems.append(f"{name}: baseline.toml must have exactly the figures {sorted(guarded)}")
        elif IS_FULL:
            problems.extend(f"{name}: {text}" for text in list_regressions(figures, baseline))

    yield record_figures
    if problems:
        pytest.fail("\n".join(problems), pytrace=False)


@pytest.fixture
def record_feature(record: Record, results: list[str]) -> RecordFeature:
    """Provide `record_feature(name, usual, large, floor=...)`, which also writes the feature's README row."""

    def record_sizes(
        name: str, usual: Mapping[str, float], large: Mapping[str, float], /, *, floor: str
    ) -> None:
        record(name, **usual)
        record(f"{name}, times ten", **large)
        results.append(f"# {format_feature_row(name, floor, usual, large)}")

    return record_sizes
