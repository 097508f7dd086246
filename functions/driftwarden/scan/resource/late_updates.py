"""Keeps a capture that cdkd took too early from undoing its deploy.

AWS applies some updates after it has answered. For example, a deploy removes a queue's `DelaySeconds: 30`,
and cdkd's capture still has 30. A minute later, the live value is 0. That is no edit, and no revert may
write 30. cdkd lists such properties in its state (`CaptureNotes`).
"""

from dataclasses import replace
from typing import Any, Final

from driftwarden.compare.differ.absence import is_unset
from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.core.difference import Difference
from driftwarden.core.findings import ExpectedFrom
from driftwarden.core.model import ABSENT, Properties, ResourceState
from driftwarden.core.property_paths import replace_value
from driftwarden.properties.rules.blocks import is_deeply_empty
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.properties.rules.elements import get_element

_REFUSAL: Final = (
    "cdkd recorded this value before AWS had applied the last stack update, so a revert could undo that "
    "update. Accept the live value, or set the right one in the template and deploy"
)


def update_early_capture(
    record: ResourceState, live: Properties, context: ComparisonContext
) -> ResourceState:
    """Return the record without the captured values that its deploy has since replaced, or else itself."""
    notes = record.capture_notes
    capture = record.cdkd_capture
    if capture is None:
        return record
    for name in notes.removed:
        value = live.get(name, ABSENT)
        if capture.get(name, ABSENT) != value and _is_unset(record, name, value, context):
            capture = replace_value(capture, (name,), value)
    for name in notes.unshown:
        if name in record.properties and name in live and capture.get(name, live[name]) != live[name]:
            capture = replace_value(capture, (name,), ABSENT)  # The template is then compared instead.
    if capture is record.cdkd_capture:
        return record
    return replace(record, cdkd_capture=capture)


def find_deploy_conflict(record: ResourceState, difference: Difference, context: ComparisonContext) -> str:
    """Return how a revert could undo the last deploy, or "". `record` is the one in the state."""
    if not difference.path:
        return ""
    notes = record.capture_notes
    name = str(difference.path[0])
    if name in notes.replaced:
        return _REFUSAL
    if difference.expected is ABSENT or difference.expected_from is ExpectedFrom.TEMPLATE:
        return ""
    if name in notes.removed and not _is_unset(record, name, record.baseline.get(name, ABSENT), context):
        return _REFUSAL
    if name in notes.unshown:
        declared = get_element(record.resource_type, record.properties, difference.path)
        if declared != difference.expected:
            return _REFUSAL
    return ""


def _is_unset(record: ResourceState, name: str, value: Any, context: ComparisonContext) -> bool:
    if value is ABSENT or is_deeply_empty(value):
        return True
    differ = ResourceDiffer.from_record(record, record.properties, context).template_differ
    return is_unset(differ.values, differ.root.get_child(name), value)
