"""Decides what a CloudTrail record did to one property of one resource.

A request usually has a property under its own name, in another case. `ResourceType.logged_values` declares
the exceptions. A response is otherwise not used, because it also repeats the values that others wrote.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from enum import Enum, auto
from typing import Any, Final

from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.compare.elements import unwrap_pair
from driftwarden.core.finding_status import Certainty
from driftwarden.core.findings import Finding, Kind
from driftwarden.core.model import ABSENT, UNKNOWN, Path, ResourceState
from driftwarden.core.property_paths import get_value, iter_fields, iter_leaves, iter_strings, overlaps
from driftwarden.core.unknown_values import has_masked
from driftwarden.findings.edits import AuthorQuery
from driftwarden.findings.evidence import digest_live_value
from driftwarden.resources.registry import find_parent_type, get_declaration
from driftwarden.resources.spec.logged_values import LoggedValue
from driftwarden.resources.spec.types import Prop, ResourceType
from driftwarden.resources.spec.writes import AnyWrite, CustomWrite, ListWrite, TagWrite, Write
from driftwarden.scan.cloudtrail.attribution.events import get_resource_references, is_service_write
from driftwarden.scan.cloudtrail.attribution.operations import get_field, get_operation_name
from driftwarden.scan.cloudtrail.event_history import Record
from driftwarden.scan.cloudtrail.event_sources import CLOUD_CONTROL

_HIDDEN_TEXTS: Final = ("HIDDEN_DUE_TO_SECURITY_REASONS", "***")
_DELETE_VERBS: Final = ("Delete", "Terminate", "Remove", "Schedule")
_MAX_DIGESTS: Final = 20
_NAME_SEPARATOR: Final = re.compile(r"[:/|]")
_OTHER_KEYS: Final = object()
"""Stands for an entry that a logged map does not have, as when a request sets only another tag."""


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


def build_query(value: Any, after: str, seen_at: str) -> AuthorQuery:
    """Return the query for the author of a redacted value. See `AuthorQuery` for the times."""
    value = unwrap_pair(value)
    if value is None or value is ABSENT or has_masked(value):
        return AuthorQuery(after=after, seen_at=seen_at)
    digests = _digest_scalars(value)
    if len(digests) > _MAX_DIGESTS:
        return AuthorQuery(after=after, seen_at=seen_at)
    if isinstance(value, str) and value.startswith("arn:"):
        # A request can name a resource without its ARN, such as the task definition `shop:7`.
        digests |= _digest_scalars(value.rpartition("/")[2])
    return AuthorQuery(
        after=after, seen_at=seen_at, digests=tuple(sorted(digests)), is_scalar=_is_scalar(value)
    )


def find_effect(record: Record, resource: ResourceState, path: Path, query: AuthorQuery) -> Effect:
    """Return what a successful write did to the property at `path`, compared with the queried value."""
    if not is_service_write(record, resource.resource_type):
        return Effect.UNRELATED
    request = record.get("requestParameters")
    # CloudTrail omits a request above 100 KB (User Guide, "CloudTrail record contents").
    if not isinstance(request, Mapping) or request.get("omitted") is True:
        return Effect.UNREADABLE
    if request.get("dryRun") is True or not _mentions_resource(record, resource):
        return Effect.UNRELATED
    if record.get("eventSource") == CLOUD_CONTROL:
        return Effect.UNREADABLE

    declaration = _get_declaration(resource.resource_type)
    if _targets_other_resource(request, declaration, resource):
        return Effect.UNRELATED
    return _find_property_effect(record, declaration, path, query)


def _find_property_effect(
    record: Record, declaration: ResourceType, path: Path, query: AuthorQuery
) -> Effect:
    """Return the effect of a readable request that is known to be for the resource."""
    written = _find_written_value(record, declaration, path)
    if written is not ABSENT:
        return _compare(written, query)
    effect = _rate_operation(record, declaration, path)
    if effect is Effect.HIDDEN_VALUE and _lacks_element(record["requestParameters"], path, query):
        return Effect.POSSIBLE
    return effect


def rate_write(record: Record, finding: Finding) -> Certainty:
    """Rate how well a write to a finding's resource explains the finding, for display."""
    if not finding.path:
        if get_operation_name(record).startswith(_DELETE_VERBS):
            return "operation"
        return "resource only"
    if _adds_child(record, finding):
        is_exact = str(finding.path[-1]) in iter_strings(
            [record.get("requestParameters"), record.get("responseElements")]
        )
    else:
        written = _find_written_value(record, _get_declaration(finding.resource_type), finding.path)
        if written is ABSENT:
            return "resource only"
        is_exact = _compare(written, build_query(finding.live, "", "")) is Effect.SAME_VALUE
    if is_exact:
        return "exact"
    return "operation"


def _adds_child(record: Record, finding: Finding) -> bool:
    """Return whether a record adds to the child collection that a finding is in."""
    parent = find_parent_type(finding.resource_type)
    if parent is None or finding.kind is not Kind.ADDITION:
        return False
    operation = get_operation_name(record)
    # Such an operation sets many attributes, and only the policy is a child.
    if operation.endswith("Attributes") and "'Policy'" not in str(record.get("requestParameters")):
        return False
    return any(item.name == finding.path[0] and item.created_by == operation for item in parent.children)


def _get_declaration(resource_type: str) -> ResourceType:
    return get_declaration(resource_type) or ResourceType(name=resource_type)


def _mentions_resource(record: Record, resource: ResourceState) -> bool:
    """Return whether a record has the resource's name in any spelling, and those of its parents.

    For example, the ECS service `prod/web` is neither `test/web` nor `prod/api`.
    """
    references = iter_strings([get_resource_references(record), record.get("responseElements")])
    words = {word for text in references for word in _NAME_SEPARATOR.split(text.lower())}
    # A request can omit the default cluster or event bus.
    words |= {"default", ""}
    return all(words.issuperset(_split_name(part)) for part in resource.physical_id.lower().split("|"))


def _targets_other_resource(
    request: Mapping[str, Any], declaration: ResourceType, resource: ResourceState
) -> bool:
    """Return whether one of the type's `logged_id_fields` has another name than the resource's id."""
    names = [name for part in resource.physical_id.lower().split("|") for name in _split_name(part)]
    # An id can lack the parent's name, as the older ARN of an ECS service does.
    for field in declaration.logged_id_fields[-len(names) :]:
        target = get_field(request, field).lower().rpartition("/")[2]
        if target and set(names).isdisjoint(target.split(":")):
            return True
    return False


def _lacks_element(request: Mapping[str, Any], path: Path, query: AuthorQuery) -> bool:
    """Return whether the value is a text in a list, such as a policy's ARN, that the request lacks."""
    is_element = query.is_scalar and digest_live_value(str(path[-1])) in query.digests
    return is_element and _digest_scalars(request).isdisjoint(query.digests)


def _split_name(identifier: str) -> list[str]:
    """Return the names in an id, ARN or URL, such as the cluster and the name of a service."""
    if identifier.startswith(("http://", "https://")):
        return [identifier.rpartition("/")[2]]
    if not identifier.startswith("arn:"):
        return _NAME_SEPARATOR.split(identifier)
    # The ARN of a secret ends with six random characters, which a request can omit.
    identifier = re.sub(r"(:secret:.+)-\w{6}$", r"\1", identifier)
    names = _NAME_SEPARATOR.split(identifier.split(":", 5)[-1])
    # The first of several is the resource's type.
    return names[1:] or names


def _find_written_value(record: Record, declaration: ResourceType, path: Path) -> Any:
    """Return the value that a record sets, UNKNOWN if it is hidden, or ABSENT if it lacks the path."""
    for logged in declaration.logged_values:
        if logged.operation == get_operation_name(record) and overlaps(path, [tuple(logged.path.split("."))]):
            return _read_logged_value(record, logged)

    name = str(path[0])
    request_name = declaration.properties.get(name, Prop()).request_path.rpartition(".")[2]
    for key, value in iter_fields(record.get("requestParameters")):
        if key.lower() in (name.lower(), request_name.lower()):
            return _select(value, path[1:])
    return ABSENT


def _read_logged_value(record: Record, logged: LoggedValue) -> Any:
    value = logged.constant or get_value(record, tuple(logged.field.split(".")))
    if not logged.resolved_field:
        if value is ABSENT:
            return UNKNOWN
        return value
    if value is ABSENT:
        return ABSENT
    return get_field(record, *logged.resolved_field.split(".")) or value


def _select(value: Any, path: Path) -> Any:
    """Return the part of a request's value at a path, `_OTHER_KEYS`, or UNKNOWN if it is hidden."""
    for depth, step in enumerate(map(str, path), start=1):
        if isinstance(value, list):
            value = dict(_iter_pairs(value))
        if not isinstance(value, Mapping):
            return UNKNOWN
        camel_case = step[:1].lower() + step[1:]
        is_missing = step not in value and camel_case not in value
        if value and is_missing and depth == len(path):
            return _OTHER_KEYS
        value = value.get(step, value.get(camel_case, UNKNOWN))
    return value


def _iter_pairs(elements: list[Any]) -> Iterator[tuple[str, Any]]:
    """Yield the keys and values of a list of tags or attributes."""
    for element in elements:
        fields = {name.lower(): value for name, value in iter_fields(element)}
        if "key" in fields and "value" in fields:
            yield str(fields["key"]), fields["value"]


def _compare(written: Any, query: AuthorQuery) -> Effect:
    """Compare a written value with the queried one. A masked, removed or large one has no digests."""
    if written is UNKNOWN or written in _HIDDEN_TEXTS or not query.digests:
        return Effect.HIDDEN_VALUE
    if written is _OTHER_KEYS:
        return Effect.POSSIBLE
    digests = _digest_scalars(written)
    if query.is_scalar and _is_scalar(written):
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
    changes only the fields that it is given (the write styles `patch` and `each`).
    """
    operation = get_operation_name(record)
    written = {name for name, own in _iter_operations(declaration) if own == operation}
    if not written:
        return Effect.POSSIBLE
    if path[0] not in written:
        return Effect.UNRELATED

    is_patch = any(
        isinstance(write, Write) and write.operation == operation and write.style in ("patch", "each")
        for write in declaration.writes
    )
    fields = {key.lower() for key, _ in iter_fields(record["requestParameters"])}
    # A request with only a deploy input, such as the restart of an ECS service, changes no property.
    if is_patch and any(name.lower() in fields for name in (*written, *declaration.deploy_inputs)):
        return Effect.UNRELATED
    return Effect.HIDDEN_VALUE


def _iter_operations(declaration: ResourceType) -> Iterator[tuple[str, str]]:
    """Yield each top-level property or child collection with each operation that is known to write it."""
    for path, prop in declaration.properties.items():
        name = path.partition(".")[0]
        for write in prop.writes:
            for operation in _list_operations(write):
                yield name, operation
        if prop.remove:
            yield name, prop.remove.operation
    for logged in declaration.logged_values:
        yield logged.path.partition(".")[0], logged.operation
    if parent := find_parent_type(declaration.name):
        for collection in parent.children:
            yield collection.name, collection.created_by


def _list_operations(write: AnyWrite | str) -> list[str]:
    if isinstance(write, str):
        return [write]
    if isinstance(write, TagWrite):
        return [write.tag, write.untag]
    if isinstance(write, ListWrite):
        return [write.add, write.remove]
    if isinstance(write, CustomWrite):
        return [operation for call in write.calls for operation in _list_operations(call)]
    return [write.operation]


def _is_scalar(value: Any) -> bool:
    return not isinstance(try_parse_json(value), Mapping | list)


def _digest_scalars(value: Any) -> set[str]:
    """Digest each scalar as text, because some services log 30 as "30", and true as "true"."""
    digests = set()
    for _, scalar in iter_leaves(try_parse_json(value)):
        text = str(scalar)
        if isinstance(scalar, bool | float):
            text = text.lower().removesuffix(".0")
        digests.add(digest_live_value(text))
    return digests
