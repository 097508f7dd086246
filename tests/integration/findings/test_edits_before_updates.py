"""A stack update explains a new `NoEcho` value only if CloudTrail does not show that someone else set it."""

import json
from datetime import UTC, datetime
from typing import Any

import pytest

from tests.support.memory.cloudtrail_fleet import CloudTrailFleet
from tests.support.memory.memory_aws import ACCOUNT, build_client_error
from tests.support.memory.tool_estate import MemoryAccount
from tests.support.scan.cloudtrail_records import build_function_update, build_record, build_role_session

INTRUDER = {"type": "IAMUser", "arn": f"arn:aws:iam::{ACCOUNT}:user/mallory", "userName": "mallory"}
CLOUDFORMATION = build_role_session("Deploy", ACCOUNT) | {"invokedBy": "cloudformation.amazonaws.com"}
DEPLOYER = build_role_session("Deploy", ACCOUNT)
CDKD = "aws-sdk-js/3.900.0 ua/2.1 lang/js"
PATH = "Environment.Variables.ORDERS_TO"
SECRET = "planted-Xq7-Quartz-91"


class Worker:
    """A function whose variable comes from a `NoEcho` parameter, in an hourly fleet."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.account = MemoryAccount(monkeypatch)
        self.fleet = CloudTrailFleet(self.account, monkeypatch, has_events=False)
        self.account.deploy("Shop", Worker=("AWS::Lambda::Function", "worker", build_variables("first")))
        self.update()
        assert self.run(1, 25) == []

    def update(self) -> None:
        """Update the stack, without a write of the variables."""
        declared = ("AWS::Lambda::Function", "worker", build_variables({"Ref": "Hook"}))
        self.account.api.deploy("Shop", {"Worker": declared}, parameters={"Hook": "****"})
        tagging = build_record("lambda", "TagResource20170331v2", {"resource": "worker", "tags": {"v": "2"}})
        self.fleet.log_write(tagging | {"userIdentity": CLOUDFORMATION})

    def write(self, value: str, caller: dict[str, Any], agent: str = "aws-cli/2.31", **others: str) -> None:
        self.fleet.wait(0.05)
        self.account.resources["worker"].update(build_variables(value, **others))
        self.fleet.log_write(build_function_update("worker") | {"userIdentity": caller, "userAgent": agent})

    def run(self, *hours: float) -> list[str]:
        alerts = [alert for wait in hours for alert in self.fleet.run(wait, is_scheduled=True)]
        assert SECRET not in json.dumps(alerts) + str(self.account.objects)
        return [alert["text"] for alert in alerts if "[drift]" in alert["subject"]]

    def list_states(self) -> list[str]:
        histories = [body for key, body in self.account.objects.items() if key.startswith("findings/")]
        return [finding["state"] for body in histories for finding in json.loads(body)["findings"]]

    def list_doubted_paths(self) -> list[str]:
        objects = self.account.objects
        reports = [json.loads(body) for key, body in objects.items() if key.startswith("reports/")]
        gaps = [gap for report in reports for resource in report["resources"] for gap in resource["gaps"]]
        return [gap["path"] for gap in gaps if "whether the update or an edit" in gap.get("reason", "")]


class CdkdWorker(Worker):
    """cdkd's state has a mask in place of the variable."""

    def update(self, **attributes: str) -> None:
        """Save the state. Only new `attributes` show that the function was updated."""
        self.fleet.table |= {"state_bucket": "state"}
        self.fleet.table.pop("source", None)
        self.account.api.stacks.pop("Shop", None)
        row = {"resourceType": "AWS::Lambda::Function", "physicalId": "worker"}
        row |= {"properties": build_variables("***") | attributes}
        self.account.resources["worker"].update(attributes)
        state = {"version": 8, "stackName": "Shop", "region": "us-east-1", "resources": {"Worker": row}}
        state |= {"outputs": {}, "lastModified": int(datetime.now(UTC).timestamp() * 1000)}
        key = "cdkd/Shop/us-east-1/state.json"
        self.account.objects[key] = json.dumps(state).encode()
        self.account.written_at[key] = datetime.now(UTC)


def build_variables(value: Any, **others: str) -> dict[str, Any]:
    return {"Environment": {"Variables": {"ORDERS_TO": value, **others}}}


@pytest.fixture
def worker(monkeypatch: pytest.MonkeyPatch) -> Worker:
    return Worker(monkeypatch)


@pytest.fixture
def cdkd_worker(monkeypatch: pytest.MonkeyPatch) -> CdkdWorker:
    return CdkdWorker(monkeypatch)


@pytest.mark.parametrize("hours_to_scan", [0.05, 0.9])
def test_edit_before_an_update_alerts_with_its_author(worker: Worker, hours_to_scan: float) -> None:
    worker.write(SECRET, INTRUDER)
    worker.update()
    (alert,) = worker.run(hours_to_scan, 1, 1)
    assert "mallory" in alert


def test_rotation_is_quiet_although_only_a_persons_record_has_arrived(worker: Worker) -> None:
    worker.write("first", INTRUDER)
    worker.fleet.wait(0.7)
    worker.write(SECRET, CLOUDFORMATION)
    worker.update()
    assert worker.run(0.1, 1, 25) == []


def test_edit_of_a_rotated_value_that_is_still_undecided_alerts(worker: Worker) -> None:
    worker.write("second", CLOUDFORMATION)
    worker.update()
    assert worker.run(0.5) == []
    worker.write(SECRET, INTRUDER)
    assert len(worker.run(1, 1)) == 1
    worker.write("second", INTRUDER)
    worker.run(1)
    assert worker.list_states() == ["resolved"]


def test_rotation_is_quiet_without_cloudtrail(worker: Worker, monkeypatch: pytest.MonkeyPatch) -> None:
    fail_lookups(worker, monkeypatch, "AccessDenied")
    worker.write(SECRET, CLOUDFORMATION)
    worker.update()
    assert worker.run(1, 1, 1) == []
    assert '"undecided":{' not in str(worker.account.objects)


@pytest.mark.parametrize("evidence", ["found", "denied", "of two writers"])
def test_report_says_when_it_adopts_a_value_without_evidence(
    worker: Worker, monkeypatch: pytest.MonkeyPatch, evidence: str
) -> None:
    if evidence == "denied":
        fail_lookups(worker, monkeypatch, "AccessDenied")
    elif evidence == "of two writers":
        worker.write("second", INTRUDER)
    worker.write(SECRET, CLOUDFORMATION)
    worker.update()
    assert worker.run(1, 1, 1) == []
    assert worker.list_doubted_paths() == ([] if evidence == "found" else [PATH])


def test_edit_after_the_updates_own_write_alerts(worker: Worker) -> None:
    worker.write("first", CLOUDFORMATION)
    worker.update()
    worker.write(SECRET, INTRUDER)
    (alert,) = worker.run(0.5, 1, 1)
    assert "mallory" in alert


def test_rotation_is_not_blamed_on_someone_who_then_adds_a_variable(worker: Worker) -> None:
    worker.write(SECRET, CLOUDFORMATION)
    worker.update()
    worker.write(SECRET, INTRUDER, LOG_LEVEL="debug")
    (alert,) = worker.run(0.5, 1, 1)
    assert "ORDERS_TO" not in alert
    assert worker.list_doubted_paths() == [PATH]


@pytest.mark.parametrize("attributes", [{}, {"Description": "2"}])
def test_cdkds_rotation_is_named_but_quiet(cdkd_worker: CdkdWorker, attributes: dict[str, str]) -> None:
    cdkd_worker.write(SECRET, DEPLOYER, CDKD)
    cdkd_worker.update(**attributes)
    assert cdkd_worker.run(0.5, 1, 25) == []
    assert cdkd_worker.list_doubted_paths() == [PATH]


@pytest.mark.parametrize("attributes", [{}, {"Description": "2"}])
def test_edit_before_cdkds_update_alerts(cdkd_worker: CdkdWorker, attributes: dict[str, str]) -> None:
    cdkd_worker.write(SECRET, INTRUDER)
    cdkd_worker.update(**attributes)
    (alert,) = cdkd_worker.run(0.5, 1, 1)
    assert "mallory" in alert


def test_write_after_cdkd_saved_its_state_alerts(cdkd_worker: CdkdWorker) -> None:
    cdkd_worker.fleet.wait(0.1)
    cdkd_worker.update(Description="2")
    cdkd_worker.write(SECRET, INTRUDER, CDKD)
    assert len(cdkd_worker.run(0.5, 1, 1)) == 1


@pytest.mark.parametrize("doubt", ["long before", "denied"])
def test_saved_state_alone_explains_no_value(
    cdkd_worker: CdkdWorker, monkeypatch: pytest.MonkeyPatch, doubt: str
) -> None:
    cdkd_worker.write(SECRET, INTRUDER, CDKD)
    if doubt == "denied":
        fail_lookups(cdkd_worker, monkeypatch, "AccessDenied")
    else:
        cdkd_worker.fleet.wait(0.5)
    cdkd_worker.update()
    assert len(cdkd_worker.run(0.4, 1, 1)) == 1


def test_changing_the_value_again_does_not_postpone_the_alert(cdkd_worker: CdkdWorker) -> None:
    cdkd_worker.write("second", INTRUDER)
    cdkd_worker.update()
    assert cdkd_worker.run(1) == []
    cdkd_worker.write(SECRET, INTRUDER)
    assert len(cdkd_worker.run(1)) == 1


@pytest.mark.parametrize("kind", [Worker, CdkdWorker])
@pytest.mark.parametrize("hours_to_scan", [0.05, 1])
def test_edit_that_is_undone_during_the_wait_alerts_and_closes(
    monkeypatch: pytest.MonkeyPatch, kind: type[Worker], hours_to_scan: float
) -> None:
    worker = kind(monkeypatch)
    worker.write(SECRET, INTRUDER)
    worker.update()
    assert worker.run(0.5) == []
    worker.write("first", INTRUDER)
    (alert,) = worker.run(hours_to_scan, 1, 1, 25)
    assert "mallory" in alert
    assert worker.list_states() == ["resolved"]


def test_rotation_that_is_undone_during_the_wait_stays_open(worker: Worker) -> None:
    worker.write(SECRET, CLOUDFORMATION)
    worker.update()
    assert worker.run(0.5) == []
    worker.write("first", INTRUDER)
    (alert,) = worker.run(1, 1, 25)
    assert "mallory" in alert
    assert worker.list_states() == ["persisting"]


@pytest.mark.parametrize(("kind", "caller"), [(Worker, CLOUDFORMATION), (CdkdWorker, DEPLOYER)])
def test_update_that_restores_the_value_during_the_wait_is_quiet(
    monkeypatch: pytest.MonkeyPatch, kind: type[Worker], caller: dict[str, Any]
) -> None:
    worker = kind(monkeypatch)
    for value in (SECRET, "first"):
        worker.write(value, caller, CDKD)
        worker.update()
        assert worker.run(0.5) == []
    assert worker.run(1, 25) == []


def test_edit_that_is_replaced_during_the_wait_does_not_become_expected(worker: Worker) -> None:
    worker.write(SECRET, INTRUDER)
    worker.update()
    assert worker.run(0.5) == []
    for value, is_open in (("second", True), (SECRET, True), ("first", False)):
        worker.write(value, INTRUDER)
        worker.run(1)
        assert (worker.list_states() != ["resolved"]) is is_open


def test_failed_search_is_repeated(worker: Worker, monkeypatch: pytest.MonkeyPatch) -> None:
    worker.write(SECRET, INTRUDER)
    worker.update()
    with monkeypatch.context() as patch:
        fail_lookups(worker, patch, "InternalFailure")
        assert worker.run(1, 1) == []
    assert len(worker.run(1, 1)) == 1


def fail_lookups(worker: Worker, monkeypatch: pytest.MonkeyPatch, code: str) -> None:
    def fail(_request: Any) -> None:
        raise build_client_error(code, "LookupEvents")

    monkeypatch.setattr(worker.fleet.cloudtrail, "look_up_events", fail)


FOREIGN_ROLE = "arn:aws:iam::999999999999:role/vendor"


class RoleWorker(Worker):
    """The function's role is the `NoEcho` parameter. One of another account is critical."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        super().__init__(monkeypatch)
        self.account.resources["worker"]["Role"] = f"arn:aws:iam::{ACCOUNT}:role/worker"
        self.update_role()
        assert self.run(1, 25) == []

    def update_role(self) -> None:
        declared = ("AWS::Lambda::Function", "worker", build_variables("first") | {"Role": {"Ref": "Hook"}})
        self.account.api.deploy("Shop", {"Worker": declared}, parameters={"Hook": "****"})

    def write_role(self, caller: dict[str, Any]) -> None:
        self.account.resources["worker"]["Role"] = FOREIGN_ROLE
        request = {"functionName": "worker", "role": FOREIGN_ROLE}
        record = build_record("lambda", "UpdateFunctionConfiguration20150331v2", request)
        self.fleet.log_write(record | {"userIdentity": caller})


@pytest.mark.parametrize("hours_before_update", [0.1, 0.9])
def test_critical_value_that_only_the_update_wrote_is_quiet(
    monkeypatch: pytest.MonkeyPatch, hours_before_update: float
) -> None:
    worker = RoleWorker(monkeypatch)
    worker.fleet.wait(hours_before_update)
    worker.write_role(CLOUDFORMATION)
    worker.update_role()
    assert worker.run(1 - hours_before_update, 1, 25) == []


@pytest.mark.parametrize("doubt", ["a person", "a person too", "another time", "no record", "denied"])
def test_critical_value_without_proof_alerts_at_once(monkeypatch: pytest.MonkeyPatch, doubt: str) -> None:
    worker = RoleWorker(monkeypatch)
    worker.fleet.wait(0.1)
    worker.account.resources["worker"]["Role"] = FOREIGN_ROLE
    if doubt.startswith("a person"):
        worker.write_role(INTRUDER)
    elif doubt == "another time":
        worker.write_role(CLOUDFORMATION)
    worker.fleet.wait(0.1)
    if doubt in ("a person too", "denied"):
        worker.write_role(CLOUDFORMATION)
    if doubt == "denied":
        fail_lookups(worker, monkeypatch, "AccessDenied")
    worker.update_role()
    (alert,) = worker.run(0.8)
    assert "CRITICAL" in alert


def test_critical_edit_right_after_an_update_alerts_when_its_record_arrives(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    worker = RoleWorker(monkeypatch)
    worker.fleet.wait(0.9)
    worker.write_role(CLOUDFORMATION)
    worker.update_role()
    worker.write_role(INTRUDER)
    (alert,) = worker.run(0.1, 0.3)
    assert "mallory" in alert
