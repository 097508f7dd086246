"""Step Functions state machines."""

from __future__ import annotations

from typing import Any

import pytest

from driftwarden.core.model import ReadFailure
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live

ARN = "arn:aws:states:eu-central-1:111122223333:stateMachine:flow"
MACHINE = "AWS::StepFunctions::StateMachine"


@pytest.fixture
def machine(responses: StubResponses) -> Any:
    responses["stepfunctions:DescribeStateMachine"] = {
        "name": "flow",
        "type": "STANDARD",
        "roleArn": "arn:role",
        "definition": '{"StartAt": "End"}',
    }
    responses["stepfunctions:ListTagsForResource"] = {"tags": [{"key": "team", "value": "web"}]}
    return responses


def test_minimal_state_machine_is_read(machine: Any, read: ResourceReader) -> None:
    assert assert_live(read(MACHINE, ARN)) == {
        "StateMachineName": "flow",
        "StateMachineType": "STANDARD",
        "RoleArn": "arn:role",
        "Definition": {"StartAt": "End"},
        "LoggingConfiguration": {},
        "TracingConfiguration": {"Enabled": False},
        "EncryptionConfiguration": {},
        "Tags": [{"Key": "team", "Value": "web"}],
    }


def test_configurations_have_cloudformation_spelling(machine: Any, read: ResourceReader) -> None:
    log_group = {"cloudWatchLogsLogGroup": {"logGroupArn": "arn:logs"}}
    machine["stepfunctions:DescribeStateMachine"].update(
        loggingConfiguration={"level": "ALL", "includeExecutionData": True, "destinations": [log_group, {}]},
        tracingConfiguration={"enabled": True},
        encryptionConfiguration={"type": "AWS_OWNED_KEY", "kmsDataKeyReusePeriodSeconds": 60},
    )
    result = assert_live(read(MACHINE, ARN))
    assert result["LoggingConfiguration"] == {
        "Level": "ALL",
        "IncludeExecutionData": True,
        "Destinations": [{"CloudWatchLogsLogGroup": {"LogGroupArn": "arn:logs"}}, {}],
    }
    assert result["TracingConfiguration"] == {"Enabled": True}
    assert result["EncryptionConfiguration"] == {
        "Type": "AWS_OWNED_KEY",
        "KmsDataKeyReusePeriodSeconds": 60,
    }


def test_machine_whose_tags_are_not_found_still_exists(machine: Any, read: ResourceReader) -> None:
    machine.add_error("stepfunctions:ListTagsForResource", "ResourceNotFound")
    assert assert_live(read(MACHINE, ARN))["StateMachineName"] == "flow"


@pytest.mark.parametrize("operation", ["DescribeStateMachine", "ListTagsForResource"])
def test_denied_call_names_missing_permission(machine: Any, read: ResourceReader, operation: str) -> None:
    machine.add_error(f"stepfunctions:{operation}", "AccessDeniedException")
    result = read(MACHINE, ARN)
    assert isinstance(result, ReadFailure)
    assert result.action == f"states:{operation}"
