"""Keeps a finding open when a deploy changes its declaration but leaves its live value.

Suppose that someone edits a timeout, and the next deploy removes the timeout from the template. If AWS keeps
the edited value, the new capture has it. The finding's digests identify it there, so it is not expected.

A capture is the record of the live values after a deploy. Later scans expect its values.
"""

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
    if isinstance(live, list):
        unexpected = [item for item in live if item not in list_or_empty(expected)]
        digests = tuple(encoder.digest(difference.path, [item]) for item in unexpected)
    else:
        digests = (encoder.digest(difference.path, live),)

    is_scalar = type(expected) in (str, int, float, bool)
    if not is_scalar or expected != mask_value(difference.path, expected, encoder.baseline, encoder.record):
        expected = None
    return OpenFinding(path=path, digests=digests, expected=expected)


def exclude_open_finding(finding: OpenFinding, captured: Any, encoder: ValueEncoder) -> Any:
    """Return the value to expect at an undeclared path: `captured`, without what the finding reported.

    A list loses the reported elements. Any other reported value is replaced by the first of these that
    applies:

    1. The property's default.
    2. ABSENT, for a map entry, a list element or an object, because those can be removed.
    3. The value itself, if it is empty or false.
    4. The value that the finding expected, or ABSENT if that was not stored.
    """
    path = finding.path
    if isinstance(captured, list):
        return [item for item in captured if encoder.digest(path, [item]) not in finding.digests]
    record = encoder.record
    value = get_element(record.resource_type, record.baseline, path)
    if encoder.digest(path, value) not in finding.digests:
        return captured

    # The capture has the reported value, so find another one to expect.
    default = _get_default(record, path)
    prop = get_property(record.resource_type, path)
    parent = get_property(record.resource_type, path[:-1])
    if default is not ABSENT or prop.is_free_form or has_elements(parent) or isinstance(captured, Mapping):
        return default
    if captured in ("", False):
        return captured  # Removing the declaration is how a template says "off".
    if finding.expected is None:
        return ABSENT
    return finding.expected


def restore_open_elements(finding: OpenFinding, captured: Any, earlier: Any, encoder: ValueEncoder) -> Any:
    """Return the value to expect for a declared list or element: `captured`, with the reported edit undone.

    An edited element becomes `earlier`, its value before the deploy. An edited list loses the reported
    elements and regains the earlier ones.
    """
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
    prop = get_property(record.resource_type, path)
    top_level_default = get_property(record.resource_type, path[:1]).get_initial_value(
        resource=record.baseline
    )
    candidates = (
        get_element(record.resource_type, {path[0]: top_level_default}, path),
        prop.get_default(get_value(record.baseline, path[:-1])),
        prop.spec.reset_value,
    )
    return next((value for value in candidates if value not in (ABSENT, UNKNOWN)), ABSENT)
