"""Interleavings and crashes of an approved revert and a CLI command on the same stack."""

import json
from collections.abc import Callable, Iterator
from itertools import count
from typing import Any, TypeAlias

import pytest

from driftwarden.cli.main import main
from driftwarden.core.errors import LockHeld
from tests.support.gate.harness import GateHarness
from tests.support.state.stepped_program import SteppedProgram, enable_stepping

Start: TypeAlias = Callable[[Any, dict[str, Any]], SteppedProgram]

STATE = "cdkd/Shop/us-east-1/state.json"


def is_shared(operation: str, parameters: Any) -> bool:
    """Return whether a request accesses the queues or the state bucket."""
    return "QueueUrl" in parameters or parameters.get("Bucket") == "state"


def is_write(operation: str, parameters: Any) -> bool:
    """Select the crash points that matter: crashes between two reads are equivalent."""
    return operation.startswith(("Put", "Delete", "Set"))


def execute(
    gate: GateHarness, plan: dict[str, Any], stops: Callable[[str, Any], bool] = is_shared
) -> SteppedProgram:
    return SteppedProgram("execute", lambda: gate.execute(plan), stops)


def revert(gate: GateHarness, plan: dict[str, Any]) -> SteppedProgram:
    return _command("--revert", "--concurrency", "1")


def accept(gate: GateHarness, plan: dict[str, Any]) -> SteppedProgram:
    return _command("--accept")


def _command(*options: str) -> SteppedProgram:
    arguments = ("drift", "Shop", "--state-bucket", "state", "--yes", *options)
    return SteppedProgram(" ".join(arguments), lambda: main(arguments), is_shared)


@pytest.fixture
def rounds(gate: GateHarness) -> Iterator[Callable[[], Iterator[tuple[int, dict[str, Any]]]]]:
    """Provide a generator of `(number, plan)` that restores the same approved plan each round."""

    def iter_approved_plans() -> Iterator[tuple[int, dict[str, Any]]]:
        gate.drift("Orders")
        plan = gate.approved()
        restore = gate.snapshot()
        for number in count():
            restore()
            yield number, plan

    with enable_stepping():
        yield iter_approved_plans


def get_recorded_timeouts(gate: GateHarness) -> dict[str, int]:
    document = json.loads(gate.harness.s3.get_object(Bucket="state", Key=STATE)["Body"].read())
    return {name: int(row["properties"]["VisibilityTimeout"]) for name, row in document["resources"].items()}


def get_live_timeouts(gate: GateHarness) -> dict[str, int]:
    return {name: gate.live(name) for name in gate.queues}


def retry_if_locked(gate: GateHarness, plan: dict[str, Any], *programs: SteppedProgram) -> None:
    """Retry the executor after LockHeld, as Step Functions does."""
    assert {type(program.error) for program in programs} <= {type(None), SystemExit, LockHeld}
    if any(isinstance(program.error, LockHeld) for program in programs):
        gate.execute(plan)


def assert_result_matches_live(gate: GateHarness, plan: dict[str, Any]) -> None:
    (result,) = gate.list_documents("results", plan["planId"])
    assert (result["status"] == "reverted") == (gate.live("Orders") == 30), result
    assert result["reason"] or result["status"] == "reverted"


@pytest.mark.parametrize(
    ("first", "second"), [(execute, revert), (revert, execute), (execute, accept), (accept, execute)]
)
def test_interleaving_causes_no_lost_or_duplicate_write(
    gate: GateHarness, rounds: Any, first: Start, second: Start
) -> None:
    for number, plan in rounds():
        program = first(gate, plan).advance(number)
        finished = program.finished
        other = second(gate, plan).finish()
        program.finish()
        context = f"after {program.operations[:number]}"
        retry_if_locked(gate, plan, program, other)
        assert get_recorded_timeouts(gate) == get_live_timeouts(gate), context
        assert len(gate.calls.writes) == len({*gate.calls.writes}), context
        assert not gate.is_locked, context
        assert_result_matches_live(gate, plan)
        if finished:
            return


@pytest.mark.parametrize("other", [revert, accept])
def test_retry_reports_correctly_after_cli_finishes_crashed_revert(
    gate: GateHarness, rounds: Any, other: Start
) -> None:
    for number, plan in rounds():
        dead = execute(gate, plan, is_write).advance(number)
        if dead.finished:
            return
        dead.kill()
        gate.expire_lock()
        cli_run = other(gate, plan).finish()
        assert isinstance(cli_run.error, SystemExit)
        assert cli_run.error.code == 0, f"after {dead.operations}"
        gate.execute(plan)
        assert get_recorded_timeouts(gate) == get_live_timeouts(gate), f"after {dead.operations}"
        assert len(gate.calls.writes) == len({*gate.calls.writes}), f"after {dead.operations}"
        assert_result_matches_live(gate, plan)
