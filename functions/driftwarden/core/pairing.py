"""Pair the elements of two lists, in a time that grows with their length and not with its square.

Equal elements are found by a hash. For any other test, such as "matches the template", an index puts the
likeliest partner first, and leaves out the elements whose keys show that they cannot match. No search for a
verdict gives up, so an element that has neither a partner nor a key costs one pass through the other list.

A set of positions in a list is an integer with one bit for each, because searches mostly intersect such sets.
"""

import re
from collections import deque
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from itertools import islice
from typing import Any, Final, NamedTuple, TypeAlias

from driftwarden.core.element_cache import is_flat
from driftwarden.core.model import PropertyPath
from driftwarden.core.property_paths import iter_leaves

Pairs: TypeAlias = dict[int, int]
"""The index of each paired element in the second list, by its index in the first."""

IndexCheck: TypeAlias = Callable[[int, int], bool]
"""Tests two elements, given their indexes in the first and in the second list."""

Keys: TypeAlias = Mapping[Hashable, Hashable]
"""The keys of one element by their place, such as a field's name."""

MIN_SIMILARITY: Final = 0.5
"""The share of equal values from which two elements count as versions of the same one."""
SAME_NAME: Final = 2.0
"""The similarity of two elements with the same name, which is greater than any share."""

_MAX_HASH_DEPTH: Final = 12
_SHORT_LIST: Final = 4
"""Up to this length, trying each element is faster than building an index."""
LIKELY_CANDIDATES: Final = 8
"""How many candidates a search tries if it decides no verdict."""
_WORD: Final = re.compile(r"[^\W_]+")


def _freeze(value: Any, depth: int = _MAX_HASH_DEPTH) -> Hashable:
    """Return a hashable form that is equal for any two values that are equal by `==`."""
    if isinstance(value, str | int | float):
        return value
    if isinstance(value, Mapping) and depth:
        if is_flat(value):
            return frozenset(value.items())
        return frozenset((key, _freeze(item, depth - 1)) for key, item in value.items())
    if isinstance(value, list) and depth:
        return tuple(_freeze(item, depth - 1) for item in value)
    return None


class ElementKey:
    """Makes a JSON value usable in a set, or as the key of a dictionary. It compares by `==`."""

    __slots__ = ("_hash", "_value")

    def __init__(self, value: Any) -> None:
        self._value = value
        self._hash = hash(_freeze(value))

    def __hash__(self) -> int:
        return self._hash

    def __eq__(self, other: object) -> bool:
        return isinstance(other, ElementKey) and bool(self._value == other._value)


class MatchKeys(NamedTuple):
    """Functions that return the keys of an element of the first list, and of one of the second.

    Two elements that have different keys for the same place must never match.
    """

    of_first: Callable[[Any], Keys]
    of_second: Callable[[Any], Keys]

    def swap(self) -> MatchKeys:
        return MatchKeys(self.of_second, self.of_first)

    def convert(self, first: Callable[[Any], Any], second: Callable[[Any], Any]) -> MatchKeys:
        """Return the keys for a test that converts both elements before it compares them."""
        return MatchKeys(lambda item: self.of_first(first(item)), lambda item: self.of_second(second(item)))


class ListIndex:
    """Searches one list for many values. `value in index` gives the same result as it does for the list.

    For `keys`, the elements are the first list, and the searched values are the second.
    """

    def __init__(self, elements: Iterable[Any], keys: MatchKeys | None = None) -> None:
        self._elements = list(elements)
        self._match_keys = keys

    def __contains__(self, value: Any) -> bool:
        if len(self._elements) <= _SHORT_LIST:
            return value in self._elements
        return ElementKey(value) in self._keys

    def has_match(self, value: Any, matches: Callable[[Any, Any], bool]) -> bool:
        """Return whether an element equals `value`, or `matches(element, value)` is true."""
        return value in self or any(True for _ in self.iter_matches(value, lambda item: matches(item, value)))

    def iter_matches(self, value: Any, is_match: Callable[[Any], bool]) -> Iterator[Any]:
        """Yield the elements that pass a test, in the order of `iter_candidates`."""
        return filter(is_match, self.iter_elements(value))

    def iter_elements(self, value: Any) -> Iterator[Any]:
        """Yield the elements in the order of `iter_candidates`."""
        return (self._elements[index] for index in self.iter_candidates(value))

    def iter_candidates(self, value: Any, among: int = -1) -> Iterator[int]:
        """Yield the indexes of the elements that can match `value`, and whose bit is set in `among`.

        Those that share its rarest value or word come first, and among them those that share the next rarest.
        Elements that share the same keep their order.
        """
        possible = among & ((1 << len(self._elements)) - 1)
        groups = []
        if possible and len(self._elements) > _SHORT_LIST:
            possible &= ~self._find_conflicts(value)
            if possible.bit_count() > 1:
                found = (self._positions_by_term.get(term, 0) for term in _list_terms(value))
                groups = sorted(filter(None, found), key=int.bit_count)
        return _iter_by_groups(possible, groups)

    def _find_conflicts(self, value: Any) -> int:
        """Return the positions of the elements that have another key than `value` for some place."""
        conflicts = 0
        if self._match_keys is not None:
            by_place, by_key = self._positions_by_key
            for place, key in self._match_keys.of_second(value).items():
                conflicts |= by_place.get(place, 0) & ~by_key.get((place, key), 0)
        return conflicts

    @cached_property
    def _keys(self) -> set[ElementKey]:
        return set(map(ElementKey, self._elements))

    @cached_property
    def _positions_by_key(self) -> tuple[dict[Hashable, int], dict[Hashable, int]]:
        """The elements that have any key for a place, and those that have a certain one."""
        keys = list(map(self._match_keys.of_first, self._elements)) if self._match_keys else []
        return _index_positions(keys), _index_positions(item.items() for item in keys)

    @cached_property
    def _positions_by_term(self) -> dict[Hashable, int]:
        return _index_positions(map(_list_terms, self._elements))


def _index_positions(terms_by_position: Iterable[Iterable[Hashable]]) -> dict[Hashable, int]:
    positions: dict[Hashable, int] = {}
    for index, terms in enumerate(terms_by_position):
        for term in terms:
            positions[term] = positions.get(term, 0) | 1 << index
    return positions


def _iter_by_groups(positions: int, groups: Sequence[int]) -> Iterator[int]:
    """Yield the members of the first group before the others, and order both parts by the next groups."""
    pending = [(positions, 0)]
    while pending:
        part, start = pending.pop()
        for depth in range(start, len(groups)):
            inside = part & groups[depth]
            if inside not in (0, part):
                pending.append((part ^ inside, depth + 1))
                part = inside
        while part:
            lowest = part & -part
            yield lowest.bit_length() - 1
            part ^= lowest


def _list_terms(element: Any) -> list[Hashable]:
    """Return each scalar with the name of its field, and each of its words.

    Words survive most changes of spelling. For example, a role's name is a word of its ARN.
    """
    terms: list[Hashable] = []
    for keys, text in _iter_values(element):
        terms.append((keys[-1:], text))
        terms += _WORD.findall(text)
    return terms


def _iter_values(element: Any) -> Iterator[tuple[PropertyPath, str]]:
    """Yield each scalar in lowercase, with its keys. List indexes are left out, so order does not count."""
    for path, leaf in iter_leaves(element):
        keys = tuple(step for step in path if isinstance(step, str))
        if isinstance(leaf, str):
            yield keys, leaf.lower()  # Unlike `str`, this reveals a `SecretText`.
        else:
            yield keys, str(leaf).lower()


def rate_shared_values(first: Any, second: Any) -> float:
    """Return the share of the smaller element's values that the other one has too, from 0 to 1."""
    old = set(_iter_values(first))
    new = set(_iter_values(second))
    return len(old & new) / max(min(len(old), len(new)), 1)


def pair_equal(first: Sequence[Any], second: Sequence[Any]) -> Pairs:
    """Pair the elements that are equal by `==`. Duplicates are paired in their order."""
    indexes: dict[ElementKey, deque[int]] = {}
    for index, element in enumerate(second):
        indexes.setdefault(ElementKey(element), deque()).append(index)

    pairs = {}
    for index, element in enumerate(first):
        if partners := indexes.get(ElementKey(element)):
            pairs[index] = partners.popleft()
    return pairs


def list_unpaired(first: Sequence[Any], second: Sequence[Any], pairs: Pairs) -> tuple[list[int], list[int]]:
    """Return the indexes of the elements without a partner, for the first and for the second list."""
    paired = set(pairs.values())
    missing = [index for index in range(len(first)) if index not in pairs]
    extra = [index for index in range(len(second)) if index not in paired]
    return missing, extra


def diff_lists(first: Sequence[Any], second: Sequence[Any]) -> tuple[list[Any], list[Any]]:
    """Return the removed and the added elements, in their order. Duplicates count, and the order does not."""
    missing, extra = list_unpaired(first, second, pair_equal(first, second))
    return [first[index] for index in missing], [second[index] for index in extra]


class _Matching:
    """A maximum bipartite matching of the elements that have no equal partner.

    An element such as UNKNOWN can match several others, so the first match is not always the right one.
    """

    def __init__(
        self, first: Sequence[Any], second: Sequence[Any], matches: IndexCheck, keys: MatchKeys | None = None
    ) -> None:
        self.pairs = pair_equal(first, second)
        self.missing, self._extra = list_unpaired(first, second, self.pairs)
        self._first = first
        self._matches = matches
        swapped = keys.swap() if keys else None
        self._index = ListIndex((second[index] for index in self._extra), swapped)
        # These refer to the second list by positions in `_extra`.
        self._owners: dict[int, int] = {}
        self._positions: dict[int, int] = {}
        self._taken = 0
        self._settled = 0

    def add(self, start: int, limit: int | None = None) -> bool:
        """Pair one element of the first list. It can take another's partner if that one finds a new one."""
        claimed_by: dict[int, int] = {}
        visited = self._settled
        pending = deque([start])
        while pending:
            current = pending.popleft()
            for position in self._iter_matches(current, ~self._taken, limit):
                claimed_by[position] = current
                self._reassign(position, claimed_by)
                return True
            for position in self._iter_matches(current, self._taken & ~visited, limit):
                claimed_by[position] = current
                visited |= 1 << position
                pending.append(self._owners[position])
        # None of their owners can move to a free element, and no later search changes that.
        self._settled = visited
        return False

    def _iter_matches(self, index: int, among: int, limit: int | None) -> Iterator[int]:
        candidates = islice(self._index.iter_candidates(self._first[index], among), limit)
        return (position for position in candidates if self._matches(index, self._extra[position]))

    def _reassign(self, free: int, claimed_by: Mapping[int, int]) -> None:
        """Give each element the partner that it claimed, from the free one back to the start."""
        self._taken |= 1 << free
        position: int | None = free
        while position is not None:
            owner = claimed_by[position]
            released = self._positions.get(owner)
            self._positions[owner] = position
            self._owners[position] = owner
            self.pairs[owner] = self._extra[position]
            position = released


def has_partners(first: Sequence[Any], second: Sequence[Any], matches: Callable[[Any, Any], bool]) -> bool:
    """Return whether each element of `first` has an equal or matching one of its own in `second`.

    It stops at the first element without a partner, so it needs no keys.
    """
    if len(first) > len(second):
        return False
    matching = _Matching(first, second, lambda old, new: matches(first[old], second[new]))
    return all(map(matching.add, matching.missing))


def match_in_any_order(
    first: Sequence[Any], second: Sequence[Any], matches: Callable[[Any, Any], bool]
) -> bool:
    """Return whether each element of both lists has an equal or matching partner."""
    return len(first) == len(second) and has_partners(first, second, matches)


def pair_matching(
    first: Sequence[Any],
    second: Sequence[Any],
    matches: Callable[[Any, Any], bool],
    keys: MatchKeys | None = None,
) -> Pairs:
    """Pair as many equal or matching elements as possible. The earlier ones of `first` choose first."""
    matching = _Matching(first, second, lambda old, new: matches(first[old], second[new]), keys)
    for index in matching.missing:
        matching.add(index)
    return matching.pairs


def find_unmatched(
    first: Sequence[Any],
    second: Sequence[Any],
    matches: Callable[[Any, Any], bool],
    keys: MatchKeys | None = None,
) -> tuple[list[Any], list[Any]]:
    """Return the elements of both lists that `pair_matching` leaves without a partner."""
    missing, extra = list_unpaired(first, second, pair_matching(first, second, matches, keys))
    return [first[index] for index in missing], [second[index] for index in extra]


def pair_versions(
    old: Sequence[Any], new: Sequence[Any], is_same: IndexCheck, rate: Callable[[int, int], float]
) -> Pairs:
    """Pair each element with its next version, to describe or patch a list that is known to differ.

    Equal elements are paired first, then those that `is_same` accepts, and then the most similar ones. Only
    the likeliest candidates are tried, so this must not decide a verdict. An element whose version is not
    found counts as removed, and that version as added.

    Args:
        old: The earlier list.
        new: The later list.
        is_same: Tests whether two elements are equivalent.
        rate: Gives the similarity of two elements. Below `MIN_SIMILARITY`, they are no versions of one.

    Returns:
        The pairs, in the order of `old`.
    """
    matching = _Matching(old, new, is_same)
    for index in matching.missing:
        matching.add(index, LIKELY_CANDIDATES)
    pairs = matching.pairs

    missing, extra = list_unpaired(old, new, pairs)
    candidates = ListIndex(new[index] for index in extra)
    similarities = {}
    for index in missing:
        for position in sorted(islice(candidates.iter_candidates(old[index]), LIKELY_CANDIDATES)):
            similarities[index, extra[position]] = rate(index, extra[position])

    taken = set()
    for index, partner in sorted(similarities, key=similarities.__getitem__, reverse=True):
        if similarities[index, partner] >= MIN_SIMILARITY and index not in pairs and partner not in taken:
            pairs[index] = partner
            taken.add(partner)
    return dict(sorted(pairs.items()))
