"""AWS AppSync."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from driftwarden.errors import UpdateFailed
from driftwarden.model import ABSENT
from driftwarden.resources.cloud_control import PATCH_READS, PATCHED
from driftwarden.resources.comparing import Kind
from driftwarden.resources.contexts import Reading, Update
from driftwarden.resources.convert import capitalised, inside, non_empty, tag_list, tag_map
from driftwarden.resources.sources import DEPLOY_TOOL, DESCRIBED
from driftwarden.resources.spec import By, Call, Prop, ResourceType, Tags, Write

_GONE = ("NotFoundException",)


def _stated(_: Update, request: dict[str, Any]) -> Mapping[str, Any]:
    """Omit empty values: UpdateGraphqlApi rejects empty objects and resets omitted fields."""
    return {name: value for name, value in request.items() if value not in ({}, [], "")}


_API = Write("UpdateGraphqlApi", {"apiId": "{id}"}, style="whole", complete=_stated)
_VARIABLES = Write("PutGraphqlApiEnvironmentVariables", {"apiId": "{id}"})
_API_TAGS = Tags(
    "TagResource",
    "UntagResource",
    {"resourceArn": "{main.arn}"},
    pairs_at="tags",
    keys_at="tagKeys",
    pairs=tag_map,
)

GRAPHQL_API = ResourceType(
    name="AWS::AppSync::GraphQLApi",
    service="appsync",
    lowercase=True,
    gone=_GONE,
    calls=(
        Call("GetGraphqlApi", {"apiId": "{id}"}, at="graphqlApi"),
        Call(
            "GetGraphqlApiEnvironmentVariables",
            {"apiId": "{id}"},
            at="environmentVariables",
            into="variables",
            absent=_GONE,
        ),
    ),
    properties={
        "AdditionalAuthenticationProviders": Prop(capitalised(), write=_API),
        "ApiType": Prop(),
        "AuthenticationType": Prop(write=_API, warn="callers must use a different authentication type"),
        "EnhancedMetricsConfig": Prop(capitalised(), write=_API),
        "EnvironmentVariables": Prop(at="variables", write=_VARIABLES, unset={}),
        "IntrospectionConfig": Prop(write=_API),
        "LambdaAuthorizerConfig": Prop(capitalised(), write=_API),
        "LogConfig": Prop(capitalised(), empty={}, write=_API),
        "MergedApiExecutionRoleArn": Prop(write=_API),
        "Name": Prop(write=_API),
        "OpenIDConnectConfig": Prop(capitalised(), write=_API),
        "OwnerContact": Prop(write=_API),
        "QueryDepthLimit": Prop(write=_API),
        "ResolverCountLimit": Prop(write=_API),
        "Tags": Prop(tag_list, empty=[], write=_API_TAGS),
        "UserPoolConfig": Prop(capitalised(), write=_API),
        "Visibility": Prop(),
        "XrayEnabled": Prop(empty=False, write=_API),
    },
    writes=(_API, _VARIABLES, _API_TAGS),
)


def _dynamodb(config: Mapping[str, Any]) -> Any:
    """Convert the configuration, with TTLs as strings as in CloudFormation."""
    times = inside(BaseTableTTL=str, DeltaSyncTableTTL=str)
    return inside(DeltaSyncConfig=times)(capitalised()(config))


DATA_SOURCE = ResourceType(
    name="AWS::AppSync::DataSource",
    service="appsync",
    lowercase=True,
    id_parts=2,
    gone=_GONE,
    calls=(Call("GetDataSource", {"apiId": "{id.0}", "name": "{id.1}"}, at="dataSource"),),
    properties={
        "ApiId": Prop(at="id.0"),
        "Description": Prop(empty=""),
        "DynamoDBConfig": Prop(non_empty(_dynamodb), at="dynamodbConfig"),
        "ElasticsearchConfig": Prop(non_empty(capitalised())),
        "EventBridgeConfig": Prop(non_empty(capitalised())),
        "HttpConfig": Prop(non_empty(capitalised())),
        "LambdaConfig": Prop(non_empty(capitalised())),
        "MetricsConfig": Prop(),
        "Name": Prop(),
        "OpenSearchServiceConfig": Prop(non_empty(capitalised())),
        "RelationalDatabaseConfig": Prop(non_empty(capitalised())),
        "ServiceRoleArn": Prop(non_empty()),
        "Type": Prop(),
    },
    asks=PATCH_READS,
    writes=(PATCHED,),
)


def _unless_pipeline(reading: Reading) -> Any:
    return ABSENT if _is_pipeline(reading) else reading.get("main.dataSourceName", "") or ABSENT


def _pipeline(reading: Reading) -> Any:
    if not _is_pipeline(reading):
        return ABSENT
    return {"Functions": reading.get("main.pipelineConfig.functions", [])}


def _is_pipeline(reading: Reading) -> bool:
    return bool(reading.get("main.kind") == "PIPELINE")


def _runs_code(reading: Reading) -> bool:
    return bool(reading.get("main.runtime.name", ""))


def _code(reading: Reading) -> Any:
    return reading.get("main.code", "") if _runs_code(reading) else ABSENT


def _runtime(reading: Reading) -> Any:
    return capitalised()(reading.get("main.runtime")) if _runs_code(reading) else ABSENT


def _request_template(reading: Reading) -> Any:
    return ABSENT if _runs_code(reading) else reading.get("main.requestMappingTemplate", "")


def _response_template(reading: Reading) -> Any:
    return ABSENT if _runs_code(reading) else reading.get("main.responseMappingTemplate", "")


RESOLVER = ResourceType(
    name="AWS::AppSync::Resolver",
    service="appsync",
    lowercase=True,
    id_parts=3,
    gone=_GONE,
    calls=(
        Call("GetResolver", {"apiId": "{id.0}", "typeName": "{id.1}", "fieldName": "{id.2}"}, at="resolver"),
    ),
    properties={
        "ApiId": Prop(at="id.0"),
        "CachingConfig": Prop(non_empty(capitalised())),
        "Code": Prop(read=_code),
        "DataSourceName": Prop(read=_unless_pipeline),
        "FieldName": Prop(),
        "Kind": Prop(),
        "MaxBatchSize": Prop(),
        "MetricsConfig": Prop(),
        "PipelineConfig": Prop(read=_pipeline),
        "RequestMappingTemplate": Prop(read=_request_template),
        "ResponseMappingTemplate": Prop(read=_response_template),
        "Runtime": Prop(read=_runtime),
        "SyncConfig": Prop(non_empty(capitalised())),
        "TypeName": Prop(),
    },
    asks=PATCH_READS,
    writes=(PATCHED,),
)


def _introspected(answer: Mapping[str, Any], _: Reading) -> Any:
    """Read the schema stream, which is empty if the API has no schema."""
    return answer["schema"].read().decode() or ABSENT


def _definition(reading: Reading) -> Any:
    """Return the formatted live schema, or the template's text if only the formatting differs."""
    live, declared = reading.get("main"), reading.get("props.Definition")
    if not isinstance(declared, str):
        return _laid_out(live)
    return declared if _laid_out(declared) == _laid_out(live) else _laid_out(live)


def _laid_out(definition: str) -> str:
    from graphql import GraphQLError, parse, print_ast

    try:
        return print_ast(parse(definition, no_location=True))
    except GraphQLError:
        return definition


def _create_schema(update: Update) -> None:
    """Upload the schema and wait. AppSync validates it asynchronously and keeps the old one on failure."""
    definition = str(update.desired["Definition"]).encode()
    update.call("StartSchemaCreation", {"apiId": update.id, "definition": definition})
    latest: dict[str, Any] = {}

    def ended() -> bool:
        latest.update(update.ask("GetSchemaCreationStatus", {"apiId": update.id}))
        return latest.get("status") not in ("PROCESSING", "DELETING")

    update.poll(ended)
    if latest.get("status") == "FAILED":
        raise UpdateFailed(f"AppSync rejected the schema: {latest.get('details', 'no details given')}")


_SCHEMA = By(_create_schema, ("StartSchemaCreation",), unsets=False)

GRAPHQL_SCHEMA = ResourceType(
    name="AWS::AppSync::GraphQLSchema",
    service="appsync",
    gone=_GONE,
    calls=(Call("GetIntrospectionSchema", {"apiId": "{id}", "format": "SDL"}, at=_introspected),),
    asks=(Call("GetSchemaCreationStatus", gone=False),),
    properties={
        "ApiId": Prop(at="id"),
        "Definition": Prop(
            read=_definition,
            kind=Kind.GRAPHQL,
            write=_SCHEMA,
            warn="types and fields not in the baseline are deleted, and their resolvers no longer run",
            evidence=DEPLOY_TOOL,
        ),
        "DefinitionS3Location": Prop(unread="it is only used during deployment"),
    },
    writes=(_SCHEMA,),
)


def _full_hour(key: Mapping[str, Any]) -> Any:
    """AppSync rounds an expiry down to the hour (AWS AppSync API, CreateApiKey)."""
    expires = key.get("Expires")
    return int(expires) // 3600 * 3600 if isinstance(expires, int | float) else expires


API_KEY = ResourceType(
    name="AWS::AppSync::ApiKey",
    service="appsync",
    lowercase=True,
    id_parts=2,
    gone=_GONE,
    calls=(
        Call(
            "ListApiKeys",
            {"apiId": "{id.0}"},
            at="apiKeys",
            one=lambda key, reading: key.get("id") == reading.parts[1],
            pages=True,
        ),
    ),
    properties={
        "ApiId": Prop(at="id.0"),
        "Description": Prop(empty=""),
        "Expires": Prop(stores=_full_hour, evidence=DESCRIBED),
    },
    asks=PATCH_READS,
    writes=(PATCHED,),
)

TYPES = (API_KEY, DATA_SOURCE, GRAPHQL_API, GRAPHQL_SCHEMA, RESOLVER)
