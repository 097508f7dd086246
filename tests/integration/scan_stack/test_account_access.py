"""Alerts for an account whose scan role cannot be assumed."""

import json
from typing import Any

import pytest
from botocore.client import BaseClient

from driftwarden.core.errors import DriftwardenError
from tests.support.handlers.member_account import ACCOUNT, ROLE, STACKS, MemberAccount, account
from tests.support.memory.memory_aws import build_client_error

__all__ = ["account"]


def test_alerts_once_on_failure_and_once_on_recovery(account: MemberAccount) -> None:
    (failure,) = account.scan_all()
    assert (failure["kind"], failure["account"], failure["change"]) == ("account", ACCOUNT, "new")
    assert f"The role {ROLE} could not be assumed" in failure["problems"][0]["message"]
    assert account.scan_all() == []
    account.role_denied = False
    (recovery,) = account.scan_all()
    assert (recovery["kind"], recovery["change"]) == ("account", "resolved")
    assert account.scan_all() == []


def test_reports_failed_scans_and_emits_only_the_duration_metric(account: MemberAccount) -> None:
    account.scan_all()
    latest = account.harness.report(f"latest/{ACCOUNT}/us-east-1/Shop.json")
    assert (latest["exitStatus"], latest["error"]["class"], "report" in latest) == (
        1,
        "RoleNotAssumed",
        False,
    )
    metrics = account.harness.metrics()
    assert {name for metric in metrics for name in metric if name.endswith(("Seconds", "Checked"))} == {
        "ScanSeconds"
    }
    assert {metric["stack"] for metric in metrics} == {*STACKS}


def test_failed_alert_is_retried_by_next_scan(
    account: MemberAccount, monkeypatch: pytest.MonkeyPatch
) -> None:
    with monkeypatch.context() as patched:
        original = BaseClient._make_api_call

        def call(client: Any, operation: str, parameters: dict[str, Any]) -> Any:
            if operation == "Publish":
                raise build_client_error("AccessDenied", operation, message="not today")
            return original(client, operation, parameters)

        patched.setattr(BaseClient, "_make_api_call", call)
        with pytest.raises(DriftwardenError, match=r"Publish to .* failed"):
            account.scan_all()
    assert [alert["kind"] for alert in account.scan_all()] == ["account"]


def test_secret_in_error_is_redacted(account: MemberAccount) -> None:
    alerts = account.scan_all()
    harness = account.harness
    everything = [json.dumps(alerts), *map(harness.body, harness.stored()), harness.log(), harness.printed()]
    assert "could not be assumed" in everything[0]
    assert "battery" not in "".join(everything)


@pytest.mark.parametrize("role_denied", [True, False])
def test_corrupt_record_is_reported_and_copied(account: MemberAccount, *, role_denied: bool) -> None:
    account.scan_all()
    (key,) = (key for key in account.harness.stored() if key.startswith("accounts/"))
    account.harness.s3.put_object(Bucket="reports", Key=key, Body=b"{")
    account.role_denied = role_denied
    alerts = {alert["kind"]: alert for alert in account.scan_all()}
    assert alerts.keys() == {"notice", *(["account"] if role_denied else [])}
    (copy,) = (key for key in account.harness.stored() if "/replaced/" in key)
    assert copy in alerts["notice"]["notices"][0]["message"]
