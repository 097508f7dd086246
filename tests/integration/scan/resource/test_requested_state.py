"""Custom resources, rotated secrets and function code, for both sources."""

import json
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.sources import open_source
from tests.support.cloudformation.fake import FakeCloudFormation
from tests.support.reverts.additions import deploy_other_stack, fill_emulator_gaps
from tests.support.reverts.child_cases import arn, create_function
from tests.support.reverts.gaps import stub_operations
from tests.support.reverts.sandbox import REGION, Sandbox

ROLE = arn("iam", "role/fn")
Deploy = Callable[[str, str, dict[str, Any]], Callable[[], list[tuple[Any, str]]]]


@pytest.fixture(params=SourceKind)
def deploy(request: pytest.FixtureRequest, sandbox: Sandbox, monkeypatch: pytest.MonkeyPatch) -> Deploy:
    """Declare one resource, and return a function that lists its findings as (key, level)."""
    sandbox.settings = ScanSettings(strict=True, undeclared="drift")
    fill_emulator_gaps(sandbox, monkeypatch)

    def scan() -> list[tuple[Any, str]]:
        state = open_source(request.param, sandbox.clients).load(StackRef("Shop", REGION, request.param))
        report = sandbox.scan_in_detail(state).report
        assert [resource.reason for resource in report.resources] == [""]
        assert "Zq8" not in repr(report)
        return [(item.path[-1], item.severity.level) for item in report.findings if not item.suppression]

    def declare(type_name: str, physical_id: str, properties: dict[str, Any]) -> Any:
        if request.param is SourceKind.CDKD:
            sandbox.record("It", type_name, physical_id, properties, observed=False)
        else:
            FakeCloudFormation(monkeypatch).deploy("Shop", {"It": (type_name, physical_id, properties)})
        return scan

    return declare


def assert_reverted(sandbox: Sandbox, scan: Callable[[], Any]) -> None:
    """Revert a cdkd stack. The writes do not depend on the source."""
    if sandbox.store.list_stacks():
        assert [result.status for result in sandbox.revert()] == [RevertStatus.REVERTED]
        assert scan() == []


def test_removed_log_retention_is_reported_and_restored(sandbox: Sandbox, deploy: Deploy) -> None:
    logs = sandbox.client("logs")
    logs.create_log_group(logGroupName="/app/api")
    logs.put_retention_policy(logGroupName="/app/api", retentionInDays=30)
    scan = deploy(
        "Custom::LogRetention",
        "/app/api",
        {"ServiceToken": "a", "LogGroupName": "/app/api", "RetentionInDays": 30},
    )
    assert scan() == []
    logs.delete_retention_policy(logGroupName="/app/api")
    assert scan() == [("RetentionInDays", "medium")]
    assert_reverted(sandbox, scan)


def test_rules_of_the_emptied_default_group_are_reported_and_removed(
    sandbox: Sandbox, deploy: Deploy
) -> None:
    ec2 = sandbox.client("ec2")
    group = ec2.create_security_group(GroupName="a", Description="a")["GroupId"]
    scan = deploy(
        "Custom::VpcRestrictDefaultSG",
        "id",
        {"ServiceToken": "a", "DefaultSecurityGroupId": group, "Account": "1"},
    )
    ec2.authorize_security_group_ingress(
        GroupId=group, IpProtocol="tcp", FromPort=22, ToPort=22, CidrIp="0.0.0.0/0"
    )
    assert scan() == [("tcp:22:0.0.0.0/0", "critical"), ("all:0.0.0.0/0", "high")]
    assert_reverted(sandbox, scan)


def test_copy_of_a_rotated_secret_is_low_until_it_is_overwritten(
    sandbox: Sandbox, deploy: Deploy, monkeypatch: pytest.MonkeyPatch
) -> None:
    def write(value: str) -> None:
        sandbox.client("lambda").update_function_configuration(
            FunctionName="fn", Environment={"Variables": {"DB_URL": value}}
        )

    versions = ["Zq8-first-7731"]
    stub_operations(
        sandbox,
        monkeypatch,
        {
            "ListSecretVersionIds": lambda _: {
                "Versions": [{"VersionId": f"{n:032}"} for n in range(len(versions) - 1)]
            },
            "GetSecretValue": lambda request: {
                "SecretString": versions[int(request.get("VersionId", -1))],
                "CreatedDate": datetime.now(UTC) + timedelta(days=len(versions) - 2),
            },
        },
    )
    create_function(sandbox.client)
    write("db/Zq8-first-7731")
    scan = deploy(
        "AWS::Lambda::Function",
        "fn",
        {"Role": ROLE, "Environment": {"Variables": {"DB_URL": "db/{{resolve:secretsmanager:db}}"}}},
    )
    assert scan() == []
    versions += ["Zq8-second-1188", "Zq8-third-5502"]
    assert scan() == [("DB_URL", "low")]
    write("elsewhere/Zq8-first-7731")
    assert scan() == [("DB_URL", "high")]


def test_replaced_code_is_found_without_a_snapshot_and_can_be_accepted(
    sandbox: Sandbox, deploy: Deploy
) -> None:
    sandbox.client("s3").create_bucket(Bucket="assets")
    sandbox.client("s3").put_object(Bucket="assets", Key="1.zip", Body=b"released")
    create_function(sandbox.client)
    scan = deploy(
        "AWS::Lambda::Function", "fn", {"Role": ROLE, "Code": {"S3Bucket": "assets", "S3Key": "1.zip"}}
    )
    assert scan() == [("CodeSha256", "high")]
    if sandbox.store.list_stacks():
        sandbox.accept()
        assert scan() == []


def test_managed_policy_of_another_stack_is_quiet_until_it_is_widened(
    sandbox: Sandbox, deploy: Deploy
) -> None:
    def allow(action: str) -> str:
        statement = {"Effect": "Allow", "Action": action, "Resource": "*"}
        return json.dumps({"Version": "2012-10-17", "Statement": [statement]})

    iam, declared = sandbox.client("iam"), allow("logs:PutLogEvents")
    iam.create_user(UserName="app")
    policy = iam.create_policy(PolicyName="logs", PolicyDocument=declared)["Policy"]["Arn"]
    iam.attach_user_policy(UserName="app", PolicyArn=policy)
    deploy_other_stack(
        sandbox, ("IAM::ManagedPolicy", policy, {"Users": ["app"], "PolicyDocument": declared})
    )
    scan = deploy("AWS::IAM::User", "app", {"UserName": "app"})
    assert scan() == []
    iam.create_policy_version(PolicyArn=policy, PolicyDocument=allow("*"), SetAsDefault=True)
    assert scan() == [(policy, "critical")]
    if sandbox.store.list_stacks()[1:]:
        assert sandbox.revert() == []
