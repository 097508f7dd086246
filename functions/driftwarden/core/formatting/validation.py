"""Words Pydantic's validation errors for people. No input value is repeated, because it may be a secret."""

from collections.abc import Sequence
from typing import Final

_PROBLEMS: Final = {"missing": "must be set", "extra_forbidden": "no such field"}


def describe_field(location: Sequence[int | str]) -> str:
    """Return `schedule in entry 3 of stacks` for `("stacks", 2, "schedule")`. Other names get dots."""
    for position, part in reversed(list(enumerate(location))):
        if isinstance(part, int):
            entry = f"entry {part + 1} of {describe_field(location[:position]) or 'the list'}"
            if name := describe_field(location[position + 1 :]):
                return f"{name} in {entry}"
            return entry
    return ".".join(map(str, location))


def describe_problem(kind: str, message: str) -> str:
    """Return what is wrong with a field, given the `type` and the `msg` of its error."""
    return _PROBLEMS.get(kind) or message.removeprefix("Value error, ")
