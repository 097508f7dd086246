"""A release through CodeDeploy alerts once. A rule for the pipeline hides nobody else's code."""

import json
from copy import deepcopy
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest

from tests.support.cloudformation.assembly import get_verdicts
from tests.support.memory.cloudtrail_fleet import CloudTrailFleet
from tests.support.memory.commands import run
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.memory_fleet import MemoryFleet
from tests.support.memory.tool_estate import REGION, MemoryAccount, build_service, build_task_definition
from tests.support.scan.cloudtrail_records import Record, build_record, build_role_session
from tests.support.tables import table

ALIAS = f"arn:aws:lambda:{REGION}:{ACCOUNT}:function:api:live"
RULES = b"""ignore = [
  {type = "AWS::Lambda::Alias", path = "FunctionVersion", by = "CodeDeploy", reason = "releases"},
  {type = "AWS::Lambda::Alias", path = "RoutingConfig", by = "CodeDeploy", reason = "releases"},
  {type = "AWS::ECS::Service", path = "TaskDefinition", by = "Release", reason = "releases"},
]"""


class Shop:
    """A fleet with hourly runs, whose stack has an alias and a service that CodeDeploy releases."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setenv("CONTROL_BUCKET", "control")
        monkeypatch.setenv("SNAPSHOT_KEY_ARN", "key")
        monkeypatch.delenv("CHANGES_QUEUE")
        monkeypatch.setattr("driftwarden.cloudtrail.event_history.REQUEST_INTERVAL_SECONDS", 0)
        self.account = MemoryAccount(monkeypatch)
        kind, arn, service = build_service("web")
        group = {"DeploymentConfigName": "CodeDeployDefault.LambdaCanary10Percent5Minutes"}
        self.account.deploy(
            "Shop",
            Service=(kind, arn, service | {"DeploymentController": {"Type": "CODE_DEPLOY"}}),
            Alias=(
                "AWS::Lambda::Alias",
                ALIAS,
                {"FunctionName": "api", "Name": "live", "FunctionVersion": "1"},
            ),
            Group=("AWS::CodeDeploy::DeploymentGroup", "api", group),
        )
        # The account gives nested values to the reader as they are.
        self.account.get("Shop", "Service")["DeploymentController"] = {"type": "CODE_DEPLOY"}
        self.fleet = MemoryFleet(self.account, monkeypatch)
        self.fleet.fields = {"connections": {"hasGate": True}}
        self.run()

    def run(self) -> list[str]:
        """Wait for an hour, start a scheduled run, and return its alerts about drift."""
        alerts = self.fleet.run(1, is_scheduled=True)
        self.fleet.wait(3 / 60)
        return [alert["text"] for alert in alerts if "[drift]" in alert["subject"]]

    def set_status(self, status: str, *, alias: str) -> None:
        stack = self.account.api.stacks["Shop"]
        stack.set_status(status)
        stack.rows["Alias"]["ResourceStatus"] = alias

    def log(self, record: Record, role: str) -> None:
        identity = build_role_session(role, ACCOUNT)
        if role == "CodeDeploy":
            identity |= {"invokedBy": "codedeploy.amazonaws.com"}
        self.fleet.cloudtrail.log(record | {"userIdentity": identity}, timedelta())

    def update_alias(self, version: str, weights: dict[str, float], role: str = "CodeDeploy") -> None:
        live = [{"FunctionVersion": key, "FunctionWeight": weight} for key, weight in weights.items()]
        self.account.get("Shop", "Alias").update(
            FunctionVersion=version, RoutingConfig={"AdditionalVersionWeights": live}
        )
        request = {"functionName": "api", "name": "live", "functionVersion": version}
        routing = {"routingConfig": {"additionalVersionWeights": weights}}
        self.log(build_record("lambda", "UpdateAlias20150331", request | routing), role)

    def release_function(self, version: int) -> list[str]:
        """Release a version with a canary that one run sees, and return the alerts."""
        self.update_alias(str(version - 1), {str(version): 0.1})
        alerts = self.run()
        self.update_alias(str(version), {})
        return alerts + self.run()

    def release_service(self, number: int, role: str = "Release") -> list[str]:
        """Release a revision that takes over only after the next run, and return the alerts."""
        arn = build_task_definition("web", number)
        registered = {"taskDefinition": {"taskDefinitionArn": arn}}
        self.log(build_record("ecs", "RegisterTaskDefinition", {"family": "web"}, registered), role)
        service = {"cluster": "shop", "service": "web"}
        task_set = {"taskSet": {"id": f"ecs-svc/{number}", "taskDefinition": arn}}
        self.log(
            build_record("ecs", "CreateTaskSet", service | {"taskDefinition": arn}, task_set), "CodeDeploy"
        )
        alerts = self.run() + self.run()

        self.account.get("Shop", "Service")["TaskDefinition"] = arn
        request = service | {"primaryTaskSet": f"ecs-svc/{number}"}
        self.log(build_record("ecs", "UpdateServicePrimaryTaskSet", request, task_set), "CodeDeploy")
        return alerts + self.run()


@pytest.fixture
def shop(monkeypatch: pytest.MonkeyPatch) -> Shop:
    return Shop(monkeypatch)


def test_releases_of_an_alias_alert_once_for_each_property(shop: Shop) -> None:
    canary, release = shop.release_function(2)
    assert "RoutingConfig" in canary
    assert 'FunctionVersion: "1" -> "2"' in release
    assert shop.release_function(3) == []


def test_canary_of_a_stack_update_and_its_rollback_do_not_alert(shop: Shop) -> None:
    shop.set_status("UPDATE_IN_PROGRESS", alias="UPDATE_IN_PROGRESS")
    shop.update_alias("1", {"2": 0.1})
    assert shop.run() == []
    shop.set_status("UPDATE_ROLLBACK_IN_PROGRESS", alias="UPDATE_FAILED")
    assert shop.run() == []
    shop.update_alias("1", {})
    shop.set_status("UPDATE_ROLLBACK_COMPLETE", alias="UPDATE_COMPLETE")
    assert shop.run() + shop.run() == []


def test_long_traffic_shift_alerts_as_incomplete_only_if_it_is_stuck(shop: Shop) -> None:
    shop.set_status("UPDATE_IN_PROGRESS", alias="UPDATE_IN_PROGRESS")
    counts = [len(shop.fleet.run(hours, is_scheduled=True)) for hours in (1, 1.5, 5)]
    assert counts == [0, 0, 1]


def test_release_of_a_service_names_who_registered_it_and_offers_no_revert(shop: Shop) -> None:
    (alert,) = shop.release_service(2)
    assert "--by Release" in alert
    assert "A revert cannot restore this. Release the correct revision" in alert
    assert "revert request" not in alert


def test_rules_hide_the_releases_but_not_an_intruder(shop: Shop) -> None:
    shop.account.objects["ignore.toml"] = RULES
    assert shop.release_function(2) + shop.release_service(2) == []

    shop.update_alias("3", {}, "Intruder")
    (alias_alert,) = shop.run()
    (service_alert,) = shop.release_service(3, "Intruder")
    assert "role Intruder" in alias_alert
    assert "role Intruder" in service_alert


class FamilyService:
    """A fleet with change events. Its service names only a family, as in the CDK, and CloudTrail is late."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setenv("CONTROL_BUCKET", "control")
        self.account = MemoryAccount(monkeypatch)
        self.fleet = CloudTrailFleet(self.account, monkeypatch, has_events=True)
        self.deploy(1, running=1)
        self.run()

    def deploy(self, number: int, *, running: int) -> None:
        """Let the stack register a revision, which does not change what the service runs."""
        kind, arn, service = build_service("web")
        declared = service | {"TaskDefinition": "web", "DeploymentController": {"Type": "CODE_DEPLOY"}}
        task = ("AWS::ECS::TaskDefinition", build_task_definition("web", number), {"Family": "web"})
        self.account.deploy("Shop", Service=(kind, arn, declared), Task=task)
        self.account.get("Shop", "Service").update(
            DeploymentController={"type": "CODE_DEPLOY"}, TaskDefinition=build_task_definition("web", running)
        )

    def run(self) -> list[str]:
        """Return the alerts of the next two hours that are about the service's revision."""
        alerts = [alert for _ in range(2) for alert in self.fleet.run(1, is_scheduled=True)]
        return [alert["text"] for alert in alerts if "another image" in alert["subject"]]

    def release(self, number: int, registered_by: str = "") -> list[str]:
        """Shift all traffic to a revision before event history shows any step, and return the alerts."""
        arn = build_task_definition("web", number)
        if registered_by:
            registered = {"taskDefinition": {"taskDefinitionArn": arn}}
            record = build_record("ecs", "RegisterTaskDefinition", {"family": "web"}, registered)
            self.fleet.log_write(record | {"userIdentity": build_role_session(registered_by, ACCOUNT)})
        self.account.get("Shop", "Service")["TaskDefinition"] = arn
        request = {"cluster": "shop", "service": "web", "primaryTaskSet": f"ecs-svc/{number}"}
        record = build_record(
            "ecs", "UpdateServicePrimaryTaskSet", request, {"taskSet": {"taskDefinition": arn}}
        )
        identity = build_role_session("CodeDeploy", ACCOUNT) | {"invokedBy": "codedeploy.amazonaws.com"}
        self.fleet.log_write(record | {"userIdentity": identity})
        self.fleet.wait_until(datetime.now(UTC) + timedelta(minutes=10))
        return self.run()


def test_change_event_of_codedeploy_does_not_defeat_the_rule(monkeypatch: pytest.MonkeyPatch) -> None:
    service = FamilyService(monkeypatch)
    service.account.objects["ignore.toml"] = RULES
    service.run()
    assert service.release(2, "Release") + service.release(3, "Release") == []

    (alert,) = service.release(4, "Intruder")
    assert "role Intruder" in alert
    assert "role CodeDeploy" not in alert


def test_finding_stays_open_until_the_stacks_new_revision_is_released(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    service = FamilyService(monkeypatch)
    assert service.release(2, "Intruder")

    service.deploy(3, running=2)
    assert service.run() == []
    assert "another image" in run("status", "Shop").output

    service.release(3)
    assert "another image" not in run("status", "Shop").output


def test_return_to_the_stacks_revision_is_not_blamed_on_its_registration(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    service = FamilyService(monkeypatch)
    service.release(2, "Release")
    (alert,) = service.release(1, "CloudFormationExecution")
    assert "undone: by role CodeDeploy." in alert


@table(
    "properties, verdict",
    {
        "another property": ({"DesiredCount": 3}, "stays"),
        "another revision": ({"TaskDefinition": build_task_definition("web", 3)}, "stays"),
        "the ECS controller": ({"DeploymentController": {"Type": "ECS"}}, "mayBeOverwritten"),
    },
)
def test_predeploy_knows_that_only_the_controller_changes_the_revision(
    shop: Shop, tmp_path: Path, properties: dict[str, Any], verdict: str
) -> None:
    shop.release_service(2)
    template = deepcopy(shop.account.api.stacks["Shop"].template)
    template["Resources"]["Service"]["Properties"] |= properties
    file = tmp_path / "new.json"
    file.write_text(json.dumps(template))
    arguments = "predeploy", str(file), "Shop", "--source", "cloudformation", "--stack-region", REGION

    assert get_verdicts(run(*arguments, "--json")) == {"Service:TaskDefinition": verdict}
    if verdict == "stays":
        result = run(*arguments)
        assert (result.status, "driftwarden keep" in result.output) == (0, False)
