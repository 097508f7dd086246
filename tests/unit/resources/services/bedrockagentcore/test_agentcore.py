"""Bedrock AgentCore runtimes and evaluators."""

from typing import Any

import pytest

from driftwarden.core.model import DeletedResource, LiveResource, ReadFailure
from tests.support.resources.responses import ResourceReader, StubResponses

RUNTIME = "AWS::BedrockAgentCore::Runtime"
EVALUATOR = "AWS::BedrockAgentCore::Evaluator"
EVALUATOR_ARN = "arn:aws:bedrock-agentcore:eu-central-1:111122223333:evaluator/judge-1"
SERVICE = "bedrock-agentcore-control"


@pytest.fixture
def agentcore(responses: StubResponses) -> Any:
    responses[f"{SERVICE}:GetAgentRuntime"] = {
        "agentRuntimeName": "agent",
        "roleArn": "arn:role",
        "networkConfiguration": {"networkMode": "PUBLIC"},
        "protocolConfiguration": {"serverProtocol": "MCP"},
        "environmentVariables": {"stage": "prod"},
        "status": "READY",
    }
    fields = {"additionalModelRequestFields": {"topK": 5}}
    responses[f"{SERVICE}:GetEvaluator"] = {
        "evaluatorName": "judge",
        "level": "TRACE",
        "evaluatorConfig": {"llmAsAJudge": {"modelConfig": {"bedrockEvaluatorModelConfig": fields}}},
    }
    responses[f"{SERVICE}:ListTagsForResource"] = {"tags": {"team": "web"}}
    return responses


def test_preserves_environment_variable_names(agentcore: Any, read: ResourceReader) -> None:
    assert read(RUNTIME, "agent-1") == LiveResource(
        {
            "AgentRuntimeName": "agent",
            "RoleArn": "arn:role",
            "Description": "",
            "NetworkConfiguration": {"NetworkMode": "PUBLIC"},
            "ProtocolConfiguration": "MCP",
            "EnvironmentVariables": {"stage": "prod"},
        }
    )


def test_preserves_model_request_field_names(agentcore: Any, read: ResourceReader) -> None:
    result = {"AdditionalModelRequestFields": {"topK": 5}}
    assert read(EVALUATOR, EVALUATOR_ARN) == LiveResource(
        {
            "EvaluatorName": "judge",
            "Level": "TRACE",
            "Description": "",
            "EvaluatorConfig": {"LlmAsAJudge": {"ModelConfig": {"BedrockEvaluatorModelConfig": result}}},
            "Tags": [{"Key": "team", "Value": "web"}],
        }
    )
    assert agentcore.get_requests(f"{SERVICE}:GetEvaluator") == [{"evaluatorId": "judge-1"}]


@pytest.mark.parametrize(
    ("kind", "physical_id", "operation"),
    [(RUNTIME, "agent-1", "GetAgentRuntime"), (EVALUATOR, EVALUATOR_ARN, "GetEvaluator")],
)
def test_not_found_is_deleted_and_denied_is_unreadable(
    agentcore: Any, read: ResourceReader, kind: str, physical_id: str, operation: str
) -> None:
    agentcore.add_error(f"{SERVICE}:{operation}", "ResourceNotFoundException", status=404)
    assert read(kind, physical_id) == DeletedResource()

    agentcore.add_error(f"{SERVICE}:{operation}", "AccessDeniedException", status=403)
    result = read(kind, physical_id)
    assert isinstance(result, ReadFailure)
    assert result.action == f"bedrock-agentcore:{operation}"


def test_denied_tags_of_an_evaluator_name_the_permission(agentcore: Any, read: ResourceReader) -> None:
    agentcore.add_error(f"{SERVICE}:ListTagsForResource", "AccessDeniedException", status=403)

    result = read(EVALUATOR, EVALUATOR_ARN)
    assert isinstance(result, ReadFailure)
    assert result.action == "bedrock-agentcore:ListTagsForResource"


@pytest.mark.parametrize("kind", ["Browser", "CodeInterpreter"])
def test_types_without_schema_have_no_properties(
    responses: StubResponses, read: ResourceReader, kind: str
) -> None:
    assert read(f"AWS::BedrockAgentCore::{kind}", "x-1") == LiveResource({})
    assert responses.calls == []
