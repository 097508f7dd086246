"""Concurrent reverts in dependency order."""

import threading
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from driftwarden.core.model import ResourceState
from driftwarden.remediation.apply.order import find_dependencies, run_in_dependency_order, sort_by_dependency

NAMES = "abcdefgh"


def make_records(**dependencies: str) -> dict[str, ResourceState]:
    return {
        name: ResourceState(
            logical_id=name,
            resource_type="AWS::SQS::Queue",
            physical_id=name,
            properties={},
            dependencies=tuple(needed),
        )
        for name, needed in dependencies.items()
    }


def run(graph: dict[str, frozenset[str]], work: Any, **more: Any) -> list[Any]:
    given = {"stop": threading.Event(), "concurrency": 4, "on_result": lambda result: None, **more}
    return run_in_dependency_order({name: name for name in graph}, graph, work, **given)


def test_dependencies_come_first() -> None:
    resources = make_records(a="b", b="c", c="")
    assert sort_by_dependency("abc", resources) == ["c", "b", "a"]
    assert find_dependencies("abc", resources) == {"a": {"b", "c"}, "b": {"c"}, "c": frozenset()}


def test_transitive_dependency_through_an_unselected_resource_counts() -> None:
    assert find_dependencies("ac", make_records(a="b", b="c", c=""))["a"] == {"c"}


def test_independent_resources_are_sorted_by_name() -> None:
    assert sort_by_dependency("cab", make_records(a="", b="", c="")) == ["a", "b", "c"]


@pytest.mark.parametrize("cycle", [{"a": "a"}, {"a": "b", "b": "a"}, {"a": "b", "b": "c", "c": "a"}])
def test_cycle_does_not_deadlock(cycle: dict[str, str]) -> None:
    resources = make_records(**cycle)
    assert sorted(run(find_dependencies(cycle.keys(), resources), str)) == sorted(cycle)


def test_unknown_dependency_is_ignored() -> None:
    assert sort_by_dependency("a", make_records(a="xyz")) == ["a"]


@given(st.dictionaries(st.sampled_from(NAMES), st.text(NAMES, max_size=3), min_size=1))
def test_job_starts_after_its_dependencies_finish(dependencies: dict[str, str]) -> None:
    graph = find_dependencies(dependencies.keys(), make_records(**dependencies))
    ended: set[str] = set()
    early: list[str] = []

    def work(name: str) -> str:
        early.extend(graph[name] - ended)
        ended.add(name)
        return name

    assert sorted(run(graph, work)) == sorted(dependencies)
    assert early == []


def test_independent_jobs_run_concurrently() -> None:
    barrier = threading.Barrier(3)

    def work(name: str) -> str:
        if name != "d":
            barrier.wait(timeout=30)
        return name

    graph = find_dependencies("abcd", make_records(a="", b="", c="", d="abc"))
    assert run(graph, work)[-1] == "d"


def test_failed_job_does_not_block_dependents() -> None:
    assert run(find_dependencies("ab", make_records(a="", b="a")), lambda name: f"{name} failed") == [
        "a failed",
        "b failed",
    ]


def test_interrupt_cancels_pending_jobs() -> None:
    stop = threading.Event()
    started: list[str] = []

    def on_result(_: object) -> None:
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        run(
            find_dependencies("ab", make_records(a="", b="a")), started.append, stop=stop, on_result=on_result
        )
    assert (started, stop.is_set()) == (["a"], True)
