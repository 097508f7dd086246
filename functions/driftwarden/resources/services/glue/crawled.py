"""Table settings that a crawler updates (AWS Glue User Guide, "Customizing crawler behavior")."""

from __future__ import annotations

from typing import Any, Final

from driftwarden.core.model import ABSENT, Path, ResourceState
from driftwarden.core.property_paths import get_value, replace_value
from driftwarden.resources.spec.controllers import ControlledValue, get_setting
from driftwarden.resources.spec.siblings import list_or_empty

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
_METADATA: Final[tuple[Path, ...]] = (
    *(("Parameters", name) for name in _PARAMETERS),
    *(("StorageDescriptor", "Parameters", name) for name in _PARAMETERS),
    *(
        ("StorageDescriptor", name)
        for name in ("Compressed", "InputFormat", "NumberOfBuckets", "OutputFormat")
    ),
    ("StorageDescriptor", "SerdeInfo", "Parameters"),
    ("StorageDescriptor", "SerdeInfo", "SerializationLibrary"),
)
_COLUMNS: Final[tuple[Path, ...]] = (("StorageDescriptor", "Columns"), ("PartitionKeys",))


def resolve_crawled_table(value: ControlledValue) -> Any:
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
