"""Confirms live values with the outputs of stacks that were updated after the resource was deployed.

Suppose that a function's variable comes from an output that is now `orders`. If the live variable is
`orders` too, it is correct. Otherwise either of them may have changed, so the expected value stays unknown.

A locator is a property that the read needs to find the resource, such as a stage's `RestApiId`. If it comes
from such an output, we may have read another resource. The read is then used only if the locators match, and
either nothing differs or the id is unique.
"""

import re
from collections.abc import Callable
from dataclasses import replace
from typing import Any, Final

from driftwarden.compare.coverage import is_editable
from driftwarden.compare.split import find_differences
from driftwarden.core.errors import ValueUnavailable
from driftwarden.core.model import ABSENT, CurrentOutputs, Properties, PropertyPath, ResourceState
from driftwarden.core.property_paths import (
    get_value,
    is_within,
    iter_leaves,
    iter_strings,
    overlaps,
    replace_value,
    truncate_at_list,
)
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.secrets.by_path.mask import get_nested_value
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline

UNCERTAIN_LOCATION: Final = (
    "the resource is located through an output of another stack that has since been updated, and no "
    "matching resource was found there. Either the resource or the output changed. Check the resource, and "
    "deploy a change to it"
)


def confirm_outputs(
    record: ResourceState,
    live: Properties,
    context: ComparisonContext,
    resolve: Callable[[ResourceState], ResolvedBaseline],
) -> ResourceState:
    """Return the record with those of its `current_outputs` that the live properties already have.

    Args:
        record: The resource's state. It is returned itself if nothing is confirmed.
        live: The properties that were read.
        context: The scanned stack and the others.
        resolve: Resolves a record's dynamic references.

    Raises:
        ValueUnavailable: An output located the resource, and the read may be of another one.
    """
    outputs = record.current_outputs
    if outputs is None:
        return record

    # AWS can reorder a list, so it is confirmed as a whole.
    candidates = {truncate_at_list(path) for path in outputs.paths}
    assumed = _insert_outputs(record, outputs, candidates)
    differences = find_differences(assumed, resolve(assumed).values, live, context)

    # An added element or field contradicts no output.
    rejected = [item.path for item in differences if item.expected is not ABSENT]
    rejected += (path for path in outputs.paths if not _was_read(record, outputs, path, live))
    if any(overlaps((name,), rejected) for name in outputs.locators):
        raise ValueUnavailable(UNCERTAIN_LOCATION)
    if outputs.locators and differences and not _has_unique_id(record, outputs):
        raise ValueUnavailable(UNCERTAIN_LOCATION)
    return _insert_outputs(record, outputs, {path for path in candidates if not overlaps(path, rejected)})


def _insert_outputs(
    record: ResourceState, outputs: CurrentOutputs, paths: set[PropertyPath]
) -> ResourceState:
    """Return the record with the outputs' values in place of the unknown values within `paths`."""
    for path in sorted(paths, key=str):
        inserted = [known for known in outputs.paths if is_within(known, [path])]
        record = replace(
            record,
            properties=replace_value(record.properties, path, get_value(outputs.resolved, path)),
            unknown_values=tuple(value for value in record.unknown_values if value.path not in inserted),
        )
    return record


def _was_read(record: ResourceState, outputs: CurrentOutputs, path: PropertyPath, live: Properties) -> bool:
    """Return whether the read shows the value. A write-only one never differs, but a revert would send it."""
    if path[0] in outputs.locators and not is_editable(record.resource_type, path):
        return True  # The read found the resource by this value, which cannot have changed since.
    declared = get_nested_value(outputs.resolved, path)
    return _list_scalars(declared) <= _list_scalars(get_nested_value(live, truncate_at_list(path)))


def _list_scalars(value: Any) -> set[str]:
    return {str(leaf).lower() for _, leaf in iter_leaves(try_parse_json(value))}


def _has_unique_id(record: ResourceState, outputs: CurrentOutputs) -> bool:
    """Return whether CloudFormation's id names the parent, or is a generated name that the read used.

    A declared name is not unique. For example, the API that an output names now can have a stage `prod` too.
    """
    cloudformation_id = record.source_id
    parts = re.split(r"[|/:]", cloudformation_id)
    parents = iter_strings([record.properties.get(name) for name in outputs.locators])
    if all(parent in (cloudformation_id, *parts) for parent in parents):
        return True
    name = parts[-1]
    was_used_by_read = name in record.physical_id
    is_generated = name not in record.properties.values()
    return was_used_by_read and is_generated
