"""Sort the lists that readers return, ignoring case."""

from collections.abc import Mapping
from typing import Any

from driftwarden.resources.spec.converters import (
    ConvertFunction,
)


def build_collation_key(text: str) -> tuple[str, str]:
    """Return a case-insensitive sort key that orders punctuation, then digits, then letters."""
    ranked = []
    for character in text.lower():
        if character.isalpha():
            ranked.append(f"2{character}")
        elif character.isdigit():
            ranked.append(f"1{character}")
        else:
            ranked.append(f"0{character}")
    return "".join(ranked), text.swapcase()


def sort_by(*fields: str) -> ConvertFunction:
    """Build a converter that sorts objects by the given fields, ignoring case."""

    def build_key(item: Mapping[str, Any]) -> tuple[str, str]:
        return build_collation_key(" ".join(str(item.get(field, "")) for field in fields))

    return lambda values: sorted(values, key=build_key)
