"""Decides what a CloudTrail record did to one property of one resource.

The caller wants to know who wrote a live value, and describes that value by its digests in an `AuthorQuery`.
For a live timeout of 60, a request that sets 60 has the effect SAME_VALUE, and one that sets 30 OTHER_VALUE.
A request that does not name the timeout is judged by what its operation is known to write.
"""

from __future__ import annotations

from collections.abc import Mapping
from enum import Enum, auto
from typing import Any, Final

from driftwarden.core.model import ABSENT, UNKNOWN, Path, ResourceState
from driftwarden.core.property_paths import iter_fields
from driftwarden.findings.digests import digest_live_value
from driftwarden.findings.edits import AuthorQuery
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.writes import RequestBody, Write
from driftwarden.scan.cloudtrail.attribution.events import is_service_write
from driftwarden.scan.cloudtrail.attribution.operations import get_operation_name
from driftwarden.scan.cloudtrail.attribution.queries import (
    digest_scalars,
    is_scalar,
)
from driftwarden.scan.cloudtrail.attribution.resource_names import (
    mentions_resource,
    targets_other_resource,
)
from driftwarden.scan.cloudtrail.attribution.written_values import (
    OTHER_KEYS,
    find_written_properties,
    find_written_value,
    get_declaration_or_empty,
)
from driftwarden.scan.cloudtrail.event_history import Record
from driftwarden.scan.cloudtrail.event_sources import CLOUD_CONTROL

_HIDDEN_TEXTS: Final = ("HIDDEN_DUE_TO_SECURITY_REASONS", "***")


class Effect(Enum):
    """What a write did to a property."""

    SAME_VALUE = auto()
    OTHER_VALUE = auto()
    HIDDEN_VALUE = auto()
    """It set the property, but the record does not show to what."""
    UNREADABLE = auto()
    """The record does not show what it changed."""
    POSSIBLE = auto()
    """It does not name the property, but nothing rules out that it changed it."""
    UNRELATED = auto()


def find_effect(record: Record, resource: ResourceState, path: Path, query: AuthorQuery) -> Effect:
    """Return what a successful write did to the property at `path`, compared with the queried value."""
    if not is_service_write(record, resource.resource_type):
        return Effect.UNRELATED
    request = record.get("requestParameters")
    # CloudTrail omits a request above 100 KB (User Guide, "CloudTrail record contents").
    if not isinstance(request, Mapping) or request.get("omitted") is True:
        return Effect.UNREADABLE
    if request.get("dryRun") is True or not mentions_resource(record, resource):
        return Effect.UNRELATED
    if record.get("eventSource") == CLOUD_CONTROL:
        return Effect.UNREADABLE

    declaration = get_declaration_or_empty(resource.resource_type)
    if targets_other_resource(request, declaration, resource):
        return Effect.UNRELATED
    return _find_property_effect(record, declaration, path, query)


def _find_property_effect(
    record: Record, declaration: ResourceType, path: Path, query: AuthorQuery
) -> Effect:
    """Return the effect of a readable request that is known to be for the resource."""
    written = find_written_value(record, declaration, path)
    if written is not ABSENT:
        return compare_written_value(written, query)
    effect = _rate_operation(record, declaration, path)
    if effect is Effect.HIDDEN_VALUE and _lacks_element(record["requestParameters"], path, query):
        return Effect.POSSIBLE
    return effect


def _lacks_element(request: Mapping[str, Any], path: Path, query: AuthorQuery) -> bool:
    """Return whether the value is a text in a list, such as a policy's ARN, that the request lacks."""
    is_element = query.is_scalar and digest_live_value(str(path[-1])) in query.digests
    return is_element and digest_scalars(request).isdisjoint(query.digests)


def compare_written_value(written: Any, query: AuthorQuery) -> Effect:
    """Compare a written value with the queried one. A masked, removed or large one has no digests."""
    if written is UNKNOWN or written in _HIDDEN_TEXTS or not query.digests:
        return Effect.HIDDEN_VALUE
    if written is OTHER_KEYS:
        return Effect.POSSIBLE
    digests = digest_scalars(written)
    if query.is_scalar and is_scalar(written):
        if digests.issubset(query.digests):
            return Effect.SAME_VALUE
        return Effect.OTHER_VALUE
    # A request and a template shape lists and maps differently, so their scalars can only disprove.
    if digests.issubset(query.digests) or digests.issuperset(query.digests):
        return Effect.HIDDEN_VALUE
    return Effect.OTHER_VALUE


def _rate_operation(record: Record, declaration: ResourceType, path: Path) -> Effect:
    """Rate a record that does not name the property, by what the type declares about its operation.

    An operation that is known to write the property may have reset it by omission. The exception is one that
    changes only the fields that it is given.
    """
    operation = get_operation_name(record)
    written_properties = find_written_properties(declaration, operation)
    if not written_properties:
        return Effect.POSSIBLE
    if path[0] not in written_properties:
        return Effect.UNRELATED

    is_patch = any(
        isinstance(write, Write)
        and write.operation == operation
        and write.body in (RequestBody.DRIFTED_PROPERTIES, RequestBody.ONE_PROPERTY_PER_REQUEST)
        for write in declaration.writes
    )
    fields = {key.lower() for key, _ in iter_fields(record["requestParameters"])}
    # A request with only a deploy input, such as the restart of an ECS service, changes no property.
    known_fields = (*written_properties, *declaration.deploy_inputs)
    sets_other_field = any(name.lower() in fields for name in known_fields)
    if is_patch and sets_other_field:
        return Effect.UNRELATED
    return Effect.HIDDEN_VALUE
