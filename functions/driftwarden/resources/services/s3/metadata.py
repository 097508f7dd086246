"""S3 Metadata tables and attribute-based access control (ABAC)."""

from typing import Final

from driftwarden.resources.services.s3.owner import OWN_BUCKET
from driftwarden.resources.spec.citations import UNDOCUMENTED
from driftwarden.resources.spec.converters import ConvertFunction, pick
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.warnings import RevertWarning, becomes
from driftwarden.resources.spec.writes import Write

ABAC: Final = Write("PutBucketAbac", OWN_BUCKET)


def _build_table_field(kind: str, *names: str) -> tuple[str, ConvertFunction]:
    return f"{kind}TableConfigurationResult", pick("TableArn", "TableName", *names)


_METADATA: Final = pick(
    Destination=("DestinationResult", pick("TableBucketArn", "TableBucketType", "TableNamespace")),
    AnnotationTableConfiguration=_build_table_field("Annotation", "ConfigurationState", "Role"),
    InventoryTableConfiguration=_build_table_field("Inventory", "ConfigurationState"),
    JournalTableConfiguration=_build_table_field("Journal", "RecordExpiration"),
)
_DESTINATION: Final = pick("TableArn", "TableBucketArn", "TableName", "TableNamespace")

PROPERTIES: Final = {
    "AbacStatus": Prop(
        response_path="abac",
        default="Disabled",
        write=ABAC,
        request_path="AbacStatus.Status",
        warn=RevertWarning("tag-based access control is disabled", becomes("Disabled")),
        evidence=UNDOCUMENTED,
    ),
    "MetadataConfiguration": Prop(
        _METADATA,
        response_path="metadata",
        never_defaulted=True,
        evidence="CreateBucketMetadataConfiguration reference",
    ),
    "MetadataTableConfiguration": Prop(
        pick(S3TablesDestination=("S3TablesDestinationResult", _DESTINATION)), response_path="metadataTable"
    ),
}
