"""Keeps a finding open when a deploy changes its declaration but leaves its live value."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from driftwarden.compare.elements import get_element, get_property, has_elements
from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, UNKNOWN, Path, ResourceState
from driftwarden.core.property_paths import get_value
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.scan.resource.hashing import ValueEncoder
from driftwarden.scan.snapshots.document import OpenFinding
from driftwarden.secrets import mask_value


def record_open_finding(path: Path, difference: Difference, encoder: ValueEncoder) -> OpenFinding:
    """Summarize a difference without its secrets. `path` is its redacted path."""
    expected = difference.expected
    live = difference.live
    values = (
        [item for item in live if item not in list_or_empty(expected)] if isinstance(live, list) else [live]
    )
    is_plain = type(expected) in (str, int, float, bool) and expected == mask_value(
        difference.path, expected, encoder.baseline, encoder.record
    )
    digests = tuple(
        encoder.digest(difference.path, [item] if isinstance(live, list) else item) for item in values
    )
    return OpenFinding(path=path, digests=digests, expected=expected if is_plain else None)


def exclude_open_finding(finding: OpenFinding, captured: Any, encoder: ValueEncoder) -> Any:
    """Return the value to expect at an undeclared path: `captured`, without what the finding reported."""
    path = finding.path
    if isinstance(captured, list):
        return [item for item in captured if encoder.digest(path, [item]) not in finding.digests]
    if (
        encoder.digest(path, get_element(encoder.record.resource_type, encoder.record.baseline, path))
        not in finding.digests
    ):
        return captured
    default = _get_default(encoder.record, path)
    prop, parent = (get_property(encoder.record.resource_type, steps) for steps in (path, path[:-1]))
    if default is not ABSENT or prop.free or has_elements(parent) or isinstance(captured, Mapping):
        return default
    if captured in ("", False):
        return captured  # Removing the declaration is how a template says "off".
    if finding.expected is None:
        return ABSENT
    return finding.expected


def restore_open_elements(finding: OpenFinding, captured: Any, earlier: Any, encoder: ValueEncoder) -> Any:
    """Return the value to expect for a declared list or element, if `captured` has the reported edit."""
    if not isinstance(captured, list):
        if encoder.digest(finding.path, captured) in finding.digests:
            return earlier
        return captured
    kept = exclude_open_finding(finding, captured, encoder)
    if kept == captured:
        return captured
    return kept + [e for e in list_or_empty(earlier) if e not in kept]


def _get_default(record: ResourceState, path: Path) -> Any:
    """Return the value that a template implies by omitting `path`, or ABSENT if it is unknown."""
    prop, top = (get_property(record.resource_type, steps) for steps in (path, path[:1]))
    candidates = (
        get_element(record.resource_type, {path[0]: top.get_default(resource=record.baseline)}, path),
        prop.get_default(get_value(record.baseline, path[:-1])),
        prop.declaration.reset_value,
    )
    return next((value for value in candidates if value not in (ABSENT, UNKNOWN)), ABSENT)
