"""The page function in the synthesized templates."""

import re
from datetime import UTC, datetime, timedelta
from typing import Any

import aws_cdk as cdk
import time_machine

from driftwarden_cdk.config.tables import ScheduledFleet
from driftwarden_cdk.scanner.pages import describe_filters
from scripts.synthesis import SynthesizedApp
from tests.support.infra.alarms import AlarmSimulator
from tests.support.tables import table

START = datetime(2026, 3, 2, tzinfo=UTC)


def find_own(example: SynthesizedApp, kind: str) -> Any:
    (resource,) = (item for name, item in example.find_resources(kind).items() if name.startswith("Pages"))
    return resource


def count_emails(example: SynthesizedApp, runs: str) -> int:
    """Evaluate the alarm while each run succeeds (`.`), fails (`X`) or does not start (`-`)."""
    schedule = find_own(example, "AWS::Scheduler::Schedule")
    function = {"FunctionName": schedule["Target"]["Arn"]["Fn::GetAtt"][0]}
    window = timedelta(minutes=schedule["FlexibleTimeWindow"]["MaximumWindowInMinutes"])
    with time_machine.travel(START, tick=False) as clock:
        alarms = AlarmSimulator(example)
        for number, run in enumerate(runs):
            clock.move_to(START + timedelta(minutes=5 * number) + number % 2 * window)
            if run != "-":
                alarms.put("Errors", function, run == "X")
        alarms.evaluate()
    return len(alarms.notifications)


@table(
    "settings, text",
    {
        "no filter": ({}, "the cdkd and CloudFormation stacks in all regions, in account OWN"),
        "patterns": (
            {"source": "cdkd", "include": ["prod-*", "Shop"], "regions": ["eu-*", "us-east-1"]},
            "the cdkd stacks named prod-* or Shop in eu-*, us-east-1, in account OWN",
        ),
        "organization": (
            {"source": "cloudformation", "organization_id": "o-abcdefghij"},
            "the CloudFormation stacks in all regions, in the accounts of o-abcdefghij",
        ),
        "unit and role": (
            {
                "source": "cloudformation",
                "organization_id": "o-abcdefghij",
                "units": ["ou-abcd-11111111"],
                "role_arns": ["arn:aws:iam::444455556666:role/driftwarden-reader"],
            },
            "the CloudFormation stacks in all regions, in the accounts of ou-abcd-11111111 and "
            "account 444455556666",
        ),
    },
)
def test_filters_of_a_fleet_are_described(settings: dict[str, Any], text: str) -> None:
    fleet = ScheduledFleet.model_validate({"name": "all", **settings})
    assert describe_filters(fleet).replace(cdk.Aws.ACCOUNT_ID, "OWN") == text


def test_runs_every_five_minutes_from_the_deploy_on(example: SynthesizedApp) -> None:
    schedule = find_own(example, "AWS::Scheduler::Schedule")
    assert schedule["ScheduleExpression"] == "rate(5 minutes)"
    assert "StartDate" not in schedule


def test_run_ends_before_the_next_one_starts(example: SynthesizedApp) -> None:
    window = find_own(example, "AWS::Scheduler::Schedule")["FlexibleTimeWindow"]["MaximumWindowInMinutes"]
    queued = find_own(example, "AWS::Lambda::EventInvokeConfig")["MaximumEventAgeInSeconds"]
    assert 60 * window + queued + find_own(example, "AWS::Lambda::Function")["Timeout"] <= 300


@table(
    "runs, emails",
    {
        "before the first run": ("-.....", 0),
        "one failure": ("...X......", 0),
        "one missed run": ("...-......", 0),
        "fails for 90 minutes": ("." * 30 + "X" * 18 + "......", 0),
        "fails for 150 minutes": ("." * 30 + "X" * 30 + "......", 1),
        "keeps failing": ("." * 30 + "X" * 300 + "......", 1),
        "schedule stops": ("." * 30 + "-" * 300 + "......", 1),
        "stops twice": (("." * 30 + "-" * 60) * 2, 2),
        "one failure each hour": (("." * 11 + "X") * 8, 0),
    },
)
def test_page_that_keeps_failing_or_stops_sends_one_alarm(
    example: SynthesizedApp, runs: str, emails: int
) -> None:
    assert count_emails(example, runs) == emails


def test_failed_run_is_neither_retried_nor_a_dead_letter(example: SynthesizedApp) -> None:
    config = find_own(example, "AWS::Lambda::EventInvokeConfig")
    assert (config["MaximumRetryAttempts"], config.get("DestinationConfig")) == (0, None)


def test_runs_do_not_count_for_the_alarms_of_the_digest(example: SynthesizedApp) -> None:
    function = find_own(example, "AWS::Scheduler::Schedule")["Target"]["Arn"]["Fn::GetAtt"][0]
    alarms = example.find_resources("AWS::CloudWatch::Alarm")
    assert [name[:11] for name, alarm in alarms.items() if function in str(alarm)] == ["PagesFailed"]


def test_role_cannot_publish_or_read_resources(example: SynthesizedApp) -> None:
    actions = [item["Action"] for item in example.get_allow_statements("PagesWriterRole")]
    assert set(re.findall(r"(\w+):", str(actions))) == {"kms", "logs", "s3", "xray"}
