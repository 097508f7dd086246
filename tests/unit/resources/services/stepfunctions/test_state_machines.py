"""Step Functions state machines."""

from dataclasses import replace
from typing import Any

import pytest

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.formatting.paths import parse_path
from driftwarden.core.model import ReadFailure
from tests.support.memory.memory_aws import build_client_error
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live
from tests.support.reverts.requests import capture_writes
from tests.support.scan.captures import SOURCES
from tests.support.scan.stubbed_resource import StubbedResource
from tests.support.scanners import make_record

ARN = "arn:aws:states:eu-central-1:111122223333:stateMachine:flow"
MACHINE = "AWS::StepFunctions::StateMachine"
DESCRIBE = "stepfunctions:DescribeStateMachine"
DEFINITIONS = {"Definition": {"StartAt": "End"}, "DefinitionString": '{"StartAt": "End"}'}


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


def withhold_key(machine: Any, code: str = "KmsAccessDeniedException") -> dict[str, Any]:
    """Answer only requests for the metadata, and return the response to edit."""
    described: dict[str, Any] = machine[DESCRIBE]

    def describe(request: dict[str, Any]) -> Any:
        if request.get("includedData") == "METADATA_ONLY":
            return described | {"definition": "{}"}
        return build_client_error(code)

    machine[DESCRIBE] = describe
    return described


def watch(machine: Any, source: str, name: str) -> StubbedResource:
    declared = {"RoleArn": "arn:role", name: DEFINITIONS[name], "Tags": [{"Key": "team", "Value": "web"}]}
    record = replace(make_record("StepFunctions::StateMachine", declared), physical_id=ARN)
    return StubbedResource(machine, source, record)


@pytest.mark.parametrize("source", SOURCES)
@pytest.mark.parametrize("name", DEFINITIONS)
@pytest.mark.parametrize(
    ("code", "advice"),
    [("KmsAccessDeniedException", "kms:Decrypt"), ("KmsInvalidStateException", "is enabled")],
)
def test_machine_is_compared_without_its_key(
    machine: Any, source: str, name: str, code: str, advice: str
) -> None:
    watched = watch(machine, source, name)
    described = withhold_key(machine, code)
    assert not watched.scan()
    assert any(gap.path == (name,) and advice in gap.reason for gap in watched.resource.gaps)

    described["roleArn"] = "arn:admin"
    assert list(watched.scan()) == ["RoleArn"]
    machine[DESCRIBE] = described
    assert list(watched.scan()) == ["RoleArn"]


@pytest.mark.parametrize("source", SOURCES)
@pytest.mark.parametrize("name", DEFINITIONS)
def test_finding_does_not_end_because_the_definition_is_unread(machine: Any, source: str, name: str) -> None:
    watched = watch(machine, source, name)
    machine[DESCRIBE]["definition"] = '{"StartAt": "Steal"}'
    (path,) = watched.scan()
    withhold_key(machine)
    watched.scan()
    assert any(gap.fixable and gap.hides(parse_path(path)) for gap in watched.resource.gaps)


def revert_without_key(desired: dict[str, Any]) -> Any:
    record = replace(make_record("StepFunctions::StateMachine", desired), physical_id=ARN)
    metadata = {"roleArn": "arn:admin", "definition": "{}"}
    responses = {"DescribeStateMachine": [build_client_error("KmsAccessDeniedException"), metadata]}
    return capture_writes(record, responses, desired)


def test_role_is_reverted_without_the_definition() -> None:
    request = {"stateMachineArn": ARN, "roleArn": "arn:role"}
    assert revert_without_key({"RoleArn": "arn:role"}) == [("UpdateStateMachine", request)]


def test_revert_that_must_repeat_the_unread_definition_is_refused() -> None:
    with pytest.raises(UpdateFailed, match="could not be decrypted"):
        revert_without_key({"TracingConfiguration": {"Enabled": True}})
