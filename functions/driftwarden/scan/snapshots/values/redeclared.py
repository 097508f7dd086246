"""Keeps a finding open when a stack update changes its declaration but leaves the edited value live.

Suppose that someone edits a timeout from 30 to 60, and the next stack update removes the timeout from the
template. If AWS keeps 60, it is now an undeclared value, and the new snapshot would store it as expected. The
finding's hashes identify 60 as the reported edit, so the snapshot expects the default or 30 instead.
"""

from collections.abc import Mapping
from typing import Any

from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, UNKNOWN, PropertyPath, ResourceState
from driftwarden.core.property_paths import get_value
from driftwarden.properties.rules.elements import get_element, get_property, has_elements
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.scan.resource.hashing import ValueEncoder
from driftwarden.scan.snapshots.storage.document import OpenFinding
from driftwarden.secrets.output.findings import mask_value


def record_open_finding(path: PropertyPath, difference: Difference, encoder: ValueEncoder) -> OpenFinding:
    """Return the hashes by which a later scan recognizes a difference's live value. They reveal no secret.

    `path` is the difference's redacted path.
    """
    expected = difference.expected
    live = difference.live
    if isinstance(live, list):
        unexpected = [item for item in live if item not in list_or_empty(expected)]
        hashes = tuple(encoder.hash_without_secrets(difference.path, [item]) for item in unexpected)
    else:
        hashes = (encoder.hash_without_secrets(difference.path, live),)

    is_scalar = type(expected) in (str, int, float, bool)
    if not is_scalar or expected != mask_value(difference.path, expected, encoder.baseline, encoder.record):
        expected = None
    return OpenFinding(path=path, hashes=hashes, expected=expected)


def exclude_open_finding(finding: OpenFinding, after_deploy: Any, encoder: ValueEncoder) -> Any:
    """Return the value to expect at an undeclared path after a stack update, without the reported edit.

    `after_deploy` is the value that was read after the update. A list loses the elements that the finding
    reported. Any other value that is still the reported value is replaced by the first of these that applies:

    1. The property's default.
    2. ABSENT, for a map entry, a list element or an object, because those can be removed.
    3. The value itself, if it is empty or false.
    4. The value that the finding expected, or ABSENT if that was not stored.
    """
    path = finding.path
    if isinstance(after_deploy, list):
        return [
            item for item in after_deploy if encoder.hash_without_secrets(path, [item]) not in finding.hashes
        ]
    record = encoder.record
    value = get_element(record.resource_type, record.baseline, path)
    if encoder.hash_without_secrets(path, value) not in finding.hashes:
        return after_deploy

    # The read has the reported value, so find another one to expect.
    default = _get_default(record, path)
    prop = get_property(record.resource_type, path)
    parent = get_property(record.resource_type, path[:-1])
    if (
        default is not ABSENT
        or prop.is_free_form
        or has_elements(parent)
        or isinstance(after_deploy, Mapping)
    ):
        return default
    if after_deploy in ("", False):
        return after_deploy  # Removing the declaration is how a template says "off".
    if finding.expected is None:
        return ABSENT
    return finding.expected


def restore_open_elements(
    finding: OpenFinding, after_deploy: Any, earlier: Any, encoder: ValueEncoder
) -> Any:
    """Return what to expect of a declared list or element: `after_deploy`, with the reported edit undone.

    An edited element becomes `earlier`, its value before the stack update. An edited list loses the reported
    elements and regains the earlier ones.
    """
    if not isinstance(after_deploy, list):
        if encoder.hash_without_secrets(finding.path, after_deploy) in finding.hashes:
            return earlier
        return after_deploy
    kept = exclude_open_finding(finding, after_deploy, encoder)
    if kept == after_deploy:
        return after_deploy
    return kept + [e for e in list_or_empty(earlier) if e not in kept]


def _get_default(record: ResourceState, path: PropertyPath) -> Any:
    """Return the value that a resource gets if its template omits `path`, or ABSENT if that is unknown."""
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
