"""Limit what a snapshot can make a revert write. Scanners write snapshots, so their content is untrusted.

A difference comes from the snapshot if the comparison without the snapshot lacks it, whatever its `source`.

A snapshot records the values that the template omits. For example, it may make a revert set an undeclared
`DelaySeconds` back to 5. It may not supply a role ARN or a policy, with which a compromised scanner could
give itself access. The initial value is the one that AWS sets on creation. It comes from the type's
declaration, so it is trusted.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Any, Final

from driftwarden.compare.declared.stack_tags import add_stack_tags
from driftwarden.compare.rules import get_root_context
from driftwarden.compare.rules.elements import replace_element
from driftwarden.core.difference import Difference
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.truncate import format_excerpt
from driftwarden.core.model import ABSENT, Properties, PropertyPath, ResourceState
from driftwarden.core.property_paths import overlaps
from driftwarden.remediation.safeguards.initial_values import find_initial_value, is_initial
from driftwarden.remediation.safeguards.snapshot_limits import is_allowed_value, select_fields
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.secrets import resolve_baseline
from driftwarden.secrets.by_path.aliases import get_aliases

SNAPSHOT_LABEL: Final = "the expected value comes from the snapshot, not from the template"


def is_from_snapshot(result: ResourceScanResult, difference: Difference) -> bool:
    """Return whether undoing a difference relies on the snapshot."""
    if result.without_snapshot is None:
        return False  # The scan used no snapshot.

    # The planner, not the scan, fills in an initial value or the properties of a deleted resource.
    as_scanned = difference
    is_deleted_resource = not difference.path
    if is_initial(difference) or is_deleted_resource:
        as_scanned = replace(difference, expected=ABSENT)
    return not any(_confirms(trusted, as_scanned) for trusted in result.without_snapshot)


def _confirms(trusted: Difference, difference: Difference) -> bool:
    """Return whether a difference that was found without the snapshot calls for the same write."""
    if trusted.suppression or (trusted.path, trusted.expected) != (difference.path, difference.expected):
        return False
    if trusted.expected is ABSENT:
        return trusted.kind is difference.kind  # The kind decides whether a removal needs separate approval.
    return True


def describe_earlier_value(result: ResourceScanResult, difference: Difference) -> str:
    """Return the snapshot's value as redacted advice."""
    finding = result.redact(replace(difference, revertible=False))  # Hides the hashes of secrets.
    earlier = "absent"
    if finding.expected is not ABSENT:
        earlier = format_excerpt(finding.expected)
    return f"the snapshot says that {format_path(finding.path)} was {earlier}"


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

    target = difference.expected
    if target == find_initial_value(result, difference.path):
        target = ABSENT  # To write the initial value is as safe as to remove the value.

    is_known_extra = any((item.path, item.expected) == (difference.path, ABSENT) for item in trusted)
    if is_known_extra and target is ABSENT:
        return True
    return _is_within_limits(result, scanner, difference.path, target)


def _is_within_limits(
    result: ResourceScanResult, scanner: ResourceScanner, path: PropertyPath, target: Any
) -> bool:
    """Put `target` into a copy of its top-level property, and check the result against the template."""
    record = result.record
    name = str(path[0])
    prop = get_root_context(record.resource_type).get_child(name)

    stack_tags = [(name, key) for key in record.stack_tags if prop.is_resource_tags]
    template = _resolve_template(record, scanner, stack_tags)
    declared = select_fields([template], (name, *get_aliases(record.resource_type, name)))

    live = result.live or {}
    written = replace_element(record.resource_type, live, path, target)
    return is_allowed_value(prop, live.get(name, ABSENT), written.get(name, ABSENT), declared)


def _resolve_template(
    scanned: ResourceState, scanner: ResourceScanner, stack_tags: list[tuple[str, str]]
) -> Properties:
    """Return what the template declares or implies, with the stack tags at these paths."""
    # The scanned record adds what the template implies to the stored one.
    stored = scanner.state.records[scanned.logical_id]
    declared = replace(scanned, properties={**scanned.properties, **stored.properties}, cdkd_capture=None)
    tagged = replace(declared, properties=add_stack_tags(declared, stack_tags))
    return resolve_baseline(tagged, scanner.state, scanner.resolver).values
