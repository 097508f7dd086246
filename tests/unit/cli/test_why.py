"""`explain --verbose` prints the rule for each path."""

import json

import boto3
import pytest

from tests.support.cli.stacks import CliRunner, build_queue_state, create_queue, put_state

SECRET = "tr0ub4dor-and-3-Xq7"


def test_explains_each_path(run: CliRunner) -> None:
    url = create_queue("orders", VisibilityTimeout="77", DelaySeconds="5")
    put_state("Shop", {"Queue": build_queue_state(url, VisibilityTimeout=60, DelaySeconds="5")})
    result = run("explain", "Shop", "Queue", "--verbose")
    assert result.status == 0
    lines = [line.strip() for line in result.out.partition("DECISIONS")[2].splitlines()]
    assert any(line.startswith("VisibilityTimeout: drift. No comparison rule") for line in lines)
    assert "DelaySeconds: explained. A number, boolean or timestamp equals its string form." in result.out
    assert "[resources/services/sqs.py]" in result.out


def test_unknown_resource_is_error(run: CliRunner) -> None:
    put_state("Shop", {"Queue": build_queue_state(create_queue("orders"))})
    result = run("explain", "Shop", "Quue", "--verbose")
    assert result.status == 1
    assert "has no resource Quue" in result.err


@pytest.mark.parametrize("command", [("explain", "Shop", "Queue", "--verbose"), ("explain", "Shop", "Queue")])
def test_unchecked_paths_are_named_without_secrets(run: CliRunner, command: tuple[str, ...]) -> None:
    boto3.client("secretsmanager").create_secret(Name="key", SecretString=SECRET)
    create_queue("failed")
    policy = {"deadLetterTargetArn": "arn:aws:sqs:us-east-1:123456789012:failed", "maxReceiveCount": 3}
    url = create_queue("orders", RedrivePolicy=json.dumps(policy | {SECRET: SECRET}))
    state = build_queue_state(url, RedrivePolicy=policy, KmsMasterKeyId="{{resolve:secretsmanager:key}}")
    put_state("Shop", {"Queue": state})
    output = run(*command).output
    assert "RedrivePolicy.***" in output
    assert SECRET not in output
