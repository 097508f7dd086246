"""Placeholder texts (tokens) for the values that are known only after a deploy.

The ARN of a replaced queue certainly changes, so it is `NEW_VALUE`. If the queue only may be replaced, its
ARN is a token from `mark_undetermined`.
"""

from typing import Any, Final

from driftwarden.core.errors import ValueUnavailable
from driftwarden.core.property_paths import iter_strings
from driftwarden.core.unknown_values import UNKNOWN_PATTERN, UNKNOWN_PREFIX, format_unknown, has_unknown
from driftwarden.state.template.unknowns import UnknownReasons, collapse

NEW_VALUE: Final = format_unknown("set by the deploy")
"""Stands for a value that will change, such as the ARN of a new or replaced resource."""
_NEXT_VALUE: Final = "the next value of "


def mark_undetermined(reasons: UnknownReasons, subject: str, reason: object) -> str:
    """Return the token for a value that a deploy may or may not change."""
    return reasons.add(_NEXT_VALUE + subject, ValueUnavailable(str(reason).rstrip(".")))


def mark_new(value: Any) -> Any:
    """Keep a changed value recognizable as such, even if it is unknown or will be masked."""
    if not has_unknown(value):
        return value
    return collapse([value, NEW_VALUE])


def list_undetermined(value: Any) -> list[str]:
    """Return the results of `mark_undetermined` that a value contains."""
    tokens = (token for text in iter_strings(value) for token in UNKNOWN_PATTERN.findall(text))
    return [token for token in tokens if token.startswith(UNKNOWN_PREFIX + _NEXT_VALUE)]
