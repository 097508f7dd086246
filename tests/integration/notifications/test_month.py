"""Thirty days of an ordinary estate and of a product team's account, through the real handlers."""

import json
from collections.abc import Container, Iterable
from datetime import UTC, datetime

import pytest

from tests.support.memory import team_account as team
from tests.support.memory.memory_fleet import Alert, MemoryFleet
from tests.support.memory.tool_estate import ToolEstate, build_policy, build_task_definition, get_service_arn
from tests.support.notifications.digests import run_digest

MAX_LINES = 51
"""Five entries of eight lines, and eleven for the introduction and the commands."""
MAX_TEAM_MESSAGES = 20
SAMPLE_HOURS = {
    *team.HOURS[::24],
    *(
        team.FIRST_TAGGING,
        team.HOTFIX,
        team.HOTFIX_END,
        team.READ_DENIED,
        team.THROTTLED,
        team.REGION_ENABLED,
    ),
}
"""The runs of the team's month that CI makes: a daily run, and a run after each event."""


@pytest.mark.parametrize(
    "days",
    [
        # Between these days, every value that the routine operations set changes, also to and from zero.
        pytest.param((0, 11, 20), id="sample"),
        pytest.param(range(30), id="month", marks=pytest.mark.release),
    ],
)
def test_days_without_drift_are_quiet_and_harmful_edits_still_alert(
    monkeypatch: pytest.MonkeyPatch, days: Iterable[int]
) -> None:
    estate = ToolEstate(monkeypatch)
    fleet = MemoryFleet(estate, monkeypatch)
    messages = fleet.run()
    assert estate.response["totals"]["stacks"] == 40
    assert "Incomplete" not in messages[0]["text"], "a snapshot watches the code whose download is denied"
    for day in days:
        estate.run_routine_operations(day)
        messages += [*fleet.run(12, is_scheduled=True), *fleet.run(12, is_scheduled=True)]
    assert [message["grouping"] for message in messages] == ["inventory"]
    assert not any(digest["updates"] for digest in run_digest(estate))
    fleet.receive_alerts()

    ssh = {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "CidrIp": "0.0.0.0/0"}
    estate.get("Network", "Group")["SecurityGroupIngress"].append(ssh)
    estate.get("Orders", "Queue")["Policy"] = json.dumps(build_policy(Principal="*", Action="sqs:*"))
    estate.get("CDKToolkit", "Role")["ManagedPolicyArns"] = ["arn:aws:iam::aws:policy/AdministratorAccess"]
    estate.resources[get_service_arn("till")]["TaskDefinition"] = build_task_definition("miner", 1)
    (subscription,) = estate.get("Payments", "Logs")["SubscriptionFilters"]
    subscription["destinationArn"] = subscription["destinationArn"].replace("444455556666", "999988887777")
    fleet.record_writes(
        ec2="AuthorizeSecurityGroupIngress",
        sqs="SetQueueAttributes",
        iam="AttachRolePolicy",
        ecs="UpdateService",
        logs="PutSubscriptionFilter",
    )
    alerts = fleet.run(is_scheduled=True)
    assert {alert["stack"].partition("-")[0] for alert in alerts} == {
        "Network",
        "Orders",
        "CDKToolkit",
        "ECS",
        "Payments",
    }

    for stack in ("Billing", "Catalog", "Reports", "Shipping", "Web"):
        estate.get(stack, "Queue")["VisibilityTimeout"] = len(stack)
    fleet.record_writes(sqs="SetQueueAttributes")
    messages += [*fleet.run(is_scheduled=True), *fleet.run(24, is_scheduled=True)]
    assert [message["grouping"] for message in messages[1:]] == ["cause"]
    for message in messages:
        assert len(message["text"].splitlines()) <= MAX_LINES


def run_team_month(
    account: team.TeamAccount, fleet: MemoryFleet, run_hours: Container[int]
) -> dict[int, list[Alert]]:
    """Return the alerts of each run, by hour. The changes of an hour happen 30 minutes before its run."""
    fleet.table["regions"] = ["*"]
    # The time of day decides which run has a stack's daily scan.
    fleet.wait(24 - datetime.now(UTC).timestamp() / 3600 % 24)
    alerts = {}
    for hour in team.HOURS:
        fleet.record_writes(**account.advance(hour, fleet.log_write))
        if hour in run_hours:
            alerts[hour] = fleet.run(0.5, is_scheduled=True)
        else:
            fleet.wait(0.5)
        fleet.wait(0.5)
    return alerts


@pytest.mark.parametrize(
    "run_hours",
    [
        pytest.param(SAMPLE_HOURS, id="sample"),
        pytest.param(team.HOURS, id="hourly", marks=pytest.mark.release),
    ],
)
def test_month_with_previews_and_a_tagging_job_sends_little_but_news(
    monkeypatch: pytest.MonkeyPatch, run_hours: Container[int]
) -> None:
    account = team.TeamAccount(monkeypatch)
    alerts = run_team_month(account, MemoryFleet(account, monkeypatch), run_hours)
    subjects = [
        f"Day {hour // 24 + 1:2}, {hour % 24:02}:30 {alert['subject']}"
        for hour, sent in alerts.items()
        for alert in sent
    ]
    print(*subjects, f"{len(subjects)} messages", sep="\n")

    def get_news(hour: int, *kinds: str) -> str:
        news = (alert for alert in alerts[hour] if not alert.get("repeat"))
        return "\n".join(alert["text"] for alert in news if not kinds or alert["kind"] in kinds)

    assert team.TAG in get_news(team.FIRST_TAGGING, "drift")
    assert team.HOTFIX_POLICY in get_news(team.HOTFIX, "drift")
    assert "MemorySize" in get_news(team.HOTFIX, "drift")
    assert get_news(team.HOTFIX_END, "ended", "resolved") == "", "the digest has the end"
    assert account.first_denial in range(team.READ_DENIED, team.READ_DENIED + 25)
    assert "Network" in get_news(account.first_denial or 0)
    assert team.NEW_REGION in get_news(team.REGION_ENABLED)
    assert len(subjects) <= MAX_TEAM_MESSAGES
