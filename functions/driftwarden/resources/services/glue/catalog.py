"""The data catalog: databases, tables and connections.

A crawler updates some table settings (AWS Glue User Guide, "Customizing crawler behavior").
"""

from collections.abc import Callable, Mapping
from functools import partial
from typing import Any, Final

from driftwarden.core.model import ABSENT, UNKNOWN, PropertyPath, ResourceState
from driftwarden.core.property_paths import get_value, replace_value
from driftwarden.resources.cloud_control import CLOUD_CONTROL_WRITE
from driftwarden.resources.services.glue.tags import NOT_FOUND, build_tag_calls
from driftwarden.resources.spec.citations import RECORDED, SCHEMA_DESCRIPTION
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.controllers import ControlledValue, accept_if, get_setting
from driftwarden.resources.spec.converters import omit_field, pick_with_defaults, tag_map
from driftwarden.resources.spec.prop import API_ONLY_FIELD, TERRAFORM_SET, Prop
from driftwarden.resources.spec.protocols import ResourceRead, stack_expects
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.siblings import list_or_empty, mapping_or_empty
from driftwarden.resources.spec.types import SEARCH_PAGE, ResourceType
from driftwarden.resources.spec.update_handler import Model, UpdateHandler
from driftwarden.resources.spec.watched import WatchedField
from driftwarden.resources.spec.writes import RequestBody, Write, as_is

_PARAMETERS: Final = (
    "CRAWL_RUN_ID",
    "CrawlerSchemaDeserializerVersion",
    "CrawlerSchemaSerializerVersion",
    "UPDATED_BY_CRAWLER",
    "areColumnsQuoted",
    "averageRecordSize",
    "avro.schema.literal",
    "classification",
    "columnsOrdered",
    "compressionType",
    "delimiter",
    "objectCount",
    "recordCount",
    "sizeKey",
    "skip.header.line.count",
    "typeOfData",
)
_METADATA: Final[tuple[PropertyPath, ...]] = (
    *(("Parameters", name) for name in _PARAMETERS),
    *(("StorageDescriptor", "Parameters", name) for name in _PARAMETERS),
    *(
        ("StorageDescriptor", name)
        for name in ("Compressed", "InputFormat", "NumberOfBuckets", "OutputFormat")
    ),
    ("StorageDescriptor", "SerdeInfo", "Parameters"),
    ("StorageDescriptor", "SerdeInfo", "SerializationLibrary"),
)
_COLUMNS: Final[tuple[PropertyPath, ...]] = (("StorageDescriptor", "Columns"), ("PartitionKeys",))


def _build_catalog_params(**fields: str) -> Callable[[ResourceRead], Any]:
    """Build request parameters, adding CatalogId if the template declares one."""

    def build_params(context: ResourceRead) -> Any:
        catalog = context.get("props.CatalogId", "")
        is_text_or_number = isinstance(catalog, str | int | float) and not isinstance(catalog, bool)
        if is_text_or_number and catalog != "":
            return context.fill({**fields, "CatalogId": str(catalog)})
        return context.fill(fields)

    return build_params


_DATABASE = Write("UpdateDatabase", _build_catalog_params(Name="{id}"), body=RequestBody.ALL_PROPERTIES)


def _resolve_crawled_table(value: ControlledValue) -> Any:
    """Expect the columns and undeclared metadata of a `TableInput` that a declared crawler last updated."""
    expected = value.expected
    name = get_value(value.actual, ("Parameters", "UPDATED_BY_CRAWLER"))
    if name is ABSENT or expected in (ABSENT, value.actual):
        return expected

    crawlers = value.all_stacks.find_by_type("AWS::Glue::Crawler")
    crawler = next((other for other in crawlers if other.physical_id == name), None)
    if crawler is None or not _can_crawl(crawler, value.record):
        return expected

    paths = [path for path in _METADATA if get_value(value.declared, path) is ABSENT]
    paths += [
        path
        for path in _COLUMNS
        if _can_change_columns(crawler, get_value(expected, path), get_value(value.actual, path))
    ]
    for path in paths:
        expected = replace_value(expected, path, get_value(value.actual, path))
    return expected


def _can_crawl(crawler: ResourceState, table: ResourceState) -> bool:
    """Check the crawler's targets, because anyone who edits a table can also set `UPDATED_BY_CRAWLER`."""
    database = str(get_setting(table, "DatabaseName")).lower()
    name = str(get_setting(table, "TableInput.Name")).lower()
    if targets := list_or_empty(get_setting(crawler, "Targets.CatalogTargets")):
        return any(
            str(target.get("DatabaseName")).lower() == database
            and name in map(str.lower, list_or_empty(target.get("Tables")))
            for target in targets
        )
    return str(get_setting(crawler, "DatabaseName")).lower() == database


def _can_change_columns(crawler: ResourceState, before: Any, after: Any) -> bool:
    """Return whether the crawler can make this change. MergeNewColumns only adds, and LOG changes nothing."""
    if "MergeNewColumns" in str(crawler.properties.get("Configuration")):
        return all(column in list_or_empty(after) for column in list_or_empty(before))
    return bool(get_setting(crawler, "SchemaChangePolicy.UpdateBehavior") != "LOG")


DATABASE = ResourceType(
    name="AWS::Glue::Database",
    read_formats={"DatabaseInput": 1},
    console_page=SEARCH_PAGE,
    deploy_inputs=("CatalogId",),
    located_by=("CatalogId",),
    not_found_codes=NOT_FOUND,
    calls=(Call("GetDatabase", _build_catalog_params(Name="{id}"), result_path="Database"),),
    creation_marker="CreateTime",
    properties={
        "DatabaseInput": Prop(
            pick_with_defaults(
                {"Description": "", "Parameters": {}},
                "Name",
                "LocationUri",
                "TargetDatabase",
                "FederatedDatabase",
                "CreateTableDefaultPermissions",
            ),
            response_path="main",
            write=_DATABASE,
            serialize=as_is,
        ),
        "DatabaseInput.CreateTableDefaultPermissions": Prop(
            unreadable_reason="the returned value depends on the account's Lake Formation settings",
            initial_value=UNKNOWN,
            evidence=SCHEMA_DESCRIPTION,
        ),
        "DatabaseInput.Description": Prop(never_defaulted=True, evidence=RECORDED),
        "DatabaseInput.Name": Prop(kind=ComparisonKind.CASELESS, evidence=SCHEMA_DESCRIPTION),
        "DatabaseName": Prop(response_path="Name"),
    },
    has_data=True,
)

_TABLE: Final = {"Description": "", "PartitionKeys": [], "Parameters": {}}
_TABLE_FIELDS: Final = (
    "Name",
    "Owner",
    "Retention",
    "TableType",
    "StorageDescriptor",
    "ViewOriginalText",
    "ViewExpandedText",
    "TargetTable",
)

_CRAWLER_STATISTIC: Final = Prop(
    rewritten_reason="updated by every crawler run",
    evidence="Parameters set on Data Catalog tables by crawler",
)


def _is_iceberg_commit(value: ControlledValue) -> bool:
    """Match a new metadata file in the same folder, as every Iceberg commit writes one."""
    before = str(value.expected).rpartition("/")[0]
    after = str(value.actual).rpartition("/")[0]
    return value.declared is ABSENT and (value.expected is ABSENT or before == after)


def _is_iceberg_annotation(value: ControlledValue) -> bool:
    """Match column parameters that differ only in the entries that Iceberg writers maintain."""
    return _drop_iceberg_fields(value.expected) == _drop_iceberg_fields(value.actual)


def _drop_iceberg_fields(parameters: Any) -> dict[str, Any]:
    entries = mapping_or_empty(parameters)
    return {key: value for key, value in entries.items() if not key.startswith("iceberg.field.")}


TABLE = ResourceType(
    name="AWS::Glue::Table",
    deploy_inputs=("CatalogId",),
    reader_id="{props.DatabaseName}|{id}",
    located_by=("CatalogId",),
    id_part_count=2,
    not_found_codes=NOT_FOUND,
    calls=(
        Call("GetTable", _build_catalog_params(DatabaseName="{id.0}", Name="{id.1}"), result_path="Table"),
    ),
    to_capture_format={"TableInput": omit_field("ViewDefinition")},
    creation_marker="CreateTime",
    non_schema_fields={
        "RowLevelSecurity": WatchedField("RLSProperties", empty={}, derived_from=("TableInput",)),
    },
    properties={
        "DatabaseName": Prop(response_path="id.0", kind=ComparisonKind.CASELESS, evidence=SCHEMA_DESCRIPTION),
        "Name": Prop(response_path="id.1"),
        "TableInput": Prop(
            pick_with_defaults(_TABLE, *_TABLE_FIELDS),
            convert_uncaptured=pick_with_defaults(_TABLE, *_TABLE_FIELDS, "ViewDefinition"),
            response_path="main",
            controlled_by=_resolve_crawled_table,
            evidence="SchemaChangePolicy reference",
        ),
        "TableInput.Name": Prop(kind=ComparisonKind.CASELESS, evidence=SCHEMA_DESCRIPTION),
        "TableInput.Parameters": Prop(initial_value=UNKNOWN, evidence=RECORDED),
        "TableInput.Parameters.UPDATED_BY_CRAWLER": _CRAWLER_STATISTIC,
        "TableInput.Parameters.averageRecordSize": _CRAWLER_STATISTIC,
        "TableInput.Parameters.metadata_location": Prop(
            rewritten_reason="updated by every Iceberg commit",
            refuse="the table would lose every Iceberg commit since the stack was deployed",
            evidence="Apache Iceberg's BaseMetastoreTableOperations",
            controlled_by=accept_if(_is_iceberg_commit),
        ),
        "TableInput.Parameters.objectCount": _CRAWLER_STATISTIC,
        "TableInput.Parameters.previous_metadata_location": Prop(
            rewritten_reason="updated by every Iceberg commit",
            evidence="Apache Iceberg's BaseMetastoreTableOperations",
        ),
        "TableInput.Parameters.recordCount": _CRAWLER_STATISTIC,
        "TableInput.Parameters.sizeKey": _CRAWLER_STATISTIC,
        "TableInput.StorageDescriptor.AdditionalLocations": API_ONLY_FIELD,
        "TableInput.StorageDescriptor.Columns.*.Parameters": Prop(
            controlled_by=accept_if(_is_iceberg_annotation),
            evidence="Apache Iceberg's IcebergToGlueConverter",
        ),
    },
    writes=(CLOUD_CONTROL_WRITE,),
    has_data=True,
)

_PASSWORDS: Final = (
    "PASSWORD",
    "KAFKA_CLIENT_KEYSTORE_PASSWORD",
    "KAFKA_CLIENT_KEY_PASSWORD",
    "KAFKA_SASL_PLAIN_PASSWORD",
    "KAFKA_SASL_SCRAM_PASSWORD",
)


def _has_encrypted(name: str, model: Model, _: Mapping[str, Any]) -> bool:
    """Return whether an update sends a password in the form in which an encrypting catalog returns it."""
    return get_path(model, f"ConnectionInput.ConnectionProperties.ENCRYPTED_{name}") is not ABSENT


CONNECTION = ResourceType(
    name="AWS::Glue::Connection",
    deploy_inputs=("CatalogId", "ConnectionInput.ValidateCredentials"),
    located_by=("CatalogId",),
    not_found_codes=NOT_FOUND,
    calls=(
        Call("GetConnection", _build_catalog_params(Name="{id}"), result_path="Connection"),
        *build_tag_calls("connection", when=stack_expects("Tags")),
    ),
    uncaptured=("Tags",),
    creation_marker="CreationTime",
    non_schema_fields={
        "Authentication": WatchedField(
            "AuthenticationConfiguration", empty={}, derived_from=("ConnectionInput",)
        ),
    },
    properties={
        "ConnectionInput": Prop(
            pick_with_defaults(
                {
                    "Name": "",
                    "Description": "",
                    "ConnectionType": "",
                    "ConnectionProperties": {},
                    "AthenaProperties": {},
                    "SparkProperties": {},
                    "PythonProperties": {},
                    "MatchCriteria": [],
                    "PhysicalConnectionRequirements": {},
                }
            ),
            response_path="main",
        ),
        "Tags": Prop(tag_map, response_path="tags"),
    },
    writes=(CLOUD_CONTROL_WRITE,),
    update_handler=UpdateHandler(
        kept_if={
            f"ConnectionInput.ConnectionProperties.{name}": partial(_has_encrypted, name)
            for name in _PASSWORDS
        },
        evidence="UpdateConnection reference: the input redefines the connection; Connection reference",
    ),
)

USER_DEFINED_FUNCTION = ResourceType(
    name="AWS::Glue::UserDefinedFunction", properties={"ResourceUris": TERRAFORM_SET}
)
