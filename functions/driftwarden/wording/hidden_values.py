"""Explains `(hidden 1)`. Each page and each command's output that has such a value says this once."""

import re
from collections.abc import Iterable
from typing import Final

from driftwarden.core.showing import HIDDEN
from driftwarden.secrets.by_form.harmless import suggests_credential

_REASON: Final = (
    "Free text, such as a variable's value, is hidden because it could be a password. "
    "Anyone with the responder, approver or auditor policy can read it."
)
_HOW_TO_PUBLISH: Final = (
    "If a value is harmless, a [[show]] entry in the rule file publishes it to all viewers and in emails."
)
_HIDDEN_LOGIN: Final = re.compile(rf"://{re.escape(HIDDEN)}[^)]*\)@")


def explain_hidden_values(*, is_showable: bool, how_to_read: str = "") -> str:
    """Say why values are hidden and who can read them.

    Args:
        is_showable: Whether a `[[show]]` entry would publish any of them. See `has_showable_value`.
        how_to_read: A sentence with the step that works in this output, if there is one.
    """
    sentences = [_REASON, how_to_read]
    if is_showable:
        sentences.append(_HOW_TO_PUBLISH)
    return " ".join(filter(None, sentences))


def has_showable_value(lines: Iterable[str], physical_id: str = "") -> bool:
    """Return whether a `[[show]]` entry would publish a hidden value, as far as the output reveals that.

    No entry publishes a URL's login, or a value whose name suggests a credential.

    Args:
        lines: Changes with their paths, such as `Environment.Variables.TABLE: "(hidden 1)" -> "(hidden 2)"`.
        physical_id: Of their resource. It is the name of the value if that is an SSM parameter's.
    """
    for line in lines:
        if HIDDEN not in line or _HIDDEN_LOGIN.search(line):
            continue
        is_parameter = line.lstrip().startswith("Value:")
        if not (suggests_credential(line) or (is_parameter and suggests_credential(physical_id))):
            return True
    return False
