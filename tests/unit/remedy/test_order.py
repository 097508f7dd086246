"""Concurrent reverts in dependency order."""

from __future__ import annotations

import threading
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from driftwarden.model import Record
from driftwarden.remedy.order import ranked, side_by_side, waits_for

NAMES = "abcdefgh"


def records(**dependencies: str) -> dict[str, Record]:
    return {
        name: Record(
            logical_id=name,
            resource_type="AWS::SQS::Queue",
            physical_id=name,
            properties={},
            dependencies=tuple(needed),
        )
        for name, needed in dependencies.items()
    }


def run(waits: dict[str, frozenset[str]], work: Any, **more: Any) -> list[Any]:
    given = {"stop": threading.Event(), "concurrency": 4, "told": lambda result: None, **more}
    return side_by_side({name: name for name in waits}, waits, work, **given)


def test_dependencies_come_first() -> None:
    found = records(a="b", b="c", c="")
    assert ranked("abc", found) == ["c", "b", "a"]
    assert waits_for("abc", found) == {"a": {"b", "c"}, "b": {"c"}, "c": frozenset()}


def test_transitive_dependency_through_an_unselected_resource_counts() -> None:
    assert waits_for("ac", records(a="b", b="c", c=""))["a"] == {"c"}


def test_independent_resources_are_sorted_by_name() -> None:
    assert ranked("cab", records(a="", b="", c="")) == ["a", "b", "c"]


@pytest.mark.parametrize("circle", [{"a": "a"}, {"a": "b", "b": "a"}, {"a": "b", "b": "c", "c": "a"}])
def test_cycle_does_not_deadlock(circle: dict[str, str]) -> None:
    found = records(**circle)
    assert sorted(run(waits_for(circle.keys(), found), str)) == sorted(circle)


def test_unknown_dependency_is_ignored() -> None:
    assert ranked("a", records(a="xyz")) == ["a"]


@given(st.dictionaries(st.sampled_from(NAMES), st.text(NAMES, max_size=3), min_size=1))
def test_job_starts_after_its_dependencies_finish(dependencies: dict[str, str]) -> None:
    waits = waits_for(dependencies.keys(), records(**dependencies))
    ended: set[str] = set()
    early: list[str] = []

    def work(name: str) -> str:
        early.extend(waits[name] - ended)
        ended.add(name)
        return name

    assert sorted(run(waits, work)) == sorted(dependencies)
    assert early == []


def test_independent_jobs_run_concurrently() -> None:
    together = threading.Barrier(3)

    def work(name: str) -> str:
        if name != "d":
            together.wait(timeout=30)
        return name

    waits = waits_for("abcd", records(a="", b="", c="", d="abc"))
    assert run(waits, work)[-1] == "d"


def test_failed_job_does_not_block_dependents() -> None:
    assert run(waits_for("ab", records(a="", b="a")), lambda name: f"{name} failed") == [
        "a failed",
        "b failed",
    ]


def test_interrupt_cancels_pending_jobs() -> None:
    stop = threading.Event()
    begun: list[str] = []

    def told(_: object) -> None:
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        run(waits_for("ab", records(a="", b="a")), begun.append, stop=stop, told=told)
    assert (begun, stop.is_set()) == (["a"], True)
