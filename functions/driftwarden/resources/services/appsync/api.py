"""AWS AppSync APIs, schemas and API keys."""

from collections.abc import Iterator, Mapping
from typing import Any, Final

from driftwarden.core.credential_ids import hash_credential_id
from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ABSENT
from driftwarden.resources.cloud_control import CLOUD_CONTROL_WRITE
from driftwarden.resources.spec.attached_values import build_web_acl_field
from driftwarden.resources.spec.children import (
    Child,
    ChildCollection,
    ChildRead,
    DeclaredBy,
    ParentType,
    Removal,
    join_properties,
    list_call,
)
from driftwarden.resources.spec.citations import CDKD_READER, SCHEMA_DESCRIPTION, TEMPLATE_REFERENCE
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.converters import capitalize_keys, number, tag_list, tag_map, to_camel_case
from driftwarden.resources.spec.dependencies import only_with, required_by
from driftwarden.resources.spec.expansion import expand_s3_object
from driftwarden.resources.spec.identity import LiveAttribute, id_after
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead, ResourceUpdate
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.tagging_api import build_arn_template
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.writes import CustomWrite, RequestBody, TagWrite, Write

NOT_FOUND_CODES = ("NotFoundException",)


_CLEARED: Final[Mapping[str, Any]] = {
    "AdditionalAuthenticationProviders": [],
    "IntrospectionConfig": "ENABLED",
    "OwnerContact": "",
    "QueryDepthLimit": 0,
    "ResolverCountLimit": 0,
}
"""Values that clear a field, which AppSync may keep if it is omitted (cdkd's provider)."""

_AUTHENTICATION: Final = {
    "AMAZON_COGNITO_USER_POOLS": "UserPoolConfig",
    "AWS_LAMBDA": "LambdaAuthorizerConfig",
    "OPENID_CONNECT": "OpenIDConnectConfig",
}
_AUTHORIZATION_WARNING: Final = "the API's authorization settings change, which can admit or refuse callers"


def _clear_removed_fields(update: ResourceUpdate, request: dict[str, Any]) -> Mapping[str, Any]:
    """Omit empty values, because UpdateGraphqlApi rejects empty objects, and clear the removed fields."""
    cleared = {to_camel_case(name): value for name, value in _CLEARED.items() if update.differs(name)}
    return cleared | {name: value for name, value in request.items() if value not in ({}, [], "")}


_API = Write(
    "UpdateGraphqlApi",
    {"apiId": "{id}"},
    body=RequestBody.ALL_PROPERTIES,
    finalize_request=_clear_removed_fields,
)
_VARIABLES = Write("PutGraphqlApiEnvironmentVariables", {"apiId": "{id}"})
_API_TAGS = TagWrite("TagResource", "UntagResource", {"resourceArn": "{main.arn}"}, serialize_tags=tag_map)

_LIST_TYPES = Call(
    "ListTypes",
    {"apiId": "{name}", "format": "SDL"},
    result_path="types",
    paginate=True,
    # A merged API gets its resolvers from its source APIs.
    when=lambda read: read.properties.get("ApiType") != "MERGED",
)
_LIST_RESOLVERS = list_call("ListResolvers", {"apiId": "{name}"}, "resolvers")


def _list_resolvers(read: ChildRead) -> Iterator[Child]:
    for item in read.fetch(_LIST_TYPES):
        definition = item.get("definition", "").lstrip()
        if not definition.startswith(("input ", "enum ", "union ", "scalar ", "schema ")):
            yield from read.fetch(_LIST_RESOLVERS, typeName=item["name"])


_API_CHILDREN = (
    ChildCollection(
        name="ApiKeys",
        calls=(list_call("ListApiKeys", {"apiId": "{name}"}, "apiKeys"),),
        identity=lambda key: hash_credential_id(key["id"]),
        omit=("id", "deletes"),
        declared_by=(
            DeclaredBy("AWS::AppSync::ApiKey", keys=lambda record: [hash_credential_id(record.physical_id)]),
        ),
        created_by="CreateApiKey",
        effect="An added API key gives access to the API",
        removal=Removal(
            Write("DeleteApiKey", {"apiId": "{name}", "id": "{child.id}"}),
            resources=("*",),
            warning="requests with the key fail, and the key cannot be restored",
        ),
    ),
    ChildCollection(
        name="Resolvers",
        calls=(_LIST_RESOLVERS, _LIST_TYPES),
        list_children=_list_resolvers,
        identity=lambda resolver: f"{resolver['typeName']}:{resolver['fieldName']}",
        declared_by=(
            DeclaredBy(
                "AWS::AppSync::Resolver", parent="ApiId", keys=join_properties("TypeName", "FieldName")
            ),
        ),
        created_by="CreateResolver",
        effect="An added resolver connects a field to a data source",
        removal=Removal(
            Write(
                "DeleteResolver",
                {"apiId": "{name}", "typeName": "{child.typeName}", "fieldName": "{child.fieldName}"},
            ),
            resources=("*",),
            warning="the GraphQL field is no longer resolved from the data source",
        ),
    ),
)

GRAPHQL_API = ParentType(
    name="AWS::AppSync::GraphQLApi",
    cdkd_replaces=("ApiType", "Visibility"),
    reader_id="{attrs.ApiId}",
    attributes={
        "ApiId": id_after("/"),
        "Arn": build_arn_template("appsync", "apis/{attrs.ApiId}"),
        "GraphQLDns": LiveAttribute("dns.GRAPHQL"),
        "GraphQLUrl": LiveAttribute("uris.GRAPHQL"),
        "RealtimeDns": LiveAttribute("dns.REALTIME"),
        "RealtimeUrl": LiveAttribute("uris.REALTIME"),
    },
    camel_case_api=True,
    not_found_codes=NOT_FOUND_CODES,
    calls=(
        Call("GetGraphqlApi", {"apiId": "{id}"}, result_path="graphqlApi"),
        Call(
            "GetGraphqlApiEnvironmentVariables",
            {"apiId": "{id}"},
            result_path="environmentVariables",
            result_key="variables",
            not_configured_codes=NOT_FOUND_CODES,
        ),
    ),
    children=_API_CHILDREN,
    non_schema_fields={
        "WebAclArn": build_web_acl_field("wafWebAclArn"),
    },
    properties={
        "AdditionalAuthenticationProviders": Prop(
            capitalize_keys(), write=_API, never_defaulted=True, evidence=SCHEMA_DESCRIPTION
        ),
        "ApiType": Prop(),
        "AuthenticationType": Prop(
            write=_API,
            warn="the default authentication type changes, so the API's current callers may be refused",
        ),
        "EnhancedMetricsConfig": Prop(capitalize_keys(), write=_API),
        "EnvironmentVariables": Prop(
            response_path="variables",
            write=_VARIABLES,
            unset={},
            never_defaulted=True,
            evidence=SCHEMA_DESCRIPTION,
        ),
        "IntrospectionConfig": Prop(write=_API, initial_value="ENABLED", evidence=TEMPLATE_REFERENCE),
        "LambdaAuthorizerConfig": Prop(capitalize_keys(), write=_API, warn=_AUTHORIZATION_WARNING),
        "LogConfig": Prop(capitalize_keys(), empty={}, write=_API),
        "MergedApiExecutionRoleArn": Prop(write=_API),
        "Name": Prop(write=_API),
        "OpenIDConnectConfig": Prop(capitalize_keys(), write=_API, warn=_AUTHORIZATION_WARNING),
        "OwnerContact": Prop(write=_API),
        "QueryDepthLimit": Prop(write=_API, initial_value=0, evidence=TEMPLATE_REFERENCE),
        "ResolverCountLimit": Prop(write=_API, initial_value=0, evidence=TEMPLATE_REFERENCE),
        "Tags": Prop(tag_list, empty=[], write=_API_TAGS),
        "UserPoolConfig": Prop(capitalize_keys(), write=_API, warn=_AUTHORIZATION_WARNING),
        "Visibility": Prop(),
        "XrayEnabled": Prop(empty=False, write=_API),
    },
    dependencies=tuple(
        dependency
        for kind, config in _AUTHENTICATION.items()
        for dependency in (
            only_with("AuthenticationType", kind, paths=(config,), evidence=SCHEMA_DESCRIPTION),
            required_by("AuthenticationType", kind, path=config, evidence=SCHEMA_DESCRIPTION),
        )
    ),
    is_stateless=True,
)


def _extract_schema(response: Mapping[str, Any], _: ResourceRead) -> Any:
    """Read the schema stream, which is empty if the API has no schema."""
    return response["schema"].read().decode() or ABSENT


def _read_definition(context: ResourceRead) -> Any:
    """Return the formatted live schema, or the template's text if only the formatting differs."""
    live = context.get("main")
    declared = context.get("props.Definition")
    if not isinstance(declared, str):
        return _format_schema(live)
    if _format_schema(declared) == _format_schema(live):
        return declared
    return _format_schema(live)


def _format_schema(definition: str) -> str:
    from graphql import GraphQLError, parse, print_ast

    try:
        return print_ast(parse(definition, no_location=True))
    except GraphQLError:
        return definition


def _create_schema(update: ResourceUpdate) -> None:
    """Upload the schema and wait. AppSync validates it asynchronously and keeps the old one on failure."""
    definition = str(update.desired["Definition"]).encode()
    update.call("StartSchemaCreation", {"apiId": update.id, "definition": definition})
    latest: dict[str, Any] = {}

    def has_finished() -> bool:
        latest.update(update.call_read("GetSchemaCreationStatus", {"apiId": update.id}))
        return latest.get("status") not in ("PROCESSING", "DELETING")

    update.poll(has_finished)
    if latest.get("status") == "FAILED":
        raise UpdateFailed(f"AppSync rejected the schema: {latest.get('details', 'no details given')}")


_SCHEMA = CustomWrite(_create_schema, ("StartSchemaCreation",), can_unset=False)

GRAPHQL_SCHEMA = ResourceType(
    name="AWS::AppSync::GraphQLSchema",
    reader_id="{props.ApiId}",
    not_found_codes=NOT_FOUND_CODES,
    calls=(Call("GetIntrospectionSchema", {"apiId": "{id}", "format": "SDL"}, result_path=_extract_schema),),
    update_read_calls=(Call("GetSchemaCreationStatus", detects_deletion=False),),
    properties={
        "ApiId": Prop(response_path="id"),
        "Definition": Prop(
            read=_read_definition,
            kind=ComparisonKind.GRAPHQL,
            write=_SCHEMA,
            warn="any types and fields that the expected schema lacks are deleted, and their resolvers stop",
            evidence=CDKD_READER,
        ),
        "DefinitionS3Location": Prop(unreadable_reason="it is only used during a stack update"),
    },
    expansions=(expand_s3_object("Definition"),),
)


def _round_expiry(key: Mapping[str, Any]) -> Any:
    """AppSync rounds an expiry down to the hour (AWS AppSync API, CreateApiKey)."""
    expires = key.get("Expires")
    seconds = number(expires)
    if not isinstance(seconds, int | float):
        return expires
    return int(seconds) // 3600 * 3600


API_KEY = ResourceType(
    name="AWS::AppSync::ApiKey",
    reader_id=lambda key: key.fill("{props.ApiId}|") + key.id.rpartition("/")[2],
    secret_id=True,
    camel_case_api=True,
    id_part_count=2,
    not_found_codes=NOT_FOUND_CODES,
    calls=(
        Call(
            "ListApiKeys",
            {"apiId": "{id.0}"},
            result_path="apiKeys",
            match=lambda key, context: key.get("id") == context.id_parts[1],
            paginate=True,
        ),
    ),
    properties={
        "ApiId": Prop(response_path="id.0"),
        "Description": Prop(empty=""),
        "Expires": Prop(normalize=_round_expiry, evidence=SCHEMA_DESCRIPTION),
    },
    writes=(CLOUD_CONTROL_WRITE,),
)
