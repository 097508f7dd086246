"""A plan refuses the items that fail without an item that it leaves out, and the others are still sent."""

import json
from typing import Any

import boto3
import pytest

from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.gate.cloud import Cloud

PATTERN = {"source": ["shop"]}


def swap_trigger(cloud: Cloud, declared: dict[str, Any], **live: str) -> dict[str, str]:
    """Deploy a rule, let a scanner take its snapshot, and replace its trigger and its description."""
    events = boto3.client("events")
    request = {
        name: json.dumps(value) if name == "EventPattern" else value for name, value in declared.items()
    }
    events.put_rule(Name="nightly", Description="jobs", **request)
    cloud.cfn.deploy("Shop", {"Rule": ("AWS::Events::Rule", "nightly", {"Description": "jobs", **declared})})
    assert cloud.scan() == {}
    events.put_rule(Name="nightly", Description="edited", **live)
    return cloud.scan()


def read_rule() -> dict[str, str]:
    rule = boto3.client("events").describe_rule(Name="nightly")
    return {
        name: rule[name] for name in ("Description", "EventPattern", "ScheduleExpression") if rule.get(name)
    }


def test_swapped_trigger_is_removed_together_with_the_restored_one(cloud: Cloud) -> None:
    ids = swap_trigger(cloud, {"ScheduleExpression": "rate(1 day)"}, EventPattern=json.dumps(PATTERN))
    assert cloud.revert(findings=list(ids.values())) == ["PutRule"]
    assert read_rule() == {"Description": "jobs", "ScheduleExpression": "rate(1 day)"}


def test_removal_is_refused_if_the_change_that_it_needs_is_left_out(cloud: Cloud) -> None:
    ids = swap_trigger(cloud, {"EventPattern": PATTERN}, ScheduleExpression="rate(1 day)")
    assert cloud.revert(stack="Shop", removals=True) == ["PutRule"]
    assert read_rule() == {"Description": "jobs", "ScheduleExpression": "rate(1 day)"}
    text = " ".join(cloud.text.split())
    assert "would leave neither" in text
    assert f"needs that of EventPattern (finding {ids['Rule:EventPattern']})" in text


@pytest.mark.parametrize("uses_gate", [True, False])
def test_refused_rotation_of_a_key_that_stays_disabled_does_not_stop_its_policy(
    cloud: Cloud, uses_gate: bool
) -> None:
    def allow(account: str) -> dict[str, Any]:
        principal = {"AWS": f"arn:aws:iam::{account}:root"}
        return {"Effect": "Allow", "Principal": principal, "Action": "kms:*", "Resource": "*"}

    kms = boto3.client("kms")
    policy = {"Version": "2012-10-17", "Statement": [allow("123456789012")]}
    key = kms.create_key(Policy=json.dumps(policy))["KeyMetadata"]["KeyId"]
    kms.enable_key_rotation(KeyId=key)
    declared = {"KeyPolicy": policy, "EnableKeyRotation": True, "Enabled": True}
    cloud.cfn.deploy("Shop", {"Key": ("AWS::KMS::Key", key, declared)})
    assert cloud.scan() == {}
    opened = policy | {"Statement": [*policy["Statement"], allow("999988887777")]}
    kms.put_key_policy(KeyId=key, PolicyName="default", Policy=json.dumps(opened))
    kms.disable_key_rotation(KeyId=key)
    kms.disable_key(KeyId=key)
    ids = cloud.scan()

    if uses_gate:
        cloud.revert(stack="Shop", source="cloudformation")
        text = cloud.text
    else:
        cloud.gate.calls.recorded.clear()
        done = invoke_cli_without_capsys("drift", "Shop", "--revert", "--yes")
        assert done.status == 2
        text = done.out
    assert cloud.list_writes() == ["PutKeyPolicy"]
    assert json.loads(kms.get_key_policy(KeyId=key, PolicyName="default")["Policy"]) == policy
    assert f"needs that of Enabled (finding {ids['Key:Enabled']})" in " ".join(text.split())
