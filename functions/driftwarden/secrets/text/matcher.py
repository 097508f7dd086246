"""Search a text for many strings at once, using an index of n-grams (substrings of four characters).

`abcdefgh` is indexed under `abcd`, `bcde`, `cdef`, `defg` and `efgh`. A search then needs to look up only
every fifth n-gram of a text, because one of these five must be among them.

The standard library has no multi-string search. A regular expression would try every string at every
position, and a C automaton would add a binary dependency for a few hundred strings.
"""

from typing import Final

from driftwarden.secrets.text.entropy import MIN_SECRET_LENGTH

Span = tuple[int, int]
"""The start and the end of a substring, as in a slice."""

_NGRAM_LENGTH: Final = 4
_STRIDE: Final = MIN_SECRET_LENGTH - _NGRAM_LENGTH + 1
"""Patterns are indexed at this many consecutive offsets, so sampling at this stride finds every match."""
_MIDDLE: Final = _STRIDE // 2


class MultiStringMatcher:
    """Finds strings of at least `MIN_SECRET_LENGTH` characters. `add` needs a lock; `find` does not."""

    def __init__(self) -> None:
        self._index: dict[str, list[tuple[int, str]]] = {}

    def add(self, pattern: str) -> None:
        """Index a pattern by its least shared n-grams, since secrets often share a prefix (`postgres://`)."""
        index = self._index
        last = len(pattern) - MIN_SECRET_LENGTH
        # The middle n-gram of a window overlaps all the others, so it represents the window.
        bucket_sizes = []
        for position in (0, last // 2, last):
            middle = position + _MIDDLE
            bucket = index.get(pattern[middle : middle + _NGRAM_LENGTH], ())
            bucket_sizes.append((len(bucket), position))

        _, start = min(bucket_sizes)
        for offset in range(start, start + _STRIDE):
            index.setdefault(pattern[offset : offset + _NGRAM_LENGTH], []).append((offset, pattern))

    def find(self, text: str) -> list[Span]:
        """Return all match spans, including overlaps. A numeric pattern never matches within a number."""
        index = self._index
        if not index:
            return []
        spans = []
        for position in range(0, len(text) - _NGRAM_LENGTH + 1, _STRIDE):
            candidates = index.get(text[position : position + _NGRAM_LENGTH])
            if candidates is None:
                continue
            for offset, pattern in candidates:
                start = position - offset
                if not text.startswith(pattern, start):
                    continue
                if pattern.isdigit() and _is_within_number(text, start, len(pattern)):
                    continue
                spans.append((start, start + len(pattern)))
        return spans


def merge_spans(spans: list[Span]) -> list[Span]:
    """Merge overlapping and adjacent spans, so that overlapping secrets are masked completely."""
    result: list[Span] = []
    for start, end in sorted(spans):
        if result:
            last_start, last_end = result[-1]
            if start <= last_end:
                result[-1] = (last_start, max(end, last_end))
                continue
        result.append((start, end))
    return result


def replace_spans(text: str, spans: list[Span], mask: str) -> str:
    """Replace each span with `mask`. The spans must be sorted and must not overlap."""
    parts = []
    consumed = 0
    for start, end in spans:
        parts += [text[consumed:start], mask]
        consumed = end
    return "".join((*parts, text[consumed:]))


def _is_within_number(text: str, start: int, size: int) -> bool:
    return text[start - 1 : start].isdigit() or text[start + size : start + size + 1].isdigit()
