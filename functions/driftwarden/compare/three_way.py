"""Find the paths at which captured or live properties contradict the template.

cdkd captures a resource's properties after each deploy, including earlier edits. If the template says 1, and
both the capture and AWS say 9, only a comparison of all three finds the edit.

A declared property can also have been removed. AWS omits many properties from its responses, so a missing one
counts only if a read always returns it.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from driftwarden.compare.comparison import compare
from driftwarden.compare.declared.template import mark_unknown_values
from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, Properties, PropertyPath, ResourceState
from driftwarden.core.property_paths import get_value, iter_nodes
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.properties.canonical.policy import is_policy
from driftwarden.properties.rules.blocks import is_false_or_empty
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.properties.rules.properties import PropertyContext, get_record_context, get_root_context
from driftwarden.properties.rules.type_rules import get_type_rules
from driftwarden.resources.spec.tags import is_tag_property


def find_contradictions(
    record: ResourceState, template: Properties, actual: Properties, context: ComparisonContext
) -> list[PropertyPath]:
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
    result = compare(replace(record, cdkd_capture=None), expected, mark_unknown_values(comparable), context)
    changed_paths = [change.path for change in result.changes if _is_conclusive(record, change)]
    extra_paths = _iter_extra_entries(record, expected, actual)
    return [path for path in (*changed_paths, *extra_paths) if path[0] in candidates]


def _find_candidate_properties(record: ResourceState, template: Properties, actual: Properties) -> set[str]:
    """Return the declared properties that are captured and not identical in `actual`, or were removed."""
    captured = template.keys() & record.baseline.keys()
    unequal = {name for name in captured if template[name] != actual.get(name)}
    return unequal.union(_find_removed(record, actual))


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


def _iter_extra_entries(
    record: ResourceState, template: Properties, actual: Properties
) -> Iterator[PropertyPath]:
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


def _find_removed(record: ResourceState, live: Properties) -> list[str]:
    """Return the names of the declared properties that `live` lacks although AWS returns them when set."""
    root = get_record_context(record)
    removed = []
    for name, value in record.properties.items():
        if name in live or name in root.rules.never_captured or root.rules.alternate_names.get(name) in live:
            continue
        if _is_removable(root.get_child(name), value):
            removed.append(name)
    return removed


def _is_removable(prop: PropertyContext, value: Any) -> bool:
    """Return whether the property can be unset, and the reader returns it whenever it is set."""
    rules = prop.rules
    if prop.shape.required or is_false_or_empty(value):
        return False
    if prop.name in rules.never_captured or prop.is_resource_tags or is_policy(try_parse_json(value)):
        # `service_readable` is empty for Cloud Control, which is assumed to return all of these.
        return prop.name in rules.service_readable or not rules.service_readable
    return prop.name in rules.service_readable and prop.spec.never_defaulted
