"""`driftwarden status` over the reports of real scans: the browsable copy and destroyed stacks."""

import json
import os
import re
from pathlib import Path
from typing import Any

import boto3
import pytest

from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.cli.stacks import BUCKET, REGION, SECRET, build_queue_state, create_queue, put_state
from tests.support.handlers.scanner import ScannerHarness


@pytest.fixture(autouse=True)
def scanned_stacks(harness: ScannerHarness, event: dict[str, Any], monkeypatch: pytest.MonkeyPatch) -> None:
    """Scan Shop and its nested stack Shop~Child, which has drifted."""
    monkeypatch.setenv("STATE_BUCKET", BUCKET)
    harness.s3.create_bucket(Bucket=BUCKET)
    boto3.client("secretsmanager").create_secret(Name="db", SecretString=SECRET)
    queue = create_queue(SECRET, VisibilityTimeout="120")
    record = build_queue_state(queue, QueueName="{{resolve:secretsmanager:db}}", VisibilityTimeout=30)
    put_state("Shop", {})
    put_state("Shop~Child", {"Orders": record})
    assert harness.invoke(event)["exitStatus"] == 1
    harness.alerts()


def delete_state(stack: str) -> None:
    boto3.client("s3").delete_object(Bucket=BUCKET, Key=f"cdkd/{stack}/{REGION}/state.json")


def run_status(*arguments: str) -> str:
    result = invoke_cli_without_capsys("status", "--reports-bucket", os.environ["REPORTS_BUCKET"], *arguments)
    assert result.status == 0, result.err
    return result.out


def list_stacks(group: str = "stacks") -> list[str]:
    return sorted(row["stack"] for row in json.loads(run_status("--json")).get(group, []))


def test_download_links_all_pages_and_has_no_secret(tmp_path: Path) -> None:
    run_status("--format", "html", "-o", str(tmp_path))
    *_, child, parent = re.findall(r'href="([^#"]+)"', (tmp_path / "index.html").read_text())
    assert "VisibilityTimeout" in (tmp_path / child).read_text()
    assert 'href="../index.html"' in (tmp_path / parent).read_text()
    assert not [file for file in tmp_path.rglob("*.*") if SECRET in file.read_text()]


def test_destroyed_nested_stack_closes_its_findings_once(
    harness: ScannerHarness, event: dict[str, Any]
) -> None:
    delete_state("Shop~Child")
    harness.invoke(event)
    (alert,) = (json.loads(alert["Message"]) for alert in harness.alerts())
    assert (alert["kind"], alert["closed"][0]["state"]) == ("destroyed", "removed")
    assert "may still exist" in alert["closed"][0]["reason"]
    assert "The stack was deleted" in alert["notes"][0]
    assert "nested" not in harness.invoke(event)
    assert (list_stacks(), list_stacks("destroyed")) == (["Shop"], ["Shop~Child"])


def test_missing_state_of_a_declared_nested_stack_is_a_failure(
    harness: ScannerHarness, event: dict[str, Any]
) -> None:
    child = {"physicalId": "child", "resourceType": "AWS::CloudFormation::Stack", "properties": {}}
    put_state("Shop", {"Child": child})
    delete_state("Shop~Child")
    assert "StateNotFound" in str(harness.invoke(event)["failed"])


def test_destroyed_stack_leaves_the_list_until_it_is_deployed_again(
    harness: ScannerHarness, event: dict[str, Any]
) -> None:
    delete_state("Shop")
    delete_state("Shop~Child")
    assert list_stacks() == []
    assert harness.invoke(event)["destroyed"]
    assert list_stacks() == []
    put_state("Shop", {})
    harness.invoke(event)
    assert list_stacks() == ["Shop"]


def test_wrong_prefix_is_not_a_destroyed_stack(harness: ScannerHarness, event: dict[str, Any]) -> None:
    assert "StateNotFound" in str(harness.invoke(event | {"statePrefix": "typo"})["failed"])
    assert list_stacks() == ["Shop", "Shop~Child"]


def test_unreadable_state_bucket_is_not_a_destroyed_stack(harness: ScannerHarness) -> None:
    delete_state("Shop")
    delete_state("Shop~Child")
    harness.s3.delete_bucket(Bucket=BUCKET)
    assert list_stacks() == ["Shop", "Shop~Child"]


@pytest.mark.parametrize("name", ["sarif", "ocsf", "junit", "markdown"])
def test_format_has_the_physical_id_unless_it_is_secret(name: str) -> None:
    queue = create_queue("returns", VisibilityTimeout="120")
    put_state("Shop", {"Returns": build_queue_state(queue, VisibilityTimeout=30)})
    result = invoke_cli_without_capsys("drift", "--all", "--state-bucket", BUCKET, "--format", name)
    assert all(text in result.out for text in ("returns", "Orders", "***")), result.err
    assert SECRET not in result.out


def test_corrupt_results_do_not_hide_a_stack(harness: ScannerHarness) -> None:
    for key in harness.stored():
        harness.s3.put_object(Bucket="reports", Key=key, Body=b"{")
    rows = json.loads(run_status("--json"))["stacks"]
    assert ["unreadable" in row["problem"] for row in rows] == [True, True]
    result = invoke_cli_without_capsys(
        "history", "Shop", "--json", "--state-bucket", BUCKET, "--reports-bucket", "reports"
    )
    assert "findings of Shop is corrupt" in result.err
