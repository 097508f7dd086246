"""A command with several ids still works after one of them has ended or was accepted."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from tests.support.cloudformation.account import Account, account, run_scanner

__all__ = ["account", "run_scanner"]

Scanner = Callable[..., list[Any]]
COMMANDS = [("drift", "--revert"), ("drift", "--accept"), ("accept", "--reason", "import")]


def edit(account: Account) -> tuple[str, str]:
    """Change a queue's timeout and delay, and return the ids of both findings."""
    account.deploy_queue({"DelaySeconds": 0})
    values = {"VisibilityTimeout": "90", "DelaySeconds": "5"}
    account.sqs.set_queue_attributes(QueueUrl=account.url, Attributes=values)
    ids = {finding.path[0]: finding.id for finding in account.scan().findings}
    return ids["VisibilityTimeout"], ids["DelaySeconds"]


def run(account: Account, *arguments: str) -> str:
    """Run a command that must succeed, and return its warnings."""
    result = account.run(*arguments, "--yes")
    assert result.status == 0, result.err
    return " ".join(result.err.split())


@pytest.fixture(autouse=True)
def no_rescan(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("driftwarden.responses.proposal.rescan_stacks", lambda *_: [])


@pytest.mark.sampled(2)
@pytest.mark.parametrize("command", COMMANDS, ids=" ".join)
@pytest.mark.parametrize("outcome", ["is closed", "is accepted"])
def test_closed_finding_is_skipped(
    account: Account, run_scanner: Scanner, command: tuple[str, ...], outcome: str
) -> None:
    timeout, delay = edit(account)
    run_scanner()
    if outcome == "is closed":
        account.set_timeout(30)
    else:
        run(account, "accept", timeout, "--reason", "intended")
    run_scanner()
    warnings = run(account, *command, timeout, delay)
    assert f"{timeout} (Jobs:VisibilityTimeout) is skipped, because it {outcome}" in warnings
    assert account.find_drift() == []
    assert account.get_timeout() == (30 if outcome == "is closed" else 90)


def test_ended_finding_is_skipped_without_a_deployment(account: Account, tmp_path: Path) -> None:
    timeout, delay = edit(account)
    account.set_timeout(30)
    accept = ("accept", "--reason", "import", "--ignore-file", str(tmp_path / "rules.toml"))
    for command in (accept, ("drift", "--revert")):
        assert f"{timeout} is skipped, because it is closed" in run(account, *command, timeout, delay)
    assert account.find_drift() == []
