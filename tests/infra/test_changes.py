"""Rules, queue, function and permissions of the change event pipeline."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from driftwarden.errors import ConfigurationError
from infra.changes import MOST_SOURCES, pattern, sources_of
from infra.config import WatchedStack, load
from tests.infra.conftest import Synthesized, synthesize
from tests.infra.test_permissions import actions, named
from tests.infra.test_template import only

Write = Callable[[str], Path]
SHOP = '[[stacks]]\nname = "Shop"\nregion = "eu-central-1"\nresource_types = ["AWS::SQS::Queue"]\n'
MOST_PATTERN = 2048
"""Characters of an event pattern (EventBridge quotas)."""


def rules(found: Synthesized) -> list[dict[str, Any]]:
    return [rule for name, rule in found.of_type("AWS::Events::Rule").items() if name.startswith("Changes")]


def test_rule_matches_successful_writes_to_watched_types(example: Synthesized) -> None:
    (rule,) = rules(example)
    detail = rule["EventPattern"]["detail"]
    assert detail["eventSource"] == [
        f"{name}.amazonaws.com" for name in ("dynamodb", "iam", "lambda", "s3", "sqs")
    ]
    assert (detail["readOnly"], detail["errorCode"]) == ([False], [{"exists": False}])
    assert rule["EventPattern"]["detail-type"] == ["AWS API Call via CloudTrail"]
    assert rule["EventPattern"]["source"] == [{"prefix": "aws."}], "only AWS can publish this source"


def test_pattern_fits_eventbridge_quota() -> None:
    every = sources_of([WatchedStack(name="Shop", region="eu-central-1")])
    assert len(every) > MOST_SOURCES, "more than one rule is needed"
    longest = sorted(every, key=len)[-MOST_SOURCES:]
    assert len(json.dumps(pattern(longest))) <= MOST_PATTERN


def test_failed_events_go_to_dead_letter_queue(example: Synthesized) -> None:
    (rule,) = rules(example)
    failures = rule["Targets"][0]["DeadLetterConfig"]["Arn"]
    queue = only(example.of_type("AWS::SQS::Queue"), "Changes")
    assert failures["Fn::GetAtt"][0].startswith("Failures")
    assert queue["RedrivePolicy"]["deadLetterTargetArn"] == failures


def test_queue_visibility_timeout_and_encryption(example: Synthesized) -> None:
    queue = only(example.of_type("AWS::SQS::Queue"), "Changes")
    watcher = only(example.of_type("AWS::Lambda::Function"), "ChangesWatcher")
    assert queue["VisibilityTimeout"] >= 6 * watcher["Timeout"]
    assert queue["KmsMasterKeyId"]["Fn::GetAtt"][0].startswith("EncryptionKey")


def test_only_own_rules_can_send_to_queues(example: Synthesized) -> None:
    for start in ("ChangesQueue", "Failures"):
        policy = only(example.of_type("AWS::SQS::QueuePolicy"), start)["PolicyDocument"]["Statement"]
        (allowed,) = (s for s in policy if s["Effect"] == "Allow")
        assert allowed["Principal"] == {"Service": "events.amazonaws.com"}
        assert allowed["Action"] == "sqs:SendMessage"
        (source,) = allowed["Condition"]["ArnEquals"].values()
        assert source["Fn::GetAtt"][0].startswith("ChangesRule")


def test_eventbridge_key_use_is_limited_to_account(example: Synthesized) -> None:
    (key,) = example.of_type("AWS::KMS::Key").values()
    statement = named(key["KeyPolicy"]["Statement"], "EventsToQueue")
    assert statement["Condition"] == {"StringEquals": {"aws:SourceAccount": {"Ref": "AWS::AccountId"}}}


def test_watcher_has_least_privilege(
    example: Synthesized,
) -> None:
    policy = example.policy_of("ChangesWatcher")
    assert actions(policy) == {
        "kms:Decrypt",
        "lambda:InvokeFunction",
        "logs:CreateLogStream",
        "logs:PutLogEvents",
        "s3:GetObject",
        "sqs:DeleteMessage",
        "sqs:GetQueueAttributes",
        "sqs:ReceiveMessage",
        "xray:PutTelemetryRecords",
        "xray:PutTraceSegments",
    }
    assert json.dumps(named(policy, "ReadNames")["Resource"]).endswith('"/eu-central-1/Shop.json"]]}')
    assert json.dumps(named(policy, "StartScans")["Resource"]).endswith(
        ':function:Driftwarden-scanners-*"]]}'
    )
    assert all(one["Resource"] != "*" for one in policy if "Sid" in one)


def test_watcher_environment_lists_deployers_and_revert_roles(example: Synthesized) -> None:
    watcher = only(example.of_type("AWS::Lambda::Function"), "ChangesWatcher")
    variables = watcher["Environment"]["Variables"]
    assert json.loads(variables["WATCHED_STACKS"]) == {"/eu-central-1/Shop": "drift"}
    assert json.loads(variables["DEPLOYERS"]) == ["arn:aws:sts::111122223333:assumed-role/pipeline/*"]
    assert "GateWriterRole" in json.dumps(variables["OWN_ROLES"])


def test_events_are_batched(example: Synthesized) -> None:
    (feed,) = example.of_type("AWS::Lambda::EventSourceMapping").values()
    assert (feed["MaximumBatchingWindowInSeconds"], feed["ScalingConfig"]) == (60, {"MaximumConcurrency": 2})


def test_only_event_watched_scanner_writes_index_and_requeues(example: Synthesized) -> None:
    shop, billing = (example.policy(stack) for stack in ("Shop", "Billing"))
    assert "/names/" in json.dumps(named(shop, "WriteReports")["Resource"])
    assert set(named(shop, "PutOff")["Action"]) == {"sqs:GetQueueUrl", "sqs:SendMessage"}
    assert "names/" not in json.dumps(billing)
    assert "PutOff" not in {statement.get("Sid") for statement in billing}
    functions = example.of_type("AWS::Lambda::Function")
    for stack, queue in (("Shop", "Driftwarden-changes"), ("Billing", None)):
        variables = only(functions, f"Scan{stack}")["Environment"]["Variables"]
        assert variables.get("CHANGES_QUEUE") == queue
    assert only(example.of_type("AWS::SQS::Queue"), "Changes")["QueueName"] == "Driftwarden-changes"


def test_pipeline_is_absent_by_default(write_config: Write, tmp_path: Path) -> None:
    found = synthesize(write_config(SHOP), tmp_path / "out")
    assert not [name for name in found.resources if name.startswith("Changes")]
    (key,) = found.of_type("AWS::KMS::Key").values()
    assert "events.amazonaws.com" not in json.dumps(key)


def test_large_settings_use_layer(crowd: Synthesized) -> None:
    watcher = only(crowd.of_type("AWS::Lambda::Function"), "ChangesWatcher")
    assert "WATCHED_STACKS" not in watcher["Environment"]["Variables"]
    assert len(watcher["Layers"]) == 2


def test_cross_account_revert_role_is_ignored(write_config: Write, tmp_path: Path) -> None:
    account = "arn:aws:iam::444455556666:role"
    config = write_config(
        SHOP.replace('resource_types = ["AWS::SQS::Queue"]\n', "watch_events = true\nrevert = true\n")
        + f'role_arn = "{account}/reader"\nrevert_role_arn = "{account}/w"\n'
    )
    watcher = only(synthesize(config, tmp_path / "out").of_type("AWS::Lambda::Function"), "ChangesWatcher")
    assert json.loads(watcher["Environment"]["Variables"]["OWN_ROLES"]) == [f"{account}/w"]


@pytest.mark.parametrize(
    ("text", "says"),
    [
        (
            '[defaults]\ndeployers = ["arn:aws:sts::111122223333:assumed-role/p/*"]\n' + SHOP,
            "deployers: not used unless a stack has watch_events",
        ),
        ('[defaults]\ndeployers = ["pipeline"]\n' + SHOP + "watch_events = true\n", "defaults.deployers.0"),
        ("[defaults]\nfold_seconds = 301\n" + SHOP, "defaults.fold_seconds"),
    ],
)
def test_rejects_invalid_or_unused_settings(write_config: Write, text: str, says: str) -> None:
    with pytest.raises(ConfigurationError, match=says.replace(".", r"\.")):
        load(write_config(text))
