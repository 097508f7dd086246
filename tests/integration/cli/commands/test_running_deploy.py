"""While a deploy closes port 22, the commands give the same verdict as the scanner."""

import copy
from pathlib import Path

import pytest

from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.memory.watched_stack import WatchedCloudFormationStack


@pytest.fixture
def shop(memory_environment: None, monkeypatch: pytest.MonkeyPatch) -> WatchedCloudFormationStack:
    monkeypatch.setenv("CONTROL_BUCKET", "control")
    stack = WatchedCloudFormationStack(monkeypatch)
    stack.deploy(Ssh=1)
    return stack


def start_closing_the_port(shop: WatchedCloudFormationStack) -> None:
    rows = copy.deepcopy(shop.api.stacks["Shop"].rows)
    shop.template["Ssh"] = 0
    shop.status = "UPDATE_IN_PROGRESS"
    shop.save_state()
    shop.api.stacks["Shop"].rows = rows


@pytest.mark.parametrize(("command", "status"), [("drift Shop", 2), ("explain Shop Group", 0)])
def test_outdated_value_is_not_compared(shop: WatchedCloudFormationStack, command: str, status: int) -> None:
    shop.scan()
    start_closing_the_port(shop)
    result = invoke_cli_without_capsys(*command.split(), *shop.options)
    assert result.status == status
    assert "a stack update is running" in result.output
    assert "critical" not in result.output.lower()
    assert "driftwarden accept" not in result.output


@pytest.mark.parametrize("command", ["drift Shop", "explain Shop Group"])
def test_without_a_snapshot_the_finding_stays(shop: WatchedCloudFormationStack, command: str) -> None:
    start_closing_the_port(shop)
    output = invoke_cli_without_capsys(*command.split(), *shop.options).output
    assert "CRITICAL" in output
    assert "may be caused by a stack update" in output


def test_accept_says_that_its_scan_was_incomplete(shop: WatchedCloudFormationStack, tmp_path: Path) -> None:
    shop.scan()
    start_closing_the_port(shop)
    options = ("--reason", "intended", "--yes", "--ignore-file", str(tmp_path / "rules.toml"))
    result = invoke_cli_without_capsys("accept", "Shop", *options, *shop.options)
    assert "no open finding" in result.out
    assert "a stack update is running" in result.err


def test_revert_does_not_call_the_stack_clean(shop: WatchedCloudFormationStack) -> None:
    shop.scan()
    start_closing_the_port(shop)
    result = invoke_cli_without_capsys("drift", "Shop", "--revert", "--dry-run", *shop.options)
    assert "Comparison INCOMPLETE" in result.out


def test_other_edit_during_the_deploy_is_reported(shop: WatchedCloudFormationStack) -> None:
    shop.scan()
    start_closing_the_port(shop)
    shop.live["Queue"] = 90
    result = invoke_cli_without_capsys("drift", "Shop", *shop.options)
    assert (result.status, "VisibilityTimeout" in result.out, "CRITICAL" in result.out) == (1, True, False)
