"""Interleavings and crashes of an approved revert and a CLI command on the same stack."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from itertools import count
from typing import Any, TypeAlias

import pytest

from driftwarden.cli.main import main
from driftwarden.errors import LockHeld
from tests.interleavings.steps import Program, stepping

Start: TypeAlias = Callable[[Any, dict[str, Any]], Program]

STATE = "cdkd/Shop/us-east-1/state.json"


def is_shared(operation: str, parameters: Any) -> bool:
    """Return whether a request accesses the queues or the state bucket."""
    return "QueueUrl" in parameters or parameters.get("Bucket") == "state"


def changes_something(operation: str, parameters: Any) -> bool:
    """Select the crash points that matter: crashes between two reads are equivalent."""
    return operation.startswith(("Put", "Delete", "Set"))


def execute(gate: Any, plan: dict[str, Any], stops: Callable[[str, Any], bool] = is_shared) -> Program:
    return Program("execute", lambda: gate.execute(plan), stops)


def revert(gate: Any, plan: dict[str, Any]) -> Program:
    return _command("--revert", "--concurrency", "1")


def accept(gate: Any, plan: dict[str, Any]) -> Program:
    return _command("--accept")


def _command(*what: str) -> Program:
    arguments = ("drift", "Shop", "--state-bucket", "state", "--yes", *what)
    return Program(" ".join(arguments), lambda: main(arguments), is_shared)


@pytest.fixture
def rounds(gate: Any) -> Iterator[Callable[[], Iterator[tuple[int, dict[str, Any]]]]]:
    """Provide a generator of `(number, plan)` that restores the same approved plan each round."""

    def approved() -> Iterator[tuple[int, dict[str, Any]]]:
        gate.drift("Orders")
        plan = gate.approved()
        begin_again = gate.snapshot()
        for number in count():
            begin_again()
            yield number, plan

    with stepping():
        yield approved


def recorded(gate: Any) -> dict[str, int]:
    document = json.loads(gate.world.s3.get_object(Bucket="state", Key=STATE)["Body"].read())
    return {name: int(row["properties"]["VisibilityTimeout"]) for name, row in document["resources"].items()}


def live(gate: Any) -> dict[str, int]:
    return {name: gate.live(name) for name in gate.queues}


def delivered_again(gate: Any, plan: dict[str, Any], *programs: Program) -> None:
    """Retry the executor after LockHeld, as Step Functions does."""
    assert {type(one.error) for one in programs} <= {type(None), SystemExit, LockHeld}
    if any(isinstance(one.error, LockHeld) for one in programs):
        gate.execute(plan)


def the_result_is_true(gate: Any, plan: dict[str, Any]) -> None:
    (result,) = gate.list_documents("results", plan["planId"])
    assert (result["status"] == "reverted") == (gate.live("Orders") == 30), result
    assert result["reason"] or result["status"] == "reverted"


@pytest.mark.parametrize(
    ("first", "second"), [(execute, revert), (revert, execute), (execute, accept), (accept, execute)]
)
def test_interleaving_causes_no_lost_or_duplicate_write(
    gate: Any, rounds: Any, first: Start, second: Start
) -> None:
    for number, plan in rounds():
        one = first(gate, plan).go(number)
        whole = one.over
        other = second(gate, plan).finish()
        one.finish()
        where = f"after {one.made[:number]}"
        delivered_again(gate, plan, one, other)
        assert recorded(gate) == live(gate), where
        assert len(gate.calls.writes) == len({*gate.calls.writes}), where
        assert not gate.is_locked, where
        the_result_is_true(gate, plan)
        if whole:
            return


@pytest.mark.parametrize("other", [revert, accept])
def test_retry_reports_correctly_after_cli_finishes_crashed_revert(
    gate: Any, rounds: Any, other: Start
) -> None:
    for number, plan in rounds():
        dead = execute(gate, plan, changes_something).go(number)
        if dead.over:
            return
        dead.kill()
        gate.expire_lock()
        by_hand = other(gate, plan).finish()
        assert isinstance(by_hand.error, SystemExit)
        assert by_hand.error.code == 0, f"after {dead.made}"
        gate.execute(plan)
        assert recorded(gate) == live(gate), f"after {dead.made}"
        assert len(gate.calls.writes) == len({*gate.calls.writes}), f"after {dead.made}"
        the_result_is_true(gate, plan)
