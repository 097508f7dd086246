"""The data catalog: databases, tables and connections."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from driftwarden.model import UNKNOWN
from driftwarden.resources.cloud_control import PATCH_READS, PATCHED
from driftwarden.resources.comparing import Kind
from driftwarden.resources.contexts import Reading, declares
from driftwarden.resources.convert import completed, tag_map
from driftwarden.resources.glue.tags import GONE, tagged
from driftwarden.resources.sources import DESCRIBED, RECORDED, TERRAFORM
from driftwarden.resources.spec import Call, Prop, ResourceType, Write, as_is


def _in_catalog(**members: str) -> Callable[[Reading], Any]:
    """Build request parameters, adding CatalogId if the template declares one."""

    def params(reading: Reading) -> Any:
        catalog = reading.get("props.CatalogId", "")
        named = isinstance(catalog, str | int | float) and not isinstance(catalog, bool) and catalog != ""
        return reading.fill(members | {"CatalogId": str(catalog)} if named else members)

    return params


_DATABASE = Write("UpdateDatabase", _in_catalog(Name="{id}"), style="whole")

DATABASE = ResourceType(
    name="AWS::Glue::Database",
    service="glue",
    gone=GONE,
    calls=(Call("GetDatabase", _in_catalog(Name="{id}"), at="Database"),),
    properties={
        "CatalogId": Prop(unread="only identifies the catalog to query", evidence=DESCRIBED),
        "DatabaseInput": Prop(
            completed(
                {"Description": "", "Parameters": {}},
                "Name",
                "LocationUri",
                "TargetDatabase",
                "FederatedDatabase",
                "CreateTableDefaultPermissions",
            ),
            at="main",
            write=_DATABASE,
            send=as_is,
        ),
        "DatabaseInput.CreateTableDefaultPermissions": Prop(
            unread="the returned value depends on the account's Lake Formation settings",
            held=True,
            filled=UNKNOWN,
            evidence=DESCRIBED,
        ),
        "DatabaseInput.Name": Prop(kind=Kind.CASELESS, evidence=DESCRIBED),
        "DatabaseName": Prop(at="Name"),
    },
    writes=(_DATABASE,),
)

_TABLE: Final = {"Description": "", "PartitionKeys": [], "Parameters": {}}
_TABLE_MEMBERS: Final = (
    "Name",
    "Owner",
    "Retention",
    "TableType",
    "StorageDescriptor",
    "ViewOriginalText",
    "ViewExpandedText",
    "TargetTable",
)

_COUNTED: Final = Prop(
    rewritten="updated by every crawler run",
    evidence="Parameters set on Data Catalog tables by crawler",
)

TABLE = ResourceType(
    name="AWS::Glue::Table",
    service="glue",
    id_parts=2,
    gone=GONE,
    calls=(Call("GetTable", _in_catalog(DatabaseName="{id.0}", Name="{id.1}"), at="Table"),),
    properties={
        "CatalogId": Prop(unread="only identifies the catalog to query", evidence=DESCRIBED),
        "DatabaseName": Prop(at="id.0", kind=Kind.CASELESS, evidence=DESCRIBED),
        "Name": Prop(at="id.1"),
        "TableInput": Prop(
            completed(_TABLE, *_TABLE_MEMBERS),
            uncaptured=completed(_TABLE, *_TABLE_MEMBERS, "ViewDefinition"),
            at="main",
        ),
        "TableInput.Name": Prop(kind=Kind.CASELESS, evidence=DESCRIBED),
        "TableInput.Parameters": Prop(filled=UNKNOWN, evidence=RECORDED),
        "TableInput.Parameters.UPDATED_BY_CRAWLER": _COUNTED,
        "TableInput.Parameters.averageRecordSize": _COUNTED,
        "TableInput.Parameters.metadata_location": Prop(
            rewritten="updated by every Iceberg commit",
            refuse="the table would lose every commit since the deploy",
            evidence="Apache Iceberg's BaseMetastoreTableOperations",
        ),
        "TableInput.Parameters.objectCount": _COUNTED,
        "TableInput.Parameters.previous_metadata_location": Prop(
            rewritten="updated by every Iceberg commit",
            evidence="Apache Iceberg's BaseMetastoreTableOperations",
        ),
        "TableInput.Parameters.recordCount": _COUNTED,
        "TableInput.Parameters.sizeKey": _COUNTED,
    },
    asks=PATCH_READS,
    writes=(PATCHED,),
)

CONNECTION = ResourceType(
    name="AWS::Glue::Connection",
    service="glue",
    gone=GONE,
    calls=(
        Call("GetConnection", _in_catalog(Name="{id}"), at="Connection"),
        *tagged("connection", when=declares("Tags")),
    ),
    properties={
        "CatalogId": Prop(unread="only identifies the catalog to query"),
        "ConnectionInput": Prop(
            completed(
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
            at="main",
        ),
        "Tags": Prop(tag_map, at="tags"),
    },
    asks=PATCH_READS,
    writes=(PATCHED,),
)

USER_DEFINED_FUNCTION = ResourceType(
    name="AWS::Glue::UserDefinedFunction",
    properties={"ResourceUris": Prop(kind=Kind.SET, evidence=TERRAFORM)},
)
