"""The commands in alerts, reports and `explain` have the effect that they promise."""

import json
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import boto3
import pytest

from driftwarden.core.formatting.paths import format_path
from driftwarden.reports.document import ScanReport
from driftwarden.reports.stack_commands import StackCommands
from driftwarden.wording.display import sort_findings
from tests.support.cli.printed_commands import extract_commands, find_command
from tests.support.cli.runner import invoke_cli_without_capsys as invoke
from tests.support.handlers.scanner import ScannerHarness
from tests.support.handlers.shop_stack import (
    CANARY,
    REFERENCE,
    ShopStack,
    deploy,
    drift,
    edit,
    get_changes,
    queue,
    run,
    shop,
)
from tests.support.notifications.alerts import build_first_alert

__all__ = ["queue", "shop"]


def scan_for_email(stack: ShopStack, **event: Any) -> str:
    return build_first_alert(ScanReport.model_validate(stack.scan(**event))).text


@pytest.mark.parametrize(("action", "is_alert"), [("accept", False), ("--revert", True), ("--revert", False)])
def test_command_of_each_finding_ends_only_that_finding(
    action: str, is_alert: bool, harness: ScannerHarness, queue: ShopStack
) -> None:
    edit(queue, DelaySeconds=9)
    deploy(queue)
    statement = {"Effect": "Allow", "Principal": "*", "Action": "sqs:SendMessage"}
    edit(queue, VisibilityTimeout=5, Policy=json.dumps({"Statement": [statement]}))
    harness.sqs.tag_queue(QueueUrl=queue.url, Tags={"by": "hand"})
    report = ScanReport.model_validate(queue.scan())
    remaining = {f"Orders.{format_path(finding.path)}" for finding in report.findings}
    assert len(remaining) == 4
    # moto drops the policy when it sets another attribute, so the order matters.
    for finding in sort_findings(report.findings):
        commands = StackCommands.from_scan_report(report)
        steps = list(commands.iter_remediation_steps([finding]))
        if is_alert:
            steps = [commands.build_revert_step([finding.id])]
        result = invoke(*find_command("\n".join(map(str, steps)), action), "--yes")
        remaining.remove(f"Orders.{format_path(finding.path)}")
        assert (result.status, set(get_changes(queue.scan()))) == (0, remaining), result.output


def test_revert_keeps_undeclared_values_that_the_scanner_ignores(
    harness: ScannerHarness, queue: ShopStack
) -> None:
    edit(queue, VisibilityTimeout=5)
    harness.sqs.tag_queue(QueueUrl=queue.url, Tags={"by": "hand"})
    invoke(*find_command(scan_for_email(queue, undeclared="ignore"), "--revert"), "--yes")
    assert get_changes(queue.scan()).keys() == {"Orders.Tags.by"}


def test_replaced_code_can_be_explained_and_accepted_but_not_reverted(
    shop: ShopStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    shop.scan()
    shop.edit_code("2")
    for text in (scan_for_email(shop), run("explain", "Shop", "Worker").out):
        assert "A revert cannot restore" in text
        assert "--revert" not in text
    with monkeypatch.context() as patch:
        patch.delenv("REPORTS_BUCKET")
        blind = run("explain", "Shop", "Worker")
    assert ("were not checked" in blind.out, "No action" in blind.out) == (True, False)
    invoke(*find_command(text, "accept"), "--yes")
    assert get_changes(shop.scan()) == {}
    assert "above are suppressed" in run("explain", "Shop", "Worker").out


def test_commands_name_the_deployment_and_offer_only_an_existing_gate(
    queue: ShopStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    edit(queue, VisibilityTimeout=5)
    assert "revert request" not in scan_for_email(queue)
    for name, value in {"DEPLOYMENT": "Staging", "HAS_GATE": "true", "SCAN_TARGET": "Shop"}.items():
        monkeypatch.setenv(name, value)
    commands = extract_commands(scan_for_email(queue))
    assert [command[0] for command in commands] == ["revert", "ui"]
    assert all(command[-2:] == ["--deployment", "Staging"] for command in commands)


def test_local_html_report_offers_the_gate_of_the_deployed_scanner(
    queue: ShopStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    edit(queue, VisibilityTimeout=5)
    assert "revert request" not in drift("--format", "html").out
    monkeypatch.setenv("HAS_GATE", "true")
    queue.scan()
    assert "revert request" in drift("--format", "html").out


def test_drift_accept_asks_for_the_reason(queue: ShopStack, monkeypatch: pytest.MonkeyPatch) -> None:
    edit(queue, VisibilityTimeout=5)
    monkeypatch.setattr("sys.stdin", Mock(isatty=lambda: True, readline=Mock(side_effect=["y\n", "tuned\n"])))
    assert drift("--accept").status == 0
    assert [finding["suppression"]["reason"] for finding in queue.scan()["findings"]] == ["tuned"]


def test_prompted_reason_has_the_usual_limit(queue: ShopStack, monkeypatch: pytest.MonkeyPatch) -> None:
    edit(queue, VisibilityTimeout=5)
    answers = Mock(side_effect=["y\n", "a" * 2001 + "\n"])
    monkeypatch.setattr("sys.stdin", Mock(isatty=lambda: True, readline=answers))
    result = drift("--accept")
    assert (result.status, "has 2,001 characters, and the limit is 2,000" in result.err) == (1, True)
    assert [finding.get("suppression") for finding in queue.scan()["findings"]] == [None]


def test_construct_path_in_cdkd_state_is_printed_and_accepted(queue: ShopStack, tmp_path: Path) -> None:
    queue.rows["Orders"]["constructPath"] = "Prod/Store/Inbox/Resource"
    queue.write_state()
    edit(queue, VisibilityTimeout=5)
    assert "Store/Inbox (AWS::SQS::Queue" in scan_for_email(queue)
    for arguments in ("explain Prod/Store/Inbox", "drift Prod/Store", "drift --only Store/Inbox"):
        assert "VisibilityTimeout" in run(*arguments.split()).out
    rules = tmp_path / "ignore.toml"
    for path, status in (("Prod/Store/In", 1), ("Prod/*/Inbox", 0)):
        rules.write_text(f'[[ignore]]\nlogical_id = "{path}"\npath = "*"\nreason = "tuned"\n')
        assert drift("--ignore-file", str(rules)).status == status


def test_deleted_table_gets_the_same_advice_everywhere(queue: ShopStack) -> None:
    queue.rows = {"Table": {"resourceType": "AWS::DynamoDB::Table", "physicalId": "gone", "properties": {}}}
    queue.write_state()
    alert = build_first_alert(ScanReport.model_validate(queue.scan()))
    results = (
        run("explain", *find_command(alert.text, "ui")[1:]),
        drift("--revert", "-y"),
        drift("--accept", "-y"),
    )
    for text in (alert.json, *(result.output for result in results)):
        assert all(
            part in text
            for part in ("cdkd orphan Shop/", "RestoreTableFromBackup", "does not restore its data")
        )


def test_alert_identifies_the_resource(harness: ScannerHarness, queue: ShopStack) -> None:
    edit(queue, VisibilityTimeout=5)
    email = scan_for_email(queue)
    (alert,) = harness.alerts()
    assert f"AWS::SQS::Queue {queue.url.rpartition('/')[2]}" in email
    for text in (alert["Message"], drift("--json").out):
        assert queue.url in text
        assert "console.aws.amazon.com/sqs/v3/home?region=us-east-1#/queues/https%3A%2F%2F" in text


@pytest.mark.parametrize("declared", [REFERENCE, "***"])
def test_id_built_from_an_unknown_secret_is_masked(
    declared: str, harness: ScannerHarness, queue: ShopStack
) -> None:
    boto3.client("secretsmanager").create_secret(Name="db", SecretString=json.dumps({"password": CANARY}))
    queue.url = harness.sqs.create_queue(QueueName="rotated")["QueueUrl"]
    properties = {"QueueName": declared, "VisibilityTimeout": 5}
    queue.rows["Orders"] |= {
        "physicalId": queue.url,
        "properties": properties,
        "observedProperties": properties,
    }
    queue.write_state()
    email = scan_for_email(queue)
    assert '"physicalId":"***"' in harness.alerts()[0]["Message"]
    reports = [harness.body(key) for key in harness.stored() if key.startswith("reports/")]
    assert reports
    for text in (email, *reports, run("explain", "Shop", "Orders").output, drift("--json").output):
        assert "rotated" not in text


def test_cdk_hash_is_optional_unless_ambiguous(queue: ShopStack) -> None:
    row = queue.rows["Orders"]
    queue.rows = {"Orders4A7E3555": row, "OrdersDlq0B1C2D3E": row | {"physicalId": f"{queue.url}-dlq"}}
    queue.write_state()
    edit(queue, VisibilityTimeout=5)
    assert "VisibilityTimeout" in run("explain", "Shop", "Orders").out
    unselected = drift("--only", "Orders:Tags")
    assert "nothing differs at Orders4A7E3555:Tags" in unselected.output
    assert "no drift detected" not in unselected.output
    assert "1 reverted" in drift("--only", "Orders:VisibilityTimeout", "--revert", "-y").out
    queue.rows["Orders11112222"] = row
    queue.write_state()
    for result in (run("explain", "Shop", "Orders"), drift("--only", "Orders")):
        assert (result.status, "Orders11112222, Orders4A7E3555" in result.output) == (1, True)
    queue.rows["Orders"] = row
    queue.write_state()
    assert drift("--only", "Orders").status == 0


def test_secret_in_the_reason_of_an_acceptance_is_not_stored(
    harness: ScannerHarness, queue: ShopStack
) -> None:
    boto3.client("secretsmanager").create_secret(Name="db", SecretString=json.dumps({"password": CANARY}))
    queue.rows["Orders"]["properties"]["Tags"] = [{"Key": "login", "Value": REFERENCE}]
    queue.write_state()
    edit(queue, VisibilityTimeout=5)
    drift("--accept", "--only", "Orders:VisibilityTimeout", "--reason", f"for {CANARY}", "-y")
    stored = harness.s3.get_object(Bucket="state", Key="cdkd/_driftwarden/acceptances/Shop/us-east-1.json")
    assert json.load(stored["Body"])["resources"]["Orders"][0]["reason"] == "for ***"
