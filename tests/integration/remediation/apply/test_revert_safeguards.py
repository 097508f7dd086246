"""Warnings, lock checks and redaction around a revert."""

from typing import Any

import pytest

from driftwarden.core.errors import LockHeld
from driftwarden.core.selector import ResourceSelector
from driftwarden.remediation.apply import writer
from driftwarden.remediation.apply.verification import WriteVerifier
from driftwarden.remediation.plan.correction_planner import CorrectionPlanner
from driftwarden.remediation.text.plans import render_revert_plan
from driftwarden.scan.settings import ScanSettings
from driftwarden.state.lock import StackLock
from tests.support.reverts.sandbox import Sandbox

SECRET = "Zq7c41be09d3f5a8x2"


def set_parameter(sandbox: Sandbox, name: str, value: str) -> None:
    sandbox.client("ssm").put_parameter(Name=name, Value=value, Type="String", Overwrite=True)


def create_parameter(sandbox: Sandbox, name: str, *, live: str, recorded: str = "a") -> None:
    set_parameter(sandbox, name, live)
    sandbox.record(
        name, "AWS::SSM::Parameter", name, {"Name": name, "Type": "String", "Value": recorded}, observed=False
    )


def test_lost_lock_stops_further_writes(sandbox: Sandbox, monkeypatch: pytest.MonkeyPatch) -> None:
    def check(*_: Any) -> None:
        if sandbox.list_writes():
            raise LockHeld("the lock was lost")

    for name in ("First", "Second"):
        create_parameter(sandbox, name, live="b")
    sandbox.clear_calls()
    monkeypatch.setattr(StackLock, "check", check)
    results = sandbox.create_reverter(concurrency=1).revert(sandbox.plan())
    assert sorted(result.status for result in results) == ["failed", "reverted"]
    assert sandbox.list_writes() == ["PutParameter"]


def test_remaining_values_are_redacted_with_secrets_learned_later(
    sandbox: Sandbox, monkeypatch: pytest.MonkeyPatch
) -> None:
    verify = WriteVerifier.verify

    def verify_then_learn_secret(verifier: WriteVerifier, after: Any) -> Any:
        sandbox.redactor.clear()
        result = verify(verifier, after)
        sandbox.redactor.add(SECRET)  # As a concurrent worker would.
        return result

    create_parameter(sandbox, "Copy", live=SECRET)
    monkeypatch.setattr(writer, "apply_update", lambda _: None)
    monkeypatch.setattr(WriteVerifier, "verify", verify_then_learn_secret)
    (result,) = sandbox.revert()
    assert [change.live for change in result.remaining] == ["***"]


def test_removal_planning_error_is_shown(sandbox: Sandbox, monkeypatch: pytest.MonkeyPatch) -> None:
    create_parameter(sandbox, "Broken", live="b")
    sandbox.client("ssm").add_tags_to_resource(
        ResourceType="Parameter",
        ResourceId=sandbox.state.records["Broken"].physical_id,
        Tags=[{"Key": "a", "Value": "b"}],
    )
    monkeypatch.setattr(CorrectionPlanner, "plan_unset", lambda *_: int("x"))
    plan = sandbox.plan()
    assert (len(plan.resources), plan.removals[0].removable) == (1, ())
    assert (
        "NOT removable — the removal could not be planned, because a value has an unexpected shape"
        in repr(list(render_revert_plan(plan, "{}:{}".format)))
    )


def test_shorter_retention_is_the_first_line_of_the_plan(sandbox: Sandbox) -> None:
    create_parameter(sandbox, "Harmless", live="b")
    url = sandbox.client("sqs").create_queue(QueueName="orders")["QueueUrl"]
    sandbox.record("Queue", "AWS::SQS::Queue", url, {"MessageRetentionPeriod": 60}, observed=False)
    _title, first, *_ = render_revert_plan(sandbox.plan(), "{}:{}".format)
    assert "WARNING Queue: [HIGH] If MessageRetentionPeriod is reverted" in first.text


@pytest.mark.parametrize(
    ("recorded", "live"), [("***", SECRET), ("a", f"password={SECRET}")], ids=["NoEcho", "added manually"]
)
def test_partial_scans_mask_what_a_full_scan_masks(sandbox: Sandbox, recorded: str, live: str) -> None:
    create_parameter(sandbox, "Source", recorded=recorded, live=live)
    create_parameter(sandbox, "Copy", live=SECRET)
    reports = [sandbox.scan()]
    sandbox.settings = ScanSettings(only=ResourceSelector.parse(["Copy"]), strict=False)
    reports.append(sandbox.scan_in_detail().report)
    assert [report.findings[0].live for report in (*reports, sandbox.scan())] == ["***"] * 3
    assert [change.live for step in sandbox.plan().resources for change in step.changes] == ["***"]
