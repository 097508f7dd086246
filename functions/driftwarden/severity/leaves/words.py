"""Split the names and values of settings into words, and tell switches from keywords and names."""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, Final

from driftwarden.core.model import PropertyPath
from driftwarden.severity.values import is_unset, parse_number


def compile_words(words: str) -> re.Pattern[str]:
    """Compile space-separated patterns that each match whole words of a name in snake case.

    For example, `"logs? audit$"` matches `access_log_bucket` and `enable_audit`, but not `login`.
    """
    return re.compile(rf"(?:^|_)(?:{'|'.join(words.split())})(?=_|$)")


_WORD: Final = re.compile(r"[A-Z]{2,}s?(?![a-z])|[A-Z]?[a-z]+|\d+")
"""One word of a name. `CallbackURLs2` has `Callback`, `URLs` and `2`."""
_SWITCH_NAME: Final = re.compile(r"(?:Is)?Enabled?|Status|State|Mode|Types?|Level")
"""A name that means nothing without the name of its parent."""
_KEYWORD: Final = re.compile(r"[\w:-]{1,32}")
"""A text that may be an enumeration value, such as `BLOCK` or `aws:kms`."""
_OFF_VALUES: Final = frozenset(
    {"false", "disable", "disabled", "off", "no", "none", "inactive", "paused", "suspended"}
)


@dataclass(frozen=True, slots=True)
class SettingNames:
    """The names of a setting in snake case, without a trailing `Enabled`, `Status` or list index.

    Attributes:
        own: The last name of the path.
        qualified: The name of the parent, then `own`.
        full: All names of the path.
        is_switch: Whether the path ends with a name such as `Enabled`.
    """

    own: str
    qualified: str
    full: str
    is_switch: bool

    @classmethod
    def from_path(cls, path: PropertyPath) -> SettingNames:
        segments = [str(segment) for segment in path if segment != "*"]
        is_switch = False
        while len(segments) > 1 and _SWITCH_NAME.fullmatch(segments[-1]):
            segments.pop()
            is_switch = True
        return cls(
            own=to_snake_case(segments[-1:]),
            qualified=to_snake_case(segments[-2:]),
            full=to_snake_case(segments),
            is_switch=is_switch,
        )


def is_off(value: Any) -> bool:
    """Return whether a value is false or a keyword such as `DISABLED`."""
    return value is False or (isinstance(value, str) and value.lower() in _OFF_VALUES)


def is_active(value: Any) -> bool:
    """Return whether a value is set, and is neither off nor zero."""
    return not (is_off(value) or is_unset(value) or parse_number(value) == 0)


def is_name(value: Any) -> bool:
    """Return whether a value is text other than a number or the state of a switch."""
    is_text = isinstance(value, str) and parse_number(value) is None
    return is_text and is_active(value) and value.lower() not in ("true", "enable", "enabled", "on")


def get_keyword(value: Any) -> str:
    """Return an enumeration value in snake case, or an empty string for other values."""
    if isinstance(value, str) and _KEYWORD.fullmatch(value):
        return to_snake_case([value])
    return ""


def to_snake_case(names: Iterable[str]) -> str:
    """Join the words of these names with underscores, in lowercase."""
    return "_".join(word.lower() for name in names for word in _WORD.findall(name))


def format_path_words(path: PropertyPath) -> str:
    """Return a path in snake case, with a word for each list index: `Rules.*.Id` is `rules_element_id`."""
    names = []
    for step in path:
        if step == "*":
            names.append("Element")
        else:
            names.append(str(step))
    return to_snake_case(names)
