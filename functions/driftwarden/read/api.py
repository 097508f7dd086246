"""Entry points for reading one resource, with its native reader or Cloud Control."""

from __future__ import annotations

import logging
from collections.abc import Mapping
from functools import cache
from typing import Any

from driftwarden.clients import Clients
from driftwarden.errors import ReadError, noted
from driftwarden.model import UNKNOWN, Gone, Live, Properties, ReadResult, Record, Unreadable, Unsupported
from driftwarden.read.cloud_control import through_cloud_control
from driftwarden.read.engine import read_with
from driftwarden.read.limits import Limits
from driftwarden.read.reading import Access, Reading
from driftwarden.resources.cloud_control import SERVICE
from driftwarden.resources.registry import reader_of

log = logging.getLogger(__name__)


def read_record(
    record: Record, access: Access, siblings: Mapping[str, Record], sent: Properties | None = None
) -> ReadResult:
    """Read a resource from AWS. Shorthand for `run_read(create_read_context(...))`."""
    return read_into(reading_of(record, access, siblings, sent))


def reading_of(
    record: Record, access: Access, siblings: Mapping[str, Record], sent: Properties | None = None
) -> Reading:
    """Prepare to read a resource, without calling AWS.

    Args:
        record: The resource's state.
        access: Clients and rate limiter for the stack's region.
        siblings: The stack's resources by logical id.
        resolved_properties: Template properties with dynamic references resolved, used to build requests.
            Defaults to the recorded properties.
    """
    return Reading(reader_of(record), record, access, siblings, sent)


def read_into(reading: Reading) -> ReadResult:
    """Read the resource and store the responses in `context`.

    Returns:
        The live properties, or why there are none. AWS errors are returned as ReadFailure, not raised.
    """
    record = reading.record
    if not record.physical_id:
        return Unreadable(
            reason=f"the state records no physical id for {record.logical_id}; deploy the stack again"
        )
    try:
        return through_cloud_control(reading) if reading.spec.service == SERVICE else read_with(reading)
    except (AttributeError, LookupError, TypeError, ValueError) as error:
        return Unreadable(
            reason=f"the reader of {record.resource_type} could not process a response "
            f"({noted(log, f'reading {record.logical_id} ({record.resource_type}) failed', error)}; "
            f"it called {', '.join(dict.fromkeys(reading.asked)) or 'nothing'}). "
            "Run the scan again, and report a bug if this persists.",
            operation=reading.asked[-1] if reading.asked else "",
            code="UnexpectedAnswer",
        )


def read_back(
    resource_type: str,
    physical_id: str,
    properties: Mapping[str, Any],
    *,
    logical_id: str,
    region: str,
    siblings: Mapping[str, Mapping[str, Any]],
) -> dict[str, Any] | None:
    """Read the live CloudFormation properties of one resource.

    Args:
        resource_type: CloudFormation type, such as `AWS::SQS::Queue`.
        physical_id: Physical id recorded by cdkd.
        properties: Template properties.
        logical_id: Logical id in the stack.
        region: Region of the resource.
        siblings: The stack's other resources by logical id, each with `resourceType`, `physicalId`,
            `properties` and `attributes`.

    Returns:
        Properties in the shape of `observedProperties`, or None if AWS returns no such resource or it is
        unsupported.

    Raises:
        ReadError: The read failed.
    """
    record = Record(
        logical_id=logical_id,
        resource_type=resource_type,
        physical_id=physical_id,
        properties=properties,
        observed={},
    )
    result = read_record(record, _default_access(region), {k: _sibling(k, v) for k, v in siblings.items()})
    match result:
        case Live(live):
            return {name: _told(value) for name, value in live.items() if value is not UNKNOWN}
        case Gone() | Unsupported() | Unreadable(empty_answer=True):
            return None
        case Unreadable():
            raise ReadError(result.reason, operation=result.operation, code=result.code, action=result.action)


def _told(value: Any) -> Any:
    if isinstance(value, Mapping):
        return {name: _told(inner) for name, inner in value.items() if inner is not UNKNOWN}
    return [_told(inner) for inner in value] if isinstance(value, list) else value


def _sibling(logical_id: str, row: Mapping[str, Any]) -> Record:
    return Record(
        logical_id=logical_id,
        resource_type=row.get("resourceType", ""),
        physical_id=row.get("physicalId", ""),
        properties=row.get("properties") or {},
        attributes=row.get("attributes") or {},
    )


@cache
def _default_access(region: str) -> Access:
    return Access(region=region, clients=Clients(region=region), limits=Limits())
