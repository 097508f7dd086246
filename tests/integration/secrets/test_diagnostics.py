"""`drift --format diagnostics` says what failed and what differs, and has no text that a user chose."""

import json
import logging
from pathlib import Path
from typing import Any

import pytest
from botocore.client import BaseClient
from botocore.exceptions import ClientError

from driftwarden.aws.failures import Failure, mask_error_code
from driftwarden.version import __version__
from tests.support.cli.runner import CliResult
from tests.support.cloudformation.account import REGION, TRUST, Account

MARKER = "Zqxj"
STACK = f"{MARKER}Stack"
FORMAT = ("--format", "diagnostics")


@pytest.fixture
def errors(account: Account, monkeypatch: pytest.MonkeyPatch) -> dict[str, str]:
    """Error codes by operation. `GetTemplate` fails only for the stack `STACK`."""
    codes: dict[str, str] = {}
    original = BaseClient._make_api_call

    def call(client: Any, operation: str, params: Any) -> Any:
        if operation in codes and (operation != "GetTemplate" or f"{STACK}/" in f"{params['StackName']}/"):
            logging.getLogger("botocore").warning("Retrying %s", MARKER)
            error = {"Code": codes[operation], "Message": f"{MARKER} in 123456789012: {params}"}
            raise ClientError({"Error": error}, operation)
        return original(client, operation, params)

    monkeypatch.setattr(BaseClient, "_make_api_call", call)
    return codes


@pytest.fixture
def account(account: Account) -> Account:
    """Deploy a stack in which every name, key, value and custom type has the marker, and edit it."""
    account.deploy_function({}, {f"{MARKER}Key": f"{MARKER}Live"})
    role = "worker"
    url = account.sqs.create_queue(QueueName=f"{MARKER}-jobs", tags={f"{MARKER}Tag": MARKER})["QueueUrl"]
    statement = {"Sid": MARKER, "Effect": "Allow", "Action": "s3:*", "Resource": "*"}
    document = {"Version": "2012-10-17", "Statement": [statement]}
    account.client("iam").put_role_policy(
        RoleName=role, PolicyName=MARKER, PolicyDocument=json.dumps(document)
    )
    variables = {
        f"{MARKER}Key": f"{MARKER}Declared",
        f"{MARKER}Secret": f"{{{{resolve:secretsmanager:{MARKER}}}}}",
        f"{MARKER}Unknown": {"Fn::GetAtt": [f"{MARKER}Custom", MARKER]},
    }
    resources = {
        f"{MARKER}Queue": ("AWS::SQS::Queue", url, {"DelaySeconds": 5, f"{MARKER}Property": MARKER}),
        f"{MARKER}Gone": ("AWS::SQS::Queue", f"{url}-gone", {}),
        f"{MARKER}Role": ("AWS::IAM::Role", role, {"AssumeRolePolicyDocument": TRUST}),
        f"{MARKER}Function": ("AWS::Lambda::Function", "worker", {"Environment": {"Variables": variables}}),
        f"{MARKER}Custom": (f"Custom::{MARKER}", MARKER, {"ServiceToken": MARKER}),
        f"{MARKER}Private": (f"{MARKER}::Network::Thing", MARKER, {MARKER: MARKER}),
        f"{MARKER}Lookalike": (f"AWS::SQS::{MARKER}", MARKER, {}),
    }
    account.cfn.deploy(STACK, resources)
    return account


def list_lines(result: CliResult) -> list[str]:
    """Return the lines of stdout, after checking that neither stream has a planted or an account's text."""
    for text in (MARKER, "123456789012", REGION, "worker", "Shop"):
        assert text.lower() not in (result.out + result.err).lower()
    return [line.strip() for line in result.out.splitlines()]


def test_planted_stack_gives_only_counts_codes_and_schema_names(
    account: Account, errors: dict[str, str]
) -> None:
    errors["GetResource"] = "TypeNotFoundException"
    assert account.run("drift", STACK).out.count(MARKER) > 5

    result = account.run("drift", STACK, *FORMAT)
    lines = list_lines(result)
    assert (result.status, result.err) == (1, "")
    assert lines[0].startswith(f"Driftwarden {__version__}, ")
    assert {
        "cloudformation scanned: 1",
        "AWS::SQS::Queue: 1 deleted, 1 drifted",
        "other: 2 notSupported, 1 skipped",
        "secretsmanager:GetSecretValue ResourceNotFoundException",
    } <= set(lines)
    locations = {line.partition(" (")[0] for line in lines}
    assert {
        "AWS::IAM::Role Policies",
        "AWS::Lambda::Function Environment.Variables",
        "AWS::SQS::Queue -",
        "AWS::SQS::Queue DelaySeconds",
        "AWS::SQS::Queue Tags",
    } <= locations


@pytest.mark.parametrize(
    ("service", "operation"),
    [("sqs", "GetQueueAttributes"), ("sqs", "ListQueueTags"), ("lambda", "ListAliases")],
)
def test_failed_operation_has_only_its_code(
    account: Account, errors: dict[str, str], service: str, operation: str
) -> None:
    errors[operation] = "AccessDenied"
    assert f"{service}:{operation} AccessDenied" in list_lines(account.run("drift", STACK, *FORMAT))
    errors[operation] = f"{MARKER}Exception"
    assert f"{service}:{operation} *Exception" in list_lines(account.run("drift", STACK, *FORMAT))


def test_stack_that_is_not_loaded_is_counted_beside_the_others(
    account: Account, errors: dict[str, str]
) -> None:
    errors["GetTemplate"] = "AccessDenied"
    result = account.run("drift", "--all", *FORMAT)
    assert result.status == 1
    assert {
        "cloudformation not loaded: 1",
        "cloudformation scanned: 1",
        "cloudformation:GetTemplate AccessDenied",
    } <= set(list_lines(result))


@pytest.mark.parametrize("arguments", [(STACK,), (f"{MARKER}Missing",), (), ("Shop", "--only", MARKER)])
def test_error_that_ends_the_scan_has_no_message(
    account: Account, errors: dict[str, str], arguments: tuple[str, ...]
) -> None:
    errors["GetTemplate"] = "AccessDenied"
    result = account.run("drift", *arguments, *FORMAT)
    assert result.status == 1
    assert list_lines(result)[1].startswith("Stopped by ")
    assert "without --format diagnostics" in result.err


def test_file_is_written_without_printing_its_name(account: Account, tmp_path: Path) -> None:
    file = tmp_path / MARKER
    assert list_lines(account.run("drift", STACK, *FORMAT, "-o", str(file))) == []
    assert "AWS::SQS::Queue DelaySeconds" in file.read_text()


def test_debug_output_is_refused(account: Account) -> None:
    result = account.run("drift", STACK, *FORMAT, "--verbose")
    assert list_lines(result) == []
    assert "--verbose cannot be combined" in result.err


@pytest.mark.parametrize(
    ("operation", "code", "shown"),
    [
        ("ec2:DescribeSecurityGroups", "InvalidGroup.NotFound", "InvalidGroup.NotFound"),
        ("lambda:GetFunction", "KMSAccessDeniedException", "KMSAccessDeniedException"),
        ("sqs:ListQueueTags", "EndpointConnectionError", "EndpointConnectionError"),
        ("s3:GetObject", "403", "403"),
        ("s3:GetObject", "InvalidZqxj.NotFound", "Invalid*.NotFound"),
        ("s3:GetObject", "111122223333", "*"),
        ("ecs:DescribeServices", "service shop in arn:aws:ecs:eu-west-1:111122223333\n", "*"),
        ("ecs:DescribeServices", "", "*"),
    ],
)
def test_error_code_keeps_only_the_words_of_aws(operation: str, code: str, shown: str) -> None:
    assert mask_error_code(Failure(operation, code)) == shown
