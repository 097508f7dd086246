"""Readers for the table settings that are read only if the template declares them.

cdkd does not record settings such as a stream's `ResourcePolicy` after a deploy, so only a template gives
them an expected value. A setting that AWS does not have is None, so that it is still compared.
"""

from collections.abc import Callable, Collection, Mapping
from typing import Any, Final

from driftwarden.core.model import ABSENT
from driftwarden.resources.services.dynamodb.settings import (
    NOT_FOUND_CODES,
    convert_resource_policy,
    vector_index,
    warm_throughput,
)
from driftwarden.resources.spec.converters import map_items, pick, tag_list
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.responses import get_path

INSIGHTS: Final = "ContributorInsightsSpecification"

Table = Mapping[str, Any]


def build_path_reader(
    path: str, convert: Callable[[Any], Any] = lambda value: value
) -> Callable[[Table], Any]:
    """Build a reader for a DescribeTable path that returns None if it has no value."""

    def read(table: Table) -> Any:
        result = get_path(table, path)
        if result is ABSENT:
            return None
        return convert(result)

    return read


READ_CAPACITY_READERS: Final = {
    "ReadOnDemandThroughputSettings": build_path_reader("OnDemandThroughput", pick("MaxReadRequestUnits")),
    "ReadProvisionedThroughputSettings": build_path_reader(
        "ProvisionedThroughput", pick("ReadCapacityUnits")
    ),
}
_UNUSED_CAPACITY_BY_MODE: Final = {
    "PROVISIONED": "ReadOnDemandThroughputSettings",
    "PAY_PER_REQUEST": "ReadProvisionedThroughputSettings",
}
"""By billing mode, the capacity setting that may be left over from the other mode."""

_TABLE_READERS: Final[Mapping[str, Callable[[Table], Any]]] = {
    "GlobalTableWitnesses": build_path_reader("GlobalTableWitnesses", map_items(pick(Region="RegionName"))),
    "MultiRegionConsistency": lambda table: table.get("MultiRegionConsistency", "EVENTUAL"),
    "VectorIndexes": build_path_reader("VectorIndexes", map_items(vector_index)),
    "WarmThroughput": build_path_reader("WarmThroughput", warm_throughput),
}


def convert_insights(response: Mapping[str, Any]) -> Any:
    """Convert a DescribeContributorInsights response for a replica or index."""
    if "ContributorInsightsStatus" not in response:
        return ABSENT
    if response["ContributorInsightsStatus"] != "ENABLED":
        return {"Enabled": False}
    return {"Enabled": True, **pick(Mode="ContributorInsightsMode")(response)}


def extract_table_settings(table: Table, declared_names: Collection[str]) -> dict[str, Any]:
    """Extract the declared table-level settings from a table description."""
    result = {name: read(table) for name, read in _TABLE_READERS.items() if name in declared_names}
    return result | extract_read_capacity(table, declared_names, get_billing_mode(table))


def extract_read_capacity(
    table_or_index: Mapping[str, Any], declared_names: Collection[str], billing_mode: Any
) -> dict[str, Any]:
    """Extract the declared read capacity settings that apply in the billing mode."""
    unused = _UNUSED_CAPACITY_BY_MODE.get(billing_mode)
    return {
        name: read(table_or_index)
        for name, read in READ_CAPACITY_READERS.items()
        if name in declared_names and name != unused
    }


def get_billing_mode(table: Table) -> Any:
    """Return "PROVISIONED" or "PAY_PER_REQUEST", or ABSENT if DescribeTable names no mode."""
    return get_path(table, "BillingModeSummary.BillingMode")


def read_stream_settings(
    context: ResourceRead, table: Table, declared_names: Collection[str], region: str
) -> dict[str, Any]:
    """Read the resource policy and tags of a table's stream, if declared."""
    arn = table.get("LatestStreamArn", "")
    return {
        name: read(context, arn, region) for name, read in _STREAM_READERS.items() if name in declared_names
    }


def read_resource_policy(context: ResourceRead, arn: str, region: str) -> Any:
    """Read a table's or stream's policy with GetResourcePolicy. Return None if it has none."""
    if not arn:
        return None

    absent = (*NOT_FOUND_CODES, "PolicyNotFoundException")
    response = context.call(
        "GetResourcePolicy", {"ResourceArn": arn}, not_configured_codes=absent, region=region
    )
    text = get_path(response, "Policy")
    if text is ABSENT:
        return None
    return convert_resource_policy(text)


def _read_stream_tags(context: ResourceRead, arn: str, region: str) -> Any:
    if not arn:
        return None

    request = {"ResourceArn": arn}
    tags = context.call(
        "ListTagsOfResource",
        request,
        not_configured_codes=NOT_FOUND_CODES,
        paginate_path="Tags",
        region=region,
    )
    if tags is ABSENT:
        return None
    return tag_list(tags)


_STREAM_READERS: Final = {"ResourcePolicy": read_resource_policy, "Tags": _read_stream_tags}


def read_index_insights(context: ResourceRead, index: str, region: str) -> dict[str, Any]:
    """Read an index's ContributorInsightsSpecification with DescribeContributorInsights."""
    request = {"TableName": context.id, "IndexName": index}
    response = context.call(
        "DescribeContributorInsights", request, not_configured_codes=NOT_FOUND_CODES, region=region
    )
    if response is ABSENT:
        return {INSIGHTS: None}

    insights = convert_insights(response)
    if insights is ABSENT:
        return {INSIGHTS: None}
    return {INSIGHTS: insights}
