"""Fits the two values of a change into the JSON of an SNS message. People read its changed fields instead."""

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.formatting.truncate import (
    fits_in_excerpt,
    format_excerpt,
    format_excerpt_pair,
    shorten,
)
from driftwarden.core.pairing import diff_lists

_MAX_PATH_LENGTH: Final = 255
_SIDES: Final = ("from", "to")


def summarize_change(
    path: str, sides: Mapping[str, Any], *, max_elements: int, names: tuple[str, str] = _SIDES
) -> dict[str, Any]:
    """Build a size-limited JSON summary of a change.

    Args:
        path: Dotted property path.
        sides: The values under `names`; an absent side is omitted.
        max_elements: Maximum number of removed, and of added, list elements.
        names: The keys of the old and the new value.

    Returns:
        `{path, from, to}`. Long values become JSON excerpts, flagged by `shortened`. Long lists are
        summarized as `removed` and `added`, with `removedMore` and `addedMore` counting the rest.
    """
    entry = {"path": shorten(path, _MAX_PATH_LENGTH)}
    if all(map(fits_in_excerpt, sides.values())):
        return {**entry, **sides}
    before, after = map(sides.get, names)
    if isinstance(before, list) and isinstance(after, list):
        removed, added = diff_lists(before, after)
        if removed or added:
            return {
                **entry,
                **_summarize_elements("removed", removed, max_elements),
                **_summarize_elements("added", added, max_elements),
            }
    formatted = dict(zip(names, format_excerpt_pair(before, after), strict=True))
    return {**entry, "shortened": True, **{name: formatted[name] for name in sides}}


def _summarize_elements(name: str, elements: list[Any], max_elements: int) -> dict[str, Any]:
    summary: dict[str, Any] = {}
    if elements:
        summary[name] = [format_excerpt(element) for element in elements[:max_elements]]
    if len(elements) > max_elements:
        summary[f"{name}More"] = len(elements) - max_elements
    return summary
