"""Keeps a policy's accepted statements accepted when someone edits the policy again.

A policy is one finding, and an acceptance covers one value of it. Suppose that Priya adds a `Deny` that
requires TLS, her team accepts it, and an intruder then adds a grant. The acceptance no longer matches, so the
alert would list both statements under the intruder's name, and the revert would delete both. This module
makes the accepted policy the expected value, so that only the grant is reported and reverted.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from driftwarden.compare.changed_fields import find_unequal_fields
from driftwarden.core.changed_fields import FieldPosition, get_member, open_value, undo_fields
from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, Acceptance, PropertyPath
from driftwarden.properties.canonical.policy import is_statement
from driftwarden.severity.policies.elements import Statement, extract_statements, is_allow


def expect_accepted_statements(difference: Difference, acceptances: Sequence[Acceptance]) -> Difference:
    """Return a policy's difference with its accepted statements in the expected value.

    The difference is returned unchanged unless its revert would then restore exactly the accepted statements.
    An acceptance only selects among the live statements, and never supplies a value for a revert. An accepted
    `Allow`, or an accepted removal, is selected only while each accepted statement is live, because it may be
    safe only beside a `Deny` that has since changed.

    Args:
        difference: Any difference, with its `printed_path`.
        acceptances: The acceptances that are in force for its resource.
    """
    stored = [item.value for item in acceptances if item.path == difference.printed_path]
    accepted = extract_statements(stored)
    if not accepted or difference.expected is ABSENT:
        return difference
    fields = difference.fields or find_unequal_fields(difference.expected, difference.live)
    live = extract_statements(difference.live)
    is_intact = all(item in live for item in accepted)

    def is_accepted(field: FieldPosition) -> bool:
        if statement := _find_statement(difference.live, field.live):
            return statement in accepted and (is_intact or not is_allow(statement))
        removed = _find_statement(difference.expected, field.expected)
        return is_intact and removed is not None and removed not in accepted

    new = [field for field in fields if not is_accepted(field)]
    if not new or len(new) == len(fields):
        return difference  # The acceptance covers the whole difference, or none of it.

    expected = undo_fields(difference.expected, difference.live, new)
    restored = extract_statements(expected)
    if len(restored) != len(accepted) or any(item not in restored for item in accepted):
        return difference  # A revert would leave a policy that is neither deployed nor accepted.
    narrowed = replace(difference, expected=expected, declared=difference.expected, accepted=tuple(accepted))
    return narrowed.with_fields(find_unequal_fields(expected, difference.live))


def _find_statement(value: Any, position: PropertyPath) -> Statement | None:
    """Return the statement that a changed field is, or is a part of."""
    for step in position:
        value = get_member(open_value(value, step), step)
        if is_statement(value):
            return extract_statements(value)[0]
    return None
