"""`init`, `doctor` and `permissions` for CloudFormation stacks, without a cdkd bucket."""

from pathlib import Path

import boto3
import pytest

from driftwarden.core.stacks import SourceKind
from driftwarden.deployment.lookup import StackScanTarget
from driftwarden_cdk.config.models import load_config
from tests.support.cli.stacks import ACCOUNT, BUCKET, REGION, SECRET, CliRunner, create_queue
from tests.support.cloudformation.fake import NESTED, FakeCloudFormation


@pytest.fixture(autouse=True)
def cloudformation(aws: None, monkeypatch: pytest.MonkeyPatch) -> FakeCloudFormation:
    boto3.client("s3").delete_bucket(Bucket=BUCKET)
    fake = FakeCloudFormation(monkeypatch, REGION, ACCOUNT)
    fake.deploy(
        "Shop", {"Queue": ("AWS::SQS::Queue", create_queue("orders", DelaySeconds="9"), {"DelaySeconds": 1})}
    )
    return fake


def test_init_lists_root_stacks_and_nested_secrets(
    run: CliRunner, cloudformation: FakeCloudFormation, tmp_path: Path
) -> None:
    secret = boto3.client("secretsmanager").create_secret(Name="db", SecretString=SECRET)["ARN"]
    queue = ("AWS::SQS::Queue", "url", {"QueueName": "{{resolve:secretsmanager:db}}"})
    child = cloudformation.deploy("Shop-Data-1A", {"Queue": queue})
    cloudformation.deploy("Shop", {"Data": (NESTED, child.arn, {})})
    path = tmp_path / "config.toml"
    result = run("init", "Shop", "-o", str(path))
    (shop,) = load_config(path).stacks
    assert (shop.name, shop.source, shop.secrets) == ("Shop", "cloudformation", [secret])
    assert SECRET not in path.read_text() + result.output


def test_init_suggests_the_types_that_scans_read(
    run: CliRunner, cloudformation: FakeCloudFormation, tmp_path: Path
) -> None:
    unread = ("Custom::Seed", "AWS::CloudFormation::CustomResource", "AWS::CDK::Metadata", "AWS::New::Thing")
    types = ("AWS::SNS::Topic", "Custom::LogRetention", "Acme::Db::Cluster", *unread)
    child = cloudformation.deploy("Shop-Data-1A", {f"R{i}": (name, "id", {}) for i, name in enumerate(types)})
    cloudformation.deploy("Shop", {"Data": (NESTED, child.arn, {}), "Queue": ("AWS::SQS::Queue", "url", {})})
    path = tmp_path / "config.toml"
    run("init", "Shop", "-o", str(path))
    assert load_config(path).stacks[0].resource_types is None

    path.write_text(path.read_text().replace("# resource_types", "resource_types"))

    (shop,) = load_config(path).stacks
    assert shop.resource_types == ["AWS::SNS::Topic", "AWS::SQS::Queue", "Custom::LogRetention"]


def test_permissions_cover_the_template_and_no_stack_write(run: CliRunner) -> None:
    statements = run("permissions", "Shop", "--revert").reports["Statement"]
    actions = {action for statement in statements for action in statement["Action"]}
    assert {"cloudformation:GetTemplate", "sqs:GetQueueAttributes", "sqs:SetQueueAttributes"} <= actions
    assert "cloudformation:UpdateStack" not in actions


@pytest.mark.parametrize(("name", "status"), [("Shop", "ok"), ("Gone", "fail")])
def test_doctor_checks_stacks_instead_of_a_bucket(
    run: CliRunner, cloudformation: FakeCloudFormation, name: str, status: str
) -> None:
    target = StackScanTarget(
        name=name,
        source=SourceKind.CLOUDFORMATION,
        arn="scanner",
        manual_arn="scanner",
        interval_minutes=60,
        account=ACCOUNT,
        region=REGION,
        state_bucket=BUCKET,
        state_prefix="cdkd",
    )
    outputs = {"ReportsBucket": "reports", "StackScanTarget1": target.model_dump_json()}
    cloudformation.deploy("Driftwarden", {}, outputs=outputs)
    checks = {check["check"]: check["status"] for check in run("doctor", "--json").reports["checks"]}
    assert checks["CloudFormation stacks"] == status
    assert "state bucket" not in checks
