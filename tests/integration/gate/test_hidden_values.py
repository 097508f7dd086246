"""A hidden value goes from the alert through the gate, and viewers learn nothing about it."""

import hashlib
import json
from typing import Any

import boto3
import pytest

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import PlanMismatch, UnknownPlan
from driftwarden.core.showing import showing_values
from driftwarden.gate.audit_store import AuditStore
from driftwarden.gate.plan_status import PlanStatus
from driftwarden.gate.status_text import render_plan_status, serialize_plan_status
from driftwarden.storage.s3 import ReportBucket
from tests.support.gate.cloud import Cloud

VARIABLE = "Worker:Environment.Variables.DB_PASS_PROD"
RESTRICTED = ("values/", "snapshots/", "approvals/")


@pytest.fixture
def guessable(monkeypatch: pytest.MonkeyPatch) -> set[str]:
    """The start of each SHA-256 hash of a planted text, or of such a hash. A salted plan does not count."""
    found: set[str] = set()
    real = hashlib.sha256

    def sha256(data: bytes = b"", **options: Any) -> Any:
        result = real(data, **options)
        text = bytes(data).decode(errors="replace")
        if ("plum" in text.lower() or any(item in text for item in found)) and '"salt"' not in text:
            found.add(result.hexdigest()[:8])
        return result

    monkeypatch.setattr(hashlib, "sha256", sha256)
    return found


def read_viewable(cloud: Cloud) -> dict[str, str]:
    keys = [item["Key"] for item in cloud.s3.list_objects_v2(Bucket="reports")["Contents"]]
    return {key: cloud.gate.harness.body(key) for key in keys if not key.startswith(RESTRICTED)}


def edit(cloud: Cloud) -> dict[str, str]:
    cloud.cfn.deploy("Shop", {"Worker": cloud.create_function({"DB_PASS_PROD": "Plum old"}, Timeout=3)})
    cloud.scan()
    cloud.set_variables(DB_PASS_PROD="Plum new" + ", and long" * 40)
    cloud.functions.update_function_configuration(FunctionName="worker", Timeout=9)
    return cloud.scan()


def open_store(*, is_for_display: bool = False) -> AuditStore:
    return AuditStore(ReportBucket(Clients(region="us-east-1"), "reports"), is_for_display=is_for_display)


@pytest.mark.parametrize("location", [VARIABLE, "Worker:Timeout"])
def test_viewers_get_no_text_and_no_hash_that_tests_a_guess(
    cloud: Cloud, guessable: set[str], location: str
) -> None:
    ids = edit(cloud)
    outputs = {"alert": cloud.alerts} | read_viewable(cloud)
    assert "See values and respond" in cloud.alerts
    assert cloud.revert(findings=[ids[location]]) == ["UpdateFunctionConfiguration"]
    assert (cloud.get_variables() == {"DB_PASS_PROD": "Plum old"}) is (location == VARIABLE)

    outputs |= {"request": cloud.text} | {f"later {key}": body for key, body in read_viewable(cloud).items()}
    assert guessable
    assert any("plans/" in key for key in outputs)
    assert [
        (key, text) for key, body in outputs.items() for text in ("Plum", *guessable) if text in body
    ] == []


def test_second_edit_alerts_and_a_new_key_does_not(cloud: Cloud) -> None:
    edit(cloud)
    assert cloud.scan() == {}
    cloud.s3.delete_object(Bucket="reports", Key="values/key")
    assert cloud.scan() == {}
    cloud.set_variables(DB_PASS_PROD="Plum third")
    assert VARIABLE in cloud.scan()


def test_plan_is_shown_to_a_viewer_without_its_values(cloud: Cloud) -> None:
    findings = [edit(cloud)[VARIABLE]]
    plan_id = cloud.gate.plan(findings=findings)["planId"]
    assert cloud.gate.plan(findings=findings)["planId"] == plan_id

    def show(store: AuditStore) -> str:
        plan = store.find_plan(plan_id)
        findings = store.get_open_findings(plan.plan)
        assert findings
        status = PlanStatus(
            plan=plan, number=0, execution="", status="", decision=None, outcome=None, open_findings=findings
        )
        return str([*render_plan_status(status), serialize_plan_status(status)])

    assert "Plum" not in show(open_store())
    with showing_values():
        assert "Plum new" in show(open_store())
        (key,) = (key for key in read_viewable(cloud) if key.startswith("plans/"))
        whole = json.loads(cloud.gate.harness.body(f"values/{key}"))
        whole["plan"]["resources"][0]["changes"][0]["to"] = "forged"
        boto3.client("s3").put_object(Bucket="reports", Key=f"values/{key}", Body=json.dumps(whole))
        with pytest.raises(PlanMismatch):
            show(open_store(is_for_display=True))

        cloud.s3.delete_object(Bucket="reports", Key=f"values/{key}")  # A denied read looks the same.
        text = show(open_store(is_for_display=True))
        assert ("(hidden 1)" in text, "Plum" in text) == (True, False)
        with pytest.raises(UnknownPlan):
            show(open_store())
