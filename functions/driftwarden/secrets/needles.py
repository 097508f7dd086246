"""Search a text for many strings at once, using an n-gram index.

The standard library has no multi-string search. A regular expression would try every string at every
position, and a C automaton would add a binary dependency for a few hundred strings.
"""

from __future__ import annotations

from typing import Final

from driftwarden.secrets.commonplace import LEAST

Span = tuple[int, int]

_GRAM: Final = 4
_STRIDE: Final = LEAST - _GRAM + 1
"""Patterns are indexed at this many consecutive offsets, so sampling at this stride finds every match."""
_MIDDLE: Final = _STRIDE // 2


class Needles:
    """Finds strings of at least `MIN_SECRET_LENGTH` characters. `add` needs a lock; `find` does not."""

    def __init__(self) -> None:
        self._filed: dict[str, list[tuple[int, str]]] = {}

    def add(self, needle: str) -> None:
        """Index a pattern by its least shared n-grams, since secrets often share a prefix (`postgres://`)."""
        filed, last = self._filed, len(needle) - LEAST
        # The middle n-gram of a window overlaps all the others, so it represents the window.
        crowds = [
            (len(filed.get(needle[place + _MIDDLE : place + _MIDDLE + _GRAM], ())), place)
            for place in (0, last // 2, last)
        ]
        _, start = min(crowds)
        for offset in range(start, start + _STRIDE):
            filed.setdefault(needle[offset : offset + _GRAM], []).append((offset, needle))

    def find(self, text: str) -> list[Span]:
        """Return all match spans, including overlaps. A numeric pattern never matches within a number."""
        filed = self._filed
        if not filed or len(text) < LEAST:
            return []
        found = []
        for place in range(0, len(text) - _GRAM + 1, _STRIDE):
            here = filed.get(text[place : place + _GRAM])
            if here is not None:
                found += [
                    (place - offset, place - offset + len(needle))
                    for offset, needle in here
                    if place >= offset
                    and text.startswith(needle, place - offset)
                    and not (needle.isdigit() and _in_number(text, place - offset, len(needle)))
                ]
        return found


def merged(spans: list[Span]) -> list[Span]:
    """Merge overlapping and adjacent spans, so that overlapping secrets are masked completely."""
    whole: list[Span] = []
    for start, end in sorted(spans):
        if whole and start <= whole[-1][1]:
            whole[-1] = (whole[-1][0], max(end, whole[-1][1]))
        else:
            whole.append((start, end))
    return whole


def replaced(text: str, spans: list[Span], mask: str) -> str:
    """Replace each span with `mask`. The spans must be sorted and must not overlap."""
    parts, done = [], 0
    for start, end in spans:
        parts += [text[done:start], mask]
        done = end
    return "".join((*parts, text[done:]))


def _in_number(text: str, start: int, size: int) -> bool:
    return text[start - 1 : start].isdigit() or text[start + size : start + size + 1].isdigit()
