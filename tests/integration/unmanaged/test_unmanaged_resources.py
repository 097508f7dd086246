"""A fleet reports the resources that belong to no stack, and alerts only on the critical ones."""

import json
import threading
from collections import Counter
from collections.abc import Callable
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from botocore.client import BaseClient
from botocore.exceptions import ConnectTimeoutError

from driftwarden.core.errors import PublishError
from driftwarden.storage.keys import build_history_key, build_watchlist_key
from tests.support.cli.runner import invoke_cli_without_capsys
from tests.support.cloudformation.fake import FakeCloudFormation
from tests.support.memory.commands import run, run_status
from tests.support.memory.fixtures import memory_environment  # noqa: F401
from tests.support.memory.memory_aws import ACCOUNT
from tests.support.memory.tool_estate import build_log_group, build_policy, build_queue, build_security_group
from tests.support.memory.unmanaged import CLOUDFORMATION, MALLORY, PLACEHOLDER, TERRAFORM, CreationFleet
from tests.support.notifications.digests import run_digest, write_status_page

SECRET = "planted-secret-7f3a"


@pytest.fixture
def fleet(monkeypatch: pytest.MonkeyPatch) -> CreationFleet:
    return CreationFleet(monkeypatch)


def create_admin_user(fleet: CreationFleet) -> None:
    fleet.create_admin_user("cdk-backup")


def create_backdoor_role(fleet: CreationFleet) -> None:
    trust = build_policy(Principal={"AWS": "arn:aws:iam::999988887777:root"}, Action="sts:AssumeRole")
    fleet.create_role("support", trust=trust)
    fleet.attach_admin("Role", "support")


def create_trust_anchor(fleet: CreationFleet) -> None:
    anchor = "0b6f3c1e-7d52-4a98-b1c4-5e2f8a9d6c30"
    fleet.account.add(("AWS::RolesAnywhere::TrustAnchor", anchor, {"Name": "office", "Enabled": True}))
    response = {"trustAnchor": {"trustAnchorId": anchor}}
    fleet.log(MALLORY, "rolesanywhere:CreateTrustAnchor", {"name": "office", "enabled": True}, response)
    fleet.log(MALLORY, "rolesanywhere:CreateProfile", {"name": "office"})


def rename_user(fleet: CreationFleet, old: str, new: str) -> None:
    fleet.account.add(("AWS::IAM::User", new, fleet.account.resources.pop(old)))
    fleet.log(MALLORY, "iam:UpdateUser", {"userName": old, "newUserName": new})


def test_user_who_is_renamed_before_every_run_is_reported(fleet: CreationFleet) -> None:
    fleet.create_admin_user("backup0")
    for number in range(1, 5):
        rename_user(fleet, f"backup{number - 1}", f"backup{number}")
        fleet.run_hours(1)
        assert number == 1 or list(fleet.levels) == [f"User-backup{number}"]

    del fleet.account.resources["backup4"]
    fleet.log(MALLORY, "iam:DeleteUser", {"userName": "backup4"})
    fleet.run_hours(2)
    assert json.loads(fleet.account.objects[build_watchlist_key(PLACEHOLDER)])["resources"] == []


def test_user_who_is_renamed_during_a_scan_stays_watched(
    fleet: CreationFleet, monkeypatch: pytest.MonkeyPatch
) -> None:
    fleet.create_admin_user("backup0")
    read = fleet.account._read

    def rename_after_listing(operation: str, request: dict[str, Any]) -> dict[str, Any]:
        response = read(operation, request)
        if operation == "ListUsers" and "backup0" in fleet.account.resources:
            fleet.account.add(("AWS::IAM::User", "backup1", fleet.account.resources.pop("backup0")))
        return response

    monkeypatch.setattr(fleet.account, "_read", rename_after_listing)
    fleet.run_hours(2)
    fleet.run(25, is_scheduled=True)
    assert list(fleet.levels) == ["User-backup1"]


@pytest.mark.parametrize("minutes_before_run", [16, 29])
def test_administrator_is_reported_if_cloudtrail_is_half_an_hour_late(
    fleet: CreationFleet, monkeypatch: pytest.MonkeyPatch, minutes_before_run: int
) -> None:
    monkeypatch.setattr("tests.support.memory.cloudtrail_fleet.HISTORY_DELAY", timedelta(minutes=30))
    fleet.wait(0.5)
    fleet.create_admin_user("late")
    fleet.run(minutes_before_run / 60, is_scheduled=True)
    (alert,) = fleet.run_hours(3)
    assert alert["subject"].startswith("CRITICAL")


@pytest.mark.parametrize("attack", [create_admin_user, create_backdoor_role, create_trust_anchor])
def test_attack_alerts_once_with_its_author_and_does_not_page(
    fleet: CreationFleet, attack: Callable[[CreationFleet], None]
) -> None:
    totals = fleet.account.response["totals"]
    attack(fleet)
    assert fleet.run_hours(1) == []
    (alert,) = fleet.run_hours(1)
    assert (alert["topic"], alert["severity"]) == ("alerts", "critical")
    assert {item["status"]["who"]["person"] for item in alert["findings"]} == {"mallory"}
    assert alert["text"].lower().count("by mallory") == 1
    assert "possibly" not in alert["text"].lower()
    assert "driftwarden revert" not in alert["text"]
    assert fleet.account.response["totals"]["byLevel"] == totals["byLevel"]
    assert fleet.run_hours() + fleet.run(hours=24) == []


def test_status_page_has_the_first_finding_before_the_run_ends(fleet: CreationFleet) -> None:
    summary = fleet.account.objects["fleets/all/latest.json"]
    create_admin_user(fleet)
    fleet.run_hours(2)
    fleet.account.objects["fleets/all/latest.json"] = summary
    assert "cdk-backup" in write_status_page(fleet.account)


def test_critical_resource_also_goes_to_chat(fleet: CreationFleet) -> None:
    fleet.fields["connections"]["chatTopicArn"] = f"arn:aws:sns:us-east-1:{ACCOUNT}:chat"
    fleet.create_admin_user("backup")
    assert sorted(alert["topic"] for alert in fleet.run_hours(3)) == ["alerts", "chat"]


@pytest.mark.sampled(1)
@pytest.mark.parametrize("is_scheduled", [True, False])
def test_harmless_resource_is_one_low_finding_without_an_alert(
    fleet: CreationFleet, is_scheduled: bool
) -> None:
    fleet.create_role("worker", TERRAFORM)
    for _ in range(4):
        fleet.create_queue("jobs")  # An application does that at every start.
        assert fleet.run(is_scheduled=is_scheduled) == []
    assert fleet.levels == {"Queue-jobs": "low", "Role-worker": "low"}
    assert [finding.revisions.number for finding in fleet.history.findings] == [1, 1]
    status = run_status()
    assert "Queue-jobs" in status
    assert (
        "\n2 open findings in unmanaged resources, which no stack declares.\nThe Driftwarden deployment's"
        in status
    )
    assert "2 open findings in unmanaged resources, which no stack declares." in run_status("no_stack")
    assert "Queue-jobs" in invoke_cli_without_capsys("explain", "jobs").out
    assert "2 open findings in unmanaged resources" in run_status("--format", "html")
    assert run("drift", "--all", "--source", "cloudformation").status == 0


@pytest.mark.parametrize("name", ["no_stack", "123456789012/no_stack"])
def test_placeholder_stack_can_be_named_while_nothing_is_listed(fleet: CreationFleet, name: str) -> None:
    assert run_status(name).startswith("No open finding is about an unmanaged resource")
    assert run("history", name).status == 0


def test_every_scan_repeats_no_harmless_resource(fleet: CreationFleet) -> None:
    fleet.account.objects["ignore.toml"] = b"[alerts]\nevery_scan = true\n"
    fleet.run_hours(1)
    fleet.create_queue("jobs")
    assert (fleet.run_hours(4), fleet.levels) == ([], {"Queue-jobs": "low"})


def test_digest_has_one_line_for_each_author(fleet: CreationFleet) -> None:
    fleet.create_role("worker", TERRAFORM)
    fleet.create_queue("jobs", TERRAFORM)
    fleet.create_queue("test")
    fleet.run_hours()
    (digest,) = run_digest(fleet.account)
    lines = [(line["author"], line["findingCount"]) for line in digest["digest"] if "set" in line["counts"]]
    assert lines == [("mallory", 1), ("role Terraform", 2)]
    assert "created outside any stack; by role Terraform" in digest["text"]


def test_later_critical_edit_alerts_with_its_own_author(fleet: CreationFleet) -> None:
    fleet.create_role("worker", TERRAFORM)
    fleet.run_hours(3)
    fleet.attach_admin("Role", "worker")
    (alert,) = fleet.run_hours(1)
    assert "mallory" in alert["text"]
    assert "Terraform" not in alert["text"]
    del fleet.account.resources["worker"]["ManagedPolicyArns"]
    fleet.run()
    assert fleet.levels == {"Role-worker": "low"}


@pytest.mark.sampled(1)
@pytest.mark.parametrize("end", ["deleted", "imported into stack Jobs"])
def test_finding_ends_and_the_placeholder_leaves_the_fleet(fleet: CreationFleet, end: str) -> None:
    role = fleet.create_admin_role("worker")
    fleet.run_hours(3)
    if end == "deleted":
        del fleet.account.resources["worker"]
        fleet.log(MALLORY, "iam:DeleteRole", {"roleName": "worker"})
    else:
        fleet.account.deploy("Jobs", Role=role)
    (alert,) = fleet.run_hours(1)
    assert f"The resource was {end}" in alert["text"]
    assert (fleet.run_hours(), fleet.levels) == ([], {})
    assert b"no_stack" not in fleet.account.objects["fleets/all/inventory.json"]
    fleet.run(hours=72)
    assert "no_stack" not in run_status("--verbose")


def test_acceptance_ends_the_finding_until_the_resource_is_created_again(fleet: CreationFleet) -> None:
    fleet.create_admin_role("backup")
    fleet.create_queue("jobs")
    fleet.run_hours()
    for name in fleet.levels:
        result = run("accept", fleet.get_id(name), "--reason", "intended", "--yes")
        assert result.status == 0, result.err
    assert {alert["topic"] for alert in fleet.run()} == {"alerts"}
    assert fleet.levels == {}
    fleet.create_admin_role("backup")
    (alert,) = fleet.run_hours()
    assert (alert["severity"], fleet.levels) == ("critical", {"Role-backup": "critical"})


def test_one_rule_quiets_a_role_below_critical(fleet: CreationFleet) -> None:
    fleet.create_queue("jobs", TERRAFORM)
    fleet.run_hours()
    result = run("ignore", fleet.get_id("Queue-jobs"), "--by", "Terraform", "--reason", "Terraform", "--yes")
    assert result.status == 0, result.err
    fleet.create_role("worker", TERRAFORM)
    fleet.create_admin_role("admin", TERRAFORM)
    fleet.create_queue("other")
    fleet.run_hours()
    assert fleet.levels == {"Role-admin": "critical", "Queue-other": "low"}


@pytest.mark.parametrize(("options", "is_limited"), [((), True), (("--stack", "no_stack"), False)])
def test_rule_for_a_role_covers_one_account_and_region_unless_the_stack_is_named(
    fleet: CreationFleet, options: tuple[str, ...], *, is_limited: bool
) -> None:
    fleet.create_queue("jobs", TERRAFORM)
    fleet.run_hours()
    finding = fleet.get_id("Queue-jobs")
    result = run("ignore", finding, "--by", "Terraform", "--reason", "Terraform", "--yes", *options)
    assert result.status == 0, result.err
    rules = run("rules", "show").out
    assert "by = 'Terraform'" in rules
    assert ("account = " in rules, "region = " in rules) == (is_limited, is_limited)


def test_explain_shows_it_and_revert_and_keep_refuse_it(fleet: CreationFleet) -> None:
    fleet.create_admin_user("backup")
    fleet.run_hours()
    finding = fleet.get_id("User-backup")
    explained = run("explain", finding)
    assert explained.status == 0
    assert all(text in explained.out for text in ("mallory", "AdministratorAccess", f"accept {finding}"))
    for command in (
        ("drift", "--revert", "--only", finding),
        ("drift", "no_stack", "--revert"),
        ("keep", finding),
        ("keep", "no_stack", "--only", finding),
    ):
        result = run(*command, "--source", "cloudformation")
        assert result.status != 0
        assert "Accept the finding, or import the resource" in " ".join(result.err.split())


def test_resource_that_is_gone_or_in_any_stack_is_dropped(
    fleet: CreationFleet, monkeypatch: pytest.MonkeyPatch
) -> None:
    elsewhere = FakeCloudFormation(monkeypatch, "eu-west-1", is_regional=True)
    fleet.create_queue("namesake")
    elsewhere.deploy("Far", {"Role": fleet.create_admin_role("far"), "Queue": build_queue("namesake")})
    fleet.deploy_with_cdkd("Unwatched", Role=fleet.create_admin_role("cdkd"))
    fleet.create_queue("orders")
    fleet.create_admin_role("brief")
    fleet.create_role("orders", CLOUDFORMATION)  # Cloud Control's calls look like this.
    fleet.run_hours(1)
    del fleet.account.resources["brief"]
    assert fleet.run_hours(1) == []
    assert fleet.levels.keys() == {"Queue-namesake", "Role-orders"}


def test_security_group_that_a_stack_knows_by_name_is_dropped(fleet: CreationFleet) -> None:
    resource_type, _, properties = build_security_group("")
    for name in ("web", "other"):
        fleet.account.add((resource_type, f"sg-{name}", properties | {"GroupName": name}))
        fleet.log(CLOUDFORMATION, "ec2:CreateSecurityGroup", {"groupName": name}, {"groupId": f"sg-{name}"})
    groups = {name.title(): (resource_type, name, properties) for name in ("deleted", "web")}
    fleet.account.api.deploy("Web", groups)
    fleet.account.fault = "DescribeSecurityGroups"
    fleet.run_hours()
    assert fleet.levels == {}
    fleet.account.fault = ""
    fleet.run_hours(1)
    assert fleet.levels == {"SecurityGroup-sg-other": "low"}


def test_only_a_deploy_that_started_earlier_delays_the_alert(fleet: CreationFleet) -> None:
    fleet.create_admin_user("backup")
    fleet.wait(0.2)
    fleet.account.deploy("Shop", Orders=build_queue("orders")).set_status("UPDATE_IN_PROGRESS")
    role = fleet.create_admin_role("slow", CLOUDFORMATION)
    fleet.run_hours()
    assert fleet.levels.keys() == {"User-backup"}
    fleet.account.deploy("Shop", Orders=build_queue("orders"), Role=role)
    assert (fleet.run_hours(), set(fleet.levels)) == ([], {"User-backup"})


@pytest.mark.parametrize(("has_time", "listed"), [(True, {"User-backup"}), (False, set())])
def test_cdkd_deploy_that_started_later_delays_no_alert(
    fleet: CreationFleet, has_time: bool, listed: set[str]
) -> None:
    fleet.create_admin_user("backup")
    fleet.wait(0.2)
    now = datetime.now(UTC).timestamp() * 1000
    lock = {"operation": "deploy", "expiresAt": now + 86_400_000}
    if has_time:
        lock["timestamp"] = now
    fleet.account.objects["cdkd/Jobs/us-east-1/lock.json"] = json.dumps(lock).encode()
    fleet.create_admin_role("deploying")
    fleet.run_hours()
    assert fleet.levels.keys() == listed


def test_failure_is_retried_and_named_after_a_day(fleet: CreationFleet) -> None:
    fleet.create_admin_user("backup")
    fleet.account.fault = "LookupEvents"
    assert fleet.run_hours(3) == []
    fleet.wait(21)
    (notice,) = fleet.run_hours(3)
    assert "may be unreported" in " ".join(notice["text"].split())
    assert "unreported" in run_status()
    fleet.account.fault = ""
    (alert,) = fleet.run_hours()
    assert "mallory" in alert["text"]
    assert "unreported" not in run_status()


def test_gap_is_not_announced_again_after_lost_watch(fleet: CreationFleet) -> None:
    fleet.account.fault = "LookupEvents"
    fleet.wait(24)
    alerts = fleet.run_hours(1)
    fleet.account.api.errors["ListStacks"] = "AccessDenied"
    alerts += fleet.run_hours(1)
    fleet.account.api.errors.clear()
    alerts += fleet.run_hours(1)
    assert [alert["kind"] for alert in alerts].count("notice") == 1


def test_creation_while_the_stacks_cannot_be_listed_is_found_later(fleet: CreationFleet) -> None:
    fleet.account.api.errors["ListStacks"] = "AccessDenied"
    fleet.create_admin_user("backup")
    fleet.run_hours(3)
    fleet.account.api.errors.clear()
    fleet.run_hours()
    assert fleet.levels == {"User-backup": "critical"}


def test_regions_that_are_down_are_awaited_together_and_may_have_the_owner(
    fleet: CreationFleet, monkeypatch: pytest.MonkeyPatch
) -> None:
    down = ["eu-west-1", "eu-west-2"]
    monkeypatch.setattr("driftwarden.unmanaged.ownership.list_enabled_regions", lambda _: down)
    both_waiting = threading.Barrier(len(down), timeout=60)
    send = BaseClient._make_api_call
    connect_timeouts = []

    def call(client: Any, operation: str, request: dict[str, Any]) -> Any:
        if client.meta.region_name not in down:
            return send(client, operation, request)
        both_waiting.wait()
        connect_timeouts.append(client.meta.config.connect_timeout)
        raise ConnectTimeoutError(endpoint_url="url")

    fleet.create_admin_user("backup")
    with monkeypatch.context() as patch:
        patch.setattr(BaseClient, "_make_api_call", call)
        fleet.run_hours()
    assert (connect_timeouts, fleet.levels) == ([2, 2, 5, 5], {})
    fleet.run_hours()
    assert fleet.levels == {"User-backup": "critical"}


def test_failed_read_ends_nothing_and_is_retried(fleet: CreationFleet) -> None:
    fleet.create_admin_role("backup")
    fleet.account.fault = "GetRole"
    assert fleet.run_hours() == []
    fleet.account.fault = ""
    assert len(fleet.run_hours(1)) == 1
    fleet.account.fault = "GetRole"
    assert fleet.run() == []
    assert fleet.levels["Role-backup"] == "critical"
    (gap,) = fleet.run(hours=24)
    assert "GetRole" in gap["text"]


def test_role_whose_record_is_too_large_to_name_it_is_announced_once(fleet: CreationFleet) -> None:
    omitted = {"omitted": "true", "reason": "requestParameters too large"}
    for _ in range(2):
        fleet.log(MALLORY, "iam:CreateRole", omitted | {"description": SECRET}, omitted)
    (notice,) = fleet.run_hours(5)
    text = " ".join(notice["text"].split())
    assert "2 new IAM resources" in text
    assert "AWS::IAM::Role that mallory created" in text
    assert SECRET not in str([notice, fleet.account.objects])


@pytest.mark.release
def test_corrupt_watchlist_is_announced_and_keeps_the_findings(fleet: CreationFleet) -> None:
    fleet.create_admin_user("backup")
    fleet.run_hours()
    fleet.account.objects[build_watchlist_key(PLACEHOLDER)] = b"{"
    (alert,) = fleet.run_hours(3)
    assert "corrupt" in alert["text"]
    assert fleet.levels == {"User-backup": "critical"}


def test_flood_hides_no_critical_resource(fleet: CreationFleet, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("driftwarden.unmanaged.rating.MAX_HARMLESS", 3)
    monkeypatch.setattr("driftwarden.unmanaged.intake.MAX_ADMITTED", 4)
    for number in range(10):
        fleet.create_queue(f"flood-{number}")
        fleet.wait(0.001)
    _, url, _ = fleet.create_queue("public")
    fleet.account.resources[url]["Policy"] = json.dumps(build_policy(Principal="*", Action="sqs:*"))
    fleet.create_admin_user("backup")
    fleet.run_hours()
    assert fleet.levels["User-backup"] == "critical"
    fleet.run_hours(3)
    assert Counter(fleet.levels.values()) == {"critical": 2, "low": 3}
    assert "7 more resources" in run_status()


@pytest.mark.parametrize("is_deleted", [True, False])
def test_resource_that_a_stack_leaves_behind_joins(fleet: CreationFleet, is_deleted: bool) -> None:
    stack = fleet.account.deploy(
        "Shop", Orders=build_queue("orders"), Jobs=build_queue("jobs"), Logs=build_log_group("shop")
    )
    for name in ("Jobs", "Logs"):
        stack.template["Resources"][name]["DeletionPolicy"] = "Retain"
    fleet.run_hours(1)
    if is_deleted:
        stack.set_status("DELETE_COMPLETE")
        (alert,) = fleet.run_hours(1)
        assert f"Its deletion retained Jobs ({build_queue('jobs')[1]}), Logs (shop)." in " ".join(
            alert["text"].split()
        )
    else:
        fleet.account.deploy("Shop", Orders=build_queue("orders"))
    assert fleet.run_hours() == []
    assert fleet.levels == {"Queue-jobs": "low", "LogGroup-shop": "low"}


def test_retained_resource_joins_after_its_history_could_not_be_read(fleet: CreationFleet) -> None:
    stack = fleet.account.deploy("Shop", Orders=build_queue("orders"))
    stack.template["Resources"]["Orders"]["DeletionPolicy"] = "Retain"
    fleet.run_hours(1)
    stack.set_status("DELETE_COMPLETE")
    fleet.run_hours(1)
    fleet.account.fault = f"GetObject {build_history_key(replace(PLACEHOLDER, name='Shop'))}"
    with pytest.raises(PublishError):
        fleet.run_hours(1)
    fleet.account.fault = ""
    fleet.run_hours()
    assert fleet.levels == {"Queue-orders": "low"}


def test_no_secret_of_a_stack_or_a_request_is_stored_or_sent(fleet: CreationFleet) -> None:
    queue_type, url, _ = fleet.create_queue(SECRET, CLOUDFORMATION)
    resources = {"Queue": (queue_type, url, {"QueueName": {"Ref": "Name"}})}
    stack = fleet.account.api.deploy("Jobs", resources, parameters={"Name": "****"})
    stack.template["Resources"]["Queue"]["DeletionPolicy"] = "Retain"
    environment = {"Variables": {"PASSWORD": SECRET}}
    fleet.account.add(("AWS::Lambda::Function", "job", {"Environment": environment}))
    fleet.log(MALLORY, "lambda:CreateFunction20150331", {"functionName": "job", "environment": environment})
    for hour in range(5):
        if hour == 2:
            stack.set_status("DELETE_COMPLETE")
        assert SECRET not in str([fleet.run_hours(1), fleet.account.objects])
    assert fleet.levels == {"Function-job": "low"}


@pytest.mark.parametrize(
    ("table", "is_on"),
    [
        ({"unmanaged_resources": False}, False),
        ({"include": ["Shop*"]}, False),
        ({"include": ["Shop*"], "unmanaged_resources": True}, True),
    ],
)
def test_setting(monkeypatch: pytest.MonkeyPatch, table: dict[str, object], is_on: bool) -> None:
    fleet = CreationFleet(monkeypatch, **table)
    fleet.create_admin_user("backup")
    assert len(fleet.run_hours()) == is_on


def test_turning_it_off_is_announced_if_resources_are_listed(fleet: CreationFleet) -> None:
    fleet.create_queue("jobs")
    fleet.run_hours()
    fleet.table["unmanaged_resources"] = False
    (alert,) = fleet.run_hours()
    assert "no longer watched" in " ".join(alert["text"].split())
    assert "Queue-jobs" not in run_status()


def test_turning_it_on_again_resumes_the_scans_of_listed_resources(fleet: CreationFleet) -> None:
    fleet.create_role("worker")
    fleet.run_hours()
    fleet.table["unmanaged_resources"] = False
    fleet.attach_admin("Role", "worker")
    fleet.run_hours()
    fleet.table["unmanaged_resources"] = True
    (alert,) = fleet.run_hours()
    assert alert["severity"] == "critical"
    assert "Role-worker" in run_status()


def test_hour_without_creations_costs_no_further_request(fleet: CreationFleet) -> None:
    fleet.account.deploy("Jobs", Queue=fleet.create_queue("jobs", CLOUDFORMATION))
    fleet.run_hours(3)
    fleet.run()
    requests = []
    for is_on in (True, False):
        fleet.table["unmanaged_resources"] = is_on
        fleet.account.operations.clear()
        fleet.account.api.calls.clear()
        fleet.run()
        requests.append(Counter(fleet.account.operations + fleet.account.api.calls))
    assert requests[0] == requests[1]
