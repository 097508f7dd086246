"""Summarizes a property change compactly enough for an SNS message."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from driftwarden.wording.excerpt import excerpt, excerpts, fits, json_text, shorten
from driftwarden.wording.lists import one_sided

_PATH: Final = 255
_ABSENT: Final = "(nothing)"


def change_entry(path: str, sides: Mapping[str, Any], *, most: int) -> dict[str, Any]:
    """Build a size-limited JSON summary of a change.

    Args:
        path: Dotted property path.
        sides: The values under `from` and `to`; an absent side is omitted.
        max_elements: Maximum number of removed, and of added, list elements.

    Returns:
        `{path, from, to}`. Long values become JSON excerpts, flagged by `shortened`. Long lists are
        summarized as `removed` and `added`, with `removedMore` and `addedMore` counting the rest.
    """
    entry = {"path": shorten(path, _PATH)}
    if all(map(fits, sides.values())):
        return {**entry, **sides}
    before, after = sides.get("from"), sides.get("to")
    if isinstance(before, list) and isinstance(after, list):
        removed, added = one_sided(before, after)
        if removed or added:
            return {**entry, **_elements("removed", removed, most), **_elements("added", added, most)}
    shown = dict(zip(("from", "to"), excerpts(before, after), strict=True))
    return {**entry, "shortened": True, **{name: shown[name] for name in sides}}


def change_text(entry: Mapping[str, Any]) -> Iterator[str]:
    """Yield indented text lines for a summary from `summarize_change`."""
    if not {"removed", "added"} & set(entry):
        yield f"    {entry['path']}: {_side(entry, 'from')} -> {_side(entry, 'to')}"
        return
    yield f"    {entry['path']}:"
    for sign, name in (("-", "removed"), ("+", "added")):
        yield from (f"      {sign} {element}" for element in entry.get(name, []))
        if more := entry.get(f"{name}More"):
            yield f"      {sign} and {more:,} more"


def _elements(name: str, elements: list[Any], most: int) -> dict[str, Any]:
    shown = {name: [excerpt(element) for element in elements[:most]]} if elements else {}
    return {**shown, **({f"{name}More": more} if (more := len(elements) - most) > 0 else {})}


def _side(entry: Mapping[str, Any], name: str) -> str:
    if name not in entry:
        return _ABSENT
    text: str = entry[name] if "shortened" in entry else json_text(entry[name])
    return text
