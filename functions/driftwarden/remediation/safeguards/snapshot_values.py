"""Limit what a snapshot can make a revert write. Scanners write snapshots, so their content is untrusted.

A difference comes from the snapshot if the comparison without the snapshot lacks it, whatever its `source`.

A snapshot records the values that the template omits. For example, it may make a revert set an undeclared
`DelaySeconds` back to 5. It may not supply a role ARN or a policy, with which a compromised scanner could
give itself access. The initial value is the one that AWS sets on creation. It comes from the type's
declaration, so it is trusted.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import zip_longest
from typing import Any, Final

from driftwarden.compare.canonical.policy import is_policy
from driftwarden.compare.elements import (
    get_element,
    get_property,
    has_elements,
    has_pairs,
    replace_element,
    unwrap_pair,
)
from driftwarden.compare.rules import PropertyContext, get_root_context
from driftwarden.compare.stack_tags import add_stack_tags
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Kind, Source
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.truncate import format_excerpt
from driftwarden.core.keyed_lists import get_element_name
from driftwarden.core.model import ABSENT, UNKNOWN, Path
from driftwarden.core.property_paths import get_value, iter_nodes, overlaps, replace_value
from driftwarden.remediation.write.update import is_unset
from driftwarden.resources.scalars import parse_scalar
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.secrets import resolve_baseline
from driftwarden.secrets.aliases import get_aliases, get_ignoring_case

SNAPSHOT_LABEL: Final = "the expected value comes from the scanner's snapshot, not from the template"


def is_from_snapshot(result: ResourceScanResult, difference: Difference) -> bool:
    """Return whether undoing a difference relies on the snapshot."""
    if result.without_snapshot is None:
        return False

    expected = difference.expected
    # The planner, not the scan, fills in an initial value or the properties of a deleted resource. So look
    # for the difference as the scan reported it.
    if is_initial(difference) or not difference.path:
        expected = ABSENT

    for other in result.without_snapshot:
        if other.suppression or (other.path, other.expected) != (difference.path, expected):
            continue
        # With no expected value, the kinds must match too, because the kind decides whether this is a removal
        # that needs separate approval.
        if other.kind is difference.kind or other.expected is not ABSENT:
            return False
    return True


def is_initial(difference: Difference) -> bool:
    """Return whether `choose_target` chose AWS's initial value, for lack of any other."""
    is_undeclared = difference.kind is Kind.UNDECLARED and difference.source is Source.NONE
    return is_undeclared and difference.expected is not ABSENT


def find_initial_value(result: ResourceScanResult, path: Path) -> Any:
    """Return the value at a path that AWS sets when it creates the resource, or ABSENT if it is not known."""
    record = result.record
    for length in range(len(path), 0, -1):
        parent = path[:length]
        prop = get_property(record.resource_type, parent)
        # An initial value describes an object that the template omits entirely, so skip a declared one.
        # Key-value pairs are independent of each other, so theirs always applies.
        is_omitted = get_value(record.properties, parent) is ABSENT or has_pairs(prop)
        if is_omitted and prop.spec.initial_value is not ABSENT:
            initial = replace_value({}, parent, prop.get_initial_value(resource=result.live))
            value = get_element(record.resource_type, initial, path)
            if UNKNOWN in iter_nodes(value):
                return ABSENT
            return value
    return ABSENT


def describe_earlier_value(result: ResourceScanResult, difference: Difference) -> str:
    """Return the snapshot's value as redacted advice."""
    finding = result.redact(replace(difference, revertible=False))  # Hides the hashes of secrets.
    earlier = "absent"
    if finding.expected is not ABSENT:
        earlier = format_excerpt(finding.expected)
    return f"the scanner's snapshot says that {format_path(finding.path)} was {earlier}"


def find_snapshot_refusal(
    result: ResourceScanResult, scanner: ResourceScanner, difference: Difference
) -> str:
    """Return why a revert may not write `difference.expected`, with that value as advice, or "".

    A snapshot may only say that an undeclared item was absent, or supply a boolean, a number or an enum value
    for an undeclared field that has this type in the schema. It supplies no key and no part of a document.
    It may also point to the initial value, which is known without it.
    """
    if not is_from_snapshot(result, difference) or _may_write(result, scanner, difference):
        return ""
    return (
        f"{describe_earlier_value(result, difference)}, but a revert does not take that from a snapshot; "
        "check the value and restore it by hand, declare it in the template, or accept the change"
    )


def _may_write(result: ResourceScanResult, scanner: ResourceScanner, difference: Difference) -> bool:
    # These differences are known without the snapshot, so they can be trusted.
    trusted = [item for item in result.without_snapshot or () if overlaps(item.path, [difference.path])]
    if any(item.suppression for item in trusted):
        return False

    # To write the initial value is as safe as to remove the value.
    if difference.expected == find_initial_value(result, difference.path):
        difference = replace(difference, expected=ABSENT)

    is_extra = any((item.path, item.expected) == (difference.path, ABSENT) for item in trusted)
    if is_extra and difference.expected is ABSENT:
        return True
    return _is_allowed_difference(result, scanner, difference)


def _is_allowed_difference(result: ResourceScanResult, scanner: ResourceScanner, item: Difference) -> bool:
    """Apply the write to its top-level property, and check the result against the template."""
    record = result.record
    live = result.live or {}
    name = str(item.path[0])
    prop = get_root_context(record.resource_type).get_child(name)

    # The scanned record adds what the template implies.
    properties = {**record.properties, **scanner.state.records[record.logical_id].properties}
    record = replace(record, properties=properties, observed=None)
    tags = [(name, key) for key in record.stack_tags if prop.is_resource_tags]
    record = replace(record, properties=add_stack_tags(record, tags))
    template = resolve_baseline(record, scanner.state, scanner.resolver).values
    declared = _select_fields([template], (name, *get_aliases(record.resource_type, name)))

    written = replace_element(record.resource_type, live, item.path, item.expected)
    return _is_allowed(prop, live.get(name, ABSENT), written.get(name, ABSENT), declared)


def _is_allowed(prop: PropertyContext, live: Any, value: Any, declared: Sequence[Any]) -> bool:
    """Return whether `value` may replace `live`. `declared` are the template's values that can apply here.

    The first rule that applies decides:

    1. The live value and the template's own value are allowed.
    2. A removal is allowed if the template declares nothing here.
    3. A policy, a document or a free-form map (`prop.is_free_form`) may not change.
    4. A map or list is allowed if each of its parts is.
    5. A scalar must be undeclared, and a boolean, a number or one of the schema's enum values.
    """
    if value == live or list(declared) == [value]:
        return True
    if is_unset(value):
        return not declared and live is not ABSENT
    is_document = prop.is_document and not prop.is_resource_tags
    if prop.is_free_form or is_policy(live) or is_document:
        return False
    if isinstance(value, Mapping):
        return _is_allowed_map(prop, live, value, declared)
    if isinstance(value, list):
        return _is_allowed_list(prop, live, value, declared)
    return not declared and (value in prop.shape.enum or _is_typed_scalar(value, prop.shape.json_types))


def _is_allowed_map(
    prop: PropertyContext, live: Any, value: Mapping[str, Any], declared: Sequence[Any]
) -> bool:
    if not isinstance(live, Mapping):
        live = {}
    for key in {*live, *value}:
        declared_fields = _select_fields(declared, [key])
        if not _is_allowed(
            prop.get_child(key), live.get(key, ABSENT), value.get(key, ABSENT), declared_fields
        ):
            return False
    return True


def _is_allowed_list(prop: PropertyContext, live: Any, value: list[Any], declared: Sequence[Any]) -> bool:
    if not isinstance(live, list):
        live = []

    # Line up each old element with the new one that replaces it.
    old = [item for item in live if item not in value]
    new = [item for item in value if item not in live]
    if prop.shape.unordered or has_elements(prop):
        old = _sort_by_name(old)
        new = _sort_by_name(new)
    elif len(live) == len(value):
        old = live
        new = value
    elif (old and new) or _is_reordered(live, value):
        return False  # The snapshot would choose the order.

    declared_elements = []
    for item in declared:
        if isinstance(item, list):
            declared_elements.extend(item)
        else:
            declared_elements.append(item)

    pairs = zip_longest(old, new, fillvalue=ABSENT)
    return all(_is_allowed_element(prop, before, after, declared_elements) for before, after in pairs)


def _sort_by_name(elements: list[Any]) -> list[Any]:
    return sorted(elements, key=lambda item: get_element_name(item) or "")


def _is_reordered(live: list[Any], value: list[Any]) -> bool:
    """Return whether the elements that both lists have are in a different order."""
    return [item for item in live if item in value] != [item for item in value if item in live]


def _is_allowed_element(prop: PropertyContext, before: Any, after: Any, declared: Sequence[Any]) -> bool:
    element = after if before is ABSENT else before
    name = get_element_name(element)
    candidates = [item for item in declared if get_element_name(item) in (None, name)]

    # Attributes are strings even if they hold a boolean or a number.
    is_scalar_attribute = (
        prop.spec.kind is ComparisonKind.ATTRIBUTES
        and name == get_element_name(after)
        and all(_is_typed_scalar(unwrap_pair(side), ("boolean", "number")) for side in (before, after))
    )
    if is_scalar_attribute and not candidates:
        return True
    return _is_allowed(prop.element, before, after, candidates)


def _is_typed_scalar(value: Any, json_types: Sequence[str]) -> bool:
    if isinstance(value, str):
        value = parse_scalar(value, json_types)
    if isinstance(value, bool):
        return "boolean" in json_types
    return isinstance(value, int | float) and ("integer" in json_types or "number" in json_types)


def _select_fields(parents: Iterable[Any], names: Sequence[str]) -> list[Any]:
    """Return the parents' fields with these names. A parent that is unknown or a text can declare any."""
    fields = []
    for parent in parents:
        for name in names:
            if isinstance(parent, Mapping):
                fields.append(get_ignoring_case(parent, name))
            else:
                fields.append(parent)
    return [field for field in fields if field is not ABSENT]
