"""Types of values and paths without secrets. They exist only for mypy and cost nothing at run time.

Findings and plans accept only these types, so omitting a redaction is a type error. That requires unredacted
values to be `object`, because `Any` is assignable to every type. Only `secrets/` and the parsers of stored
documents create them; `tests/unit/test_architecture.py` lists the modules.
"""

from collections.abc import Iterable
from typing import TYPE_CHECKING, Any, Final, NewType, cast

from driftwarden.core.model import ABSENT, PropertyPath

if TYPE_CHECKING:

    class Redacted(Any):  # type: ignore[misc]  # Readable like any JSON value, but no other type is one.
        """A JSON value without secrets, or ABSENT."""

else:
    Redacted = Any

RedactedPath = NewType("RedactedPath", PropertyPath)
PrintedPath = NewType("PrintedPath", str)
"""A `RedactedPath` as `format_path` writes it."""


def mark_redacted(value: object) -> Redacted:
    """Return the value unchanged, as proof that its secrets were masked."""
    return cast("Redacted", value)


def select_fields(value: Redacted, names: Iterable[str]) -> Redacted:
    """Return some fields of a redacted object."""
    return mark_redacted({name: cast("Any", value)[name] for name in names})


def get_parent_path(path: RedactedPath) -> RedactedPath:
    """Return the path without its last segment."""
    return RedactedPath(path[:-1])


NO_VALUE: Final = mark_redacted(ABSENT)
NO_PATH: Final = RedactedPath(())
