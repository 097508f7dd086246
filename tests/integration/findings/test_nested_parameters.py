"""A nested stack that is updated without its parent is drift of the parent."""

import json
from typing import Any

import pytest

from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.cloudformation.fake import NESTED
from tests.support.memory.tool_estate import MemoryAccount, build_queue
from tests.support.tables import table

CHILD = "Shop-Network-1A"
SECRET = "planted-secret-7f3a"


@pytest.fixture
def account(monkeypatch: pytest.MonkeyPatch) -> MemoryAccount:
    return MemoryAccount(monkeypatch)


def deploy(account: MemoryAccount, passed: dict[str, Any], live: str, default: str | None = None) -> None:
    queue = build_queue("jobs")
    account.deploy(CHILD, Queue=queue)
    child = account.api.deploy(CHILD, {"Queue": queue}, parameters={"Value": live})
    if default:
        child.template["Parameters"]["Value"]["Default"] = default
    account.api.deploy(
        "Shop", {"Network": (NESTED, child.arn, {"Parameters": passed})}, parameters={"Key": "****"}
    )


def update_child(account: MemoryAccount, value: str) -> list[dict[str, Any]]:
    account.api.stacks[CHILD].description["Parameters"] = [{"ParameterKey": "Value", "ParameterValue": value}]
    return account.scan("Shop")


def test_update_of_only_the_nested_stack_alerts_until_it_is_undone(account: MemoryAccount) -> None:
    deploy(account, {"Value": "10.0.0.0/16"}, "10.0.0.0/16")
    assert account.scan("Shop") == []
    (alert,) = update_child(account, "0.0.0.0/0")
    assert [item["path"] for item in alert["findings"]] == ["Parameters.Value"]
    assert not alert.get("revertRequest")
    refused = invoke_cli_without_capsys("drift", "Shop", "--source", "cloudformation", "--revert", "-y")
    assert "updated without its parent" in " ".join(refused.output.split())
    assert account.scan("Shop") == []
    assert [alert["kind"] for alert in update_child(account, "10.0.0.0/16")] == ["resolved"]


def test_password_without_no_echo_is_hidden_until_someone_asks(account: MemoryAccount) -> None:
    deploy(account, {"Value": "Plum old"}, "Plum old")
    account.scan("Shop")
    (alert,) = update_child(account, "Plum new")
    assert [item["path"] for item in alert["findings"]] == ["Parameters.Value"]
    assert "Plum" not in str(account.messages)
    assert {key.partition("/")[0] for key, body in account.objects.items() if b"Plum" in body} == {"values"}
    command = ("drift", "Shop", "--source", "cloudformation")
    assert "Plum" not in invoke_cli_without_capsys(*command).output
    assert "Plum new" in invoke_cli_without_capsys(*command, "--show-values").output


def test_update_of_only_the_nested_stack_fails_the_cli(account: MemoryAccount) -> None:
    deploy(account, {"Value": "10.0.0.0/16"}, "0.0.0.0/0")
    command = ("drift", "Shop", "--source", "cloudformation")
    plain = invoke_cli_without_capsys(*command)
    assert plain.status == 1
    assert "Parameters.Value" in plain.out
    result = invoke_cli_without_capsys(*command, "--json")
    assert result.status == 1
    (drifted,) = (item for report in result.reports for item in report["drifted"])
    assert drifted["logicalId"] == "Network"
    assert [change["path"] for change in drifted["changes"]] == ["Parameters.Value"]


def test_parameter_that_the_parent_omits_is_expected_at_its_default(account: MemoryAccount) -> None:
    deploy(account, {}, "prod", default="prod")
    assert account.scan("Shop") == []
    assert [alert["kind"] for alert in update_child(account, "dev")] == ["drift"]


@table(
    "passed, live",
    {
        "number": (60, "60"),
        "fraction": (1.0, "1.0"),
        "flag": (True, "true"),
        "list": ("a, b", "a,b"),
        "lost character": ("caf?", "café"),
        "NoEcho in the nested stack": ("made-up", "****"),
        "NoEcho in the parent": ({"Ref": "Key"}, SECRET),
        "dynamic reference": ("{{resolve:ssm:/image}}", SECRET),
    },
)
def test_equal_or_unknown_value_is_no_drift(account: MemoryAccount, passed: Any, live: str) -> None:
    deploy(account, {"Value": passed}, live)
    assert [alert for alert in account.scan("Shop") if alert["kind"] == "drift"] == []
    assert SECRET not in json.dumps([body.decode(errors="replace") for body in account.objects.values()])


def test_parents_update_is_no_drift(account: MemoryAccount) -> None:
    deploy(account, {"Value": "new"}, "old")
    account.api.stacks["Shop"].set_status("UPDATE_IN_PROGRESS")
    result = invoke_cli_without_capsys("drift", "Shop", "--source", "cloudformation", "--json")
    assert [report["drifted"] for report in result.reports] == [[]] * len(result.reports)
