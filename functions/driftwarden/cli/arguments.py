"""Cleans and checks the values of every command's arguments and options.

For example, `--by "$ROLE"` is empty if the variable is unset. That must not mean the same as no `--by`,
which would write a rule for everyone's edits.
"""

import re
from collections.abc import Mapping, Sequence
from typing import Any, Final

import click

from driftwarden.core.finding_ids import is_finding_id
from driftwarden.core.limits import check_reason_length
from driftwarden.core.pasted import trim_id, trim_spaces

_FREE_TEXT: Final = frozenset(
    {"reason", "search", "since", "until", "parameters", "tags", "context", "cdk_arguments", "state_prefix"}
)
"""The parameters that are taken as typed, even if empty. Every other text is an id, a name or a path."""
_PLAN_OR_ACCOUNT_ID: Final = re.compile(r"[0-9a-f]{12,64}|[\w-]+-[0-9a-f]{32}-\d+")


def refuse_empty_values(context: click.Context, given: Mapping[str, Any]) -> None:
    """Raise click.BadParameter for an empty id, name or path. `given` has the unconverted values by name."""
    for parameter in context.command.params:
        value = given.get(str(parameter.name))
        values = value if isinstance(value, list | tuple) else [value]
        is_empty = any(isinstance(text, str) and not trim_spaces(text) for text in values)
        if is_empty and parameter.name not in _FREE_TEXT:
            raise click.BadParameter(
                "it is empty. If it comes from a variable, check that the variable is set.",
                context,
                parameter,
            )


def clean_values(context: click.Context) -> None:
    """Trim the ids and names in `context.params`. Raises UsageError for a reason that is too long."""
    values = context.params
    check_reason_length(values.get("reason") or "")
    for name, value in values.items():
        if name in _FREE_TEXT:
            continue
        if isinstance(value, tuple):
            values[name] = tuple(item for text in value for item in _split_ids(text))
        elif type(value) is str:  # Not a StrEnum.
            values[name] = _trim(value)


def _split_ids(text: str) -> Sequence[str]:
    """Return the ids of a pasted list, or else the one name."""
    parts = [trim_id(part) for part in text.replace(",", " ").split()]
    if parts and all(map(_is_id, parts)):
        return parts
    return [_trim(text)]


def _trim(text: str) -> str:
    """A name keeps its punctuation, which can belong to it, as in `example.com.` or `Shop-[ab]`."""
    if _is_id(trim_id(text)):
        return trim_id(text)
    return trim_spaces(text)


def _is_id(text: str) -> bool:
    return is_finding_id(text) or bool(_PLAN_OR_ACCOUNT_ID.fullmatch(text))
