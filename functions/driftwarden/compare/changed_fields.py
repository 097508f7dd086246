"""Locate the fields that make a list, an object or a document differ. See `core/changed_fields.py`.

A locator descends into both values, and pairs the elements of each list. Three kinds decide what differs:

- `_RuleLocator` asks the differ that found the difference, so the same equivalences and defaults apply.
- `_StatementLocator` compares the parts of policy statements in their canonical form.
- `_Locator` uses `==`. It serves the values that no differ has compared, such as a watched field.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from difflib import SequenceMatcher
from functools import cache, cached_property, partial
from typing import Any, Final, TypeAlias

from driftwarden.compare.differ.list_order import ignores_order
from driftwarden.compare.differ.undeclared import GENERATED_ID, UndeclaredFinder
from driftwarden.compare.differ.walk import ResourceDiffer, get_document_context
from driftwarden.compare.values.documents import parse_documents
from driftwarden.core.changed_fields import (
    NO_INDEX,
    WHOLE_VALUE,
    FieldKind,
    FieldPosition,
    open_value,
    undo_fields,
)
from driftwarden.core.difference import Difference
from driftwarden.core.fallback import fall_back_to
from driftwarden.core.keyed_lists import list_element_names
from driftwarden.core.model import ABSENT, Properties, PropertyPath
from driftwarden.core.pairing import (
    MIN_SIMILARITY,
    SAME_NAME,
    ListIndex,
    Pairs,
    list_unpaired,
    pair_versions,
    rate_shared_values,
)
from driftwarden.core.property_paths import get_value, iter_leaves, replace_value
from driftwarden.core.unknown_values import contains_unknown
from driftwarden.properties.canonical.document import is_json, try_parse_json
from driftwarden.properties.canonical.equality import is_canonically_equal
from driftwarden.properties.canonical.policy import is_policy, is_statement, normalize_policy
from driftwarden.properties.rules.elements import is_list_element
from driftwarden.properties.rules.explain import record_decisions
from driftwarden.properties.rules.properties import PropertyContext
from driftwarden.resources.spec.siblings import list_or_empty

OMITTED_KINDS: Final = (FieldKind.UNDECLARED, FieldKind.UNCERTAIN)
"""The template omits such a field, so it contradicts nothing."""

_Positions: TypeAlias = Iterator[FieldPosition]
_PolicyNormalizer: TypeAlias = Callable[[Any, Any], tuple[Any, Any]]


def _omit_fields(_differ: ResourceDiffer, _live: Properties, difference: Difference) -> Difference:
    return difference


@fall_back_to(_omit_fields)
@record_decisions(None)
def add_fields(differ: ResourceDiffer, live: Properties, difference: Difference) -> Difference:
    """Return a difference with its changed fields, or unchanged if they do not explain all of it.

    Args:
        differ: The differ that found the difference.
        live: All live properties of the resource.
        difference: A difference of a property, or of one list element.
    """
    expected = difference.expected
    if not _has_parts(expected) or not _has_parts(difference.live):
        return difference
    if get_value(differ.baseline, (difference.parent or difference).path) is ABSENT:
        differ = differ.template_differ
    locator = _RuleLocator(differ, live, differ.root.get_descendant(difference.path))
    collection = differ.root.get_descendant(difference.path[:-1])
    if is_list_element(collection, difference.live):
        locator = replace(locator, prop=collection).enter_element(NO_INDEX, expected)

    found = list(locator.split(expected, difference.live, WHOLE_VALUE))
    # The rating sees only these fields, so no other one may differ.
    contradictions = [item for item in found if item.kind not in OMITTED_KINDS]
    restored = undo_fields(expected, difference.live, contradictions)
    if _has_edit(found) and locator.is_same(expected, restored):
        return difference.with_fields(found)
    return difference


def _select_whole_value(_expected: Any, _live: Any) -> list[FieldPosition]:
    return [WHOLE_VALUE]


@fall_back_to(_select_whole_value)
def find_unequal_fields(expected: Any, live: Any) -> list[FieldPosition]:
    """Return the fields in which two values are unequal. Those of an added policy are its statements."""
    if expected is ABSENT or live is ABSENT:
        return list(_iter_statements(expected, live, WHOLE_VALUE)) or [WHOLE_VALUE]
    return list(_Locator().split(expected, live, WHOLE_VALUE))


def _iter_statements(expected: Any, live: Any, at: FieldPosition) -> _Positions:
    """Yield the statements of a value that only one side has."""
    value = live if expected is ABSENT else expected
    value = try_parse_json(value)
    members: Iterable[tuple[str | int, Any]] = ()
    if isinstance(value, list):
        members = enumerate(value)
    elif isinstance(value, Mapping):
        members = value.items()
    if is_statement(value):
        yield at
        return
    for step, item in members:
        other_step = NO_INDEX if isinstance(step, int) else step
        if expected is ABSENT:
            yield from _iter_statements(ABSENT, item, at.descend(other_step, step))
        else:
            yield from _iter_statements(item, ABSENT, at.descend(step, other_step))


def _normalize_policies(expected: Any, live: Any) -> tuple[Any, Any]:
    return normalize_policy(expected), normalize_policy(live)


class _Locator:
    """Locates the unequal parts of two values. A subclass replaces `==` with its own rules."""

    def is_same(self, expected: Any, live: Any) -> bool:
        """Return whether two values are equivalent."""
        if _are_statements(expected, live):
            return self._create_statement_locator().is_same(expected, live)
        return self._is_equivalent(expected, live)

    def walk(self, expected: Any, live: Any, at: FieldPosition) -> _Positions:
        """Yield the fields of two values that may be equivalent."""
        if not self.is_same(expected, live):
            yield from self.split(expected, live, at)

    def split(self, expected: Any, live: Any, at: FieldPosition) -> _Positions:
        """Yield the fields of two values that differ, or `at` if none of their parts does."""
        found = list(self._split_parts(expected, live, at))
        if not _has_edit(found):
            found = [at]
        yield from found

    def enter_element(self, _index: int, _expected: Any) -> _Locator:
        """Return the locator for one expected element of this list."""
        return self

    def _is_equivalent(self, expected: Any, live: Any) -> bool:
        return _is_identical(expected, live)

    def _create_statement_locator(self) -> _StatementLocator:
        return _StatementLocator(_normalize_policies)

    def _split_parts(self, expected: Any, live: Any, at: FieldPosition) -> _Positions:
        if _are_statements(expected, live):
            return self._create_statement_locator().split_statements(expected, live, at)
        if isinstance(expected, list) and isinstance(live, list):
            return self._split_list(expected, live, at)
        if isinstance(expected, Mapping) and isinstance(live, Mapping):
            return self._split_object(expected, live, at)
        if _has_parts(expected) and _has_parts(live) and (is_json(expected) or is_json(live)):
            return self._split_document(expected, live, at)
        return iter(())

    def _split_object(self, expected: Properties, live: Properties, at: FieldPosition) -> _Positions:
        for key in {**expected, **live}:
            yield from self.walk(expected.get(key, ABSENT), live.get(key, ABSENT), at.descend(key, key))

    def _split_document(self, expected: Any, live: Any, at: FieldPosition) -> _Positions:
        return self._split_parts(try_parse_json(expected), try_parse_json(live), at)

    def _split_list(self, expected: list[Any], live: list[Any], at: FieldPosition) -> _Positions:
        @cache
        def get_locator(index: int) -> _Locator:
            return self.enter_element(index, expected[index])

        def is_same(old: int, new: int) -> bool:
            return get_locator(old).is_same(expected[old], live[new])

        pairs = pair_elements(self._omit_generated_ids(expected), self._omit_generated_ids(live), is_same)
        if _is_ambiguous(expected, live, pairs, is_same):
            yield at
            return
        if self._is_ordered(expected, live) and (moved := _find_moved(pairs)):
            if not any(isinstance(item, Mapping) for item in expected):
                yield at  # Texts in another order, such as a command's arguments, read best as a whole.
                return
            yield from (at.descend(old, pairs[old], FieldKind.MOVED) for old in moved)

        for old, new in pairs.items():
            if not _is_identical(expected[old], live[new]):
                found = get_locator(old).walk(expected[old], live[new], at.descend(old, new))
                yield from self._select_in_element(list(found))
        missing, extra = list_unpaired(expected, live, pairs)
        for new in extra:
            if kind := self._classify_extra(live[new]):
                yield at.descend(NO_INDEX, new, kind)
        yield from (at.descend(old, NO_INDEX) for old in missing if self._is_required(expected[old]))

    def _omit_generated_ids(self, elements: list[Any]) -> list[Any]:
        return elements

    def _is_ordered(self, _expected: list[Any], _live: list[Any]) -> bool:
        return False

    def _select_in_element(self, found: list[FieldPosition]) -> list[FieldPosition]:
        return found

    def _classify_extra(self, _element: Any) -> FieldKind | None:
        return FieldKind.CHANGED

    def _is_required(self, _element: Any) -> bool:
        return True


@dataclass(frozen=True, repr=False)
class _StatementLocator(_Locator):
    """Locates the parts of policy statements. `keys` lead from a statement to the compared values."""

    normalize: _PolicyNormalizer
    keys: tuple[str, ...] = ()

    def is_same(self, expected: Any, live: Any) -> bool:
        if expected == live:
            return True
        return is_canonically_equal(*self.normalize(self._to_policy(expected), self._to_policy(live)))

    def split_statements(self, expected: Any, live: Any, at: FieldPosition) -> _Positions:
        """Yield the changed parts of two statements, or of two lists of them."""
        if isinstance(expected, Mapping) and isinstance(live, Mapping):
            return self._split_object(expected, live, at)
        return self._split_list(open_value(expected, 0), open_value(live, 0), at)

    def _to_policy(self, value: Any) -> dict[str, Any]:
        """Return a policy whose statement has only this part."""
        if not self.keys:
            return {"Statement": value}
        for key in reversed(self.keys):
            if value is ABSENT:
                value = {}
            else:
                value = {key: value}
        return {"Statement": {"Effect": "Allow", **value}}

    def _split_parts(self, expected: Any, live: Any, at: FieldPosition) -> _Positions:
        if isinstance(expected, Mapping) and isinstance(live, Mapping):
            return self._split_object(expected, live, at)
        has_list = isinstance(expected, list) or isinstance(live, list)
        if has_list and not any(side is ABSENT or isinstance(side, Mapping) for side in (expected, live)):
            return self._split_list(open_value(expected, 0), open_value(live, 0), at)
        return iter(())

    def _split_object(self, expected: Properties, live: Properties, at: FieldPosition) -> _Positions:
        for key in {**expected, **live}:
            inner = replace(self, keys=(*self.keys, key))
            yield from inner.walk(expected.get(key, ABSENT), live.get(key, ABSENT), at.descend(key, key))


@dataclass(frozen=True, repr=False)
class _RuleLocator(_Locator):
    """Locates the parts of a value of `prop` that the differ reports. `resource` has all live properties."""

    differ: ResourceDiffer
    resource: Properties
    prop: PropertyContext
    is_in_element: bool = False
    has_generated_id: bool = False

    @property
    def _finder(self) -> UndeclaredFinder:
        return UndeclaredFinder(self.differ, self.resource)

    def walk(self, expected: Any, live: Any, at: FieldPosition) -> _Positions:
        if not self.is_same(expected, live):
            return self.split(expected, live, at)
        return self._iter_undeclared(expected, live, at)

    def enter_element(self, index: int, expected: Any) -> _RuleLocator:
        differ = self.differ
        if isinstance(expected, Mapping | list):
            differ = differ.narrow_to_element(self.prop, index, expected)
        return _RuleLocator(
            differ,
            self.resource,
            self.prop.element,
            is_in_element=True,
            has_generated_id=self._has_generated_id(expected),
        )

    @cached_property
    def _declared_ids(self) -> ListIndex:
        """The id of each object in the template's list, or None for one that AWS gives an id."""
        declared = list_or_empty(self.differ.template.get_value(self.prop))
        return ListIndex(item.get(GENERATED_ID) for item in declared if isinstance(item, Mapping))

    def _has_generated_id(self, element: Any) -> bool:
        if not (isinstance(element, Mapping) and GENERATED_ID in element):
            return False
        return None in self._declared_ids and element[GENERATED_ID] not in self._declared_ids

    def _omit_generated_ids(self, elements: list[Any]) -> list[Any]:
        """A new id would make an element look replaced."""
        if not self.differ.baseline_read_from_aws:
            return elements
        remaining = []
        for item in elements:
            if self._has_generated_id(item):
                remaining.append(replace_value(item, (GENERATED_ID,), ABSENT))
            else:
                remaining.append(item)
        return remaining

    def _is_equivalent(self, expected: Any, live: Any) -> bool:
        return self.differ.is_equivalent(self.prop, expected, live)

    def _create_statement_locator(self) -> _StatementLocator:
        return _StatementLocator(self.differ.values.normalize_policies)

    def _iter_undeclared(self, expected: Any, live: Any, at: FieldPosition) -> _Positions:
        """Yield what the template omits from a value that matches it."""
        if not self.differ.baseline_read_from_aws and expected != live:
            found = self._split_parts(expected, live, at)
            yield from (item for item in found if item.kind in OMITTED_KINDS)

    def _split_object(self, expected: Properties, live: Properties, at: FieldPosition) -> _Positions:
        depth = len(self.prop.path)
        keys = {self._get_live_key(key, live): key for key in expected}
        differing = {item.path[depth : depth + 1] for item in self.differ.diff(self.prop, expected, live)}
        # Another variant, such as `Block` for `Allow`, or a field that only the service's API has.
        if not differing <= {(key,) for key in (*expected, *keys, *live)}:
            yield from _Locator().split(expected, live, at)
            return

        for key, expected_key in (keys | {key: key for key in live if key not in keys}).items():
            inner = replace(self, prop=self.prop.get_child(key), has_generated_id=False)
            before = expected.get(expected_key, ABSENT)
            after = live.get(key, ABSENT)
            if (key,) in differing and key == GENERATED_ID and self.has_generated_id:
                yield at.descend(key, key, FieldKind.GENERATED)
            elif (key,) in differing or (expected_key,) in differing:
                yield from inner.split(before, after, at.descend(expected_key, key))
            elif before is not ABSENT:
                yield from inner._iter_undeclared(before, after, at.descend(expected_key, key))
        if not self.differ.baseline_read_from_aws:
            omitted = [key for key in live if key not in keys and (key,) not in differing]
            yield from self._iter_omitted(expected, live, omitted, at)

    def _get_live_key(self, key: str, live: Properties) -> str:
        if key in live:
            return key
        return self.prop.get_schema_name(key)

    def _iter_omitted(
        self, expected: Properties, live: Properties, keys: list[str], at: FieldPosition
    ) -> _Positions:
        """Yield the fields with these keys that a user has set, or may have set."""
        if not keys:
            return
        depth = len(self.prop.path)
        added = {item.path[depth:] for item in self._finder.find_inside(self.prop, expected, live)}
        for key in keys:
            uncertain = self._finder.iter_unexplained(self.prop, live, key)
            found: dict[PropertyPath, FieldKind] = dict.fromkeys(uncertain, FieldKind.UNCERTAIN)
            for path in sorted((path for path in added if path[:1] == (key,)), key=str):
                found = {other: kind for other, kind in found.items() if other[: len(path)] != path}
                found[path] = FieldKind.UNDECLARED
            for path, kind in found.items():
                yield FieldPosition((*at.expected, *path), (*at.live, *path), kind)

    def _split_document(self, expected: Any, live: Any, at: FieldPosition) -> _Positions:
        documents = parse_documents(self.prop, expected, live)
        if documents is None:  # AWS stores the text as it is.
            return _Locator().split(expected, live, at)
        content = replace(self, prop=get_document_context(self.prop, expected, live))
        return content._split_parts(*documents, at)

    def _is_ordered(self, expected: list[Any], live: list[Any]) -> bool:
        return not (ignores_order(self.prop, expected) and ignores_order(self.prop, live))

    def _select_in_element(self, found: list[FieldPosition]) -> list[FieldPosition]:
        """An uncertain field counts only if its outermost element was edited."""
        if self.is_in_element or _has_edit(found):
            return found
        return []

    def _classify_extra(self, element: Any) -> FieldKind | None:
        """AWS and other resources add elements to some lists."""
        if not self._is_equivalent([], [element]):
            return FieldKind.CHANGED
        if not self.differ.baseline_read_from_aws and any(self._finder.find_inside(self.prop, [], [element])):
            return FieldKind.UNDECLARED
        return None

    def _is_required(self, element: Any) -> bool:
        return not self._is_equivalent([element], [])


def _is_identical(expected: Any, live: Any) -> bool:
    """Like `==`, but `1` differs from `true`, and `0` from `false`."""
    return bool(expected == live) and _find_booleans(expected) == _find_booleans(live)


def _find_booleans(value: Any) -> set[PropertyPath]:
    return {path for path, leaf in iter_leaves(value) if isinstance(leaf, bool)}


def _has_parts(value: Any) -> bool:
    return isinstance(value, Mapping | list) or is_json(value)


def _has_edit(found: Iterable[FieldPosition]) -> bool:
    return any(item.kind is not FieldKind.UNCERTAIN for item in found)


def _are_statements(expected: Any, live: Any) -> bool:
    """Return whether both values are policy statements or lists of them. One list may be empty."""
    if not (is_policy({"Statement": expected}) and is_policy({"Statement": live})):
        return False
    return any(map(is_statement, (*open_value(expected, 0), *open_value(live, 0))))


def _is_ambiguous(
    expected: list[Any], live: list[Any], pairs: Pairs, is_same: Callable[[int, int], bool]
) -> bool:
    """Return whether an unknown element also fits an added or edited one, so its partner may be the edit."""
    unknown = [old for old in pairs if contains_unknown(expected[old])]
    if not unknown:
        return False
    unchanged = {new for old, new in pairs.items() if is_same(old, new)}
    edited = [new for new in range(len(live)) if new not in unchanged]
    return any(is_same(old, new) for old in unknown for new in edited)


def _find_moved(pairs: Pairs) -> list[int]:
    """Return the expected indexes of the elements that moved, without those that only made room."""
    before = list(pairs)
    after = sorted(pairs, key=pairs.__getitem__)
    blocks = SequenceMatcher(None, before, after, autojunk=False).get_matching_blocks()
    unmoved = {old for start, _, size in blocks for old in before[start : start + size]}
    return [old for old in before if old not in unmoved]


def pair_elements(expected: list[Any], live: list[Any], is_same: Callable[[int, int], bool]) -> Pairs:
    """Pair each element with its live version: an equal or equivalent one, or else a similar one."""
    pairs = pair_versions(expected, live, is_same, partial(_rate_similarity, expected, live))
    missing, extra = list_unpaired(expected, live, pairs)
    if len(missing) == len(extra) == 1 and _is_replacement(expected[missing[0]], live[extra[0]]):
        pairs[missing[0]] = extra[0]
    return dict(sorted(pairs.items()))


def _rate_similarity(expected: list[Any], live: list[Any], old: int, new: int) -> float:
    """An element is an edited version of another if it has the same name, or else mostly the same values."""
    before = expected[old]
    after = live[new]
    if not (isinstance(before, Mapping) and isinstance(after, Mapping)):
        return 0
    share = rate_shared_values(before, after)
    names = [name for name in list_element_names(before) if name in after]
    if names and before[names[0]] == after[names[0]]:
        return SAME_NAME + share
    if names:
        return 0
    return share


def _is_replacement(expected: Any, live: Any) -> bool:
    """Return whether the only removed and the only added element of a list read best as one that changed."""
    if not (isinstance(expected, Mapping) and isinstance(live, Mapping)):
        return not (isinstance(expected, Mapping) or isinstance(live, Mapping))
    if list_element_names(expected) or is_statement(expected):
        return rate_shared_values(expected, live) > MIN_SIMILARITY
    return expected.keys() <= live.keys()
