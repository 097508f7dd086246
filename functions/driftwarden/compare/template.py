"""Look up template values while comparing against an observed baseline."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Any

from driftwarden.compare.rules import ANY, Place
from driftwarden.frozen import dataclass
from driftwarden.model import ABSENT, UNKNOWN
from driftwarden.schema import SchemaPath


@dataclass(frozen=True, slots=True)
class Template:
    """The template's declaration of a resource or of one list element.

    `depth` is the length of the list's path, or 0 for a whole resource.
    """

    declared: Any
    depth: int = 0

    def at(self, place: Place) -> Any:
        """Return the declared value of a property, or ABSENT. Does not descend into lists."""
        value = self.declared
        for step in place.path[self.depth :]:
            value = value.get(step, ABSENT) if isinstance(value, Mapping) else ABSENT
        return value

    def of_element(self, place: Place, index: int, captured: Any, covers: Callable[[Any], bool]) -> Template:
        """Return a view of the declared list element that corresponds to an observed one.

        `matches` tests each declared element. If several match, the one at the same index is used. If the
        match is still ambiguous, the view is empty.
        """
        declared = self.at(place)
        fitting = [
            number
            for number, item in enumerate(declared if isinstance(declared, list) else ())
            if (named := _named_in(captured, item)) and covers(known(named))
        ]
        number = index if index in fitting else fitting[0] if len(fitting) == 1 else None
        return Template(ABSENT if number is None else declared[number], len(place.path))


def _named_in(captured: Any, declared: Any) -> Any:
    if isinstance(captured, Mapping) and isinstance(declared, Mapping):
        return {key: _named_in(captured[key], value) for key, value in declared.items() if key in captured}
    if isinstance(captured, list) and isinstance(declared, list) and len(captured) == len(declared):
        return list(map(_named_in, captured, declared))
    return declared


def stands(declared: Any, pattern: SchemaPath) -> bool:
    """Return whether the template declares any value at a schema path."""
    return next(_standing(declared, pattern), ABSENT) is not ABSENT


def _standing(value: Any, pattern: SchemaPath) -> Iterator[Any]:
    if not pattern:
        yield value
    elif pattern[0] == ANY and isinstance(value, list):
        for item in value:
            yield from _standing(item, pattern[1:])
    elif isinstance(value, Mapping):
        for inner in (
            value.values() if pattern[0] == ANY else (value[key] for key in pattern[:1] if key in value)
        ):
            yield from _standing(inner, pattern[1:])


def known(declared: Any) -> Any:
    """Return a copy of a template value with dynamic references and masks replaced by UNKNOWN."""
    if isinstance(declared, Mapping):
        return {key: known(value) for key, value in declared.items()}
    if isinstance(declared, list):
        return [known(value) for value in declared]
    hidden = isinstance(declared, str) and ("{{resolve:" in declared or declared == "***")
    return UNKNOWN if hidden else declared
