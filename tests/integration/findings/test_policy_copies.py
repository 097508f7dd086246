"""Each copy of a policy with several targets has its own findings and alerts."""

import json
from typing import Any

import pytest

from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.memory.tool_estate import MemoryAccount, build_policy, build_queue

SECRET = "maple-orbit-5581"
NAMES = ("orders", "returns")


def build_document(action: str = "sqs:SendMessage", secret: Any = SECRET) -> dict[str, Any]:
    condition = {"StringEquals": {"aws:UserAgent": secret}}
    return build_policy(Principal={"Service": "sns.amazonaws.com"}, Action=action, Condition=condition)


class SharedPolicy(MemoryAccount):
    """Two queues with one policy, which has a value from a NoEcho parameter."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        super().__init__(monkeypatch)
        monkeypatch.setenv("CONTROL_BUCKET", "control")
        monkeypatch.setenv("SNAPSHOT_KEY_ARN", "key")
        queues = {name: build_queue(name) for name in NAMES}
        self.deploy("Shop", **queues)
        declared = {
            "Queues": [url for _, url, _ in queues.values()],
            "PolicyDocument": build_document(secret={"Ref": "Key"}),
        }
        resources = {**queues, "Policy": ("AWS::SQS::QueuePolicy", "policy", declared)}
        self.api.deploy("Shop", resources, parameters={"Key": "****"})
        for name in NAMES:
            self.get("Shop", name)["Policy"] = json.dumps(build_document())
        self.scan("Shop")

    def edit(self, name: str, **fields: str) -> list[dict[str, Any]]:
        """Replace one copy, and return the alerts of the next scan."""
        self.get("Shop", name)["Policy"] = json.dumps(build_document(**fields))
        return self.scan("Shop")

    def accept(self, alerts: list[dict[str, Any]]) -> None:
        (finding,) = alerts[0]["findings"]
        result = invoke_cli_without_capsys(
            "accept", finding["id"], "--reason", "agreed", "--yes", "--control-bucket", "control"
        )
        assert result.status == 0, result.output
        self.scan("Shop")
        assert self.response["exitStatus"] == 0


@pytest.fixture
def account(monkeypatch: pytest.MonkeyPatch) -> SharedPolicy:
    return SharedPolicy(monkeypatch)


def list_targets(alerts: list[dict[str, Any]], field: str = "findings") -> list[str]:
    return [entry["path"].rpartition("/")[2] for alert in alerts for entry in alert[field]]


@pytest.mark.parametrize("edit", [{"action": "sqs:*"}, {"secret": f"other-{SECRET}"}])
@pytest.mark.parametrize(("first", "second"), [NAMES, NAMES[::-1]])
def test_copies_alert_and_end_separately(
    account: SharedPolicy, edit: dict[str, str], first: str, second: str
) -> None:
    account.accept(account.edit(first, **edit))
    assert list_targets(account.edit(second, **edit)) == [second]
    assert account.scan("Shop") == []
    assert list_targets(account.edit(second), "closed") == [second]
    assert SECRET not in f"{account.objects} {account.messages}"


def test_acceptance_ends_although_another_copy_still_differs(account: SharedPolicy) -> None:
    account.accept(account.edit("orders", action="sqs:*"))
    account.edit("returns", action="sqs:*")
    account.edit("orders")
    assert "orders" in list_targets(account.edit("orders", action="sqs:*"))


@pytest.mark.parametrize("is_accepted", [False, True])
def test_finding_without_a_target_is_not_announced_again(account: SharedPolicy, is_accepted: bool) -> None:
    with pytest.MonkeyPatch.context() as single_target:
        single_target.setattr("driftwarden.scan.resource.scanner.merge_copies", lambda result, _: result)
        alerts = account.edit("returns", action="sqs:*")
        assert list_targets(alerts) == ["PolicyDocument.Statement"]
        if is_accepted:
            account.accept(alerts)
    assert account.scan("Shop") == account.scan("Shop") == []
