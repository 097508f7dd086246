"""Keeps an accepted `Deny` statement accepted when someone edits its policy again.

A policy is one finding, and an acceptance covers one value of it. Suppose that Priya adds a `Deny` that
requires TLS, her team accepts it, and an intruder then adds a grant. The acceptance no longer matches, so the
alert would list both statements under the intruder's name, and the revert would delete both. This module
makes the accepted policy the expected value, so that only the grant is reported and reverted.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from driftwarden.compare.changed_fields import find_unequal_fields
from driftwarden.core.changed_fields import FieldPosition, get_member, open_value, undo_fields
from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, Acceptance
from driftwarden.properties.canonical.policy import is_statement
from driftwarden.severity.policies.elements import Statement, extract_statements


def expect_accepted_denials(difference: Difference, acceptances: Sequence[Acceptance]) -> Difference:
    """Return a policy's difference with its accepted `Deny` statements in the expected value.

    The difference is returned unchanged unless its revert would then restore exactly the accepted statements.
    An acceptance only selects among the live statements, and never supplies a value for a revert. An accepted
    `Allow` is not selected, because it may be safe only beside a `Deny` that has since changed.

    Args:
        difference: Any difference, with its `printed_path`.
        acceptances: The acceptances that are in force for its resource.
    """
    if difference.target:
        return difference  # A revert writes one document, so the policy's other targets would get the Deny.
    stored = [item.value for item in acceptances if item.path == difference.printed_path]
    accepted = extract_statements(stored)
    if not accepted or difference.expected is ABSENT:
        return difference
    fields = difference.fields or find_unequal_fields(difference.expected, difference.live)
    new = [field for field in fields if not _is_in_accepted_denial(field, difference.live, accepted)]
    if not new or len(new) == len(fields):
        return difference  # The acceptance covers the whole difference, or none of it.

    expected = undo_fields(difference.expected, difference.live, new)
    restored = extract_statements(expected)
    if len(restored) != len(accepted) or any(item not in restored for item in accepted):
        return difference  # A revert would leave a policy that is neither deployed nor accepted.
    narrowed = replace(difference, expected=expected, declared=difference.expected)
    return narrowed.with_fields(find_unequal_fields(expected, difference.live))


def _is_in_accepted_denial(field: FieldPosition, live: Any, accepted: Sequence[Statement]) -> bool:
    """Return whether a changed field is, or is a part of, a live `Deny` statement that was accepted."""
    value = live
    for step in field.live:
        value = get_member(open_value(value, step), step)
        if is_statement(value):
            return value.get("Effect") == "Deny" and extract_statements(value)[0] in accepted
    return False
