"""Compare lists as sequences, sets, keyed collections or subsets."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Mapping
from typing import Any

from driftwarden.compare import names
from driftwarden.compare.canonical.bag import leftovers
from driftwarden.compare.canonical.scalars import as_text
from driftwarden.compare.rules import Place
from driftwarden.compare.values import is_off
from driftwarden.compare.why import rule
from driftwarden.frozen import dataclass
from driftwarden.model import UNKNOWN
from driftwarden.regex import regex
from driftwarden.resources.comparing import Keyed, Kind

EC2_ID = regex(r"[a-z]{1,8}-(?:[0-9a-f]{8}|[0-9a-f]{12,17})")
ID_LISTS = frozenset({"AWS::EC2::SecurityGroup.Ids", "AWS::EC2::Subnet.Ids", "AWS::EC2::SecurityGroup.Names"})


@dataclass(frozen=True, slots=True, kw_only=True)
class ListRules:
    """Compares two lists of one property, using `is_equivalent` for their elements."""

    place: Place
    observed: bool
    same: Callable[[Place, Any, Any], bool]

    @rule
    def same_lists(self, state: list[Any], aws: list[Any], declared: Any) -> bool:
        """Both lists contain the same elements. `declared` is the template's value for this property."""
        left = [item for item in state if item is not None]
        right = [item for item in aws if item is not None]
        rule = self.place.rule
        if rule is Kind.ATTRIBUTES:
            return self._same_attributes(left, right, declared)
        if isinstance(rule, Keyed):
            return self._same_keyed(left, right, rule)
        if rule is Kind.AT_LEAST:
            missing, extra = leftovers(left, right, self._same)
            return not missing and (not self.observed or all(map(_is_idle, extra)))
        if self.place.lists_headers:
            return sorted(map(_lower, left), key=repr) == sorted(map(_lower, right), key=repr)
        is_set = self.place.lists_values_of_key or self._is_set(left, right)
        if rule is Kind.SET or (rule is not Kind.ORDERED and is_set):
            return len(left) == len(right) and leftovers(left, right, self._same) == ([], [])
        return len(left) == len(right) and all(map(self._same, left, right))

    def _same(self, state: Any, aws: Any) -> bool:
        return self.same(self.place.element, state, aws)

    def _is_set(self, left: list[Any], right: list[Any]) -> bool:
        shape, name = self.place.shape, self.place.list_name
        if not self.place.is_list or name in names.SEQUENCES:
            return False
        if self.place.matcher:
            return self.place.path[-1] not in names.COMPARISONS
        if names.ARNS.search(name) and not self.place.literal:
            return True
        both = [*left, *right]
        marked = shape.unordered or shape.format in ID_LISTS or name in names.SETS
        if not self.place.free and (marked or self.place.lists_alternatives or _are_permissions(both)):
            return True
        if all(map(_is_ec2_id, both)) or _are_pairs(both) or _are_ranked(left, right):
            return True
        return not (self.place.free or names.ORDERED.search(name)) and self._is_mere_collection(left, right)

    def _is_mere_collection(self, left: list[Any], right: list[Any]) -> bool:
        """Return whether a list without a schema-defined order should be treated as a set.

        AWS guarantees no order for scalars, single-object wrappers, or objects with a unique name, id or
        type.
        """
        element = self.place.shape.element
        blocks = element.properties and all(element.member(name).properties for name in element.properties)
        if blocks and all(isinstance(item, Mapping) and len(item) == 1 for item in [*left, *right]):
            return True
        required = [name for name in element.properties if self._must_have(name)]
        if any(
            _by_key(left, (name,)) is not None and _by_key(right, (name,)) is not None
            for name in (*names.IDENTITIES, *required)
        ):
            return True
        return not any(isinstance(item, Mapping | list) for item in [*left, *right])

    def _must_have(self, name: str) -> bool:
        member = self.place.shape.element.member(name)
        return member.required and "string" in member.kinds

    def _same_keyed(self, left: list[Any], right: list[Any], rule: Keyed) -> bool:
        if len(left) != len(right):
            return False
        ours, theirs = _by_key(left, rule.members), _by_key(right, rule.members)
        if ours is None or theirs is None:
            return leftovers(left, right, self._same) == ([], [])
        return ours.keys() == theirs.keys() and all(
            self._same(item, theirs[key]) for key, item in ours.items()
        )

    def _same_attributes(self, left: list[Any], right: list[Any], declared: Any) -> bool:
        ours, theirs = _by_key(left, ("Key",)), _by_key(right, ("Key",))
        if ours is None or theirs is None:
            return leftovers(left, right, self._same) == ([], [])
        wanted = (_by_key(declared, ("Key",)) if isinstance(declared, list) else None) or {}
        for key, item in ours.items():
            if key not in theirs:
                if key in wanted:
                    return False
            elif not self._same(item, theirs[key]):
                return False
        return True


def _is_ec2_id(item: Any) -> bool:
    return item is UNKNOWN or (isinstance(item, str) and EC2_ID.fullmatch(item) is not None)


def _are_permissions(items: list[Any]) -> bool:
    return all(type(item) is str and names.PERMISSION.fullmatch(item) for item in items)


def _is_idle(item: Any) -> bool:
    """Match a disabled element. Services append these when they launch new features."""
    return isinstance(item, Mapping) and is_off(item)


def _lower(item: Any) -> Any:
    return item.lower() if type(item) is str else item


def _are_pairs(items: list[Any]) -> bool:
    """Return whether every element is just a name-value pair."""
    return any(
        all(isinstance(item, Mapping) and pair[0] in item and item.keys() <= set(pair) for item in items)
        for pair in names.PAIRS
    )


def _are_ranked(left: list[Any], right: list[Any]) -> bool:
    """Return whether every element has a unique numeric rank, such as `Priority`."""
    return any(
        all(_is_number(item.get(rank)) for item in [*left, *right] if isinstance(item, Mapping))
        and _by_key(left, (rank,)) is not None
        and _by_key(right, (rank,)) is not None
        for rank in names.RANKS
    )


def _is_number(rank: Any) -> bool:
    return type(rank) is int or (isinstance(rank, str) and rank.isdecimal())


def _by_key(items: list[Any], members: tuple[str, ...]) -> dict[tuple[Any, ...], Any] | None:
    """Index elements by their key fields. Return None if a key is missing or duplicated."""
    found: dict[tuple[Any, ...], Any] = {}
    for item in items:
        if not isinstance(item, Mapping):
            return None
        key = tuple(as_text(item.get(member)) for member in members)
        if type(key[0]) not in (str, int) or not all(isinstance(part, Hashable) for part in key):
            return None
        if key in found:
            return None
        found[key] = item
    return found
