"""A plan refuses the items that fail without an item that it leaves out, and the others are still sent."""

from __future__ import annotations

import json
from typing import Any

import boto3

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
