"""Expect the property values that the stack's custom resources set with SDK calls.

For example, a CDK `AwsCustomResource` calls `PutRetentionPolicy` with 30 days on a log group of the stack.
A live `RetentionInDays` of 30 is then no drift.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Any, Final

from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.compare.canonical.policy import is_policy
from driftwarden.compare.context import ComparisonContext
from driftwarden.compare.coverage import is_deeply_empty
from driftwarden.compare.differ import ResourceDiffer
from driftwarden.compare.rules import PropertyContext
from driftwarden.compare.undeclared import find_undeclared
from driftwarden.core.model import ABSENT, Properties, ResourceState
from driftwarden.core.property_paths import get_value, replace_value
from driftwarden.resources.registry import get_declaration, get_declared_properties
from driftwarden.resources.spec.children import parse_resource_name
from driftwarden.resources.spec.converters import Converter
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.sdk_calls import SdkCall, list_sdk_calls
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.resources.spec.types import CustomWrite, Prop, Write, as_is

_READ_OR_REMOVAL: Final = re.compile(
    r"(?:admin|batch)?(?:get|list|describe|delete|remove|untag|detach|revoke|dis)"
)
"""The start of a lowercase operation name that sets no value, such as `admingetuser` or `disablerule`."""
_ADDITION: Final = re.compile(r"add|associate|attach|register")
_UPDATE: Final = re.compile(r"put|set|update|modify")
_PLACEHOLDER: Final = re.compile(r"\{\{|\*\*\*|PHYSICAL:RESOURCEID:")
"""The start of `{{resolve:...}}`, a mask, or the CDK's placeholder for a custom resource's own id."""


def apply_sdk_calls(
    record: ResourceState, baseline: Properties, live: Properties, context: ComparisonContext
) -> Properties:
    """Return the baseline (the expected properties) with the values that calls on this resource set.

    A parameter is tied to a property if a revert would use the same operation, or if their names match.
    1. If the live value is what the call sent, it becomes expected, and no later call replaces it.
    2. Otherwise the tie may be wrong, so the baseline stays. The exception is a policy that the template
       omits: the sent policy becomes expected, so that edits to it are reported.
    3. Live elements that a call added to a list become expected.
    """
    calls = [call for call in list_sdk_calls(context) if updates_resource(call, record, context.region)]
    if not calls:
        return baseline
    differ = ResourceDiffer.from_record(record, baseline, context)
    updated = baseline
    explained = set()
    for call in calls:
        for path, value in (*_map_by_write(call, record), *_map_by_name(call, differ.root)):
            prop = differ.root.get_descendant(path)
            actual = get_value(live, path)
            if path in explained or prop.create_only:
                continue
            if _produces(differ, prop, value, actual):
                explained.add(path)
                updated = replace_value(updated, path, actual)
            elif actual is not ABSENT and path[0] not in record.properties and _sets_policy(call, value):
                updated = replace_value(updated, path, try_parse_json(value))
        for name, sent in _map_additions(call, differ.root):
            updated = _add_elements(differ, name, sent, updated, live)
    return updated


def _map_additions(call: SdkCall, root: PropertyContext) -> Iterator[tuple[str, list[Any]]]:
    """Yield the elements that a call adds to a list property, such as its `VPC` to `VPCs`."""
    if not _ADDITION.match(call.operation):
        return
    for field, value in call.request.items():
        list_names = [field.lower() + suffix for suffix in ("", "s", "list")]
        for name in root.shape.properties:
            if name.lower() not in list_names:
                continue
            prop = root.get_child(name)
            if prop.is_resource_tags or prop.schema_path in prop.rules.owned_by or is_deeply_empty(value):
                continue
            yield prop.name, list_or_empty(value) or [value]


def _add_elements(
    differ: ResourceDiffer, name: str, sent: list[Any], baseline: Properties, live: Properties
) -> Properties:
    """Return the baseline with those live elements of a list that a call sent."""
    prop = differ.root.get_child(name).element
    expected = list_or_empty(baseline.get(name))
    actual = list_or_empty(live.get(name))
    added = [
        item
        for item in actual
        if any(differ.matches_template(prop, value, item) for value in sent)
        and not any(differ.matches_template(prop, value, item) for value in expected)
    ]
    # The other elements of an undeclared list may be defaults, which a partial list would turn into drift.
    if added and (name in baseline or added == actual):
        return {**baseline, name: expected + added}
    return baseline


def updates_resource(call: SdkCall, record: ResourceState, region: str) -> bool:
    """Return whether a call addresses a resource, so that `apply_sdk_calls` considers it."""
    if call.region not in ("", region):
        return False
    # The SDKs and CloudFormation name services differently, as in CloudWatchLogs and Logs.
    spec = get_declaration(record.resource_type)
    service = _normalize_service(call.service.removeprefix("@aws-sdk/client-"))
    service_names = record.resource_type.split("::")[1:2]
    if spec:
        service_names.append(spec.service)
    if not any(name in service or service in name for name in map(_normalize_service, service_names) if name):
        return False

    values = (item for value in call.request.values() for item in list_or_empty(value) or [value])
    targets = {parse_resource_name(item) for item in values if isinstance(item, str)}
    # The request must name every part of a composite id, such as `api|stage`.
    return targets.issuperset(map(parse_resource_name, record.physical_id.split("|")))


def _normalize_service(name: str) -> str:
    return name.replace("-", "").lower()


def _map_by_write(call: SdkCall, record: ResourceState) -> Iterator[tuple[tuple[str, ...], Any]]:
    """Yield (path, possible value) for the properties that a revert would write with the same operation."""
    for name, prop in get_declared_properties(record.resource_type).items():
        if "*" in name:
            continue
        for write in _iter_writes(prop):
            if write.operation.lower() != call.operation:
                continue
            path = tuple(name.split("."))
            if call.operation.startswith("delete"):
                yield path, prop.empty
                continue

            parameters = get_path(call.request, write.request_path)
            sent = get_path(parameters, prop.request_path or name)
            for value in _convert(prop, sent, call.request):
                yield path, value


def _iter_writes(prop: Prop) -> Iterator[Write]:
    """Yield the API calls that set or remove a property."""
    for write in prop.writes:
        if isinstance(write, CustomWrite):
            yield from (call for call in write.calls if isinstance(call, Write))
        elif isinstance(write, Write):
            yield write
    if isinstance(prop.remove, Write):
        yield prop.remove


def _convert(prop: Prop, sent: Any, request: Mapping[str, Any]) -> list[Any]:
    """Convert the parts of a request as the reader would, because requests and responses share shapes."""
    convert = prop.convert
    if isinstance(prop.serialize, Converter):
        convert = prop.serialize

    if sent is not ABSENT:
        parts = [sent]
    elif convert is as_is:
        return []
    else:
        # The value is not where a revert would put it, so try each structure of the request.
        parts = [part for _, part in _iter_fields(request) if isinstance(part, Mapping | list)]

    values = []
    for part in parts:
        with suppress(AttributeError, LookupError, TypeError, ValueError):  # It has another shape.
            values.append(convert(part))
    return [value for value in values if sent is not ABSENT or not is_deeply_empty(value)]


def _map_by_name(call: SdkCall, root: PropertyContext) -> Iterator[tuple[tuple[str, ...], Any]]:
    """Yield (path, possible value) for each parameter that has the name of a top-level property."""
    names = {name.lower(): name for name in root.shape.properties}
    # Calls such as SNS `SetTopicAttributes` pass the property's name as a value.
    attribute = str(call.request.get("AttributeName")), call.request.get("AttributeValue")
    for field, value in (*_iter_fields(call.request), attribute):
        if field.lower() in names and not _READ_OR_REMOVAL.match(call.operation):
            yield (names[field.lower()],), value


def _iter_fields(request: Mapping[str, Any]) -> Iterator[tuple[str, Any]]:
    """Yield the parameters and the fields directly below them, such as those of `Attributes`."""
    for field, value in request.items():
        yield field, value
        if isinstance(value, Mapping):
            yield from value.items()


def _produces(differ: ResourceDiffer, prop: PropertyContext, value: Any, actual: Any) -> bool:
    """Return whether the live value would be no finding if the template declared the call's value."""
    if value is ABSENT or actual is ABSENT:
        return is_deeply_empty(value) and is_deeply_empty(actual)
    if (tags := differ.values.get_user_tags(prop, value)) is not None:
        # A call adds its tags to the existing ones.
        expected = differ.values.get_user_tags(prop, get_value(differ.baseline, prop.path)) or {}
        return differ.values.get_user_tags(prop, actual) == {**expected, **tags}
    if isinstance(value, Mapping) and value.keys() == {"Value"}:
        value = value["Value"]  # EC2 wraps attribute values.
    if is_deeply_empty(value) != is_deeply_empty(actual) or not differ.matches_template(prop, value, actual):
        return False
    # The sent fields match. Also require that nobody added a field beside them.
    template, live = (replace_value({}, prop.path, side) for side in (value, actual))
    record = replace(differ.record, properties=template, observed=None)
    return not any(find_undeclared(ResourceDiffer.from_record(record, template, differ.context), live))


def _sets_policy(call: SdkCall, value: Any) -> bool:
    """Match an update with a policy that contains no reference, mask or unknown value."""
    is_literal = not _PLACEHOLDER.search(str(value))
    return bool(_UPDATE.match(call.operation)) and is_literal and is_policy(try_parse_json(value))
