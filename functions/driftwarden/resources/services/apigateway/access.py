"""REST APIs, authorizers, gateway responses and account settings."""

import json
from dataclasses import replace
from typing import Any

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ABSENT
from driftwarden.resources.services.apigateway.children import REST_API_CHILDREN
from driftwarden.resources.services.apigateway.definition import DEFINITION
from driftwarden.resources.services.apigateway.shared import (
    NOT_FOUND_CODES,
    REST_API,
    build_patch_write,
    require_deployment,
)
from driftwarden.resources.spec.children import ParentType
from driftwarden.resources.spec.citations import ERROR_MESSAGE, LIVE_REVERT, RECORDED, TEMPLATE_REFERENCE
from driftwarden.resources.spec.converters import json_document, non_empty, pick, tag_list
from driftwarden.resources.spec.dependencies import Dependency, get_number
from driftwarden.resources.spec.identity import LiveAttribute
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import CheckedUpdate
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_list
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler
from driftwarden.resources.spec.warnings import RevertWarning, by_direction
from driftwarden.resources.spec.watched import WatchedField

_ACCOUNT = build_patch_write("UpdateAccount", {})

ACCOUNT = ResourceType(
    name="AWS::ApiGateway::Account",
    not_found_codes=NOT_FOUND_CODES,
    calls=(Call("GetAccount"),),
    properties={
        "CloudWatchRoleArn": Prop(
            response_path="cloudwatchRoleArn",
            empty="",
            write=_ACCOUNT,
            request_path="/cloudwatchRoleArn",
            warn="the logging role changes for every API in the region, including other stacks",
        )
    },
    account_wide=True,
)


def _check_cache_has_key(update: CheckedUpdate) -> None:
    if update.desired.get("Type") != "REQUEST":
        return
    is_cached = get_number(update.desired, "AuthorizerResultTtlInSeconds", _DEFAULT_TTL) > 0
    if update.differs("AuthorizerResultTtlInSeconds") and is_cached and update.is_unset("IdentitySource"):
        raise UpdateFailed(
            "API Gateway caches results only for an authorizer with an IdentitySource. Revert that too"
        )


_DEFAULT_TTL = 300
_AUTHORIZER = replace(
    build_patch_write("UpdateAuthorizer", {"restApiId": REST_API, "authorizerId": "{id}"}),
    check=_check_cache_has_key,
)

AUTHORIZER = ResourceType(
    name="AWS::ApiGateway::Authorizer",
    camel_case_api=True,
    not_found_codes=NOT_FOUND_CODES,
    calls=(Call("GetAuthorizer", {"restApiId": REST_API, "authorizerId": "{id}"}),),
    non_schema_fields={
        "JwtConfiguration": WatchedField("jwtConfiguration", empty={}),
    },
    properties={
        "AuthType": Prop(write=_AUTHORIZER),
        "AuthorizerCredentials": Prop(empty="", write=_AUTHORIZER),
        "AuthorizerResultTtlInSeconds": Prop(
            write=_AUTHORIZER, unset=_DEFAULT_TTL, initial_value=_DEFAULT_TTL, evidence=TEMPLATE_REFERENCE
        ),
        "AuthorizerUri": Prop(
            empty="",
            write=_AUTHORIZER,
            unset=ABSENT,
            warn=by_direction(
                changed="a different function authorizes calls to the API",
                removed="the function no longer authorizes calls to the API",
            ),
        ),
        "IdentitySource": Prop(empty="", write=_AUTHORIZER, unset=ABSENT),
        "IdentityValidationExpression": Prop(empty="", write=_AUTHORIZER),
        "Name": Prop(empty="", write=_AUTHORIZER, unset=ABSENT),
        "ProviderARNs": Prop(
            empty=[], write=_AUTHORIZER, effect="the user pools that can call the API change"
        ),
        "RestApiId": Prop(response_path="props.RestApiId"),
        "Type": Prop(
            write=_AUTHORIZER,
            refuse=RevertWarning(
                "a user pool authorizer cannot change to or from another type",
                lambda desired, live: "COGNITO_USER_POOLS" in (desired, live),
            ),
            evidence="Terraform's aws_api_gateway_authorizer",
        ),
    },
    follow_up=require_deployment("Name"),
)

GATEWAY_RESPONSE = ResourceType(
    name="AWS::ApiGateway::GatewayResponse",
    properties={
        "ResponseTemplates": Prop(
            initial_value={"application/json": '{"message":$context.error.messageString}'}, evidence=RECORDED
        )
    },
    follow_up=require_deployment(),
)

MODEL = ResourceType(name="AWS::ApiGateway::Model", follow_up=require_deployment("Description"))
REQUEST_VALIDATOR = ResourceType(name="AWS::ApiGateway::RequestValidator", follow_up=require_deployment())


def _parse_policy(text: str) -> Any:
    """GetRestApi escapes the policy like the content of a JSON string."""
    document = json_document(text)
    if not isinstance(document, str):
        return document
    return json_document(json.loads(f'"{text}"'))


def _serialize_policy(policy: Any) -> Any:
    """Return the policy as JSON text. An empty value, which removes the policy, is sent as it is."""
    if not policy:
        return policy
    return json_document.write(policy)


_API_READER = ResourceType(
    name="AWS::ApiGateway::RestApi",
    camel_case_api=True,
    not_found_codes=NOT_FOUND_CODES,
    calls=(Call("GetRestApi", {"restApiId": "{id}"}),),
    properties={
        "ApiKeySourceType": Prop(response_path="apiKeySource"),
        "BinaryMediaTypes": Prop(),
        "Description": Prop(),
        "DisableExecuteApiEndpoint": Prop(),
        "EndpointAccessMode": Prop(),
        "EndpointConfiguration": Prop(
            pick(IpAddressType="ipAddressType", Types="types", VpcEndpointIds="vpcEndpointIds")
        ),
        "MinimumCompressionSize": Prop(),
        "Name": Prop(),
        "Policy": Prop(non_empty(_parse_policy)),
        "SecurityPolicy": Prop(),
        "Tags": Prop(tag_list),
        "Version": Prop(),
    },
)

_API = build_patch_write("UpdateRestApi", {"restApiId": "{id}"})

API = ParentType(
    name="AWS::ApiGateway::RestApi",
    deploy_inputs=("CloneFrom", "FailOnWarnings", "Mode", "Parameters"),
    console_page="apigateway/main/apis/{id}/resources?api={id}",
    service="apigateway",
    not_found_codes=("NotFoundException",),
    children=REST_API_CHILDREN,
    fallback_reader=_API_READER,
    read_formats={"Version": 1},
    attributes={"RootResourceId": LiveAttribute("rootResourceId", _API_READER.calls[0])},
    cdkd_replaces=("Name",),
    expansions=(DEFINITION,),
    derived_from={"Description": DEFINITION.document_properties},
    properties={
        "ApiKeySourceType": Prop(initial_value="HEADER", inherited_from=("CloneFrom",), evidence=RECORDED),
        "BinaryMediaTypes": Prop(write=_API, request_path="/binaryMediaTypes", unset=[]),
        "EndpointConfiguration.Types": Prop(
            refuse=RevertWarning(
                "a private API cannot become edge-optimized. Make it regional first, and then revert again",
                lambda desired, live: (desired, live) == (["EDGE"], ["PRIVATE"]),
            ),
            evidence=ERROR_MESSAGE,
        ),
        "MinimumCompressionSize": Prop(
            write=_API,
            request_path="/minimumCompressionSize",
            unset="",
            never_defaulted=True,
            inherited_from=("CloneFrom",),
            evidence=RECORDED,
        ),
        "Policy": Prop(
            never_defaulted=True,
            write=_API,
            request_path="/policy",
            serialize=_serialize_policy,
            unset="",
            evidence=RECORDED,
        ),
    },
    dependencies=(
        Dependency(
            ("EndpointConfiguration.VpcEndpointIds",),
            on=("EndpointConfiguration.Types",),
            when=lambda api: get_list(api, "EndpointConfiguration.Types") != ["PRIVATE"],
            reason="only a private API can have VPC endpoints",
            value=[],
            evidence=ERROR_MESSAGE,
        ),
    ),
    update_handler=UpdateHandler(
        not_resent=("Body", "BodyS3Location", "CloneFrom"),
        reset_values={"ApiKeySourceType": "HEADER", "DisableExecuteApiEndpoint": False},
        # The handler keeps these if they are omitted (aws-cdk issues 24099 and 21840, serverless issue 9255).
        service_properties=("BinaryMediaTypes", "MinimumCompressionSize", "Policy"),
        evidence=f"PutRestApi reference: an import overwrites the API; {LIVE_REVERT}",
    ),
    follow_up=require_deployment("ApiKeys", "Description", "Name", "Stages", "Tags"),
)
