"""Amazon Bedrock AgentCore."""

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.resources.cloud_control import CLOUD_CONTROL_WRITE
from driftwarden.resources.spec.attached_policies import build_optional_policy
from driftwarden.resources.spec.children import ChildCollection, DeclaredBy, ParentType
from driftwarden.resources.spec.citations import SCHEMA_DESCRIPTION
from driftwarden.resources.spec.converters import capitalize_keys, map_items, tag_map
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead, stack_expects
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.tagging_api import build_arn_template, build_tags_call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.watched import WatchedField, watch_additions

_SERVICE: Final = "bedrock-agentcore-control"
_NOT_FOUND_CODES = ("ResourceNotFoundException",)


def _convert_protocol(configuration: Mapping[str, Any]) -> Any:
    """Unwrap a lone `serverProtocol`; CloudFormation accepts both forms."""
    if set(configuration) == {"serverProtocol"}:
        return configuration["serverProtocol"]
    return capitalize_keys()(configuration)


def _build_policy(arn: str) -> ChildCollection:
    declared_by = (DeclaredBy("AWS::BedrockAgentCore::ResourcePolicy", parent="ResourceArn"),)
    return build_optional_policy(
        "GetResourcePolicy",
        {"resourceArn": arn},
        "policy",
        *_NOT_FOUND_CODES,
        arn=arn,
        declared_by=declared_by,
    )


RUNTIME = ParentType(
    name="AWS::BedrockAgentCore::Runtime",
    service=_SERVICE,
    camel_case_api=True,
    not_found_codes=_NOT_FOUND_CODES,
    calls=(
        Call("GetAgentRuntime", {"agentRuntimeId": "{id}"}, status_path="status"),
        build_tags_call(
            "ListTagsForResource",
            {"resourceArn": "{agentRuntimeArn}"},
            "tags",
            _NOT_FOUND_CODES,
            default={},
            when=stack_expects("Tags"),
        ),
    ),
    children=(_build_policy(build_arn_template("bedrock-agentcore", "runtime/{name}")),),
    uncaptured=(
        "CapacityProviderConfiguration",
        "FilesystemConfigurations",
        "RequestHeaderConfiguration",
        "Tags",
    ),
    non_schema_fields={
        "AllowedPorts": watch_additions("allowedPorts"),
        "CpuConfigurations": WatchedField("cpuConfigurations"),
        "HooksConfiguration": WatchedField("hooksConfiguration", empty={}),
        "RequireMMDSV2": WatchedField("metadataConfiguration.requireMMDSV2", safe=(True,)),
        "ResourceConfigurations": WatchedField("resourceConfigurations"),
        "WorkloadIdentityTemplateArn": WatchedField("workloadIdentityTemplateArn", empty=""),
    },
    properties={
        "AgentRuntimeArtifact": Prop(capitalize_keys()),
        "AgentRuntimeName": Prop(),
        "AuthorizerConfiguration": Prop(capitalize_keys()),
        "CapacityProviderConfiguration": Prop(capitalize_keys()),
        "Description": Prop(empty=""),
        "EnvironmentVariables": Prop(),
        "FilesystemConfigurations": Prop(map_items(capitalize_keys())),
        "LifecycleConfiguration": Prop(capitalize_keys()),
        "NetworkConfiguration": Prop(capitalize_keys()),
        "PlatformVersion": Prop(),
        "ProtocolConfiguration": Prop(_convert_protocol),
        "RequestHeaderConfiguration": Prop(capitalize_keys()),
        "RoleArn": Prop(),
        "Tags": Prop(tag_map, response_path="tags"),
    },
    writes=(CLOUD_CONTROL_WRITE,),
)


RUNTIME_ENDPOINT = ParentType(
    name="AWS::BedrockAgentCore::RuntimeEndpoint", service=_SERVICE, children=(_build_policy("{id}"),)
)
GATEWAY = ParentType(
    name="AWS::BedrockAgentCore::Gateway",
    service=_SERVICE,
    children=(_build_policy(build_arn_template("bedrock-agentcore", "gateway/{id}")),),
)


def _get_evaluator_id(context: ResourceRead) -> str:
    return context.id.rpartition(":evaluator/")[2]


def _convert_tags_unsorted(tags: Mapping[str, str]) -> list[dict[str, str]]:
    return [{"Key": key, "Value": value} for key, value in tags.items()]


EVALUATOR = ResourceType(
    name="AWS::BedrockAgentCore::Evaluator",
    service=_SERVICE,
    camel_case_api=True,
    not_found_codes=_NOT_FOUND_CODES,
    calls=(
        Call("GetEvaluator", {"evaluatorId": _get_evaluator_id}, status_path="status"),
        build_tags_call("ListTagsForResource", {"resourceArn": "{id}"}, "tags", _NOT_FOUND_CODES, default={}),
    ),
    properties={
        "Description": Prop(empty=""),
        "EvaluatorConfig": Prop(capitalize_keys("additionalModelRequestFields")),
        "EvaluatorName": Prop(),
        "KmsKeyArn": Prop(),
        "Level": Prop(),
        "Tags": Prop(_convert_tags_unsorted, response_path="tags"),
    },
    writes=(CLOUD_CONTROL_WRITE,),
)


def _read_no_properties(context: ResourceRead) -> dict[str, Any]:
    """Return no properties, because CloudFormation has no schema for this type."""
    return {}


BROWSER = ResourceType(
    name="AWS::BedrockAgentCore::Browser", service=_SERVICE, custom_reader=_read_no_properties
)
CODE_INTERPRETER = ResourceType(
    name="AWS::BedrockAgentCore::CodeInterpreter", service=_SERVICE, custom_reader=_read_no_properties
)

HARNESS = ResourceType(
    name="AWS::BedrockAgentCore::Harness",
    properties={
        "Hooks.*.AfterInvocation.Target.Lambda.FailureMode": Prop(
            default="deny", evidence=SCHEMA_DESCRIPTION
        ),
        "Hooks.*.AfterToolCall.Target.Lambda.FailureMode": Prop(default="deny", evidence=SCHEMA_DESCRIPTION),
        "Hooks.*.BeforeInvocation.Target.Lambda.FailureMode": Prop(
            default="deny", evidence=SCHEMA_DESCRIPTION
        ),
        "Hooks.*.BeforeToolCall.Target.Lambda.FailureMode": Prop(default="deny", evidence=SCHEMA_DESCRIPTION),
    },
)
