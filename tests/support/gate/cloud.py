"""Takes edits of a CloudFormation stack on moto from the alert through the gate."""

import io
import json
import re
import shlex
import zipfile
from collections.abc import Callable
from typing import Any

import boto3
import pytest
from botocore.client import BaseClient
from botocore.exceptions import ClientError

from driftwarden.cli.output.console import ConsoleOutput
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.cloudformation.account import STUBS, TRUST
from tests.support.cloudformation.fake import FakeCloudFormation
from tests.support.gate.actions import count_plan_lines, get_last_email
from tests.support.gate.harness import GateHarness
from tests.support.gate.step_functions import ACCOUNT
from tests.support.memory.memory_aws import build_client_error
from tests.support.notifications.alerts import format_email
from tests.support.reverts.delays import skip_revert_delays

ROLE = f"arn:aws:iam::{ACCOUNT}:role/worker"
BLOCKED = dict.fromkeys(
    ("BlockPublicAcls", "BlockPublicPolicy", "IgnorePublicAcls", "RestrictPublicBuckets"), True
)


def find_command(text: str, verb: str) -> list[str]:
    """Return the arguments of the first such `driftwarden` command in a message."""
    match = re.search(rf"driftwarden ({verb} [^`\n]*)", text)
    assert match, text
    return shlex.split(match[1])


def revert_after_prompt(
    monkeypatch: pytest.MonkeyPatch, meanwhile: Callable[[], Any], *arguments: str
) -> str:
    """Run `drift --revert`, call `meanwhile` at its prompt, and agree. Return the output."""

    def confirm(*_: Any) -> bool:
        meanwhile()
        return True

    monkeypatch.setattr(ConsoleOutput, "confirm", confirm)
    options = ("--source", "cloudformation", "--control-bucket", "control", "--reports-bucket", "reports")
    return invoke_cli_without_capsys("drift", *arguments, "--revert", *options).output


class Cloud:
    """Deploys the stack `Shop`, and takes requests through the gate."""

    def __init__(self, gate: GateHarness, cfn: FakeCloudFormation) -> None:
        self.gate, self.cfn = gate, cfn
        self.text = ""  # The last approval request.
        self.alerts = ""  # The alerts of the last scan.
        self.functions, self.iam, self.s3 = map(boto3.client, ("lambda", "iam", "s3"))
        self.iam.create_role(RoleName="worker", AssumeRolePolicyDocument=json.dumps(TRUST))
        self.role = ("AWS::IAM::Role", "worker", {"AssumeRolePolicyDocument": TRUST})
        self.queue = ("AWS::SQS::Queue", gate.queues["Orders"], {"VisibilityTimeout": 30})

    def create_function(self, variables: dict[str, str], declared: Any = None, **others: Any) -> Any:
        code = io.BytesIO()
        with zipfile.ZipFile(code, "w") as archive:
            archive.writestr("index.py", "")
        common = {"Runtime": "python3.12", "Handler": "index.handler", "Role": ROLE, **others}
        self.functions.create_function(
            FunctionName="worker",
            Code={"ZipFile": code.getvalue()},
            Environment={"Variables": variables},
            **common,
        )
        return (
            "AWS::Lambda::Function",
            "worker",
            common | {"Environment": {"Variables": declared or variables}},
        )

    def create_bucket(self) -> Any:
        self.s3.create_bucket(Bucket="assets")
        self.block_public_access(BLOCKED)
        return "AWS::S3::Bucket", "assets", {}

    def block_public_access(self, settings: dict[str, bool]) -> None:
        self.s3.put_public_access_block(Bucket="assets", PublicAccessBlockConfiguration=settings)

    def get_public_access(self) -> Any:
        return self.s3.get_public_access_block(Bucket="assets")["PublicAccessBlockConfiguration"]

    def set_variables(self, **variables: str) -> None:
        self.functions.update_function_configuration(
            FunctionName="worker", Environment={"Variables": variables}
        )

    def get_variables(self) -> Any:
        return self.functions.get_function_configuration(FunctionName="worker")["Environment"]["Variables"]

    def scan(self, **event: Any) -> dict[str, str]:
        """Run the scanner, and return the ids in its alerts by `logical id:path`."""
        harness = self.gate.harness
        harness.invoke({"stack": "Shop", "region": "us-east-1", "source": "cloudformation", **event})
        alerts = [json.loads(envelope["Message"]) for envelope in harness.alerts()]
        self.alerts = "\n".join(map(format_email, alerts))
        return {
            f"{f['logicalId']}:{f['path']}": f["id"] for alert in alerts for f in alert.get("findings", ())
        }

    def get_offered_ids(self) -> list[str]:
        """Return the ids in the revert command that the text of the last alerts offers."""
        return find_command(self.alerts, "revert request")[2:-2]

    def list_writes(self) -> list[str]:
        """Return the operations that changed something other than Driftwarden's own objects."""
        own = {"AssumeRole", "Publish", "SendTaskSuccess", "GenerateDataKey", "Decrypt", "ReceiveMessage"}
        return [
            name
            for name, params in self.gate.calls.recorded
            if not (name in own or name.startswith(("Describe", "Get", "Head", "List", "Lookup")))
            and params.get("Bucket") not in ("reports", "control")
            and not params.get("QueueUrl", "").endswith("inbox")
            and not params.get("FunctionName", "").endswith(":driftwarden-manual")
        ]

    def revert(self, **request: Any) -> list[str]:
        """Request, approve and verify a revert that must succeed. Return its writes."""
        gate = self.gate
        gate.calls.recorded.clear()
        plan = gate.plan(**request)
        assert plan["outcome"] == "planned", plan["why"]
        gate.request_approval(plan)
        self.text = get_last_email(gate)[1]
        gate.decide(plan, by=plan["name"])
        assert self.list_writes() == []
        gate.execute(plan)
        gate.verify(plan)
        assert gate.notify(plan)["ending"] == "reverted", gate.list_documents("results")
        gate.harness.alerts()
        if len(request.get("findings", ())) == 1:
            assert count_plan_lines(self.text) <= 22
            assert not self.alerts or "driftwarden revert request " in self.alerts
        return self.list_writes()


@pytest.fixture
def cloud(gate: GateHarness, monkeypatch: pytest.MonkeyPatch) -> Cloud:
    monkeypatch.setenv("REVERTIBLE_STACKS", json.dumps({"us-east-1/cfn.Shop": {}}))
    monkeypatch.setenv("WRITER_ROLE_ARN", f"arn:aws:iam::{ACCOUNT}:role/writer")
    monkeypatch.setenv("CONTROL_BUCKET", "control")
    monkeypatch.setenv("HAS_GATE", "true")
    skip_revert_delays(monkeypatch)
    gate.harness.s3.create_bucket(Bucket="control")
    original = BaseClient._make_api_call

    def call(client: Any, operation: str, params: Any) -> Any:
        if operation == "ListFunctionUrlConfigs":
            try:
                url = client.get_function_url_config(FunctionName=params["FunctionName"])
            except ClientError:
                return {"FunctionUrlConfigs": []}
            return {"FunctionUrlConfigs": [{k: v for k, v in url.items() if k != "ResponseMetadata"}]}
        try:
            return dict(STUBS[operation]) if operation in STUBS else original(client, operation, params)
        except NotImplementedError as missing:
            raise build_client_error("UnknownOperation", operation) from missing

    monkeypatch.setattr(BaseClient, "_make_api_call", call)
    return Cloud(gate, FakeCloudFormation(monkeypatch))
