"""Find the paths at which captured or live properties contradict the template.

cdkd captures a resource's properties after each deploy, including earlier edits. If the template says 1, and
both the capture and AWS say 9, only a comparison of all three finds the edit.

`scan/resource/expected.py` calls the functions in this order:
1. `align_template` gives the template the capture's names and formats.
2. `drop_uncaptured_fields` removes the fields that cdkd cannot capture, so that they do not look deleted.
3. `find_contradictions` compares the result with the capture. Later it also checks the live properties.
4. `locate_in_both` shortens each contradicted path to one at which the capture can be corrected.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.compare.canonical.policy import is_policy
from driftwarden.compare.comparison import compare
from driftwarden.compare.context import ComparisonContext
from driftwarden.compare.coverage import find_removed
from driftwarden.compare.rules import PropertyContext, get_root_context
from driftwarden.compare.template import mark_unknown_values
from driftwarden.compare.type_rules import get_type_rules
from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, Path, Properties, ResourceState
from driftwarden.core.property_paths import get_value, iter_nodes
from driftwarden.resources.registry import get_declaration
from driftwarden.resources.schema import SchemaPath
from driftwarden.resources.spec.tags import is_tag_property


def align_template(record: ResourceState, template: Properties, capture: Properties) -> dict[str, Any]:
    """Return the template with its implied values, in the format and with the names of the capture.

    A finding then keeps its path when a deploy turns it from drift into a template mismatch.

    For example, a policy in JSON text becomes an object if it was captured as one. Implied values are
    defaults that count as declared.

    Args:
        record: The resource's state.
        template: Template properties.
        capture: Properties that cdkd read from AWS at deployment.
    """
    spec = get_declaration(record.resource_type)
    alternates = get_root_context(record.resource_type).rules.alternate_names
    aligned: dict[str, Any] = {}
    if spec:
        aligned.update(spec.implied)

    for declared_name, value in template.items():
        name = declared_name
        alternate = alternates.get(declared_name, "")
        if name not in capture and isinstance(capture.get(alternate), Mapping):
            name = alternate
        aligned[name] = value
        if isinstance(capture.get(name), Mapping):
            aligned[name] = try_parse_json(value)

        # The conversions describe cdkd's own readers, so they do not apply to Cloud Control.
        if not spec or record.provisioned_by == "cc-api":
            continue
        convert = spec.to_capture_format.get(name)
        if convert and isinstance(aligned[name], Mapping | list) and name in capture:
            aligned[name] = convert(aligned[name], capture[name])
    return aligned


def drop_uncaptured_fields(
    record: ResourceState, template: Properties, capture: Properties, live: Properties
) -> dict[str, Any]:
    """Return the template without the nested fields that cdkd could not have captured.

    These are fields that Driftwarden reads and cdkd does not, and fields newer than the bundled schema.

    Args:
        record: The resource's state.
        template: Template properties.
        capture: Properties that cdkd read from AWS at deployment.
        live: Properties read from AWS.
    """
    root = get_root_context(record.resource_type)
    kept = dict(template)
    for name in template.keys() & capture.keys():
        if template[name] != capture[name] and isinstance(template[name], Mapping | list):
            prop = root.get_child(name)
            uncaptured = _find_uncaptured_fields(prop, template[name], capture[name], live.get(name))
            kept[name] = _drop_fields(prop, template[name], uncaptured)
    return kept


def find_contradictions(
    record: ResourceState, template: Properties, actual: Properties, context: ComparisonContext
) -> list[Path]:
    """Return the declared paths at which `actual` differs in meaning from the resolved `template`.

    Only properties that cdkd captures count, because `compare` checks the others against the template anyway.
    An extra entry in a declared map, such as an environment variable, is a contradiction too.

    Args:
        record: The resource's state.
        template: Template properties with dynamic references resolved.
        actual: Captured or live properties.
        context: The stack's account, region and other resources.
    """
    candidates = _find_candidate_properties(record, template, actual)
    if not candidates:
        return []

    comparable = _drop_undeclared_attachments(record, template, actual)
    expected = mark_unknown_values(template)
    result = compare(replace(record, observed=None), expected, mark_unknown_values(comparable), context)
    changed_paths = [change.path for change in result.changes if _is_conclusive(record, change)]
    extra_paths = _iter_extra_entries(record, expected, actual)
    return [path for path in (*changed_paths, *extra_paths) if path[0] in candidates]


def locate_in_both(path: Path, template: Any, capture: Any) -> Path:
    """Return the longest prefix of `path` at which the template's value can replace the captured one.

    It ends where either side is not an object, or where a nested key is missing from both or differs in case.
    For example, `Policy.Statement` becomes `Policy` if the template has JSON text there.

    Args:
        path: Property path of a difference.
        template: Template properties.
        capture: Properties that cdkd read from AWS at deployment.
    """
    for depth, step in enumerate(path):
        if not (isinstance(template, Mapping) and isinstance(capture, Mapping)):
            return path[:depth]
        spellings = {name for name in (*template, *capture) if name.lower() == str(step).lower()}
        if depth and spellings != {step}:
            return path[:depth]
        template = template.get(step, ABSENT)
        capture = capture.get(step, ABSENT)
    return path


def _find_candidate_properties(record: ResourceState, template: Properties, actual: Properties) -> set[str]:
    """Return the declared properties that are captured and not identical in `actual`, or were removed."""
    captured = template.keys() & record.baseline.keys()
    unequal = {name for name in captured if template[name] != actual.get(name)}
    return unequal.union(find_removed(record, actual))


def _drop_undeclared_attachments(
    record: ResourceState, template: Properties, actual: Properties
) -> dict[str, Any]:
    """Return `actual` without undeclared attachments and policies. Explaining them loads other stacks."""
    attachments = {pattern[0] for pattern in get_type_rules(record.resource_type).owned_by}
    kept = {}
    for name, value in actual.items():
        if name in template or not (name in attachments or is_policy(try_parse_json(value))):
            kept[name] = value
    return kept


def _iter_extra_entries(record: ResourceState, template: Properties, actual: Properties) -> Iterator[Path]:
    """Yield the undeclared entries of the declared maps that AWS never adds to."""
    root = get_root_context(record.resource_type)
    for path in sorted(path for path, prop in root.rules.property_specs.items() if prop.never_defaulted):
        declared = get_value(template, path)
        entries = get_value(actual, path)
        are_maps = isinstance(declared, Mapping) and isinstance(entries, Mapping)
        if are_maps and root.get_descendant(path).shape.is_map:
            yield from ((*path, name) for name in entries if name not in declared)


def _is_conclusive(record: ResourceState, change: Difference) -> bool:
    """Return whether both sides of a difference are known well enough to call it a contradiction."""
    return not (_has_intrinsic(change.expected) or _may_be_omitted(record, change))


def _may_be_omitted(record: ResourceState, change: Difference) -> bool:
    """Return whether a missing scalar may only have been omitted by a Cloud Control handler.

    An example is a database parameter at its default value. If an earlier capture had the setting, the
    snapshot reports its removal.
    """
    is_setting = change.live is ABSENT and not isinstance(change.expected, Mapping | list)
    return record.provisioned_by == "cc-api" and is_setting and not is_tag_property(str(change.path[0]))


def _has_intrinsic(value: Any) -> bool:
    """Detect an unresolved intrinsic function, which `cdkd import` can leave in the state."""
    names = (next(iter(node)) for node in iter_nodes(value) if isinstance(node, Mapping) and len(node) == 1)
    return any(name == "Ref" or name.startswith("Fn::") for name in names)


def _find_uncaptured_fields(
    prop: PropertyContext, declared: Any, captured: Any, live: Any
) -> set[SchemaPath]:
    """Return the fields of one property whose absence from the capture is no sign of an edit.

    If the capture has field A and our read has A and B, we assume that cdkd does not read B. If our read has
    only B, then B may have replaced A, so its absence from the capture still counts.
    """
    declared_fields = dict(_iter_fields(prop, declared))
    captured_fields = {path for path, _ in _iter_fields(prop, captured)}
    live_fields = {path for path, _ in _iter_fields(prop, live)}

    newer_than_schema = {path for path, is_in_schema in declared_fields.items() if not is_in_schema}
    reads_more_than_cdkd = captured_fields < live_fields
    if reads_more_than_cdkd:
        return (newer_than_schema | live_fields) - captured_fields
    return newer_than_schema - captured_fields


def _iter_fields(prop: PropertyContext, value: Any) -> Iterator[tuple[SchemaPath, bool]]:
    """Yield each object field and whether the schema has it. Documents and maps are captured whole."""
    if isinstance(value, list):
        for item in value:
            yield from _iter_fields(prop.element, item)
    elif isinstance(value, Mapping) and prop.shape.properties and not is_policy(value):
        for name, item in value.items():
            child = prop.get_child(name)
            yield child.schema_path, prop.get_schema_name(name) in prop.shape.properties
            yield from _iter_fields(child, item)


def _drop_fields(prop: PropertyContext, value: Any, dropped: set[SchemaPath]) -> Any:
    if isinstance(value, list):
        return [_drop_fields(prop.element, item, dropped) for item in value]
    if not isinstance(value, Mapping):
        return value
    children = {name: prop.get_child(name) for name in value}
    return {
        name: _drop_fields(child, value[name], dropped)
        for name, child in children.items()
        if child.schema_path not in dropped
    }
