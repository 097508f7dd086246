"""The checks of AWS's unrecorded behaviour fail if AWS behaves otherwise."""

import json
from datetime import UTC, datetime
from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.core.errors import DriftwardenError
from scripts.smoke import probes
from scripts.smoke.checks import events, templates, workflows
from scripts.smoke.results import Verdict

SECRET = "planted-0a1b2c3d"
REFERENCE = "{{resolve:secretsmanager:name}}"


def build_events(logical_id: str, properties: dict[str, Any]) -> list[dict[str, Any]]:
    return [
        {"LogicalResourceId": logical_id},
        {"LogicalResourceId": logical_id, "ResourceProperties": json.dumps(properties)},
    ]


@pytest.mark.parametrize(
    ("ours", "deployed", "verdict"),
    [
        ({"flag": True, "octal": "010"}, {"flag": "true", "octal": "010"}, Verdict.HOLDS),
        ({"flag": True}, {"flag": "yes"}, Verdict.FAILS),
        ({"octal": "010"}, {"octal": "8"}, Verdict.FAILS),
        ({"list": "a/b"}, {"list": "a/ b"}, Verdict.FAILS),
        ({"Arn": "arn:log-group:a:*"}, {}, Verdict.FAILS),
        ({}, {"flag": "true"}, Verdict.NOT_CHECKED),
    ],
)
def test_derived_values_must_be_the_deployed_values(ours: Any, deployed: Any, verdict: Verdict) -> None:
    assert templates.check_same_values(ours, deployed).verdict is verdict


@pytest.mark.parametrize(
    ("shown", "verdict"),
    [("****", Verdict.HOLDS), (SECRET, Verdict.FAILS), (f"****{SECRET}", Verdict.FAILS), ("", Verdict.FAILS)],
)
def test_events_must_mask_a_no_echo_value(shown: str, verdict: Verdict) -> None:
    tagged = build_events("Tagged", {"Tags": [{"Key": "hidden", "Value": shown}]})
    nested = build_events("Nested", {"Parameters": {"Hidden": shown, "Literal": "literal"}})
    results = [templates.check_masked_tag(tagged, SECRET), templates.check_masked_parameter(nested, SECRET)]
    assert [result.verdict for result in results] == [verdict, verdict]
    assert SECRET not in repr(results)


def test_events_without_properties_prove_nothing() -> None:
    result = templates.check_masked_parameter([{"LogicalResourceId": "Nested"}], SECRET)
    assert result.verdict is Verdict.NOT_CHECKED


@pytest.mark.parametrize(
    ("template", "shown", "verdict"),
    [
        (REFERENCE, REFERENCE, Verdict.HOLDS),
        (REFERENCE, SECRET, Verdict.FAILS),
        (REFERENCE, "****", Verdict.FAILS),
        (SECRET, REFERENCE, Verdict.FAILS),
    ],
)
def test_dynamic_reference_must_stay_unresolved(template: str, shown: str, verdict: Verdict) -> None:
    tagged = build_events("Tagged", {"Tags": [{"Key": "reference", "Value": shown}]})
    result = templates.check_unresolved_reference(tagged, template, SECRET)
    assert (result.verdict, SECRET in repr(result)) == (verdict, False)


@pytest.mark.parametrize(("output", "verdict"), [(SECRET, Verdict.HOLDS), ("****", Verdict.FAILS)])
def test_output_must_have_the_no_echo_value(output: str, verdict: Verdict) -> None:
    result = templates.check_unmasked_output(output, SECRET)
    assert (result.verdict, SECRET in repr(result)) == (verdict, False)


@pytest.mark.parametrize(
    ("by_arn", "by_name", "verdict"),
    [
        ("UPDATE_IN_PROGRESS", "UPDATE_IN_PROGRESS", Verdict.HOLDS),
        ("UPDATE_IN_PROGRESS", "UPDATE_COMPLETE", Verdict.HOLDS),
        ("UPDATE_IN_PROGRESS", "CREATE_COMPLETE", Verdict.FAILS),
        ("UPDATE_COMPLETE", "UPDATE_COMPLETE_CLEANUP_IN_PROGRESS", Verdict.FAILS),
    ],
)
def test_later_read_by_name_must_not_be_older(by_arn: str, by_name: str, verdict: Verdict) -> None:
    statuses = [(by_arn, by_name), ("UPDATE_COMPLETE", "UPDATE_COMPLETE")]
    assert templates.check_current_by_name(statuses).verdict is verdict


@pytest.mark.parametrize(
    ("run", "verdict"),
    [
        ({"status": "FAILED", "error": "StepFunctions.ExecutionAlreadyExistsException"}, Verdict.HOLDS),
        ({"status": "FAILED", "error": "States.TaskFailed"}, Verdict.FAILS),
        ({"status": "SUCCEEDED"}, Verdict.FAILS),
        ({"status": "FAILED", "error": "StepFunctions.AccessDeniedException"}, Verdict.NOT_CHECKED),
        ({"status": "RUNNING"}, Verdict.NOT_CHECKED),
    ],
)
def test_used_name_must_give_an_error_that_the_gate_catches(run: dict[str, str], verdict: Verdict) -> None:
    clients = Mock()
    clients.retrying_client().start_execution.return_value = {"executionArn": "arn"}
    clients.retrying_client().describe_execution.return_value = run
    assert workflows.check_used_name(clients, "machine", 0).verdict is verdict


@pytest.mark.parametrize(
    ("source", "request_fields", "verdict"),
    [
        ("cloudcontrolapi", {"identifier": "control", "typeName": "AWS::Logs::LogGroup"}, Verdict.HOLDS),
        ("cloudformation", {"identifier": "control", "typeName": "AWS::Logs::LogGroup"}, Verdict.FAILS),
        ("cloudcontrolapi", {"identifier": "control"}, Verdict.FAILS),
        ("cloudcontrolapi", {"identifier": "other", "typeName": "AWS::Logs::LogGroup"}, Verdict.FAILS),
    ],
)
def test_cloud_control_must_log_its_source_and_the_type(
    source: str, request_fields: dict[str, str], verdict: Verdict
) -> None:
    logged = {"eventSource": f"{source}.amazonaws.com", "requestParameters": request_fields}
    clients = Mock(region="eu-west-1")
    lookup = clients.retrying_client().lookup_events
    lookup.return_value = {"Events": [{"CloudTrailEvent": json.dumps(logged)}]}
    record = events.find_record(clients, "UpdateResource", '"control"', datetime.now(UTC), 0)
    assert events.check_cloud_control_record(record, "AWS::Logs::LogGroup").verdict is verdict
    assert lookup.call_args.kwargs["LookupAttributes"][0]["AttributeValue"] == "UpdateResource"


@pytest.mark.parametrize(
    ("record", "verdict"),
    [
        ({"userIdentity": {"type": "IAMUser"}}, Verdict.HOLDS),
        ({"userIdentity": {"invokedBy": "cloudformation.amazonaws.com"}}, Verdict.FAILS),
        (None, Verdict.NOT_CHECKED),
    ],
)
def test_write_of_a_handler_must_not_look_like_a_stack_update(record: Any, verdict: Verdict) -> None:
    assert events.check_handler_record(record).verdict is verdict


def test_failed_edit_through_cloud_control_is_an_error() -> None:
    clients = Mock()
    client = clients.retrying_client()
    client.update_resource.return_value = {"ProgressEvent": {"RequestToken": "token"}}
    progress = {"OperationStatus": "FAILED", "StatusMessage": "denied"}
    client.get_resource_request_status.return_value = {"ProgressEvent": progress}
    with pytest.raises(DriftwardenError, match="FAILED: denied"):
        probes.edit_through_cloud_control(clients, "control")
