"""A finding ends when its resource leaves the stack, and stays open through a denied read."""

import json
from typing import Any

import pytest

from driftwarden.core.model import DeletedResource
from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.findings.model.history import FindingHistory
from driftwarden.storage.keys import build_history_key
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.memory_aws import ACCOUNT, build_client_error
from tests.support.memory.memory_fleet import MemoryFleet
from tests.support.memory.tool_estate import REGION, MemoryAccount, build_queue, build_security_group
from tests.support.notifications.pager import URGENT_TOPIC

pytestmark = pytest.mark.slow

__all__ = ["memory_environment"]

OLD = "Middle"
TOKEN, INTRUDER = "pear4lantern9", "intruder7harbour"
SSH = {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "CidrIp": "0.0.0.0/0"}
WORKER = ("AWS::Lambda::Function", "worker", {"Environment": {"Variables": {"TOKEN": {"Ref": "Token"}}}})
MOVED = {"Worker": WORKER, "Web": build_security_group("sg-1")}
PORT, SECRET = 'SecurityGroupIngress."tcp:22:0.0.0.0/0"', "Environment.Variables.TOKEN"


def identify(stack: str) -> StackId:
    return StackId(ACCOUNT, REGION, stack, SourceKind.CLOUDFORMATION)


class Refactor:
    """A fleet whose stack `OLD` has a function with a secret, and a security group."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setenv("SNAPSHOT_KEY_ARN", f"arn:aws:kms:{REGION}:{ACCOUNT}:key/1")
        monkeypatch.setenv("URGENT_TOPIC_ARN", URGENT_TOPIC)
        self.account = MemoryAccount(monkeypatch)
        self.fleet = MemoryFleet(self.account, monkeypatch)
        self.account.deploy(OLD, Jobs=build_queue(OLD), **MOVED)
        self.declare(OLD, MOVED)
        self.account.resources["worker"] = {"Handler": "worker"}
        self.set_token(TOKEN)

    def declare(self, stack: str, resources: dict[str, Any], status: str = "") -> None:
        """Record a template, without touching a resource."""
        self.account.deploy(stack, Jobs=build_queue(stack))
        deployed = self.account.api.deploy(
            stack, {"Jobs": build_queue(stack), **resources}, parameters={"Token": "****"}
        )
        for name in resources if status else ():
            deployed.rows[name]["ResourceStatus"] = status
            deployed.events.insert(0, dict(deployed.rows[name]))

    def move(self, target: str) -> None:
        self.declare(OLD, {})
        self.declare(target, {f"{target}{name}": item for name, item in MOVED.items()}, "IMPORT_COMPLETE")

    def set_token(self, value: str) -> None:
        self.account.resources["worker"]["Environment"] = {"Variables": {"TOKEN": value}}

    def edit(self) -> None:
        self.set_token(INTRUDER)
        self.account.resources["sg-1"]["SecurityGroupIngress"].append(SSH)

    def page(self) -> None:
        assert self.fleet.run() == []
        self.edit()
        assert self.fleet.run()
        assert self.account.pager.counts == (1, 1)

    def load(self, stack: str) -> FindingHistory:
        return FindingHistory.parse(self.account.objects[build_history_key(identify(stack))])

    def list_open(self, stack: str) -> list[str]:
        return sorted(finding.path for finding in self.load(stack).open_findings)


@pytest.fixture
def refactor(monkeypatch: pytest.MonkeyPatch) -> Refactor:
    return Refactor(monkeypatch)


@pytest.mark.parametrize("target", ["Earlier", "Subsequent"])
@pytest.mark.parametrize("is_deleted", [False, True])
def test_fleet_names_the_new_stack_in_either_order(refactor: Refactor, target: str, is_deleted: bool) -> None:
    refactor.page()
    refactor.move(target)
    if is_deleted:
        del refactor.account.api.stacks[OLD]

    alerts = refactor.fleet.run()

    ends = {item["path"]: item for alert in alerts for item in alert.get("closed", ())}
    assert ends.keys() == {SECRET, PORT}
    assert (ends[PORT]["severity"]["level"], ends[PORT]["remainsLive"]) == ("critical", True)
    assert all(f"the resource left the stack for {target}" in item["reason"] for item in ends.values())
    # Only the old stack's snapshot showed the changed secret.
    assert (refactor.list_open(OLD), refactor.list_open(target)) == ([], [PORT])
    assert not any(
        secret.encode() in body for body in refactor.account.objects.values() for secret in (TOKEN, INTRUDER)
    )


def test_stack_with_another_resource_of_the_type_is_not_named(refactor: Refactor) -> None:
    refactor.account.deploy("Other", Web=build_security_group("sg-2"))
    refactor.page()
    refactor.declare(OLD, {})

    reasons = [item["reason"] for alert in refactor.fleet.run() for item in alert.get("closed", ())]

    assert ["no longer scanned" in reason for reason in reasons] == [True, True]


def test_resource_that_both_stacks_declare_has_not_moved(refactor: Refactor) -> None:
    refactor.page()
    refactor.declare("Earlier", MOVED, "IMPORT_COMPLETE")
    refactor.fleet.run()
    assert (refactor.list_open(OLD), refactor.list_open("Earlier")) == ([SECRET, PORT], [PORT])


def test_listed_stack_names_the_new_stack(refactor: Refactor) -> None:
    account = refactor.account
    assert account.scan(OLD) == []
    refactor.edit()
    assert account.scan(OLD)
    refactor.move("New")

    (alert,) = account.scan(OLD)

    assert (alert["severity"], refactor.list_open(OLD)) == ("critical", [])
    assert "the resource left the stack for New" in json.dumps(alert["closed"])


def test_incident_ends_when_the_stack_is_recreated_empty(
    refactor: Refactor, monkeypatch: pytest.MonkeyPatch
) -> None:
    refactor.page()
    monkeypatch.setattr("scan_stack.inputs.read_resource", lambda *_: DeletedResource())
    del refactor.account.api.stacks[OLD]
    refactor.account.deploy(OLD).set_status("ROLLBACK_COMPLETE")
    refactor.fleet.run()
    assert (refactor.list_open(OLD), refactor.account.pager.counts) == ([], (1, 0))


class TestDeniedDetails:
    """A topic has an added subscription. Its endpoint is listed, and its attributes are details."""

    @pytest.fixture(autouse=True)
    def _subscribe(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.account = MemoryAccount(monkeypatch)
        self.account.deploy("Shop", Topic=("AWS::SNS::Topic", f"arn:aws:sns:{REGION}:{ACCOUNT}:orders", {}))
        self.is_denied = False
        self.details = {"RawMessageDelivery": "true"}
        self.listed = {
            "SubscriptionArn": f"arn:aws:sns:{REGION}:{ACCOUNT}:orders:1",
            "Owner": ACCOUNT,
            "Protocol": "sqs",
            "Endpoint": f"arn:aws:sqs:{REGION}:{ACCOUNT}:copy",
        }
        call = self.account.call

        def respond(operation: str, request: dict[str, Any]) -> dict[str, Any]:
            if operation == "ListSubscriptionsByTopic" and request["TopicArn"].endswith("orders"):
                return {"Subscriptions": [dict(self.listed)]}
            if operation == "GetSubscriptionAttributes" and self.is_denied:
                raise build_client_error("AuthorizationError", operation)
            if operation == "GetSubscriptionAttributes":
                return {"Attributes": dict(self.details)}
            if operation == "GetTopicAttributes":
                return {"Attributes": {"TopicArn": request["TopicArn"]}}
            return call(operation, request)

        monkeypatch.setattr(self.account, "call", respond)

    def scan(self, *, is_denied: bool = False) -> list[str]:
        self.is_denied = is_denied
        entries = [entry for alert in self.account.scan("Shop") for entry in alert["findings"]]
        return [entry["update"] for entry in entries if entry["type"] and entry.get("update")]

    @pytest.mark.parametrize("starts_denied", [False, True])
    def test_denial_is_no_change(self, starts_denied: bool) -> None:
        assert self.scan(is_denied=starts_denied) == ["new"]
        assert self.scan(is_denied=True) == self.scan() == self.scan(is_denied=True) == []

    def test_edit_during_the_denial_is_reported_afterwards(self) -> None:
        assert self.scan() == ["new"]
        self.details["RawMessageDelivery"] = "false"
        assert (self.scan(is_denied=True), self.scan()) == ([], ["changed"])

    def test_changed_listing_is_reported_during_the_denial(self) -> None:
        assert self.scan() == ["new"]
        self.listed["Endpoint"] += "2"
        assert self.scan(is_denied=True) != []
