"""Rules, queue, function and permissions of the change event pipeline."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

from scripts.synthesis import SynthesizedApp, synthesize
from tests.support.infra.templates import collect_actions, find_by_prefix, find_statement
from tests.support.scan.traffic import TRAFFIC

ConfigWriter = Callable[[str], Path]
SHOP = """[[stacks]]
name = "Shop"
region = "eu-central-1"
source = "cdkd"
resource_types = ["AWS::SQS::Queue"]
"""
MAX_PATTERN_CHARS = 2048
"""Characters of an event pattern (EventBridge quotas)."""


def find_rules(actual: SynthesizedApp) -> list[dict[str, Any]]:
    return [
        rule
        for name, rule in actual.find_resources("AWS::Events::Rule").items()
        if name.startswith("Changes")
    ]


def test_rule_matches_successful_writes_of_every_service(example: SynthesizedApp) -> None:
    (rule,) = find_rules(example)
    detail = rule["EventPattern"]["detail"]
    assert "eventSource" not in detail
    assert {"CreateLogStream", "StartExecution"} <= set(detail["eventName"][0]["anything-but"])
    assert (detail["readOnly"], detail["errorCode"]) == ([False], [{"exists": False}])
    assert rule["EventPattern"]["detail-type"] == ["AWS API Call via CloudTrail"]
    assert rule["EventPattern"]["source"] == [{"prefix": "aws."}], "only AWS can publish this source"


def test_pattern_fits_eventbridge_quota(example: SynthesizedApp) -> None:
    (rule,) = find_rules(example)
    assert len(json.dumps(rule["EventPattern"])) <= MAX_PATTERN_CHARS


def test_events_that_the_watcher_fails_on_go_to_dead_letter_queue(example: SynthesizedApp) -> None:
    queue = find_by_prefix(example.find_resources("AWS::SQS::Queue"), "Changes")
    assert queue["RedrivePolicy"]["deadLetterTargetArn"]["Fn::GetAtt"][0].startswith("Failures")


def test_rule_that_starts_before_its_queue_policy_has_no_dead_letter_queue(example: SynthesizedApp) -> None:
    """EventBridge does not retry a denied delivery (its User Guide, "Using dead-letter queues")."""
    (rule,) = find_rules(example)
    assert "DeadLetterConfig" not in rule["Targets"][0]


def test_queue_visibility_timeout_and_encryption(example: SynthesizedApp) -> None:
    queue = find_by_prefix(example.find_resources("AWS::SQS::Queue"), "Changes")
    watcher = find_by_prefix(example.find_resources("AWS::Lambda::Function"), "ChangesWatcher")
    assert queue["VisibilityTimeout"] >= 6 * watcher["Timeout"]
    assert queue["KmsMasterKeyId"]["Fn::GetAtt"][0].startswith("EncryptionKey")


def test_only_own_rules_can_send_to_the_queue(example: SynthesizedApp) -> None:
    policy = find_by_prefix(example.find_resources("AWS::SQS::QueuePolicy"), "ChangesQueue")
    (allowed,) = (s for s in policy["PolicyDocument"]["Statement"] if s["Effect"] == "Allow")
    assert allowed["Principal"] == {"Service": "events.amazonaws.com"}
    assert allowed["Action"] == "sqs:SendMessage"
    (source,) = allowed["Condition"]["ArnEquals"].values()
    assert source["Fn::GetAtt"][0].startswith("ChangesRule")


def test_eventbridge_key_use_is_limited_to_account(example: SynthesizedApp) -> None:
    (key,) = example.find_resources("AWS::KMS::Key").values()
    statement = find_statement(key["KeyPolicy"]["Statement"], "EventsToQueue")
    assert statement["Condition"] == {"StringEquals": {"aws:SourceAccount": {"Ref": "AWS::AccountId"}}}


def test_watcher_has_least_privilege(
    example: SynthesizedApp,
) -> None:
    policy = example.get_allow_statements("ChangesWatcher")
    assert collect_actions(policy) == {
        "kms:Decrypt",
        "kms:DescribeKey",
        "kms:GenerateDataKey",
        "lambda:InvokeFunction",
        "logs:CreateLogStream",
        "logs:PutLogEvents",
        "s3:GetObject",
        "s3:ListBucket",
        "sqs:DeleteMessage",
        "sqs:GetQueueAttributes",
        "sqs:ReceiveMessage",
        "xray:PutTelemetryRecords",
        "xray:PutTraceSegments",
    }
    assert json.dumps(find_statement(policy, "ReadResourceIndex")["Resource"]).endswith('"/names/*"]]}')
    assert json.dumps(find_statement(policy, "StartScans")["Resource"]).endswith(
        ':function:Driftwarden-scanners-*"]]}'
    )
    assert all(item["Resource"] != "*" for item in policy if "Sid" in item)


def test_watcher_environment_lists_stacks_and_revert_roles(example: SynthesizedApp) -> None:
    watcher = find_by_prefix(example.find_resources("AWS::Lambda::Function"), "ChangesWatcher")
    variables = watcher["Environment"]["Variables"]
    assert json.loads(variables["WATCHED_STACKS"]) == ["/eu-central-1/Shop"]
    assert "GateWriterRole" in json.dumps(variables["OWN_ROLES"])


def test_events_are_batched(example: SynthesizedApp) -> None:
    (mapping,) = example.find_resources("AWS::Lambda::EventSourceMapping").values()
    assert (mapping["MaximumBatchingWindowInSeconds"], mapping["ScalingConfig"]) == (
        60,
        {"MaximumConcurrency": 2},
    )


def test_only_event_watched_scanner_writes_index_and_requeues(example: SynthesizedApp) -> None:
    shop, billing = (example.get_scanner_statements(stack) for stack in ("Shop", "Billing"))
    assert "/names/" in json.dumps(find_statement(shop, "UpdateState")["Resource"])
    assert set(find_statement(shop, "PostponeScans")["Action"]) == {"sqs:GetQueueUrl", "sqs:SendMessage"}
    assert "names/" not in json.dumps(billing)
    assert "PostponeScans" not in {statement.get("Sid") for statement in billing}
    for stack, queue in (("Shop", "Driftwarden-changes"), ("Billing", None)):
        settings = example.get_settings(f"Scan{stack}")[""]
        assert (settings.scan_target, settings.changes_queue) == (stack, queue)
        assert settings.scan_interval_minutes > 0
    assert (
        find_by_prefix(example.find_resources("AWS::SQS::Queue"), "Changes")["QueueName"]
        == "Driftwarden-changes"
    )


def test_pipeline_is_absent_by_default(write_config: ConfigWriter, tmp_path: Path) -> None:
    actual = synthesize(write_config(SHOP), tmp_path / "out")
    assert not [name for name in actual.resources if name.startswith("Changes")]
    (key,) = actual.find_resources("AWS::KMS::Key").values()
    assert "events.amazonaws.com" not in json.dumps(key)


def test_large_settings_use_layer(large_deployment: SynthesizedApp) -> None:
    watcher = find_by_prefix(large_deployment.find_resources("AWS::Lambda::Function"), "ChangesWatcher")
    assert "WATCHED_STACKS" not in watcher["Environment"]["Variables"]
    assert len(watcher["Layers"]) == 2


def test_cross_account_revert_role_is_ignored(write_config: ConfigWriter, tmp_path: Path) -> None:
    account = "arn:aws:iam::444455556666:role"
    config = write_config(
        SHOP.replace('resource_types = ["AWS::SQS::Queue"]\n', "watch_events = true\nrevert = true\n")
        + f'role_arn = "{account}/reader"\nrevert_role_arn = "{account}/w"\n'
    )
    watcher = find_by_prefix(
        synthesize(config, tmp_path / "out").find_resources("AWS::Lambda::Function"), "ChangesWatcher"
    )
    assert json.loads(watcher["Environment"]["Variables"]["OWN_ROLES"]) == [f"{account}/w"]


def test_event_rules_exclude_only_ordinary_traffic(example: SynthesizedApp) -> None:
    (rule,) = find_rules(example)
    (excluded,) = rule["EventPattern"]["detail"]["eventName"]
    assert set(excluded["anything-but"]) <= {action.split(":")[1] for action in TRAFFIC}
