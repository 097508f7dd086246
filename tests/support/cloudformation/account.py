"""An account without cdkd: stacks in a fake CloudFormation, and their live resources on moto."""

import io
import json
import os
import zipfile
from collections.abc import Callable, Iterator
from typing import Any
from uuid import uuid4

import pytest
from botocore.client import BaseClient
from moto import mock_aws

from driftwarden.aws.clients import Clients
from driftwarden.core.findings import StackReport
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.findings.storage.store import load_history
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.sources import open_source
from driftwarden.state.source import StackSource
from driftwarden.storage.keys import HISTORIES
from driftwarden.storage.s3 import ReportBucket
from tests.support.cli.runner import CliResult, invoke_cli, use_fake_credentials
from tests.support.clients import get_client
from tests.support.cloudformation.fake import FakeCloudFormation, FakeStack
from tests.support.handlers.context import build_context
from tests.support.handlers.deployed import DeployedHandlers
from tests.support.memory.memory_aws import build_client_error
from tests.support.reverts.delays import skip_revert_delays
from tests.support.scan.remembering import scan_with_memory
from tests.support.scan.states import scan_states

REGION = "us-east-1"
SHOP = StackRef("Shop", REGION, SourceKind.CLOUDFORMATION)
QUEUE = "AWS::SQS::Queue"
CUSTOM = ("Custom::Lookup", "lookup", {"ServiceToken": "token"})
UNKNOWN_VALUE = {"Fn::GetAtt": ["Lookup", "Value"]}
"""An attribute of the `CUSTOM` resource, which only a stack event can resolve."""
TRUST = {
    "Version": "2012-10-17",
    "Statement": [
        {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "lambda.amazonaws.com"}}
    ],
}
STUBS: dict[str, dict[str, Any]] = {
    "GetFunctionRecursionConfig": {"RecursiveLoop": "Terminate"},
    "GetRuntimeManagementConfig": {"UpdateRuntimeOn": "Auto"},
    "ListFunctionUrlConfigs": {"FunctionUrlConfigs": []},
}
"""Operations that moto lacks."""
CLIENTS = Clients(region=REGION)


class Account:
    """Deploys the stack `Shop`, edits its resources and scans it."""

    def __init__(self, cfn: FakeCloudFormation, capsys: pytest.CaptureFixture[str]) -> None:
        self.cfn = cfn
        self.sqs = self.client("sqs")
        self.url = self.sqs.create_queue(QueueName="jobs")["QueueUrl"]
        self._capsys = capsys
        self._key = ""

    def client(self, service: str) -> Any:
        return get_client(service)

    def run(self, *arguments: str) -> CliResult:
        self._capsys.readouterr()
        return invoke_cli(self._capsys, *arguments)

    def deploy_queue(self, properties: Any = None, name: str = "Shop", **options: Any) -> FakeStack:
        queue = (QUEUE, self.url, {"VisibilityTimeout": 30, **(properties or {})})
        return self.cfn.deploy(name, {"Jobs": queue, "Lookup": CUSTOM}, **options)

    def set_timeout(self, seconds: int) -> None:
        self.sqs.set_queue_attributes(QueueUrl=self.url, Attributes={"VisibilityTimeout": str(seconds)})

    def get_timeout(self) -> int:
        attributes = self.sqs.get_queue_attributes(QueueUrl=self.url, AttributeNames=["All"])["Attributes"]
        return int(attributes["VisibilityTimeout"])

    def create_role(self) -> str:
        role = self.client("iam").create_role(RoleName="worker", AssumeRolePolicyDocument=json.dumps(TRUST))
        return str(role["Role"]["Arn"])

    def deploy_function(self, declared: Any, live: dict[str, str], **options: Any) -> FakeStack:
        """Create a function with the `live` variables, in a stack that declares `declared`, if any."""
        code = io.BytesIO()
        with zipfile.ZipFile(code, "w") as archive:
            archive.writestr("index.py", "")
        common = {"Runtime": "python3.12", "Handler": "index.handler", "Role": self.create_role()}
        self.client("lambda").create_function(
            FunctionName="worker",
            Code={"ZipFile": code.getvalue()},
            Environment={"Variables": live},
            **common,
        )
        environment = {} if declared is None else {"Environment": {"Variables": declared}}
        function = ("AWS::Lambda::Function", "worker", common | environment)
        return self.cfn.deploy("Shop", {"Worker": function, "Lookup": CUSTOM}, **options)

    def get_variables(self) -> Any:
        return self.client("lambda").get_function_configuration(FunctionName="worker")["Environment"][
            "Variables"
        ]

    def set_variables(self, **values: str) -> None:
        self.client("lambda").update_function_configuration(
            FunctionName="worker", Environment={"Variables": self.get_variables() | values}
        )

    def install_driftwarden(self) -> None:
        """Create a deployment's buckets and key, and the outputs through which the CLI finds them."""
        for bucket in ("control", "reports"):
            self.client("s3").create_bucket(Bucket=bucket)
        self._key = self.client("kms").create_key()["KeyMetadata"]["Arn"]
        outputs = {
            "DriftwardenDeployment": "Driftwarden",
            "ControlBucket": "control",
            "ReportsBucket": "reports",
        }
        self.cfn.deploy("Driftwarden", {"Lookup": CUSTOM}, outputs=outputs)

    def open_source(self) -> StackSource:
        return open_source(SHOP.source, CLIENTS, control_bucket="control" if self._key else None)

    def scan(self) -> StackReport:
        """Scan as a deployed scanner does. After `install_driftwarden`, that includes the snapshot."""
        state = self.open_source().load(SHOP)
        settings = ScanSettings(strict=True, undeclared="drift")
        if not self._key:
            return scan_states([state], CLIENTS, settings=settings)[0]
        report, snapshot = scan_with_memory(state, ReportBucket(CLIENTS, "reports"), self._key, settings)
        assert not snapshot.save().result.error
        return report

    def find_drift(self) -> list[str]:
        return [f"{f.logical_id}:{format_path(f.path)}" for f in self.scan().findings if not f.suppression]

    def read_bucket(self, bucket: str) -> str:
        s3 = self.client("s3")
        keys = [item["Key"] for item in s3.list_objects_v2(Bucket=bucket).get("Contents", ())]
        return "\n".join(s3.get_object(Bucket=bucket, Key=key)["Body"].read().decode() for key in keys)


@pytest.fixture
def account(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Iterator[Account]:
    use_fake_credentials(monkeypatch, REGION)
    original = BaseClient._make_api_call

    def call(client: Any, operation: str, params: Any) -> Any:
        if operation in STUBS:
            return dict(STUBS[operation])
        try:
            return original(client, operation, params)
        except NotImplementedError as missing:
            raise build_client_error("UnknownOperation", operation) from missing

    monkeypatch.setattr(BaseClient, "_make_api_call", call)
    skip_revert_delays(monkeypatch)
    with mock_aws():
        yield Account(FakeCloudFormation(monkeypatch), capsys)


@pytest.fixture
def run_scanner(account: Account, monkeypatch: pytest.MonkeyPatch) -> Callable[..., list[Any]]:
    """Install Driftwarden. The returned function invokes the scanner for `Shop`, and returns its alerts."""
    account.install_driftwarden()
    sns, inbox = account.client("sns"), account.sqs.create_queue(QueueName="inbox")["QueueUrl"]
    topic = sns.create_topic(Name="alerts")["TopicArn"]
    sns.subscribe(TopicArn=topic, Protocol="sqs", Endpoint=f"arn:aws:sqs:{REGION}:123456789012:inbox")
    monkeypatch.setenv("REPORTS_BUCKET", "reports")
    monkeypatch.setenv("CONTROL_BUCKET", "control")
    monkeypatch.setenv("ALERTS_TOPIC_ARN", topic)
    monkeypatch.setattr("driftwarden.aws.clients._default_clients", {})
    scan = DeployedHandlers(monkeypatch).scan

    def run(**fields: Any) -> list[Any]:
        context = build_context("scanner", uuid4().hex)
        scan({"stack": "Shop", "region": REGION, "source": "cloudformation", **fields}, context)
        messages = account.sqs.receive_message(QueueUrl=inbox, MaxNumberOfMessages=10, VisibilityTimeout=900)
        return [json.loads(json.loads(item["Body"])["Message"]) for item in messages.get("Messages", ())]

    return run


def get_states(account: Account) -> list[str]:
    bucket = ReportBucket(Clients(), os.environ["REPORTS_BUCKET"])
    (stack,) = bucket.list_stacks(HISTORIES)
    return [finding.state for finding in load_history(bucket, stack).content.findings]
