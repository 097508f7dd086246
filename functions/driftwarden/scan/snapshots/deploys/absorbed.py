"""Keeps reporting an edit after cdkd has recorded the edited value as expected.

At each stack update, cdkd records the live values in its state file (its *capture*), including any edit that
is live then. We call such an edit *absorbed*. For example, someone changes an undeclared timeout from 30 to
60, and an unrelated stack update follows. The capture now has 60, so a comparison with it finds no drift.

`deploy_change.py` finds those paths, and keeps their earlier values in the snapshot. This module puts the 30
back into an in-memory copy of the capture, so that 60 is reported.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from driftwarden.core.difference import Difference
from driftwarden.core.findings import ExpectedFrom, Kind
from driftwarden.core.model import ABSENT, PropertyPath, ResourceState
from driftwarden.core.property_paths import get_value, map_leaves, overlaps, replace_value
from driftwarden.scan.resource.hashing import ValueEncoder, is_hashed
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.snapshots.storage.document import DeploySnapshot
from driftwarden.secrets.text.references import MASK, iter_tokens


def restore_absorbed(
    deploy: DeploySnapshot,
    paths: Sequence[PropertyPath],
    result: ComparedResource,
    encoder: ValueEncoder,
) -> ResourceState:
    """Return the resource's state as if cdkd had not recorded the edited values at `paths` as expected.

    After a stack update, cdkd records the live values, including any edit. In an in-memory copy of that
    record, each path gets the snapshot's earlier value back, so that the edit is still reported.

    If the earlier value equals the template's, the template's own form is used, with any dynamic references.
    Such a path is listed in `template_paths`, where the comparison allows extra fields, because a template
    lacks the fields that AWS fills in.
    """
    record = encoder.record
    capture = record.cdkd_capture
    if capture is None:
        return replace(record, template_paths=())

    template_paths = []
    for path in paths:
        stored = get_value(deploy.undeclared_values, path)
        declared = get_value(record.properties, path)
        # A forged snapshot could name any secret in a `{{resolve:...}}` token, so mask such tokens. Then put
        # the live value in place of each mask and matching hash.
        value = map_leaves(stored, _mask_reference)
        value = encoder.restore(value, get_value(result.live, path))
        if declared is not ABSENT and stored == encoder.encode_value(path, declared):
            if not isinstance(get_value(record.cdkd_capture, path), list):
                # It was restored from the template, so it lacks the fields that AWS fills in.
                template_paths.append(path)
            capture = replace_value(capture, path, declared)
        elif not any(iter_tokens([*path, value])):
            capture = replace_value(capture, path, value)
    return replace(record, cdkd_capture=capture, template_paths=tuple(template_paths))


def _mask_reference(leaf: Any) -> Any:
    if any(iter_tokens(leaf)):
        return MASK
    return leaf


def mark_absorbed(
    item: Difference,
    deploy: DeploySnapshot,
    open_paths: Sequence[PropertyPath],
    first_read_at: str,
    encoder: ValueEncoder,
) -> Difference:
    """Annotate a difference whose edited value cdkd may have recorded as expected in a stack update.

    If cdkd's recorded value differs from the template where a finding is open (`open_paths`), the difference
    gets `seen_as_drift`, so that reports name the earlier edit as its cause.

    If the snapshot's earlier value was expected in place of cdkd's, the difference names the snapshot as its
    source, dated `first_read_at`. It cannot be reverted if the snapshot has only a hash of that value.
    """
    if item.kind is Kind.TEMPLATE_MISMATCH:
        item = replace(item, seen_as_drift=overlaps(item.path, open_paths))
    if item.suppression or not overlaps(item.path, deploy.absorbed_paths):
        return item
    # Only a hash of the earlier value is left, so show the live value in that form, and allow no revert.
    if is_hashed(item.expected):
        item = replace(encoder.encode_difference(item), expected=item.expected, revertible=False)
    return replace(item, expected_from=ExpectedFrom.SNAPSHOT, since=first_read_at)
