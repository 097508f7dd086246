"""Amazon Bedrock AgentCore."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.resources.cloud_control import PATCH_READS, PATCHED
from driftwarden.resources.contexts import Reading, declares
from driftwarden.resources.convert import capitalised, each, tag_map
from driftwarden.resources.spec import Call, Prop, ResourceType

_SERVICE: Final = "bedrock-agentcore-control"
_GONE = ("ResourceNotFoundException",)


def _protocol(configuration: Mapping[str, Any]) -> Any:
    """Unwrap a lone `serverProtocol`; CloudFormation accepts both forms."""
    if set(configuration) == {"serverProtocol"}:
        return configuration["serverProtocol"]
    return capitalised()(configuration)


RUNTIME = ResourceType(
    name="AWS::BedrockAgentCore::Runtime",
    service=_SERVICE,
    lowercase=True,
    gone=_GONE,
    calls=(
        Call("GetAgentRuntime", {"agentRuntimeId": "{id}"}),
        Call(
            "ListTagsForResource",
            {"resourceArn": "{agentRuntimeArn}"},
            at="tags",
            into="tags",
            lacking={},
            absent=_GONE,
            when=declares("Tags"),
        ),
    ),
    properties={
        "AgentRuntimeArtifact": Prop(capitalised()),
        "AgentRuntimeName": Prop(),
        "AuthorizerConfiguration": Prop(capitalised()),
        "CapacityProviderConfiguration": Prop(capitalised()),
        "Description": Prop(empty=""),
        "EnvironmentVariables": Prop(),
        "FilesystemConfigurations": Prop(each(capitalised())),
        "LifecycleConfiguration": Prop(capitalised()),
        "NetworkConfiguration": Prop(capitalised()),
        "PlatformVersion": Prop(),
        "ProtocolConfiguration": Prop(_protocol),
        "RequestHeaderConfiguration": Prop(capitalised()),
        "RoleArn": Prop(),
        "Tags": Prop(tag_map, at="tags"),
    },
    asks=PATCH_READS,
    writes=(PATCHED,),
)


def _evaluator_id(reading: Reading) -> str:
    return reading.id.rpartition(":evaluator/")[2]


def _tags_as_answered(tags: Mapping[str, str]) -> list[dict[str, str]]:
    return [{"Key": key, "Value": value} for key, value in tags.items()]


EVALUATOR = ResourceType(
    name="AWS::BedrockAgentCore::Evaluator",
    service=_SERVICE,
    lowercase=True,
    gone=_GONE,
    calls=(
        Call("GetEvaluator", {"evaluatorId": _evaluator_id}),
        Call(
            "ListTagsForResource", {"resourceArn": "{id}"}, at="tags", into="tags", lacking={}, absent=_GONE
        ),
    ),
    properties={
        "Description": Prop(empty=""),
        "EvaluatorConfig": Prop(capitalised("additionalModelRequestFields")),
        "EvaluatorName": Prop(),
        "KmsKeyArn": Prop(),
        "Level": Prop(),
        "Tags": Prop(_tags_as_answered, at="tags"),
    },
    asks=PATCH_READS,
    writes=(PATCHED,),
)


def _unknown(reading: Reading) -> dict[str, Any]:
    """Return no properties, because CloudFormation has no schema for this type."""
    return {}


BROWSER = ResourceType(name="AWS::BedrockAgentCore::Browser", service=_SERVICE, custom=_unknown)
CODE_INTERPRETER = ResourceType(
    name="AWS::BedrockAgentCore::CodeInterpreter", service=_SERVICE, custom=_unknown
)

TYPES = (BROWSER, CODE_INTERPRETER, EVALUATOR, RUNTIME)
