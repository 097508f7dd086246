"""An addition in event-triggered scans, alerts, the history and every output format."""

import json
from collections.abc import Callable

import boto3
import pytest

from driftwarden.cli.output.formats import FORMATS
from tests.support.handlers.partial_scan_stack import SECRET, STATE_PREFIX, PartialScanStack, shop
from tests.support.handlers.scanner import ScannerHarness
from tests.support.handlers.shop_stack import drift, run

__all__ = ["shop"]


def set_policy(stack: PartialScanStack, condition: str) -> None:
    statement = {
        "Effect": "Allow",
        "Principal": "*",
        "Action": "sqs:*",
        "Resource": "*",
        "Condition": {"StringLike": {"aws:UserAgent": condition}},
    }
    policy = json.dumps({"Version": "2012-10-17", "Statement": [statement] if condition else []})
    stack.harness.sqs.set_queue_attributes(QueueUrl=stack.urls["Orders"], Attributes={"Policy": policy})


def test_addition_is_in_every_output_without_the_secret_of_another_resource(
    harness: ScannerHarness, shop: PartialScanStack, leaks: Callable[[str, str], bool]
) -> None:
    boto3.client("secretsmanager").create_secret(Name="db", SecretString=SECRET)
    harness.sqs.tag_queue(QueueUrl=shop.urls["Retry"], Tags={"note": SECRET})
    location = {"Bucket": "state", "Key": f"{STATE_PREFIX}/state.json"}
    state = json.load(harness.s3.get_object(**location)["Body"])
    state["resources"]["Retry"]["properties"]["Tags"] = [
        {"Key": "note", "Value": "{{resolve:secretsmanager:db}}"}
    ]
    harness.s3.put_object(**location, Body=json.dumps(state))
    set_policy(shop, SECRET)

    assert shop.scan("Orders")["exitStatus"] == 1
    (alert,) = harness.alerts()
    outputs = {name: drift("--format", name).output for name in ("text", "json", *FORMATS)}
    outputs["alert"] = alert["Message"]
    outputs["why"] = run("explain", "Shop", "Orders", "--verbose").output
    outputs["plan"] = drift("--revert", "--remove-undeclared", "--dry-run").output
    outputs["accept"] = drift("--accept", "--only", "Orders", "-y").output
    assert [name for name, text in outputs.items() if "QueuePolicy" not in text] == []
    # This scanner has no key, so nothing identifies the masked policy.
    assert ("NOT accepted" in outputs["accept"], shop.scan()["exitStatus"]) == (True, 1)
    for bucket in ("state", "reports"):
        for key in (entry["Key"] for entry in harness.s3.list_objects_v2(Bucket=bucket)["Contents"]):
            outputs[key] = harness.s3.get_object(Bucket=bucket, Key=key)["Body"].read().decode()
    assert [name for name, text in outputs.items() if leaks(text, SECRET)] == []


@pytest.mark.parametrize("ending", ["declared", "resolved"])
def test_alert_says_whether_another_stack_took_over_an_addition(
    harness: ScannerHarness, shop: PartialScanStack, ending: str
) -> None:
    set_policy(shop, "billing")
    shop.scan()
    harness.alerts()
    if ending == "resolved":
        set_policy(shop, "")
    url = shop.urls["Orders" if ending == "declared" else "Retry"]
    row = {"resourceType": "AWS::SQS::QueuePolicy", "physicalId": url, "properties": {"Queues": [url]}}
    state = {"version": 8, "stackName": "Billing", "region": "us-east-1", "resources": {"Policy": row}}
    harness.s3.put_object(Bucket="state", Key="cdkd/Billing/us-east-1/state.json", Body=json.dumps(state))
    shop.scan()
    (alert,) = harness.alerts()
    assert [item["state"] for item in json.loads(alert["Message"])["closed"]] == [ending]


def test_scanner_stores_what_other_stacks_declare(harness: ScannerHarness, shop: PartialScanStack) -> None:
    url = shop.urls["Orders"]
    row = {"resourceType": "AWS::SQS::QueuePolicy", "physicalId": url, "properties": {"Queues": [url]}}
    harness.s3.put_object(
        Bucket="state", Key="cdkd/Audit/us-east-1/state.json", Body=json.dumps({"resources": {"Grant": row}})
    )
    set_policy(shop, "audit")
    assert shop.scan()["exitStatus"] == 0
    (stored,) = harness.s3.list_objects_v2(Bucket="reports", Prefix="ownership/")["Contents"]
    assert "Grant" in harness.body(stored["Key"])
