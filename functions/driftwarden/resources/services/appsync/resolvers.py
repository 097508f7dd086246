"""AWS AppSync data sources, resolvers and functions."""

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.model import ABSENT
from driftwarden.resources.cloud_control import CLOUD_CONTROL_WRITE
from driftwarden.resources.services.appsync.api import NOT_FOUND_CODES
from driftwarden.resources.spec.citations import RECORDED
from driftwarden.resources.spec.converters import (
    capitalize_keys,
    convert_fields,
    non_empty,
)
from driftwarden.resources.spec.expansion import expand_s3_object
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler


def _convert_dynamodb_config(config: Mapping[str, Any]) -> Any:
    """Convert the configuration, with TTLs as strings as in CloudFormation."""
    times = convert_fields(BaseTableTTL=str, DeltaSyncTableTTL=str)
    return convert_fields(DeltaSyncConfig=times)(capitalize_keys()(config))


def _needs_no_role(source: Mapping[str, Any]) -> bool:
    """AppSync discards the role of a source that sends no signed request. The CDK declares one for HTTP."""
    is_signed = get_path(source, "HttpConfig.AuthorizationConfig") is not ABSENT
    return source.get("Type") in ("HTTP", "NONE") and not is_signed


DATA_SOURCE = ResourceType(
    name="AWS::AppSync::DataSource",
    reader_id="{props.ApiId}|{props.Name}",
    camel_case_api=True,
    id_part_count=2,
    not_found_codes=NOT_FOUND_CODES,
    calls=(Call("GetDataSource", {"apiId": "{id.0}", "name": "{id.1}"}, result_path="dataSource"),),
    read_formats={"HttpConfig": 1},
    properties={
        "ApiId": Prop(response_path="id.0"),
        "Description": Prop(empty=""),
        "DynamoDBConfig": Prop(non_empty(_convert_dynamodb_config), response_path="dynamodbConfig"),
        "ElasticsearchConfig": Prop(non_empty(capitalize_keys())),
        "EventBridgeConfig": Prop(non_empty(capitalize_keys())),
        "HttpConfig": Prop(non_empty(capitalize_keys())),
        "HttpConfig.AuthorizationConfig": Prop(never_defaulted=True, evidence=RECORDED),
        "LambdaConfig": Prop(non_empty(capitalize_keys())),
        "MetricsConfig": Prop(),
        "Name": Prop(),
        "OpenSearchServiceConfig": Prop(non_empty(capitalize_keys())),
        "RelationalDatabaseConfig": Prop(non_empty(capitalize_keys())),
        "ServiceRoleArn": Prop(non_empty(), ignored_if=_needs_no_role, evidence=RECORDED),
        "Type": Prop(),
    },
    writes=(CLOUD_CONTROL_WRITE,),
)


def _read_data_source_name(context: ResourceRead) -> Any:
    if _is_pipeline(context):
        return ABSENT
    return context.get("main.dataSourceName", "") or ABSENT


def _read_pipeline(context: ResourceRead) -> Any:
    if not _is_pipeline(context):
        return ABSENT
    return {"Functions": context.get("main.pipelineConfig.functions", [])}


def _is_pipeline(context: ResourceRead) -> bool:
    return bool(context.get("main.kind") == "PIPELINE")


def _runs_code(context: ResourceRead) -> bool:
    return bool(context.get("main.runtime.name", ""))


def _read_code(context: ResourceRead) -> Any:
    if not _runs_code(context):
        return ABSENT
    return context.get("main.code", "")


def _read_runtime(context: ResourceRead) -> Any:
    if not _runs_code(context):
        return ABSENT
    return capitalize_keys()(context.get("main.runtime"))


def _read_request_template(context: ResourceRead) -> Any:
    if _runs_code(context):
        return ABSENT
    return context.get("main.requestMappingTemplate", "")


def _read_response_template(context: ResourceRead) -> Any:
    if _runs_code(context):
        return ABSENT
    return context.get("main.responseMappingTemplate", "")


_CODE_IN_S3: Final = tuple(
    map(expand_s3_object, ("Code", "RequestMappingTemplate", "ResponseMappingTemplate"))
)
_INLINE_CODE_HANDLER: Final = UpdateHandler(
    not_resent=("CodeS3Location", "RequestMappingTemplateS3Location", "ResponseMappingTemplateS3Location"),
    evidence="GetResolver and GetFunction references: the content is returned inline",
)

RESOLVER = ResourceType(
    name="AWS::AppSync::Resolver",
    reader_id="{props.ApiId}|{props.TypeName}|{props.FieldName}",
    camel_case_api=True,
    id_part_count=3,
    not_found_codes=NOT_FOUND_CODES,
    calls=(
        Call(
            "GetResolver",
            {"apiId": "{id.0}", "typeName": "{id.1}", "fieldName": "{id.2}"},
            result_path="resolver",
        ),
    ),
    read_formats={"MaxBatchSize": 1},
    properties={
        "ApiId": Prop(response_path="id.0"),
        "CachingConfig": Prop(non_empty(capitalize_keys())),
        "Code": Prop(read=_read_code),
        "DataSourceName": Prop(read=_read_data_source_name),
        "FieldName": Prop(),
        "Kind": Prop(),
        "MaxBatchSize": Prop(initial_value=0, evidence=RECORDED),
        "MetricsConfig": Prop(),
        "PipelineConfig": Prop(read=_read_pipeline),
        "RequestMappingTemplate": Prop(read=_read_request_template),
        "ResponseMappingTemplate": Prop(read=_read_response_template),
        "Runtime": Prop(read=_read_runtime),
        "SyncConfig": Prop(non_empty(capitalize_keys())),
        "TypeName": Prop(),
    },
    writes=(CLOUD_CONTROL_WRITE,),
    expansions=_CODE_IN_S3,
    update_handler=_INLINE_CODE_HANDLER,
)


FUNCTION = ResourceType(
    name="AWS::AppSync::FunctionConfiguration", expansions=_CODE_IN_S3, update_handler=_INLINE_CODE_HANDLER
)
