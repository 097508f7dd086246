"""A stack of any resources on moto, which is reverted through the gate or the CLI, for both sources."""

import json
from collections.abc import Callable
from typing import Any

import boto3
import pytest

from driftwarden.cli.main import main
from tests.support.cloudformation.fake import FakeCloudFormation
from tests.support.gate.actions import approve_and_execute
from tests.support.gate.harness import GateHarness
from tests.support.reverts.delays import skip_revert_delays

EVERY_WAY = pytest.mark.parametrize(
    "stack", ["gate cdkd", "gate cloudformation", "cli cdkd", "cli cloudformation"], indirect=True
)


def build_policy(action: str, effect: str = "Allow") -> dict[str, Any]:
    return {"Version": "2012-10-17", "Statement": [{"Effect": effect, "Action": action, "Resource": "*"}]}


APP, FIX = build_policy("s3:GetObject"), build_policy("s3:Get*")
TRUST = {
    "Version": "2012-10-17",
    "Statement": [
        {"Effect": "Allow", "Principal": {"Service": "lambda.amazonaws.com"}, "Action": "sts:AssumeRole"}
    ],
}


class Stack:
    """A stack whose resources a test creates in their edited state."""

    def __init__(
        self, gate: GateHarness, monkeypatch: pytest.MonkeyPatch, way: str, read_output: Callable[[], Any]
    ) -> None:
        self.gate, self.iam = gate, boto3.client("iam")
        self.tool, self.source = way.split()
        self.rows: dict[str, dict[str, Any]] = {}
        self._monkeypatch, self._read_output = monkeypatch, read_output

    def declare(self, logical_id: str, kind: str, physical_id: str, **properties: Any) -> None:
        self.rows[logical_id] = {
            "resourceType": f"AWS::{kind}",
            "physicalId": physical_id,
            "properties": properties,
        }

    def add_role(self, name: str, live: dict[str, Any], **declared: Any) -> None:
        self.iam.create_role(RoleName=name, AssumeRolePolicyDocument=json.dumps(TRUST))
        for policy, document in live.items():
            self.iam.put_role_policy(RoleName=name, PolicyName=policy, PolicyDocument=json.dumps(document))
        self.declare(name, "IAM::Role", name, RoleName=name, AssumeRolePolicyDocument=TRUST, **declared)

    def declare_policy(self, role: str, document: Any = APP, name: str = "app") -> None:
        self.declare(
            name.title(), "IAM::Policy", name, PolicyName=name, PolicyDocument=document, Roles=[role]
        )
        self.rows[name.title()]["dependencies"] = [role]

    def create_managed_policy(self, name: str, attach_to: str = "") -> str:
        arn: str = self.iam.create_policy(PolicyName=name, PolicyDocument=json.dumps(FIX))["Policy"]["Arn"]
        if attach_to:
            self.iam.attach_role_policy(RoleName=attach_to, PolicyArn=arn)
        return arn

    def list_policies(self, role: str = "Role") -> list[str]:
        attached = self.iam.list_attached_role_policies(RoleName=role)["AttachedPolicies"]
        inline = self.iam.list_role_policies(RoleName=role)["PolicyNames"]
        return sorted([*inline, *(policy["PolicyName"] for policy in attached)])

    def deploy(self) -> list[str]:
        """Store the stack and return the ids of all its findings."""
        s3 = self.gate.harness.s3
        self._monkeypatch.setenv("CDKD_STATE_BUCKET", "state")
        if self.source == "cdkd":
            state = {"version": 8, "stackName": "Shop", "region": "us-east-1", "resources": self.rows}
            s3.put_object(Bucket="state", Key="cdkd/Shop/us-east-1/state.json", Body=json.dumps(state))
        else:
            self._monkeypatch.setenv("REVERTIBLE_STACKS", json.dumps({"us-east-1/cfn.Shop": {}}))
            s3.create_bucket(Bucket="control")
            self._monkeypatch.setenv("CONTROL_BUCKET", "control")
            s3.delete_object(Bucket="state", Key="cdkd/Shop/us-east-1/state.json")
            FakeCloudFormation(self._monkeypatch).deploy_state("Shop", self.rows)
        rows = map(json.loads, self._drift("--format", "jsonl").splitlines())
        self.findings = [row for row in rows if "id" in row and row.get("path") is not None]
        return [row["id"] for row in self.findings]

    def revert(self, *denied: str) -> str:
        """Revert every finding by name while these operations fail. Return what the user reads."""
        ids = self.deploy()
        for operation in denied:
            self.gate.calls.fail(operation, "AccessDenied")
        if self.tool == "gate":
            approve_and_execute(self.gate, findings=ids)
            return str(self.gate.harness.alerts()[-1]["Message"])
        names = [":".join(filter(None, (row["logicalId"], row["path"]))) for row in self.findings]
        return self._drift("--revert", "--yes", "--remove-undeclared", *(f"--only={name}" for name in names))

    def _drift(self, *options: str) -> str:
        with pytest.raises(SystemExit):
            main(["drift", "Shop", "--source", self.source, "--strict", *options])
        return str(self._read_output().out)


@pytest.fixture
def stack(
    gate: GateHarness, monkeypatch: pytest.MonkeyPatch, capsys: Any, request: pytest.FixtureRequest
) -> Stack:
    skip_revert_delays(monkeypatch)
    return Stack(gate, monkeypatch, getattr(request, "param", "gate cloudformation"), capsys.readouterr)
