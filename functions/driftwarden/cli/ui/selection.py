"""Several edits of one stack, which get one revert or one acceptance.

Selecting an edit takes one click on a list without values. An id in a request lifts the planner's guard
against undoing containment, so each value with a warning is left out unless its own checkbox is ticked too.
"""

import hashlib
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Final

from driftwarden.core.formatting.truncate import format_json
from driftwarden.core.severity import SeverityLevel
from driftwarden.pages.stacks import StackView
from driftwarden.responses.choices import ResponseChoice, StoredEdit
from driftwarden.responses.selection import SelectedFinding

MAX_SELECTED_EDITS: Final = 20

_CRITICAL: Final = "This value is critical. Once accepted, it stays live and no longer alerts."
_MASKED: Final = "The live value is masked, so you cannot see all that you would accept."


@dataclass(frozen=True)
class Selection:
    """At least one edit. The handlers of the forms use the attributes that it shares with `StoredEdit`."""

    edits: Sequence[StoredEdit]

    @property
    def stack(self) -> StackView:
        return self.edits[0].stack

    @property
    def name(self) -> str:
        return "Selected edits"

    @property
    def items(self) -> list[SelectedFinding]:
        return [item for edit in self.edits for item in edit.items]

    @property
    def plan_ids(self) -> list[str]:
        return sorted({plan_id for edit in self.edits for plan_id in edit.plan_ids})

    @property
    def fingerprint(self) -> str:
        """Also covers the options, so that an edit which the page left out cannot join the request later."""
        options = [list(option) for choice in self.choices.values() for option in choice.options]
        shown = [[edit.fingerprint for edit in self.edits], options]
        return hashlib.sha256(format_json(shown).encode(errors="replace")).hexdigest()

    @cached_property
    def choices_by_edit(self) -> dict[str, list[ResponseChoice]]:
        """For `revert` and `accept`, what each of `edits` contributes, or why it is left out."""
        return {
            "revert": [_guard_warnings(edit.revertible) for edit in self.edits],
            "accept": [_guard_warnings(_warn_of_acceptance(edit)) for edit in self.edits],
        }

    @cached_property
    def choices(self) -> dict[str, ResponseChoice]:
        """The two responses to all edits. Without a gate, `revert` is a command for the included values."""
        choices = {
            response: ResponseChoice([option for choice in by_edit for option in choice.options])
            for response, by_edit in self.choices_by_edit.items()
        }
        revert = choices["revert"]
        for edit in self.edits:
            if edit.revertible.options and not edit.choices["revert"].options:
                choices["revert"] = edit.offer_command(revert.select_ids(checked=[]))
        return choices


def _warn_of_acceptance(edit: StoredEdit) -> ResponseChoice:
    warnings = {item.id: _MASKED for item in edit.items if item.finding and item.finding.is_masked}
    warnings |= {item.id: _CRITICAL for item in edit.items if item.level is SeverityLevel.CRITICAL}
    options, steps = edit.choices.get("accept", ResponseChoice())
    return ResponseChoice([option._replace(warning=warnings.get(option.id, "")) for option in options], steps)


def _guard_warnings(choice: ResponseChoice) -> ResponseChoice:
    """Give each value that has a warning a checkbox."""
    options = [item._replace(is_optional=item.is_optional or bool(item.warning)) for item in choice.options]
    return ResponseChoice(options, choice.steps)
