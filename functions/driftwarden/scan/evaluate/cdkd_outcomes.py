"""What the `drift` command counts only because `cdkd drift` does, so that a CI job can switch between them.

For example, a function had no reserved concurrency when cdkd captured it, and has one now. That is an
undeclared value, which a plain `drift` would otherwise only list. Scanners use none of this.
"""

from dataclasses import replace
from typing import Final

from driftwarden.core.difference import Difference
from driftwarden.core.findings import Kind, RedactedResource
from driftwarden.core.model import ABSENT, Outcome, StackState
from driftwarden.core.stacks import SourceKind
from driftwarden.properties.rules.elements import get_element
from driftwarden.resources.skipped import NESTED_STACK_TYPE
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.resource.unsettled import find_unsettled

_CHILDREN_IN_PROPERTIES: Final = {("AWS::Events::EventBus", "PolicyStatements")}
"""The collections of children that cdkd compares as a property of their parent."""


def is_counted_by_cdkd(state: StackState, compared: ComparedResource, difference: Difference) -> bool:
    """Return whether cdkd counts an undeclared value, an addition or a template mismatch as drift."""
    record = state.records.get(compared.record.logical_id)
    if record is None or not difference.path:
        return False
    notes = record.capture_notes
    if notes.unset is None:
        return False
    name = str(difference.path[0])
    if difference.kind is Kind.TEMPLATE_MISMATCH:
        return bool(find_unsettled(record, difference.path))
    if (record.resource_type, name) in _CHILDREN_IN_PROPERTIES:
        return True
    if name not in record.baseline:
        return name in notes.unset
    if difference.kind is not Kind.UNDECLARED or name in notes.written_by_others:
        return False
    # The capture can have what was attached before the deploy.
    if record.baseline[name] == (compared.live or {}).get(name, ABSENT):
        return False
    captured: object = get_element(record.resource_type, record.baseline, difference.path)
    return captured != difference.live


def note_missing_records(state: StackState, resource: RedactedResource) -> RedactedResource:
    """Mark a resource whose capture cdkd failed to take, and a nested stack whose state is missing."""
    record = state.records.get(resource.logical_id)
    if record is None or state.ref.source is not SourceKind.CDKD:
        return resource
    if record.resource_type == NESTED_STACK_TYPE and record.id_error:
        return replace(resource, lacks_state=True)
    if record.capture_notes.is_missed and resource.outcome in (Outcome.CLEAN, Outcome.DRIFTED):
        return replace(resource, lacks_capture=True)
    return resource
