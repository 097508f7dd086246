"""Update a baseline with the changes that declared controllers made since the deploy.

A controller is a part of the stack that is meant to change a value. For example, a scheduled action sets the
size of an Auto Scaling group. Comparison and revert both use the updated baseline, so such changes are
neither reported nor undone.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from driftwarden.compare.owners.sdk_values import apply_sdk_calls
from driftwarden.core.model import ABSENT, Properties, ResourceState
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.properties.rules.explain import trace_rule
from driftwarden.properties.rules.properties import WILDCARD, PropertyContext, get_record_context
from driftwarden.resources.schema.types import SchemaPath
from driftwarden.resources.spec.controllers import ControlledValue, Controller
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.siblings import ChainedLookup


def apply_controllers(
    record: ResourceState, baseline: Properties, live: Properties, context: ComparisonContext
) -> tuple[ResourceState, Properties]:
    """Apply the type's `controlled_by` rules and the stack's SDK calls. The inputs are not modified.

    Args:
        record: The resource's entry in the state file.
        baseline: The expected properties, with dynamic references resolved.
        live: All properties read from AWS.
        context: The stack that contains the resource.

    Returns:
        The record and the baseline. A declared property that the baseline lacks is updated in the record.
    """
    root = get_record_context(record)
    template = record.properties
    if not context.reports_operation:
        baseline = apply_sdk_calls(record, baseline, live, context)
    for schema_path, controller in root.rules.controlled_by.items():
        is_only_in_template = schema_path[0] in template and schema_path[0] not in baseline
        expected = template if is_only_in_template else baseline
        value = ControlledValue(
            record=record,
            region=context.region,
            account_id=context.account_id,
            stack=context,
            other_stacks=ChainedLookup(context.other_stacks),
            live=live,
            declared=record.properties,
            expected=expected,
            actual=live,
        )
        if context.reports_operation:
            updated = _apply(_keep_surviving(controller, root, schema_path), root, schema_path, value)
        else:
            updated = _apply(controller, root, schema_path, value)
        if is_only_in_template:
            template = updated
        else:
            baseline = updated
        if schema_path[0] in template and schema_path[0] not in updated:
            # Otherwise the declared value would take the place of the captured one that was removed.
            template = {name: item for name, item in template.items() if name != schema_path[0]}

    if template is not record.properties:
        record = replace(record, properties=template)
    return record, baseline


def _keep_surviving(controller: Controller, root: PropertyContext, path: SchemaPath) -> Controller:
    """Return a controller that explains only the changes that a deploy keeps."""
    spec = root.rules.property_specs.get(path)

    def resolve(value: ControlledValue) -> Any:
        survives = spec is not None and spec.survives_deploy
        if callable(survives):
            survives = survives(value)
        if survives:
            return controller(value)
        return value.expected

    return resolve


def _apply(controller: Controller, prop: PropertyContext, subpath: SchemaPath, value: ControlledValue) -> Any:
    """Return `value.expected` with the controller's result at `subpath`, such as `Rules.*.State`.

    List elements are paired by index. A result of ABSENT removes the field.
    """
    expected = value.expected
    if not subpath:
        before = expected
        if before is ABSENT:
            before = value.declared
        after = controller(replace(value, expected=before))
        if _is_set_by_controller(prop, before, after):
            return after
        return expected
    if subpath[0] == WILDCARD and isinstance(expected, list):
        return [
            _apply(controller, prop.element, subpath[1:], _descend(value, str(index), item))
            for index, item in enumerate(expected)
        ]
    if not isinstance(expected, Mapping):
        return expected
    child = _descend(value, subpath[0], expected.get(subpath[0], ABSENT))
    updated = _apply(controller, prop.get_child(subpath[0]), subpath[1:], child)
    if updated is child.expected:
        return expected
    return {key: item for key, item in {**expected, subpath[0]: updated}.items() if item is not ABSENT}


def _descend(value: ControlledValue, step: str, expected: Any) -> ControlledValue:
    return replace(
        value, declared=get_path(value.declared, step), expected=expected, actual=get_path(value.actual, step)
    )


@trace_rule(
    "A stack update, schedule, attachment or AWS maintenance feature of the stack sets this value.",
    covers_nested=False,
)
def _is_set_by_controller(_: PropertyContext, before: Any, after: Any) -> bool:
    return bool(before != after)
