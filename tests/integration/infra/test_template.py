"""Resources and production settings of the synthesized templates."""

import json
from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import Any, cast

import pytest

from driftwarden.version import __version__
from driftwarden_cdk.config.models import load_config
from driftwarden_cdk.manage.bootstrap import MIN_VERSION
from driftwarden_cdk.scanner.monitoring import compute_evaluation_periods
from driftwarden_cdk.scanner.schedule import compute_scan_interval, compute_window_minutes, stagger_schedule
from scripts.synthesis import SynthesizedApp, synthesize
from tests.support.infra.emergency import assert_emergency_steps_apply
from tests.support.infra.templates import find_by_prefix

STACKS = ("Shop", "Billing", "Partner")


@pytest.mark.parametrize("stack", STACKS)
def test_each_stack_has_function_role_and_schedule(example: SynthesizedApp, stack: str) -> None:
    function = find_by_prefix(example.find_resources("AWS::Lambda::Function"), f"Scan{stack}")
    schedule = find_by_prefix(example.find_resources("AWS::Scheduler::Schedule"), f"Schedule{stack}")
    assert function["Role"]["Fn::GetAtt"][0].startswith(f"Scan{stack}")
    assert schedule["Target"]["Arn"]["Fn::GetAtt"][0].startswith(f"Scan{stack}")
    event = json.loads(schedule["Target"]["Input"])
    assert (event["stack"], event["scheduledTime"]) == (stack, "<aws.scheduler.scheduled-time>")


def test_there_are_no_other_functions_and_schedules(example: SynthesizedApp) -> None:
    functions = [
        f
        for f in example.find_resources("AWS::Lambda::Function")
        if not f.startswith(("Gate", "Changes", "Digest", "Pages", "Responses"))
    ]
    assert len(functions) == len(STACKS)
    assert len(example.find_resources("AWS::Scheduler::Schedule")) == len([*STACKS, "digest", "pages"])


@pytest.mark.parametrize("stack", STACKS)
def test_a_scanner_runs_with_production_settings(example: SynthesizedApp, stack: str) -> None:
    function = find_by_prefix(example.find_resources("AWS::Lambda::Function"), f"Scan{stack}")
    assert function["Handler"] == "scan_stack.handler.handler"
    assert (function["Runtime"], function["Architectures"]) == ("python3.14", ["arm64"])
    assert (function["MemorySize"], function["Timeout"]) == (512, 900)
    assert function["TracingConfig"] == {"Mode": "Active"}
    assert function["LoggingConfig"]["LogFormat"] == "JSON"
    assert "ReservedConcurrentExecutions" not in function
    assert function["Environment"]["Variables"]["DRIFTWARDEN_DEPLOYED"] == "true"
    log = example.find_resources("AWS::Logs::LogGroup")[function["LoggingConfig"]["LogGroup"]["Ref"]]
    assert log["RetentionInDays"] == 90
    assert "KmsKeyId" in log


def test_each_function_may_use_the_key_of_its_log_group(example: SynthesizedApp) -> None:
    actions = {"kms:Decrypt", "kms:DescribeKey", "kms:GenerateDataKey"}
    for function in example.find_resources("AWS::Lambda::Function").values():
        role = function["Role"]["Fn::GetAtt"][0][:-8]  # Without the hash.
        key = example.find_resources("AWS::Logs::LogGroup")[function["LoggingConfig"]["LogGroup"]["Ref"]][
            "KmsKeyId"
        ]
        (statement,) = (
            s for s in example.get_allow_statements(role) if '"logs.' in json.dumps(s.get("Condition"))
        )
        assert (set(statement["Action"]), statement["Resource"]) == (actions, key)
        denials = (s for s in example.get_deny_statements(role) if s.get("Resource") == key)
        assert all(actions <= set(denial["NotAction"]) for denial in denials)


def test_stack_overrides_schedule_and_timezone(example: SynthesizedApp) -> None:
    schedules = example.find_resources("AWS::Scheduler::Schedule")
    assert find_by_prefix(schedules, "ScheduleShop")["ScheduleExpression"] == "rate(1 hour)"
    billing = find_by_prefix(schedules, "ScheduleBilling")
    assert billing["ScheduleExpression"] == "cron(0 6 * * ? *)"
    assert billing["ScheduleExpressionTimezone"] == "Europe/Berlin"


def test_failures_go_to_dead_letter_queue(example: SynthesizedApp) -> None:
    (queue,) = (name for name in example.find_resources("AWS::SQS::Queue") if name.startswith("Failures"))
    queue_arn = {"Fn::GetAtt": [queue, "Arn"]}
    for schedule in example.find_resources("AWS::Scheduler::Schedule").values():
        assert schedule["Target"]["DeadLetterConfig"] == {"Arn": queue_arn}
    configs = example.find_resources("AWS::Lambda::EventInvokeConfig")
    configured = [config for name, config in configs.items() if not name.startswith("Pages")]
    assert [c["DestinationConfig"]["OnFailure"]["Destination"] for c in configured] == [queue_arn] * len(
        [*STACKS, "digest"]
    )


def test_reports_bucket_is_hardened_and_retained(example: SynthesizedApp) -> None:
    bucket = find_by_prefix(example.find_resources("AWS::S3::Bucket"), "ReportsBucket")
    rule = bucket["BucketEncryption"]["ServerSideEncryptionConfiguration"][0]
    assert rule["ServerSideEncryptionByDefault"]["SSEAlgorithm"] == "aws:kms"
    assert all(bucket["PublicAccessBlockConfiguration"].values())
    assert bucket["VersioningConfiguration"] == {"Status": "Enabled"}
    assert bucket["LoggingConfiguration"]["DestinationBucketName"]["Ref"].startswith("ReportsAccessLogs")
    ids = {r["Id"] for r in bucket["LifecycleConfiguration"]["Rules"]}
    assert {"reports", "replaced-reports", "replaced-latest", "replaced-running", "remains"} <= ids
    for resource in example.resources.values():
        if resource["Type"] in ("AWS::S3::Bucket", "AWS::KMS::Key"):
            assert resource["DeletionPolicy"] == "RetainExceptOnCreate"


def test_old_versions_and_delete_markers_expire_in_every_bucket(example: SynthesizedApp) -> None:
    buckets = example.find_resources("AWS::S3::Bucket")
    assert len(buckets) >= 3
    for bucket in buckets.values():
        rules = [rule for rule in bucket["LifecycleConfiguration"]["Rules"] if "Prefix" not in rule]
        assert any("NoncurrentVersionExpiration" in rule for rule in rules)
        assert any(rule.get("ExpiredObjectDeleteMarker") for rule in rules)


def test_latest_report_never_expires(example: SynthesizedApp) -> None:
    rules = find_by_prefix(example.find_resources("AWS::S3::Bucket"), "ReportsBucket")[
        "LifecycleConfiguration"
    ]["Rules"]
    assert [r.get("Prefix") for r in rules if "ExpirationInDays" in r] == [
        "reports/",
        "values/reports/",
        "values/requests/",
        "pages/",
        "events/",
        "runs/",
    ]


@pytest.mark.parametrize("kind", ["AWS::S3::BucketPolicy", "AWS::SNS::TopicPolicy", "AWS::SQS::QueuePolicy"])
def test_tls_is_required(example: SynthesizedApp, kind: str) -> None:
    for policy in example.find_resources(kind).values():
        denied = [s for s in policy["PolicyDocument"]["Statement"] if s["Effect"] == "Deny"]
        assert {"Bool": {"aws:SecureTransport": "false"}} in [s.get("Condition") for s in denied]


def test_events_cannot_be_overwritten_or_deleted(example: SynthesizedApp) -> None:
    policy = find_by_prefix(example.find_resources("AWS::S3::BucketPolicy"), "ReportsBucket")
    statements = {s.get("Sid"): s for s in policy["PolicyDocument"]["Statement"]}
    overwrites, deletes = statements["DenyEventOverwrites"], statements["DenyEventDeletes"]
    assert overwrites["Condition"]["Null"] == {"s3:if-none-match": "true"}
    assert (deletes["Action"], deletes.get("Condition")) == ("s3:DeleteObject*", None)
    assert all(s["Principal"] == {"AWS": "*"} and "/events/*" in str(s) for s in (overwrites, deletes))


ALARMS_TOPIC = "AlarmsTopic3A2DFEBA"
"""Its logical id in 0.13.0. A new id would replace the topic, and lose its subscribers."""


def test_the_key_rotates_and_encrypts_all_queues_and_topics_except_for_alarms(
    example: SynthesizedApp,
) -> None:
    ((name, key),) = example.find_resources("AWS::KMS::Key").items()
    assert key["EnableKeyRotation"] is True
    topics = example.find_resources("AWS::SNS::Topic")
    assert "KmsMasterKeyId" not in topics.pop(ALARMS_TOPIC)
    encrypted = [*topics.values(), *example.find_resources("AWS::SQS::Queue").values()]
    assert {item["KmsMasterKeyId"]["Fn::GetAtt"][0] for item in encrypted} == {name}


def test_only_the_alarms_publish_to_the_unencrypted_topic(example: SynthesizedApp) -> None:
    policy = find_by_prefix(example.find_resources("AWS::SNS::TopicPolicy"), "AlarmsTopic")
    (statement,) = (s for s in policy["PolicyDocument"]["Statement"] if s["Effect"] == "Allow")
    assert statement["Principal"] == {"Service": "cloudwatch.amazonaws.com"}
    assert statement["Condition"] == {"StringEquals": {"aws:SourceAccount": {"Ref": "AWS::AccountId"}}}
    users = {item["Type"] for item in example.resources.values() if ALARMS_TOPIC in json.dumps(item)}
    assert users == {"AWS::CloudWatch::Alarm", "AWS::SNS::Subscription", "AWS::SNS::TopicPolicy"}


def test_emergency_steps_apply_to_listed_stacks(
    example: SynthesizedApp, large_deployment: SynthesizedApp
) -> None:
    assert_emergency_steps_apply(example)
    assert_emergency_steps_apply(large_deployment)


@pytest.mark.parametrize("stack", STACKS)
def test_failed_and_missed_scan_alarms(example: SynthesizedApp, stack: str) -> None:
    alarms = example.find_resources("AWS::CloudWatch::Alarm")
    (failed,) = (a for key, a in alarms.items() if key.startswith(f"Alarms{stack}") and "Failed" in key)
    assert (failed["Namespace"], failed["MetricName"]) == ("AWS/Lambda", "Errors")
    (silent,) = (a for key, a in alarms.items() if key.startswith(f"Alarms{stack}") and "Silent" in key)
    dimensions = {dimension["Name"]: dimension["Value"] for dimension in silent["Dimensions"]}
    account = "444455556666" if stack == "Partner" else {"Ref": "AWS::AccountId"}
    region = "eu-central-1" if stack == "Shop" else "us-east-1"
    assert dimensions == {"account": account, "region": region, "stack": stack}


def test_missed_scan_alarm_does_not_fire_on_first_deploy(example: SynthesizedApp) -> None:
    """New alarms start in INSUFFICIENT_DATA; only a later transition to it notifies."""
    (topic,) = (name for name in example.find_resources("AWS::SNS::Topic") if name.startswith("Alarms"))
    alarms = example.find_resources("AWS::CloudWatch::Alarm")
    silent = [alarm for key, alarm in alarms.items() if "Silent" in key]
    assert {(a["TreatMissingData"], a["ComparisonOperator"]) for a in silent} == {
        ("missing", "LessThanThreshold")
    }
    assert [a["InsufficientDataActions"] for a in silent] == [[{"Ref": topic}]] * len([*STACKS, "digest"])
    assert not [key for key, alarm in alarms.items() if "OKActions" in alarm]


@pytest.mark.parametrize(
    "expression",
    [
        "rate(1 minute)",
        "rate(7 minutes)",
        "rate(1 hour)",
        "rate(5 hours)",
        "rate(1 day)",
        "rate(5 days)",
        "cron(0 6 ? * MON-FRI *)",
    ],
)
def test_missed_scan_periods_fit_cloudwatch_limits(
    write_config: Callable[[str], Path], expression: str
) -> None:
    config = load_config(
        write_config(
            f'[[stacks]]\nsource = "cdkd"\nname = "A"\nregion = "us-east-1"\nschedule = "{expression}"\n'
        )
    )
    interval = compute_scan_interval(config.stacks[0])
    evaluation = compute_evaluation_periods(interval)
    assert evaluation is not None
    period, periods = evaluation
    assert interval < period * periods <= (7 * 1440 if period >= 60 else 1440)
    assert period * periods >= min(2 * interval, 6 * 1440)


@pytest.mark.parametrize("expression", ["cron(0 6 ? * SUN *)", "rate(7 days)", "cron(0 6 1 * ? *)"])
def test_weekly_schedules_have_no_missed_scan_alarm(
    write_config: Callable[[str], Path], expression: str
) -> None:
    config = load_config(
        write_config(
            f'[[stacks]]\nsource = "cdkd"\nname = "A"\nregion = "us-east-1"\nschedule = "{expression}"\n'
        )
    )
    assert compute_evaluation_periods(compute_scan_interval(config.stacks[0])) is None


@pytest.mark.parametrize(
    ("expression", "window"),
    [
        ("rate(1 minute)", {"Mode": "OFF"}),
        ("rate(1 hour)", {"Mode": "FLEXIBLE", "MaximumWindowInMinutes": 15}),
    ],
)
def test_flexible_time_window(
    write_config: Callable[[str], Path], tmp_path: Path, expression: str, window: dict[str, Any]
) -> None:
    config = write_config(
        f'[[stacks]]\nsource = "cdkd"\nname = "A"\nregion = "us-east-1"\nschedule = "{expression}"\n'
    )
    schedules = synthesize(config, tmp_path / "out").find_resources("AWS::Scheduler::Schedule")
    assert find_by_prefix(schedules, "Schedule")["FlexibleTimeWindow"] == window


@pytest.mark.parametrize(
    ("defaults", "minutes"),
    [
        ("", 15),
        ('schedule = "rate(6 hours)"', 90),
        ('schedule = "rate(7 days)"', 1440),
        ('schedule = "cron(0 3 * * ? *)"', 60),
        ('schedule = "cron(0/10 9-17 ? * MON-FRI *)"', 2),
    ],
)
def test_scans_are_spread_over_the_shortest_interval(
    write_config: Callable[[str], Path], defaults: str, minutes: int
) -> None:
    tables = '[[stacks]]\nsource = "cdkd"\nname = "A"\nregion = "us-east-1"\n[[fleets]]\nname = "all"\n'
    config = load_config(write_config(f"[defaults]\n{defaults}\n{tables}"))
    assert compute_window_minutes(config.stacks[0]) == minutes
    assert compute_window_minutes(config.fleets[0]) == minutes


@pytest.mark.parametrize(
    ("count", "schedule", "is_staggered"),
    [(25, "rate(1 hour)", False), (26, "rate(1 hour)", True), (26, "cron(5 * * * ? *)", False)],
)
def test_many_hourly_stacks_start_at_different_minutes(
    write_config: Callable[[str], Path], count: int, schedule: str, is_staggered: bool
) -> None:
    tables = "".join(f'[[stacks]]\nname = "S{n}"\nregion = "us-east-1"\n' for n in range(count))
    config = load_config(write_config(f'[defaults]\nsource = "cdkd"\nschedule = "{schedule}"\n{tables}'))
    stacks = [stagger_schedule(stack, config.stacks) for stack in config.stacks]
    assert (len({stack.schedule for stack in stacks}) > 15) == is_staggered
    assert set(map(compute_scan_interval, stacks)) == {75}


def test_monitoring_without_metrics(write_config: Callable[[str], Path], tmp_path: Path) -> None:
    stacks = "".join(
        f'[[stacks]]\nsource = "cdkd"\nname = "{name}"\nregion = "{region}"\n'
        for name in ("A", "B", "C")
        for region in ("us-east-1", "eu-west-1")
    )
    settings = 'heartbeat_url = "https://switch.test/a"\n'
    settings += 'alert_subscriptions = ["a@example.com"]\nalarm_subscriptions = ["b@example.com"]'
    config = write_config(f"[defaults]\n{settings}\n{stacks}")
    assembly = synthesize(config, tmp_path / "out")
    alarms = assembly.find_resources("AWS::CloudWatch::Alarm")
    # Each of the six scanners has two alarms, and so has the digest function. The page function has one.
    assert Counter(alarm["MetricName"] for alarm in alarms.values()) == {
        "AlertsWithoutSubscriber": 1,
        "ApproximateNumberOfMessagesVisible": 1,
        "Errors": 8,
        "Invocations": 7,
        "NumberOfNotificationsFailed": 3,
    }
    functions = [f for key, f in assembly.find_resources("AWS::Lambda::Function").items() if "Scan" in key]
    assert {f["Environment"]["Variables"]["METRICS"] for f in functions} == {"none"}
    assert not assembly.find_resources("AWS::CloudWatch::Dashboard")
    assert all("CONTROL_BUCKET" in f["Environment"]["Variables"] for f in functions), "it has the reminders"
    assert {f["Environment"]["Variables"]["HEARTBEAT_URL"] for f in functions} == {"https://switch.test/a"}
    subscriptions = assembly.find_resources("AWS::SNS::Subscription").values()
    topics = {entry["Endpoint"]: entry["TopicArn"]["Ref"][:6] for entry in subscriptions}
    assert topics == {"a@example.com": "Alerts", "b@example.com": "Alarms"}


def test_dead_letter_alarm_exists_and_all_alarms_notify_their_own_topic(
    example: SynthesizedApp,
) -> None:
    alarms = example.find_resources("AWS::CloudWatch::Alarm")
    lost = find_by_prefix(alarms, "MonitoringEventsLost")
    assert lost["MetricName"] == "ApproximateNumberOfMessagesVisible"
    (topic,) = (name for name in example.find_resources("AWS::SNS::Topic") if name.startswith("Alarms"))
    for alarm in alarms.values():
        assert alarm["AlarmActions"] == [{"Ref": topic}]


def test_every_other_topic_has_an_alarm_for_failed_deliveries(example: SynthesizedApp) -> None:
    watched = {
        alarm["Dimensions"][0]["Value"]["Fn::GetAtt"][0]
        for alarm in example.find_resources("AWS::CloudWatch::Alarm").values()
        if alarm.get("MetricName") == "NumberOfNotificationsFailed"
    }
    assert watched == {name for name in example.find_resources("AWS::SNS::Topic") if "Alarms" not in name}


def test_dashboard_uses_search_expressions(example: SynthesizedApp) -> None:
    (dashboard,) = example.find_resources("AWS::CloudWatch::Dashboard").values()
    body = json.dumps(dashboard["DashboardBody"])
    for name in ("Drifted", "Deleted", "NotCompared", "ScanSeconds"):
        assert f'{{Driftwarden,account,region,stack}} MetricName=\\\\\\"{name}' in body
    assert not [stack for stack in STACKS if stack in body]


def test_dashboard_matches_function_names_by_prefix(example: SynthesizedApp) -> None:
    (dashboard,) = example.find_resources("AWS::CloudWatch::Dashboard").values()
    parts = dashboard["DashboardBody"]["Fn::Join"][1]
    assert parts[parts.index({"Ref": "AWS::StackName"}) - 1].endswith(" FunctionName=")


def test_key_conditions_have_the_same_suffix_in_all_partitions(example: SynthesizedApp) -> None:
    assert "AWS::URLSuffix" not in json.dumps(example.find_resources("AWS::IAM::Policy"))


def test_scanner_is_created_after_its_read_policies(example: SynthesizedApp) -> None:
    (key,) = (key for key in example.find_resources("AWS::Lambda::Function") if key.startswith("ScanBilling"))
    function = example.resources[key]
    role = {"Ref": function["Properties"]["Role"]["Fn::GetAtt"][0]}
    policies = example.find_resources("AWS::IAM::ManagedPolicy")
    attached = {
        name.partition("@")[0] for name, policy in policies.items() if role in policy.get("Roles", ())
    }
    assert attached
    assert attached <= set(function["DependsOn"])


def test_subscription_keeps_its_logical_id_when_the_list_changes() -> None:
    import aws_cdk as cdk

    from driftwarden_cdk.shared.topics import NotificationTopic

    def get_logical_id(subscribers: list[str]) -> str:
        stack = cdk.Stack()
        NotificationTopic(stack, "Alerts", key=cdk.aws_kms.Key(stack, "Key"), subscribers=subscribers)
        (resource,) = (item for item in stack.node.find_all() if getattr(item, "endpoint", None) == queue)
        return str(stack.resolve(stack.get_logical_id(cast("cdk.CfnElement", resource))))

    queue = "arn:aws:sqs:us-east-1:111122223333:alerts"
    first = get_logical_id(["ops@example.com", queue])
    assert first == get_logical_id([queue, queue])


def test_subscription_protocols(write_config: Callable[[str], Path], tmp_path: Path) -> None:
    config = write_config("""
        [defaults]
        alert_subscriptions = [
          "ops@example.com",
          "https://example.com/alerts",
          "arn:aws:sqs:us-east-1:111122223333:alerts",
        ]
        [[stacks]]
        source = "cdkd"
        name = "Shop"
        region = "us-east-1"
    """)
    assembly = synthesize(config, tmp_path / "out", target="local")
    subscriptions = assembly.find_resources("AWS::SNS::Subscription").values()
    for topic in ("Alerts", "Alarms"):
        protocols = [s["Protocol"] for s in subscriptions if s["TopicArn"]["Ref"].startswith(topic)]
        assert sorted(protocols) == ["email", "https", "sqs"]


def test_taggable_resources_are_tagged(write_config: Callable[[str], Path], tmp_path: Path) -> None:
    config = write_config(
        '[defaults]\ntags = { team = "platform" }\n'
        '[[stacks]]\nsource = "cdkd"\nname = "Shop"\nregion = "us-east-1"\nrevert = true\n'
    )
    assembly = synthesize(config, tmp_path / "out")
    expected_tags = [{"Key": "application", "Value": "driftwarden"}, {"Key": "team", "Value": "platform"}]
    untaggable = {
        "AWS::CloudWatch::Dashboard",
        "AWS::IAM::ManagedPolicy",
        "AWS::IAM::Policy",
        "AWS::Lambda::Alias",
        "AWS::Lambda::EventInvokeConfig",
        "AWS::Lambda::LayerVersion",
        "AWS::Lambda::Permission",
        "AWS::S3::BucketPolicy",
        "AWS::SNS::Subscription",
        "AWS::SNS::TopicPolicy",
        "AWS::SQS::QueuePolicy",
        "AWS::Scheduler::Schedule",
    }
    untagged = {
        resource["Type"]
        for resource in assembly.resources.values()
        if not all(tag in resource.get("Properties", {}).get("Tags", ()) for tag in expected_tags)
    }
    assert untagged - untaggable == set()


def test_the_deployment_is_protected_from_deletion(example: SynthesizedApp) -> None:
    manifest = json.loads(example.path.with_name("manifest.json").read_text())
    stacks = [a for a in manifest["artifacts"].values() if a["type"] == "aws:cloudformation:stack"]
    assert stacks
    assert all(stack["properties"]["terminationProtection"] is True for stack in stacks)


def test_service_trust_requires_source_account(example: SynthesizedApp) -> None:
    for role in example.find_resources("AWS::IAM::Role").values():
        for statement in role["AssumeRolePolicyDocument"]["Statement"]:
            if "Service" not in statement["Principal"]:
                # The revert role, which only the executor assumes.
                assert statement["Principal"]["AWS"]["Fn::GetAtt"][0].startswith("GateExecutorRole")
                continue
            ((check, condition),) = statement["Condition"].items()
            assert check.startswith("StringEquals")
            assert condition["aws:SourceAccount"] == {"Ref": "AWS::AccountId"}


def test_key_use_requires_via_service_or_snapshot_context(
    example: SynthesizedApp,
) -> None:
    purpose = {f"kms:EncryptionContext:{name}" for name in ("driftwarden", "account", "region", "stack")}
    for kind in ("AWS::IAM::Policy", "AWS::IAM::ManagedPolicy"):
        for policy in example.find_resources(kind).values():
            for statement in policy["PolicyDocument"]["Statement"]:
                if statement["Effect"] == "Allow" and "kms:Decrypt" in json.dumps(
                    statement.get("Action", "")
                ):
                    condition_keys = {key for keys in statement["Condition"].values() for key in keys}
                    # The gate decrypts the data keys of all stacks and plans.
                    gate = {"kms:EncryptionContext:driftwarden"}
                    assert "kms:ViaService" in condition_keys or condition_keys in (purpose, gate)


@pytest.fixture(scope="module")
def member_defaults(tmp_path_factory: pytest.TempPathFactory) -> SynthesizedApp:
    """One revertible stack in a member account, with default settings."""
    config = tmp_path_factory.mktemp("defaults") / "config.toml"
    role = "arn:aws:iam::444455556666:role"
    config.write_text(
        f'[[stacks]]\nsource = "cdkd"\nname = "Shop"\nregion = "us-east-1"\nrole_arn = "{role}/reader"\n'
        f'revert = true\nrevert_role_arn = "{role}/writer"\n'
    )
    return synthesize(config, config.with_name("out"))


def test_scanner_and_gate_use_the_state_bucket_of_the_member_account(member_defaults: SynthesizedApp) -> None:
    functions = member_defaults.find_resources("AWS::Lambda::Function")
    planner = find_by_prefix(functions, "GatePlan")["Environment"]["Variables"]
    table = json.loads(planner["REVERTIBLE_STACKS"])["444455556666/us-east-1/Shop"]
    scanner = member_defaults.get_settings("ScanShop")[""]
    assert scanner.state_bucket == table["stateBucket"] == "cdkd-state-444455556666"


def test_defaults_detect_a_dead_scanner_without_custom_metrics(member_defaults: SynthesizedApp) -> None:
    scanner = find_by_prefix(member_defaults.find_resources("AWS::Lambda::Function"), "ScanShop")
    assert scanner["Environment"]["Variables"]["METRICS"] == "none"
    alarms = {
        (alarm["Namespace"], alarm["MetricName"]): alarm
        for key, alarm in member_defaults.find_resources("AWS::CloudWatch::Alarm").items()
        if key.startswith("AlarmsShop")
    }
    assert set(alarms) == {("AWS/Lambda", "Errors"), ("AWS/Lambda", "Invocations")}
    assert alarms["AWS/Lambda", "Invocations"]["InsufficientDataActions"]


def test_description_shows_the_deployed_version(example: SynthesizedApp) -> None:
    assert example.templates["Driftwarden"]["Description"].endswith(f"version {__version__}")


def test_deploy_accepts_the_oldest_bootstrap_version_that_the_cdk_accepts(example: SynthesizedApp) -> None:
    artifacts = json.loads(example.path.with_name("manifest.json").read_text())["artifacts"]
    assert artifacts["Driftwarden"]["properties"]["requiresBootstrapStackVersion"] == MIN_VERSION
