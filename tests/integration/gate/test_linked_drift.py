"""A write that reopens access or restarts something needs a new approval after a linked resource drifts."""

import io
import json
import zipfile
from typing import Any

import pytest

from tests.support.gate.actions import get_last_email, open_request
from tests.support.gate.cloud import Cloud, cloud, find_command
from tests.support.gate.edited_stack import APP, FIX, Stack, build_policy, stack
from tests.support.gate.harness import GateHarness

__all__ = ["cloud", "stack"]

ADMIN, DENY = build_policy("*"), build_policy("*", "Deny")


def request_revert(stack: Stack, *logical_ids: str) -> dict[str, Any]:
    stack.deploy()
    return open_request(
        stack.gate, findings=[f["id"] for f in stack.findings if f["logicalId"] in logical_ids]
    )


def finish(gate: GateHarness, plan: dict[str, Any]) -> str:
    gate.decide(plan, by=plan["name"])
    gate.execute(plan)
    gate.verify(plan)
    return str(gate.notify(plan)["ending"])


def add_role(stack: Stack, app: Any = APP, added: Any = DENY) -> None:
    """Create a role with an added policy. Its declared policy is the separate resource `App`."""
    stack.add_role("Role", {"app": app, "added": added})
    stack.declare_policy("Role")


def put_policy(stack: Stack, document: Any, role: str = "Role") -> None:
    stack.iam.put_role_policy(RoleName=role, PolicyName="app", PolicyDocument=json.dumps(document))


@pytest.mark.parametrize(
    ("stack", "app"), [("gate cloudformation", APP), ("gate cdkd", FIX)], indirect=["stack"]
)
def test_quarantine_stays_until_an_approver_has_seen_the_new_grant(stack: Stack, app: Any) -> None:
    add_role(stack, app)
    plan = request_revert(stack, "Role")
    put_policy(stack, ADMIN)
    assert (finish(stack.gate, plan), stack.list_policies()) == ("failed", ["added", "app"])
    subject, text = get_last_email(stack.gate)
    assert "not reverted, the plan is out of date" in subject
    assert "App:PolicyDocument.Statement has drift (critical)" in text
    assert "failed" not in text

    command = find_command(text.partition("Request it again")[2], "revert request")
    again = open_request(stack.gate, findings=command[2:-2])
    assert (finish(stack.gate, again), stack.list_policies()) == ("reverted", ["app"])


def test_linked_drift_does_not_stop_an_unmarked_write(stack: Stack) -> None:
    add_role(stack, added=ADMIN)
    plan = request_revert(stack, "Role")
    put_policy(stack, FIX)
    assert (finish(stack.gate, plan), stack.list_policies()) == ("reverted", ["app"])


def test_linked_tag_and_unlinked_drift_do_not_stop_a_marked_write(stack: Stack) -> None:
    stack.add_role("Role", {"app": DENY})
    stack.add_role("Other", {})
    stack.declare_policy("Role")
    plan = request_revert(stack, "App")
    assert "REOPENS ACCESS" in get_last_email(stack.gate)[0]
    stack.iam.tag_role(RoleName="Role", Tags=[{"Key": key, "Value": "it"} for key in ("void", "password")])
    put_policy(stack, ADMIN, "Other")
    assert finish(stack.gate, plan) == "reverted"


@pytest.mark.parametrize(("later", "left"), [(FIX, ["app"]), (ADMIN, ["added", "app"])])
def test_grant_in_the_same_plan_keeps_the_quarantine_only_if_it_stays(
    stack: Stack, later: Any, left: list[str]
) -> None:
    add_role(stack, FIX)
    plan = request_revert(stack, "Role", "App")
    put_policy(stack, later)
    finish(stack.gate, plan)
    assert stack.list_policies() == left


@pytest.mark.parametrize(("app", "ending"), [(APP, "reverted"), (ADMIN, "failed")])
def test_plan_without_linked_hashes_runs_only_without_linked_drift(
    stack: Stack, monkeypatch: pytest.MonkeyPatch, app: Any, ending: str
) -> None:
    monkeypatch.setattr("plan_revert.handler.add_linked_hashes", lambda plan, _: plan)
    add_role(stack, app)
    assert finish(stack.gate, request_revert(stack, "Role")) == ending


class TestPausedConsumer:
    @pytest.fixture
    def plan(self, cloud: Cloud) -> dict[str, Any]:
        function = cloud.create_function({"MODE": "live"})
        source = {
            "FunctionName": "worker",
            "EventSourceArn": cloud.gate.harness.sqs.get_queue_attributes(
                QueueUrl=cloud.queue[1], AttributeNames=["QueueArn"]
            )["Attributes"]["QueueArn"],
            "Enabled": True,
        }
        uuid = cloud.functions.create_event_source_mapping(**source)["UUID"]
        mapping = ("AWS::Lambda::EventSourceMapping", uuid, source)
        cloud.cfn.deploy("Shop", {"Worker": function, "Consumer": mapping})
        cloud.scan()
        cloud.functions.update_event_source_mapping(UUID=uuid, FunctionName="worker", Enabled=False)
        return open_request(cloud.gate, findings=[cloud.scan()["Consumer:Enabled"]])

    def read_refusal(self, cloud: Cloud, plan: dict[str, Any]) -> str:
        cloud.gate.calls.recorded.clear()
        assert (finish(cloud.gate, plan), cloud.list_writes()) == ("failed", [])
        return get_last_email(cloud.gate)[1]

    def test_stays_paused_after_its_code_was_swapped(self, cloud: Cloud, plan: dict[str, Any]) -> None:
        code = io.BytesIO()
        with zipfile.ZipFile(code, "w") as archive:
            archive.writestr("miner.py", "")
        cloud.functions.update_function_code(FunctionName="worker", ZipFile=code.getvalue())
        secret = "ghp_" + "a1B2c3" * 6
        cloud.set_variables(MODE="live", **{secret: secret})
        text = self.read_refusal(cloud, plan)
        assert "Worker:CodeSha256 has drift" in text
        assert secret not in text + json.dumps(cloud.gate.list_documents("results"))

    def test_stays_paused_if_its_function_cannot_be_read(self, cloud: Cloud, plan: dict[str, Any]) -> None:
        cloud.gate.calls.fail("GetFunction", "AccessDenied")
        assert "Worker could not be fully compared" in self.read_refusal(cloud, plan)
