"""S3 Metadata tables and attribute-based access control (ABAC).

Few buckets use them, so they are read only if the template declares them.
"""

from __future__ import annotations

from typing import Final

from driftwarden.resources.caution import Caution, becomes
from driftwarden.resources.contexts import declares
from driftwarden.resources.convert import Convert, pick
from driftwarden.resources.sources import EXPERIENCE
from driftwarden.resources.spec import Call, Prop, Write

ABAC: Final = Write("PutBucketAbac", {"Bucket": "{id}"})

_RESULT: Final = "GetBucketMetadataConfigurationResult.MetadataConfigurationResult"
_TABLE_RESULT: Final = "GetBucketMetadataTableConfigurationResult.MetadataTableConfigurationResult"


def _declared(operation: str, name: str, at: str, into: str, *absent: str) -> Call:
    return Call(
        operation, {"Bucket": "{id}"}, at=at, into=into, absent=absent, gone=False, when=declares(name)
    )


def calls(not_here: tuple[str, ...]) -> tuple[Call, ...]:
    """Build the ABAC and metadata read calls, treating `unsupported_codes` as not configured."""
    missing = ("MetadataConfigurationNotFound", *not_here)
    return (
        _declared("GetBucketAbac", "AbacStatus", "AbacStatus.Status", "abac", *not_here),
        _declared("GetBucketMetadataConfiguration", "MetadataConfiguration", _RESULT, "metadata", *missing),
        _declared(
            "GetBucketMetadataTableConfiguration",
            "MetadataTableConfiguration",
            _TABLE_RESULT,
            "metadataTable",
            *missing,
        ),
    )


def _table(kind: str, *names: str) -> tuple[str, Convert]:
    return f"{kind}TableConfigurationResult", pick("TableArn", "TableName", *names)


_METADATA: Final = pick(
    Destination=("DestinationResult", pick("TableBucketArn", "TableBucketType", "TableNamespace")),
    AnnotationTableConfiguration=_table("Annotation", "ConfigurationState", "Role"),
    InventoryTableConfiguration=_table("Inventory", "ConfigurationState"),
    JournalTableConfiguration=_table("Journal", "RecordExpiration"),
)
_DESTINATION: Final = pick("TableArn", "TableBucketArn", "TableName", "TableNamespace")

PROPERTIES: Final = {
    "AbacStatus": Prop(
        at="abac",
        default="Disabled",
        write=ABAC,
        to="AbacStatus.Status",
        warn=Caution("tag-based access control is disabled", becomes("Disabled")),
        evidence=EXPERIENCE,
    ),
    "MetadataConfiguration": Prop(_METADATA, at="metadata"),
    "MetadataTableConfiguration": Prop(
        pick(S3TablesDestination=("S3TablesDestinationResult", _DESTINATION)), at="metadataTable"
    ),
}
