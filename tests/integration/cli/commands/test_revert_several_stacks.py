"""One command requests the reverts of several stacks, and one command approves their plans."""

import json
from types import SimpleNamespace

import pytest

from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.reports.stack_commands import StackCommands
from tests.support.cli.printed_commands import extract_commands
from tests.support.cli.runner import invoke_cli_without_capsys as run
from tests.support.cli.terminal import invoke_on_terminal
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.one_thread import one_thread
from tests.support.memory.tool_estate import REGION, build_queue
from tests.support.ui.deployment import MemoryDeployment, empty

__all__ = ["empty", "memory_environment", "one_thread"]

SOURCES = {"Shop": "cloudformation", "Cart": "cdkd", "Mail": "cloudformation"}
UNKNOWN = "0123456789ab-0123456789abcdef01234567"
REASON = ("--reason", "undo")


@pytest.fixture
def ids(empty: MemoryDeployment) -> list[str]:
    for name, source in SOURCES.items():
        empty.watch(name, source)
        empty.scan(name)
    return [empty.drift(name, VisibilityTimeout=60) for name in SOURCES]


def request_plans(*ids: str) -> list[str]:
    return [item["planId"] for item in run("revert", "request", *ids, *REASON, "--json").reports]


def list_decisions(deployment: MemoryDeployment) -> list[tuple[str, int]]:
    """Sorted, because the approvals of different stacks are sent concurrently."""
    return sorted((item["planId"], item["number"]) for item in deployment.list_inputs() if "decision" in item)


def test_command_of_an_alert_restores_every_stack(empty: MemoryDeployment, ids: list[str]) -> None:
    step = StackCommands(
        StackRef("Shop", REGION, SourceKind.CLOUDFORMATION), gate="Driftwarden"
    ).build_revert_step(ids)
    (command,) = extract_commands(str(step))
    requested = invoke_on_terminal(command)
    repeated = run(*command, "--json").reports
    assert (requested.status, [item["outcome"] for item in repeated]) == (0, ["alreadyOpen"] * 3)

    approved = invoke_on_terminal(extract_commands(requested.out)[-1], ["y"])
    assert (approved.status, approved.out.partition("[y/N]")[0].count("WHAT WILL BE WRITTEN")) == (0, 3)
    for plan in repeated:
        empty.gate.last_plan = plan
        empty.finish_run()
    queues = [empty.account.resources[build_queue(name)[1]] for name in SOURCES]
    assert [int(queue["VisibilityTimeout"]) for queue in queues] == [30, 30, 30]


def test_refusal_does_not_stop_the_other_stacks(ids: list[str]) -> None:
    secret = "ghp_" + "a1B2c3" * 6
    options = ("--reason", f"leaked {secret}", "--json")
    requested = run("revert", "request", UNKNOWN, *ids[:2], ids[0], *options)
    refused, first, second = requested.reports
    assert (requested.status, refused["findings"]) == (1, [UNKNOWN])
    assert "No finding has the id" in refused["error"]

    run("revert", "reject", first["planId"], *REASON)
    approved = run("revert", "approve", first["planId"], second["planId"], second["planId"][:12], *options)
    # The recorder runs in this process, and prints its metrics to the same stdout.
    results = json.loads("".join(line for line in approved.out.splitlines() if "_aws" not in line))
    assert (approved.status, ["error" in item for item in results]) == (1, [True, False])
    assert "already decided" in approved.err
    assert secret not in requested.output + approved.output


def test_cut_off_finding_id_or_unknown_plan_id_sends_nothing(empty: MemoryDeployment, ids: list[str]) -> None:
    assert (run("revert", "request", ids[0], ids[1][:-4], *REASON).status, empty.list_inputs()) == (1, [])
    result = run("revert", "approve", *request_plans(*ids), "0123456789ab", *REASON)
    assert (result.status, list_decisions(empty)) == (1, [])


def test_yes_approves_nothing_and_a_script_does_not_need_it(empty: MemoryDeployment, ids: list[str]) -> None:
    (plan, *_) = request_plans(*ids)
    assert (run("revert", "approve", plan, *REASON, "--yes").status, list_decisions(empty)) == (1, [])
    assert "--yes" not in run("revert", "approve", "--help").out
    assert (run("revert", "approve", plan, *REASON).status, list_decisions(empty)) == (0, [(plan, 1)])


def test_end_of_input_approves_nothing_and_does_not_recommend_yes(
    empty: MemoryDeployment, ids: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    plans = request_plans(*ids)
    monkeypatch.setattr("sys.stdin", SimpleNamespace(isatty=lambda: True, readline=lambda: ""))
    result = run("revert", "approve", *plans, *REASON)
    assert (result.status, list_decisions(empty)) == (1, [])
    assert ("No decision was sent" in result.err, "--yes" in result.err) == (True, False)


def test_printed_commands_repeat_the_deprecated_region(ids: list[str]) -> None:
    commands = extract_commands(run("revert", "request", *ids, *REASON, "--region", REGION).out)
    assert {tuple(command[-2:]) for command in commands} == {("--region", REGION)}
    assert run(*commands[-1]).status == 0


@pytest.mark.parametrize(("answers", "approved"), [("yn", [1, 2]), ("ny", [0])])
def test_plan_that_reopens_access_gets_its_own_question(
    empty: MemoryDeployment, ids: list[str], answers: str, approved: list[int]
) -> None:
    denial = {"Effect": "Deny", "Principal": "*", "Action": "sqs:SendMessage", "Resource": "*"}
    plans = request_plans(
        empty.drift(VisibilityTimeout=30, Policy=json.dumps({"Statement": [denial]})), *ids[1:]
    )
    result = invoke_on_terminal(["revert", "approve", *plans, *REASON], answers)
    assert f"REOPENS ACCESS: approve plan {plans[0][:12]} (Shop)?" in result.out
    assert (result.status, list_decisions(empty)) == (1, sorted((plans[index], 1) for index in approved))
