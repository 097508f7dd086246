"""Neither an unreadable stack nor modest permissions silence a resource that belongs to no stack."""

import json
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.storage.keys import build_watchlist_key
from tests.support.memory.commands import run, run_status
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.memory_aws import ACCOUNT, build_client_error
from tests.support.memory.memory_fleet import Alert
from tests.support.memory.tool_estate import build_policy, build_queue, build_role
from tests.support.memory.unmanaged import CLOUDFORMATION, MALLORY, PLACEHOLDER, CreationFleet
from tests.support.scan.cloudtrail_records import build_record

pytestmark = pytest.mark.slow

__all__ = ["memory_environment"]

DOUBT = "this resource may belong to a stack"
SECRET = "maple-lantern-4417"


@pytest.fixture
def fleet(monkeypatch: pytest.MonkeyPatch) -> CreationFleet:
    monkeypatch.delenv("STATE_BUCKET", raising=False)
    monkeypatch.delenv("CDKD_STATE_BUCKET", raising=False)
    return CreationFleet(monkeypatch)


def get_text(alert: Alert) -> str:
    return " ".join(alert["text"].split())


def deny_state_bucket(fleet: CreationFleet, monkeypatch: pytest.MonkeyPatch) -> None:
    """S3 answers 403 for a bucket of another account (HeadBucket reference, `ExpectedBucketOwner`)."""
    call = fleet.account.call

    def respond(operation: str, request: dict[str, Any]) -> dict[str, Any]:
        if request.get("Bucket") == f"cdkd-state-{ACCOUNT}":
            raise build_client_error("AccessDenied", operation, status=403)
        return call(operation, request)

    monkeypatch.setattr(fleet.account, "call", respond)


def corrupt_state(fleet: CreationFleet, _: pytest.MonkeyPatch) -> None:
    fleet.account.objects["cdkd/Broken/us-east-1/state.json"] = b"{"


def start_endless_deploy(fleet: CreationFleet, _: pytest.MonkeyPatch) -> None:
    fleet.account.deploy("Shop", Orders=build_queue("orders")).set_status("UPDATE_IN_PROGRESS")


def create_user(fleet: CreationFleet, name: str) -> None:
    fleet.account.add(("AWS::IAM::User", name, {}))
    fleet.log(MALLORY, "iam:CreateUser", {"userName": name}, {"user": {"userName": name}})


def build_trust(team: Any) -> dict[str, Any]:
    return build_policy(
        Principal={"AWS": "arn:aws:iam::999988887777:root"},
        Action="sts:AssumeRole",
        Condition={"StringEquals": {"aws:PrincipalTag/team": team}},
    )


@pytest.mark.parametrize(("declared", "is_shown"), [({"Ref": "Team"}, False), (SECRET, True)])
def test_retained_resource_alerts_without_the_secret_of_its_stack(
    fleet: CreationFleet, declared: Any, is_shown: bool
) -> None:
    fleet.account.add(build_role("vendor", build_trust(SECRET)))
    resources = {"Role": build_role("vendor", build_trust(declared))}
    stack = fleet.account.api.deploy("Vendor", resources, parameters={"Team": "****"})
    stack.template["Resources"]["Role"]["DeletionPolicy"] = "Retain"
    fleet.run_hours(1)
    stack.set_status("DELETE_COMPLETE")

    (alert,) = fleet.run_hours(4)

    assert "can assume the role" in alert["subject"]
    assert alert["findings"][0]["logicalId"] == "Role-vendor"
    assert (SECRET in str([alert, fleet.account.objects])) == is_shown


def test_retained_resource_alerts_without_a_secret_that_another_resource_declared(
    fleet: CreationFleet,
) -> None:
    fleet.account.add(build_role("vendor", build_trust(SECRET)))
    fleet.account.add(build_role("auditor", build_trust(SECRET)))
    resources = {
        "Role": build_role("vendor", build_trust(SECRET)),
        "Other": build_role("auditor", build_trust({"Ref": "Team"})),
    }
    stack = fleet.account.api.deploy("Vendor", resources, parameters={"Team": "****"})
    stack.template["Resources"]["Role"]["DeletionPolicy"] = "Retain"
    fleet.run_hours(1)
    stack.set_status("DELETE_COMPLETE")

    (alert,) = fleet.run_hours(4)

    assert "can assume the role" in alert["subject"]
    assert alert["findings"][0]["logicalId"] == "Role-vendor"
    assert SECRET not in str([alert, fleet.account.objects])


class TestUncheckedStack:
    @pytest.mark.sampled(1)
    @pytest.mark.parametrize("block", [deny_state_bucket, corrupt_state, start_endless_deploy])
    def test_each_resource_waits_for_one_more_run(
        self, fleet: CreationFleet, monkeypatch: pytest.MonkeyPatch, block: Callable[..., None]
    ) -> None:
        block(fleet, monkeypatch)
        for name in ("first", "second"):
            fleet.create_admin_role(name)
            assert fleet.run_hours(2) == []
            assert name not in str(fleet.account.objects[build_watchlist_key(PLACEHOLDER)])

            (alert,) = fleet.run_hours(1)

            assert (alert["severity"], f"Role-{name}" in alert["subject"]) == ("critical", True)
            assert DOUBT.capitalize() in get_text(alert)

    @pytest.mark.parametrize(("caller", "is_shown"), [(CLOUDFORMATION, False), (MALLORY, True)])
    def test_values_are_masked_if_cloudformation_created_the_resource(
        self, fleet: CreationFleet, monkeypatch: pytest.MonkeyPatch, caller: dict[str, Any], is_shown: bool
    ) -> None:
        start_endless_deploy(fleet, monkeypatch)
        fleet.create_role("vendor", caller, build_trust(SECRET))

        (alert,) = fleet.run_hours(4)

        assert "can assume the role" in alert["subject"]
        assert alert["findings"][0]["logicalId"] == "Role-vendor"
        assert (SECRET in json.dumps(alert)) == is_shown
        assert any(SECRET.encode() in body for body in fleet.account.objects.values()) == is_shown

    def test_values_are_masked_if_cdkd_may_have_created_the_resource(
        self, fleet: CreationFleet, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        corrupt_state(fleet, monkeypatch)
        fleet.account.add(build_role("vendor", build_trust(SECRET)))
        record = build_record("iam", "CreateRole", {"roleName": "vendor"}, {"role": {"roleName": "vendor"}})
        fleet.log_write(record | {"userIdentity": MALLORY, "userAgent": "aws-sdk-js/3.900.0 lang/js"})

        (alert,) = fleet.run_hours(4)

        assert "can assume the role" in alert["subject"]
        assert alert["findings"][0]["logicalId"] == "Role-vendor"
        assert SECRET not in str([alert, fleet.account.objects])

    def test_finding_ends_when_its_stack_can_be_read(self, fleet: CreationFleet) -> None:
        fleet.deploy_with_cdkd("Jobs", Role=fleet.create_admin_role("worker"))
        fleet.account.fault = "GetObject cdkd/"
        assert len(fleet.run_hours(3)) == 1
        fleet.account.fault = ""

        (alert,) = fleet.run_hours(1)

        assert "The resource was found in stack Jobs" in get_text(alert)
        assert fleet.levels == {}

    def test_note_ends_without_an_alert_when_no_stack_has_the_resource(self, fleet: CreationFleet) -> None:
        fleet.deploy_with_cdkd("Jobs")
        fleet.create_admin_role("worker")
        fleet.account.fault = "GetObject cdkd/"
        fleet.run_hours(4)
        assert DOUBT in fleet.history.open_findings[0].severity.reason

        for fault in ("", "GetObject cdkd/"):  # A later failure casts no doubt on the result.
            fleet.account.fault = fault
            assert fleet.run() == []
            assert DOUBT not in fleet.history.open_findings[0].severity.reason

    def test_denied_bucket_is_a_named_gap_beside_the_scanned_stacks(
        self, fleet: CreationFleet, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        del fleet.table["source"]
        deny_state_bucket(fleet, monkeypatch)
        fleet.account.resources[build_queue("orders")[1]]["VisibilityTimeout"] = 999
        fleet.create_admin_role("worker")

        sent = json.dumps(fleet.run() + fleet.run_hours(2))
        result = run("drift", "--all")

        assert all(text in sent for text in ("VisibilityTimeout", "Role-worker", f"cdkd-state-{ACCOUNT}"))
        assert f"cdkd-state-{ACCOUNT}" in run_status()
        assert "VisibilityTimeout" in result.out
        assert "NOT fully readable" in " ".join(result.err.split())
        assert "s3:ListBucket and s3:ListBucket" not in sent


class TestNewUser:
    def test_each_one_alerts_once_even_with_a_known_author(self, fleet: CreationFleet) -> None:
        for name in ("first", "second"):
            create_user(fleet, name)
            (alert,) = fleet.run_hours(3)
            assert (alert["topic"], alert["severity"]) == ("alerts", "critical")
            assert f"an IAM user was created outside any stack (User-{name})" in alert["subject"]
        assert fleet.run(hours=24) == []

    def test_it_alerts_again_as_an_administrator(self, fleet: CreationFleet) -> None:
        create_user(fleet, "backup")
        fleet.run_hours(3)
        fleet.attach_admin("User", "backup")

        (alert,) = fleet.run_hours(2)

        assert "administrator access is granted" in alert["subject"]

    @pytest.mark.release
    def test_acceptance_does_not_cover_later_administrator_access(self, fleet: CreationFleet) -> None:
        create_user(fleet, "backup")
        fleet.run_hours(3)
        assert run("accept", fleet.get_id("User-backup"), "--reason", "intended", "--yes").status == 0
        fleet.run()
        assert fleet.levels == {}
        fleet.attach_admin("User", "backup")

        (alert,) = fleet.run_hours(2)

        assert "administrator access is granted" in alert["subject"]

    @pytest.mark.release
    def test_subject_of_a_new_administrator_names_its_access(self, fleet: CreationFleet) -> None:
        fleet.create_admin_user("backup")
        (alert,) = fleet.run_hours(3)
        assert "administrator access is granted" in alert["subject"]

    def test_it_alerts_although_it_cannot_be_read(self, fleet: CreationFleet) -> None:
        create_user(fleet, "backup")
        fleet.account.fault = "GetUser"
        (alert,) = fleet.run_hours(3)
        assert "User-backup" in alert["subject"]
