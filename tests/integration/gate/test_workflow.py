"""Tests that invoke the gate's handlers in state machine order."""

import json
from collections.abc import Callable
from typing import Any
from unittest.mock import ANY

import boto3
import pytest

from driftwarden.core.errors import (
    DriftwardenError,
    GateError,
    IdentityUnknown,
    NotAllowed,
    PlanMismatch,
    UsageError,
)
from driftwarden.core.finding_ids import compute_finding_key
from driftwarden.core.formatting.timestamps import parse_timestamp
from driftwarden.core.severity import SeverityLevel
from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.findings.model.finding import FindingState, TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.model.parts import Timeline
from tests.support.findings.severities import make_severity
from tests.support.gate.actions import approve_and_execute
from tests.support.gate.harness import GateHarness, get_id
from tests.support.gate.step_functions import RUN
from tests.support.handlers.scanner import ScannerHarness

SECRET = "correct-horse/battery+staple"


def test_ordinary_request_emits_no_metric_for_an_alarm(gate: GateHarness, harness: ScannerHarness) -> None:
    gate.drift("Orders")
    gate.request_approval(gate.plan())
    assert [record for record in harness.metrics() if "deployment" in record] == []


def test_nothing_drifted_means_nothing_to_revert(gate: GateHarness) -> None:
    assert gate.plan()["outcome"] == "nothingToRevert"


def test_a_plan_is_stored_under_the_hash_of_its_content(gate: GateHarness) -> None:
    gate.drift()
    response = gate.plan()
    (stored,) = gate.list_documents("plans")
    assert stored["planId"] == response["planId"]
    assert [r["logicalId"] for r in stored["plan"]["resources"]] == ["Orders", "Returns"]
    change = {"path": "VisibilityTimeout", "from": 120, "to": 30}
    rating = {
        "severity": "medium",
        "reason": "behaviour may differ",
        "rule": "G5",
        "wording": {},
        "summary": "VisibilityTimeout changed from 30 to 120",
    }
    assert stored["plan"]["resources"][0]["changes"] == [change | rating | {"writtenHash": ANY}]


def test_same_drift_gives_same_plan(gate: GateHarness) -> None:
    gate.drift()
    assert gate.plan()["planId"] == gate.plan()["planId"]
    assert len(gate.list_documents("plans")) == 1


def test_different_drift_gives_different_plan(gate: GateHarness) -> None:
    gate.drift()
    first = gate.plan()
    gate.drift(seconds=121)
    assert gate.plan()["planId"] != first["planId"]


@pytest.mark.parametrize("change", [{"stack": "Elsewhere"}, {"region": "eu-west-1"}])
def test_stack_without_reverts_enabled_is_rejected(gate: GateHarness, change: dict[str, str]) -> None:
    with pytest.raises(GateError, match="does not allow reverts"):
        gate.plan(**change)
    assert gate.list_documents("plans") == []


@pytest.mark.parametrize(
    "change",
    [
        {"reason": ""},
        {"reason": "..."},
        {"reason": "\u200b\u2800 "},
        {"planId": "x"},
        {"stack": 7},
        {"region": "moon"},
    ],
)
def test_invalid_request_reports_field(gate: GateHarness, change: dict[str, Any]) -> None:
    with pytest.raises(UsageError, match=rf"revert request is not valid. Check {next(iter(change))}"):
        gate.plan(**change)


def test_full_approval_reverts_verifies_and_notifies(gate: GateHarness) -> None:
    gate.drift()
    plan = gate.approved()
    assert gate.execute(plan) == {"results": {"reverted": 2}}
    assert (gate.live("Orders"), gate.live("Returns")) == (30, 30)
    assert gate.verify(plan) == {"inSync": 2}
    assert gate.notify(plan)["ending"] == "reverted"
    (notification,) = gate.harness.alerts()
    assert notification["Subject"] == "INFO [revert] Shop us-east-1: 2 edits reverted"


def test_request_for_one_finding_touches_no_other_resource(gate: GateHarness) -> None:
    gate.drift()
    plan = gate.approved("Orders")
    gate.execute(plan)
    assert gate.calls.writes == ["SetQueueAttributes orders"]
    assert (gate.live("Orders"), gate.live("Returns")) == (30, 120)


def test_notification_has_decision_input_but_no_token(gate: GateHarness) -> None:
    gate.drift()
    plan = gate.plan()
    gate.request_approval(plan, token="very-secret-token")
    (notification,) = gate.harness.alerts()
    payload = json.loads(notification["Message"])
    assert payload["decide"]["approve"] == {
        "planId": plan["planId"][:12],
        "number": 1,
        "decision": "approve",
        "decidedBy": "",
        "reason": "",
    }
    assert payload["expiresAt"] == "2999-01-01T01:00:00Z"
    assert notification["MessageAttributes"]["kind"]["Value"] == "approvalRequested"
    assert "very-secret-token" not in json.dumps(notification) + gate.harness.printed() + gate.harness.log()


def test_modified_plan_is_not_sent_for_approval(gate: GateHarness) -> None:
    gate.drift()
    plan = gate.plan()
    (key,) = [key for key in gate.harness.stored() if key.startswith("plans/")]
    stored = gate.harness.report(key)
    stored["plan"]["resources"][0]["physicalId"] = "https://elsewhere"
    gate.harness.s3.put_object(Bucket="reports", Key=key, Body=json.dumps(stored))
    with pytest.raises(PlanMismatch, match="does not match its id"):
        gate.request_approval(plan)


@pytest.mark.parametrize("field", [{"resources": ["Orders"]}, {"removals": "all"}, {"decision": "perhaps"}])
def test_invalid_decision_does_not_block_valid_one(gate: GateHarness, field: dict[str, Any]) -> None:
    gate.drift()
    plan = gate.plan()
    gate.request_approval(plan)
    with pytest.raises(UsageError, match=f"decision is not valid. Check {next(iter(field))}"):
        gate.decide(plan, **field)
    assert (gate.calls.tokens, gate.list_documents("decisions")) == ([], [])
    gate.decide(plan, by="d-2")
    assert gate.calls.tokens == ["token-1"]


def test_rejection_is_stored_and_resumes_execution(gate: GateHarness) -> None:
    gate.drift()
    plan = gate.plan()
    gate.request_approval(plan)
    gate.decide(plan, "reject")
    (decision,) = gate.list_documents("decisions")
    assert (decision["decision"], decision["resources"]) == ("reject", [])
    assert gate.notify(plan, "rejected")["ending"] == "rejected"
    assert gate.calls.writes == []
    assert gate.list_documents("findings") == []  # Only a scanner creates a history.


@pytest.mark.parametrize("decided", [False, True])
def test_execution_requires_approval(gate: GateHarness, decided: bool) -> None:
    gate.drift()
    plan = gate.plan()
    gate.request_approval(plan)
    if decided:
        gate.decide(plan, "reject")
    with pytest.raises(GateError, match="This step was refused"):
        gate.execute(plan)
    assert gate.calls.writes == []


def test_failure_to_start_the_run_is_published(gate: GateHarness) -> None:
    failure = {"Error": "StateNotFound", "Cause": json.dumps({"errorMessage": "There is no state."})}
    gate.fail({"stack": "Shop", "region": "us-east-1", "reason": "undo"}, failure)
    (notification,) = gate.harness.alerts()
    assert notification["Subject"] == "ERROR [revert] Shop us-east-1: the revert failed"
    assert json.loads(notification["Message"])["error"] == "StateNotFound: There is no state."


def test_ignored_drift_is_not_reverted(gate: GateHarness) -> None:
    rule = '[[ignore]]\nlogical_id = "Orders"\npath = "DelaySeconds"\nreason = "trial"\n'
    gate.harness.s3.put_object(Bucket="state", Key="cdkd/_driftwarden/ignore.toml", Body=rule)
    gate.record(DelaySeconds=0)
    gate.drift("Orders")
    attributes = {"DelaySeconds": "9"}
    gate.harness.sqs.set_queue_attributes(QueueUrl=gate.queues["Orders"], Attributes=attributes)
    plan = gate.approved()
    assert gate.execute(plan) == {"results": {"reverted": 1}}
    assert gate.verify(plan) == {"inSync": 1}
    live = gate.harness.sqs.get_queue_attributes(QueueUrl=gate.queues["Orders"], AttributeNames=["All"])
    assert live["Attributes"]["DelaySeconds"] == "9"
    assert live["Attributes"]["VisibilityTimeout"] == "30"


def test_outcome_includes_verified_identities(gate: GateHarness) -> None:
    gate.drift()
    plan = gate.approved()
    ann, bob = (f"arn:aws:iam::123456789012:user/{name}" for name in ("ann", "bob"))
    assert gate.identify(plan, "ann", "bob") == {"requester": ann, "approver": bob}
    gate.states.enter(f"{RUN}:{plan['name']}", "Execute", identity={"requester": ann, "approver": bob})
    gate.execute(plan)
    gate.verify(plan)
    gate.notify(plan)
    (outcome,) = gate.list_documents("outcomes")
    assert (outcome["requester"], outcome["approver"]) == (ann, bob)
    (notification,) = gate.harness.alerts()
    assert json.loads(notification["Message"])["approver"] == bob


def test_identities_are_best_effort_without_four_eyes(gate: GateHarness) -> None:
    gate.drift()
    plan = gate.approved()
    gate.calls.trail = {gate.states.get_state_input(f"{RUN}:{plan['name']}")["request"]: "ann"}
    gate.execute(plan)
    gate.notify(plan)
    (outcome,) = gate.list_documents("outcomes")
    assert (outcome["requester"], outcome["approver"]) == ("arn:aws:iam::123456789012:user/ann", None)


@pytest.mark.parametrize(
    ("users", "error"), [(("ann", "ann"), NotAllowed), (("ann",), IdentityUnknown), ((), IdentityUnknown)]
)
def test_same_or_unknown_identity_is_rejected(
    gate: GateHarness, users: tuple[str, ...], error: type[Exception]
) -> None:
    gate.drift()
    plan = gate.plan(requestedBy="ann, honestly")
    gate.request_approval(plan)
    gate.decide(plan, decidedBy="bob, honestly")
    with pytest.raises(error):
        gate.identify(plan, *users)


def test_secret_is_restored_but_never_output(gate: GateHarness, leaks: Callable[..., bool]) -> None:
    boto3.client("secretsmanager").create_secret(Name="db", SecretString=json.dumps({"password": SECRET}))
    reference = "{{resolve:secretsmanager:db:SecretString:password}}"
    gate.record(Tags=[{"Key": "login", "Value": reference}])
    for url in gate.queues.values():
        gate.harness.sqs.tag_queue(QueueUrl=url, Tags={"login": f"old-{SECRET}"})
    assert "the revert restores a masked value" in gate.plan()["why"]
    plan = gate.plan(findings=[get_id(name, "Tags.login") for name in gate.queues])
    gate.request_approval(plan)
    response = gate.decide(plan)
    gate.execute(plan)
    gate.verify(plan)
    gate.notify(plan)
    for url in gate.queues.values():
        assert gate.harness.sqs.list_queue_tags(QueueUrl=url)["Tags"] == {"login": SECRET}
    payload = [gate.harness.body(key) for key in gate.harness.stored()]
    everything = "".join(
        (*payload, json.dumps(gate.harness.alerts()), gate.harness.log(), gate.harness.printed())
    )
    assert reference in everything
    assert not leaks(everything + json.dumps(response), SECRET)


def test_error_does_not_leak_secret(gate: GateHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    from driftwarden.gate.stack_settings import RevertibleStack
    from runtime.function import redactor

    def fails(self: RevertibleStack, scan: Any) -> Any:
        redactor.add(SECRET)
        raise ValueError(f"bad password {SECRET}")

    monkeypatch.setattr(RevertibleStack, "create_plan", fails)
    with pytest.raises(DriftwardenError) as raised:
        gate.plan()
    assert SECRET not in str(raised.value) + gate.harness.log()
    assert raised.value.__cause__ is None
    assert raised.value.__context__ is None


def test_only_verified_findings_are_marked_reverted(gate: GateHarness) -> None:
    gate.drift()
    plan = gate.approved("Orders")
    paths = [("Orders", "VisibilityTimeout"), ("Returns", "VisibilityTimeout"), ("Orders", "DelaySeconds")]
    findings = [
        TrackedFinding(
            key=compute_finding_key(
                StackId("123456789012", "us-east-1", "Shop", SourceKind.CDKD), name, path
            ),
            logical_id=name,
            type="AWS::SQS::Queue",
            path=path,
            severity=make_severity(SeverityLevel.LOW),
            live_hash="d",
            state=FindingState.PERSISTING,
            timeline=Timeline(
                first_seen=parse_timestamp("2026-01-01T00:00:00Z"),
                last_seen=parse_timestamp("2026-01-01T00:00:00Z"),
                since=parse_timestamp("2026-01-01T00:00:00Z"),
            ),
        )
        for name, path in paths
    ]
    key = "findings/123456789012/us-east-1/Shop.json"
    body = FindingHistory(
        stack="Shop", region="us-east-1", source=SourceKind.CDKD, findings=findings
    ).to_json_bytes()
    gate.harness.s3.put_object(Bucket="reports", Key=key, Body=body)
    gate.execute(plan)
    gate.verify(plan)
    gate.notify(plan)
    states = [finding["state"] for finding in gate.harness.report(key)["findings"]]
    assert states == ["reverted", "persisting", "persisting"]


def test_outcome_is_published_if_history_update_fails(gate: GateHarness) -> None:
    gate.drift()
    plan = gate.approved("Orders")
    gate.execute(plan)
    gate.verify(plan)
    gate.calls.fail("GetObject", key="findings/")
    assert gate.notify(plan)["ending"] == "reverted"
    assert len(gate.harness.alerts()) == 1


def test_secrets_in_free_text_are_masked(gate: GateHarness, leaks: Callable[..., bool]) -> None:
    boto3.client("secretsmanager").create_secret(Name="db", SecretString=json.dumps({"password": SECRET}))
    gate.record(Tags=[{"Key": "login", "Value": "{{resolve:secretsmanager:db:SecretString:password}}"}])
    gate.drift("Orders")
    typed = "Vb27kQe90sLm4431"
    reason = f"it is {SECRET}, or password={typed}"
    plan = gate.plan(reason=reason, requestedBy=f"ann {SECRET}")
    gate.request_approval(plan)
    gate.decide(plan, reason=f"checked token={typed}", decidedBy=f"bob password={typed}")
    gate.execute(plan)
    gate.verify(plan)
    gate.notify(plan)
    (outcome,) = gate.list_documents("outcomes")
    assert (outcome["reason"], outcome["requestedBy"]) == ("it is ***, or password=***", "ann ***")
    stored = [gate.harness.body(key) for key in gate.harness.stored()]
    everything = json.dumps([plan, gate.harness.alerts(), stored, gate.harness.log()])
    assert not leaks(everything, SECRET)
    assert not leaks(everything, typed)


def test_run_that_reverted_nothing_is_not_called_partial(gate: GateHarness) -> None:
    gate.drift()
    gate.calls.fail("SetQueueAttributes", "AccessDenied")
    assert approve_and_execute(gate)["ending"] == "failed"
    outcome = gate.harness.alerts()[-1]
    assert "the revert failed" in outcome["Subject"]
    assert json.loads(outcome["Message"])["again"]
