"""Expect the property values that the stack's custom resources set with SDK calls.

For example, a CDK `AwsCustomResource` calls `PutRetentionPolicy` with 30 days on a log group of the stack.
A live `RetentionInDays` of 30 is then no drift.
"""

import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Final

from driftwarden.compare.differ.undeclared import find_undeclared
from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.compare.owners.sdk_parameters import iter_sent_elements, list_sent_values
from driftwarden.core.model import ABSENT, Properties, ResourceState
from driftwarden.core.property_paths import get_value, replace_value
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.properties.canonical.policy import is_policy
from driftwarden.properties.rules.blocks import is_deeply_empty
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.properties.rules.properties import PropertyContext
from driftwarden.resources.registry import get_declaration
from driftwarden.resources.spec.children import parse_resource_name
from driftwarden.resources.spec.sdk_calls import SdkCall, list_sdk_calls
from driftwarden.resources.spec.siblings import list_or_empty

_UPDATE: Final = re.compile(r"put|set|update|modify")
_PLACEHOLDER: Final = re.compile(r"\{\{|\*\*\*|PHYSICAL:RESOURCEID:")
"""The start of `{{resolve:...}}`, a mask, or the CDK's placeholder for a custom resource's own id."""


def apply_sdk_calls(
    record: ResourceState, baseline: Properties, live: Properties, context: ComparisonContext
) -> Properties:
    """Return the baseline (the expected properties) with the values that calls on this resource set.

    The calls are applied in order. `sdk_parameters.py` guesses which properties each one sets.
    1. If the live value is what the call sent, it becomes expected, and no later call replaces it.
    2. Otherwise the guess may be wrong, so the baseline stays. The exception is a policy that the template
       omits: the sent policy becomes expected, so that edits to it are reported.
    3. Live elements that a call added to a list become expected.
    """
    calls = [call for call in list_sdk_calls(context) if updates_resource(call, record, context.region)]
    if not calls:
        return baseline
    differ = ResourceDiffer.from_record(record, baseline, context)
    updated = baseline
    explained_paths = set()
    for call in calls:
        for path, value in list_sent_values(call, record, differ.root):
            prop = differ.root.get_descendant(path)
            actual = get_value(live, path)
            if path in explained_paths or prop.create_only:
                continue
            if _explains_live_value(differ, prop, value, actual):
                explained_paths.add(path)
                updated = replace_value(updated, path, actual)
            elif actual is not ABSENT and path[0] not in record.properties and _sets_policy(call, value):
                updated = replace_value(updated, path, try_parse_json(value))
        for name, sent in iter_sent_elements(call, differ.root):
            updated = _add_elements(differ, name, sent, updated, live)
    return updated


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


def _explains_live_value(differ: ResourceDiffer, prop: PropertyContext, value: Any, actual: Any) -> bool:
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
    return not _has_unsent_fields(differ, prop, value, actual)


def _has_unsent_fields(differ: ResourceDiffer, prop: PropertyContext, sent: Any, actual: Any) -> bool:
    """Return whether someone added a field to the live value, beside those that the call sent.

    `find_undeclared` tells such fields from AWS defaults, but takes a whole resource. So we pass it a copy of
    the resource that declares only the sent value.
    """
    template = replace_value({}, prop.path, sent)
    live = replace_value({}, prop.path, actual)
    record = replace(differ.record, properties=template, cdkd_capture=None)
    return any(find_undeclared(ResourceDiffer.from_record(record, template, differ.context), live))


def _sets_policy(call: SdkCall, value: Any) -> bool:
    """Match an update with a policy that contains no reference, mask or unknown value."""
    is_literal = not _PLACEHOLDER.search(str(value))
    return bool(_UPDATE.match(call.operation)) and is_literal and is_policy(try_parse_json(value))
