"""Scanner roles have least privilege."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

import pytest
from policy_sentry.querying.actions import get_action_data
from policy_sentry.querying.all import get_all_actions

from tests.infra.conftest import Synthesized, synthesize

STACKS = ("Shop", "Billing", "Partner")
OWN = ("Scan", "Reports", "Alerts", "Failures", "Encryption", ":Driftwarden-")
"""Logical id and name prefixes of the deployment's own resources."""
TOLD = {"securityhub:BatchImportFindings", "events:PutEvents"}
UNBOUND = {
    "kms:Decrypt",
    "s3express:CreateSession",
    "sts:AssumeRole",
    "xray:PutTelemetryRecords",
    "xray:PutTraceSegments",
}
"""Actions that AWS classifies as writes, and that are tested or justified separately."""
NEWER = {
    "lambda:GetMicrovmImage",
    "s3express:GetInventoryConfiguration",
    "s3express:GetMetricsConfiguration",
}
"""Actions that policy-sentry's list does not have yet."""
VALUES = {"secretsmanager:GetSecretValue", "ssm:GetParameter", "ssm:GetParameters", "kms:Decrypt"}


def many(value: Any) -> list[Any]:
    return value if isinstance(value, list) else [value]


def actions(statements: Iterable[dict[str, Any]]) -> set[str]:
    return {action for statement in statements for action in many(statement["Action"])}


def named(statements: Iterable[dict[str, Any]], sid: str) -> dict[str, Any]:
    (statement,) = (s for s in statements if s.get("Sid") == sid)
    return statement


def access_level(action: str) -> str:
    """`Read`, `List`, `Write`, `Tagging` or `Permissions management`, as AWS documents it."""
    service, name = action.split(":")
    if action in NEWER:
        return "Read"
    return str(get_action_data(service, name)[service][0]["access_level"])


@pytest.mark.parametrize("stack", STACKS)
def test_actions_exist_and_have_no_wildcards(example: Synthesized, stack: str) -> None:
    known = {action.lower() for action in get_all_actions()}
    asked = actions(example.policy(stack))
    assert not [action for action in asked if "*" in action]
    assert not [action for action in asked - NEWER if action.lower() not in known]


def test_only_sharded_scanner_invokes_itself(example: Synthesized) -> None:
    resource = json.dumps(named(example.policy("Shop"), "LookAtParts")["Resource"])
    assert '"ScanShop' in resource
    assert "Function" in resource
    assert "lambda:InvokeFunction" not in actions(example.policy("Billing"))


@pytest.mark.parametrize("stack", ["Shop", "Billing"])
def test_watched_resources_are_only_read(example: Synthesized, stack: str) -> None:
    asked = actions(s for s in example.policy(stack) if s["Resource"] == "*" and "Sid" in s) - NEWER - UNBOUND
    assert {action for action in asked if access_level(action) not in ("Read", "List")} == set()


@pytest.mark.parametrize("stack", STACKS)
def test_writes_are_limited_to_own_resources(example: Synthesized, stack: str) -> None:
    for statement in example.policy(stack):
        asked = set(many(statement["Action"])) - UNBOUND - NEWER - TOLD
        if any(access_level(action) not in ("Read", "List") for action in asked):
            resources = [json.dumps(resource) for resource in many(statement["Resource"])]
            assert not [r for r in resources if not any(f'"{own}' in r for own in OWN)]


def test_reads_match_stack_types(example: Synthesized) -> None:
    allowed = actions([named(example.policy("Shop"), "ReadResources")])
    services = {action.split(":")[0] for action in allowed}
    assert services >= {"cloudformation", "dynamodb", "glue", "iam", "lambda", "s3", "sqs"}
    assert not services & {"ec2", "ecs", "kms", "rds", "secretsmanager", "sns", "ssm", "states"}
    assert {"sqs:GetQueueAttributes", "cloudformation:GetResource", "glue:GetDatabase"} <= allowed


def test_reads_are_limited_to_stack_and_global_regions(example: Synthesized) -> None:
    condition = named(example.policy("Shop"), "ReadResources")["Condition"]
    regions = {"aws:RequestedRegion": ["eu-central-1", "us-east-1", "us-west-2"]}
    assert condition == {"StringEquals": regions}


def test_directory_bucket_sessions_are_read_only(example: Synthesized) -> None:
    (statement,) = (s for s in example.policy("Billing") if "s3express:CreateSession" in many(s["Action"]))
    assert statement["Condition"]["StringEquals"]["s3express:SessionMode"] == "ReadOnly"


@pytest.mark.parametrize("stack", STACKS)
def test_secret_reads_never_use_wildcard_resource(example: Synthesized, stack: str) -> None:
    open_to_all = [s for s in example.policy(stack) if "*" in many(s["Resource"])]
    assert not actions(open_to_all) & VALUES


def test_only_configured_secrets_are_readable(example: Synthesized) -> None:
    secret = named(example.policy("Shop"), "ReadNamedSecrets")
    assert secret["Resource"] == "arn:aws:secretsmanager:eu-central-1:111122223333:secret:shop/db-AbCdEf"
    assert not {"secretsmanager:GetSecretValue", "ssm:GetParameter"} & actions(example.policy("Billing"))


def test_cross_account_scanner_only_assumes_role(example: Synthesized) -> None:
    policy = example.policy("Partner")
    assume = named(policy, "AssumeReader")
    assert assume["Resource"] == "arn:aws:iam::444455556666:role/driftwarden-reader"
    assert not {"ReadResources", "ReadState", "FindState"} & {s.get("Sid") for s in policy}


def test_state_reads_cover_stack_and_parents(write_config: Callable[[str], Path], tmp_path: Path) -> None:
    state = {"resources": {"Limit": {"resourceType": "AWS::SSM::Parameter", "physicalId": "/shop/limit"}}}
    (tmp_path / "state.json").write_text(json.dumps(state))
    config = write_config(
        '[defaults]\nstate_bucket = "state-of-things"\nstate_prefix = "team/cdkd"\n'
        '[[stacks]]\nname = "Shop~Queues"\nregion = "us-east-1"\nstate_file = "state.json"\n'
    )
    policy = synthesize(config, tmp_path / "out").policy("Shop")
    records = [json.dumps(r) for r in named(policy, "ReadState")["Resource"]]
    for number, name in enumerate(("Shop", "Shop~Queues", "_driftwarden")):
        found = [f"state-of-things/team/cdkd/{name}/*" in record for record in records]
        assert found == [place == number for place in range(3)]
    parameters = json.dumps(named(policy, "ReadNamedParameters")["Resource"])
    assert ":parameter/shop/limit" in parameters


def test_writes_are_limited_to_own_stack_keys(example: Synthesized) -> None:
    policy = example.policy("Shop")
    written = [named(policy, sid)["Resource"] for sid in ("WriteReports", "MarkRunning", "Remember")]
    found = {arn["Fn::Join"][1][1]: arn["Fn::Join"][1][2:] for arn in (*written[0], written[1], *written[2])}
    own = {"Ref": "AWS::AccountId"}
    histories = {f"/{kind}/": [own, "/eu-central-1/Shop/*"] for kind in ("reports", "pages")}
    single = ("latest", "running", "findings", "memory", "names")
    assert found == histories | {f"/{kind}/": [own, "/eu-central-1/Shop.json"] for kind in single}


@pytest.mark.parametrize("stack", STACKS)
def test_scheduler_role_invokes_only_own_scanners(example: Synthesized, stack: str) -> None:
    schedules = example.of_type("AWS::Scheduler::Schedule")
    (place,) = (example.stack_of[key] for key in schedules if key.startswith(f"Schedule{stack}"))
    (starter,) = (
        key
        for key in example.of_type("AWS::IAM::Role")
        if key.startswith("StarterRole") and example.stack_of[key] == place
    )
    (policy,) = (
        p
        for key, p in example.of_type("AWS::IAM::Policy").items()
        if key.startswith("StarterRole") and example.stack_of[key] == place
    )
    assert policy["Roles"] == [{"Ref": starter.partition("@")[0]}]
    statements = policy["PolicyDocument"]["Statement"]
    (start,) = (s for s in statements if s["Action"] == "lambda:InvokeFunction")
    assert start["Resource"]["Fn::GetAtt"][0].startswith(f"Scan{stack}")
    assert actions(statements) == {
        "lambda:InvokeFunction",
        "sqs:SendMessage",
        "kms:GenerateDataKey",
        "kms:Decrypt",
    }


def test_cloudtrail_lookup_requires_attribution(example: Synthesized) -> None:
    asking = {stack for stack in STACKS if "cloudtrail:LookupEvents" in actions(example.policy(stack))}
    assert asking == {"Shop"}


def test_sink_permissions_are_opt_in_and_scoped(
    example: Synthesized,
) -> None:
    telling = {stack for stack in STACKS if TOLD & actions(example.policy(stack))}
    assert telling == {"Shop"}
    assert not TOLD & actions(example.policy_of("Gate")), "the approval gate publishes no findings"
    policy = example.policy("Shop")
    hub, bus, topics = (
        json.dumps(named(policy, sid)["Resource"]) for sid in ("TellSecurityHub", "TellEvents", "Alert")
    )
    assert ":securityhub:eu-central-1:" in hub
    assert "/default" in hub
    assert ":event-bus/default" in bus
    assert "-chat" in topics
    assert "-chat" not in json.dumps(named(example.policy("Billing"), "Alert")["Resource"])


def test_sink_environment_is_per_stack(example: Synthesized) -> None:
    connected = {"SECURITY_HUB", "EVENT_BUS", "CHAT_TOPIC_ARN"}
    variables = {
        key.partition("@")[0]: function["Environment"]["Variables"].keys() & connected
        for key, function in example.of_type("AWS::Lambda::Function").items()
        if key.startswith("Scan")
    }
    assert {name[:8] for name, found in variables.items() if found} == {"ScanShop"}
    assert connected in variables.values()
