"""Scanner roles have least privilege."""

import json
import re
from collections.abc import Callable
from pathlib import Path

import pytest
from policy_sentry.querying.all import get_all_actions

from scripts.synthesis import SynthesizedApp, synthesize
from tests.support.infra.templates import (
    UNLISTED_ACTIONS,
    build_config,
    collect_actions,
    find_statement,
    get_access_level,
    is_handler_read,
    to_list,
)

STACKS = ("Shop", "Billing", "Partner")
OWN_PREFIXES = ("Scan", "Reports", "Alerts", "Failures", "Encryption", ":Driftwarden-")
"""Logical id and name prefixes of the deployment's own resources."""
SINK_ACTIONS = {"securityhub:BatchImportFindings", "events:PutEvents"}
EXEMPT_WRITES = {
    "kms:Decrypt",
    "sts:AssumeRole",
    "xray:PutTelemetryRecords",
    "xray:PutTraceSegments",
}
"""Actions that AWS classifies as writes, and that are tested or justified separately."""
SECRET_READS = {"secretsmanager:GetSecretValue", "kms:Decrypt"}


@pytest.mark.parametrize("stack", STACKS)
def test_actions_exist_and_only_listings_and_generated_patterns_have_wildcards(
    example: SynthesizedApp, stack: str
) -> None:
    known = {action.lower() for action in get_all_actions()}
    granted = collect_actions(example.get_scanner_statements(stack))
    granted = {action for action in granted if not is_handler_read(action)}
    assert not [action for action in granted if "*" in action]
    assert not [action for action in granted - UNLISTED_ACTIONS if action.lower() not in known]


def test_scanner_cannot_invoke_functions(example: SynthesizedApp) -> None:
    assert "lambda:InvokeFunction" not in collect_actions(example.get_scanner_statements("Billing"))


@pytest.mark.parametrize("stack", ["Shop", "Billing"])
def test_watched_resources_are_only_read(example: SynthesizedApp, stack: str) -> None:
    granted = (
        collect_actions(
            s for s in example.get_scanner_statements(stack) if s["Resource"] == "*" and "Sid" in s
        )
        - UNLISTED_ACTIONS
        - EXEMPT_WRITES
    )
    assert {action for action in granted if get_access_level(action) not in ("Read", "List")} == set()


@pytest.mark.parametrize("stack", STACKS)
def test_writes_are_limited_to_own_resources(example: SynthesizedApp, stack: str) -> None:
    for statement in example.get_scanner_statements(stack):
        granted = set(to_list(statement["Action"])) - EXEMPT_WRITES - UNLISTED_ACTIONS - SINK_ACTIONS
        if any(get_access_level(action) not in ("Read", "List") for action in granted):
            resources = [json.dumps(resource) for resource in to_list(statement["Resource"])]
            assert not [r for r in resources if not any(f'"{own}' in r for own in OWN_PREFIXES)]


def test_reads_match_stack_types(example: SynthesizedApp) -> None:
    policy = example.get_scanner_statements("Shop")
    allowed = collect_actions(
        find_statement(policy, sid) for sid in ("ReadResources", "ReadWithExtraActions")
    )
    services = {action.split(":")[0] for action in allowed}
    assert services >= {"cloudformation", "dynamodb", "glue", "iam", "lambda", "s3", "sqs"}
    assert not services & {"ec2", "ecs", "kms", "rds", "secretsmanager", "sns", "ssm", "states"}
    assert {"sqs:GetQueueAttributes", "cloudformation:GetResource", "glue:GetDatabase"} <= allowed


def test_reads_are_limited_to_stack_and_global_regions(example: SynthesizedApp) -> None:
    condition = find_statement(example.get_scanner_statements("Shop"), "ReadResources")["Condition"]
    regions = {"aws:RequestedRegion": ["eu-central-1", "us-east-1", "us-west-2"]}
    assert condition == {"StringEquals": regions}


def test_directory_bucket_sessions_are_read_only(write_config: Callable[[str], Path], tmp_path: Path) -> None:
    config = write_config(build_config(1) + 'extra_read_actions = ["s3express:CreateSession"]\n')
    statements = synthesize(config, tmp_path / "out").get_scanner_statements("Stack0")
    conditions = [s["Condition"] for s in statements if "s3express:CreateSession" in to_list(s["Action"])]
    assert conditions == [{"StringEquals": {"s3express:SessionMode": "ReadOnly"}}]


@pytest.mark.parametrize("stack", STACKS)
def test_secret_reads_never_use_wildcard_resource(example: SynthesizedApp, stack: str) -> None:
    unscoped = [s for s in example.get_scanner_statements(stack) if "*" in to_list(s["Resource"])]
    assert not collect_actions(unscoped) & SECRET_READS


def test_functions_know_that_a_secret_is_listed(example: SynthesizedApp) -> None:
    functions = example.find_resources("AWS::Lambda::Function").values()
    assert {item["Environment"]["Variables"].get("DRIFTWARDEN_HAS_SECRETS") for item in functions} == {"true"}


def test_functions_know_that_no_secret_is_listed(large_deployment: SynthesizedApp) -> None:
    assert "DRIFTWARDEN_HAS_SECRETS" not in str(large_deployment.find_resources("AWS::Lambda::Function"))


def test_only_the_scanner_with_resource_types_is_told_that_it_is_narrowed(example: SynthesizedApp) -> None:
    functions = example.find_resources("AWS::Lambda::Function").values()
    (narrowed,) = (item for item in functions if "DRIFTWARDEN_HAS_RESOURCE_TYPES" in str(item))
    assert narrowed["Description"].startswith("Driftwarden: scans Shop in")


def test_only_configured_secrets_are_readable(example: SynthesizedApp) -> None:
    secret = find_statement(example.get_scanner_statements("Shop"), "ReadNamedSecrets")
    arn = "arn:aws:secretsmanager:eu-central-1:111122223333:secret:shop/db-AbCdEf"
    assert secret["Resource"] == [arn, f"{arn}-??????"]
    assert not {"secretsmanager:GetSecretValue", "secretsmanager:BatchGetSecretValue"} & collect_actions(
        example.get_scanner_statements("Billing")
    )


def test_cross_account_scanner_only_assumes_role(example: SynthesizedApp) -> None:
    policy = example.get_scanner_statements("Partner")
    assume = find_statement(policy, "AssumeReader")
    assert assume["Resource"] == "arn:aws:iam::444455556666:role/driftwarden-reader"
    assert not {"ReadResources", "ReadState", "ListStateBucket"} & {s.get("Sid") for s in policy}


def test_state_reads_cover_only_state_and_locks(write_config: Callable[[str], Path], tmp_path: Path) -> None:
    config = write_config(
        '[defaults]\nstate_bucket = "state-of-things"\nstate_prefix = "team/cdkd"\n'
        '[[stacks]]\nsource = "cdkd"\nname = "Shop~Queues"\nregion = "us-east-1"\n'
    )
    policy = synthesize(config, tmp_path / "out").get_scanner_statements("Shop")
    records = [json.dumps(r) for r in find_statement(policy, "ReadState")["Resource"]]
    for number, name in enumerate(("*/lock.json", "*/state.json", "_driftwarden/*")):
        actual = [f"state-of-things/team/cdkd/{name}" in record for record in sorted(records)]
        assert actual == [location == number for location in range(3)]


def test_writes_are_limited_to_own_stack_keys(example: SynthesizedApp) -> None:
    policy = example.get_scanner_statements("Shop")
    written = [
        find_statement(policy, sid)["Resource"] for sid in ("WriteReports", "ManageScanLease", "UpdateState")
    ]
    arns = [arn for resources in written for arn in resources]
    shared = re.compile(r'"/(ownership|rules|accounts)/|"/values/key"')
    parts = [arn["Fn::Join"][1][1:] for arn in arns if not shared.search(json.dumps(arn))]
    assert all(account == {"Ref": "AWS::AccountId"} for _, account, _ in parts)
    expected = [
        ("reports", "/*"),
        ("values/reports", "/*"),
        ("events/scan/????-??-??", "/*"),
        ("pages", "/*"),
        ("digest/queue", "/*"),
        ("snapshots", ".json*"),
    ]
    expected += [(kind, ".json") for kind in ("latest", "running", "findings", "names")]
    assert {(kind, key) for kind, _, key in parts} == {
        (f"/{kind}/", f"/eu-central-1/{name}")
        for kind, suffix in expected
        for name in (f"Shop{suffix}", "Shop~*")
    }


@pytest.mark.parametrize("stack", STACKS)
def test_scheduler_role_invokes_only_own_scanners(example: SynthesizedApp, stack: str) -> None:
    schedules = example.find_resources("AWS::Scheduler::Schedule")
    (location,) = (
        example.stack_by_logical_id[key] for key in schedules if key.startswith(f"Schedule{stack}")
    )
    (starter,) = (
        key
        for key in example.find_resources("AWS::IAM::Role")
        if key.startswith("StarterRole") and example.stack_by_logical_id[key] == location
    )
    (policy,) = (
        p
        for key, p in example.find_resources("AWS::IAM::Policy").items()
        if key.startswith("StarterRole") and example.stack_by_logical_id[key] == location
    )
    assert policy["Roles"] == [{"Ref": starter.partition("@")[0]}]
    statements = policy["PolicyDocument"]["Statement"]
    (start,) = (s for s in statements if s["Action"] == "lambda:InvokeFunction")
    assert start["Resource"]["Fn::GetAtt"][0].startswith(f"Scan{stack}")
    assert collect_actions(statements) == {
        "lambda:InvokeFunction",
        "sqs:SendMessage",
        "kms:GenerateDataKey",
        "kms:Decrypt",
    }


def test_each_scanner_of_this_account_looks_up_authors(example: SynthesizedApp) -> None:
    enabled_stacks = {
        stack
        for stack in STACKS
        if "cloudtrail:LookupEvents" in collect_actions(example.get_scanner_statements(stack))
    }
    assert enabled_stacks == {"Shop", "Billing"}


def test_sink_permissions_are_opt_in_and_scoped(
    example: SynthesizedApp,
) -> None:
    enabled_stacks = {
        stack for stack in STACKS if SINK_ACTIONS & collect_actions(example.get_scanner_statements(stack))
    }
    assert enabled_stacks == {"Shop"}
    assert not SINK_ACTIONS & collect_actions(example.get_allow_statements("Gate")), (
        "the approval gate publishes no findings"
    )
    policy = example.get_scanner_statements("Shop")
    hub, bus, topics = (
        json.dumps(find_statement(policy, sid)["Resource"])
        for sid in ("ImportSecurityHubFindings", "PublishEvents", "PublishAlerts")
    )
    assert ":securityhub:eu-central-1:" in hub
    assert "/default" in hub
    assert ":event-bus/default" in bus
    assert "-chat" in topics


@pytest.mark.parametrize("stack", STACKS)
def test_listed_scanner_publishes_urgent_alerts_itself(example: SynthesizedApp, stack: str) -> None:
    settings = example.get_settings(f"Scan{stack}")[""]
    assert str(settings.urgent_topic_arn).endswith(":Driftwarden-urgent")
    assert settings.alerts_queue is None
    statement = find_statement(example.get_scanner_statements(stack), "PublishAlerts")
    assert ":Driftwarden-urgent" in json.dumps(statement["Resource"])


def test_sink_settings_are_per_stack(example: SynthesizedApp) -> None:
    for stack, is_connected in (("Shop", True), ("Billing", False)):
        settings = example.get_settings(f"Scan{stack}")[""]
        sinks = (settings.security_hub, settings.event_bus)
        assert set(map(bool, sinks)) == {is_connected}
        assert str(settings.chat_topic_arn).endswith(":Driftwarden-chat")
