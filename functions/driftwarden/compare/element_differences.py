"""Split the difference of a list or an undeclared map into one difference per element.

For example, one difference at `Tags` becomes a modified `Tags.team` and an added `Tags.owner`. Each can then
be accepted or reverted alone.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any

from driftwarden.compare.differ.repeats import drop_repeats
from driftwarden.compare.differ.undeclared import UndeclaredFinder
from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.core.answer import NO
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Kind
from driftwarden.core.model import ABSENT, Properties, PropertyPath
from driftwarden.core.pairing import ListIndex, find_unmatched
from driftwarden.properties.rules.elements import has_elements, index_elements, is_reordered
from driftwarden.properties.rules.properties import PropertyContext
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.siblings import list_or_empty


def split_difference(differ: ResourceDiffer, live: Properties, whole: Difference) -> list[Difference]:
    """Return a difference for each differing element, or just `whole` if none can be singled out."""
    prop = differ.root.get_descendant(whole.path)
    if whole.expected is ABSENT:
        entries = _index_map(prop, whole.live)
        if entries:
            return [replace(whole, path=path, live=item, parent=whole) for path, item in entries.items()]

    expected = whole.expected
    if isinstance(expected, list):
        expected = drop_repeats(prop, expected, list_or_empty(whole.live), differ.matches_template)
    expected_by_key = index_elements(prop, expected)
    live_by_key = index_elements(prop, whole.live)
    if expected_by_key is None or live_by_key is None or is_reordered(prop, expected_by_key, live_by_key):
        return [whole]

    finder = UndeclaredFinder(differ, live)
    if whole.path[0] not in differ.baseline:
        differ = differ.template_differ
    elements = _KeyedElements(differ, finder, prop, whole, expected_by_key, live_by_key)
    if isinstance(whole.expected, list) and isinstance(whole.live, list):
        if elements.has_ambiguous_masked_key():
            return [whole]
        elements = elements.drop_equivalent_pairs()
    return list(elements.diff()) or [whole]


@dataclass(frozen=True, repr=False)  # The elements can contain secrets.
class _KeyedElements:
    """The expected and live elements, by key, of the collection whose difference is `whole`."""

    differ: ResourceDiffer
    finder: UndeclaredFinder
    prop: PropertyContext
    whole: Difference
    expected: dict[str, Any]
    live: dict[str, Any]

    @property
    def _missing_keys(self) -> list[str]:
        return [key for key in self.expected if key not in self.live]

    @property
    def _extra_keys(self) -> list[str]:
        return [key for key in self.live if key not in self.expected]

    def has_ambiguous_masked_key(self) -> bool:
        """Return whether an expected element with `***` in its key matches no live element, or several."""
        for key in self._missing_keys:
            if "***" in key and sum(self._are_equivalent(key, extra) for extra in self._extra_keys) != 1:
                return True
        return False

    def drop_equivalent_pairs(self) -> _KeyedElements:
        """Return a copy without the equivalent elements whose keys differ, such as a name and its ARN."""
        keys = self.differ.build_match_keys(self.prop).convert(self.expected.get, self.live.get)
        missing, extra = find_unmatched(self._missing_keys, self._extra_keys, self._are_equivalent, keys)
        paired = {*self._missing_keys, *self._extra_keys} - {*missing, *extra}
        return replace(
            self,
            expected={key: item for key, item in self.expected.items() if key not in paired},
            live={key: item for key, item in self.live.items() if key not in paired},
        )

    def _are_equivalent(self, expected_key: str, live_key: str) -> bool:
        return self.differ.is_equivalent(self.prop.element, self.expected[expected_key], self.live[live_key])

    def diff(self) -> Iterator[Difference]:
        """Yield the added, changed and removed elements."""
        extra = [self.live[key] for key in self._extra_keys]
        unowned = ListIndex(self.differ.remove_sibling_values(self.prop, [], extra))
        for key in self.expected | self.live:
            before = self.expected.get(key, ABSENT)
            after = self.live.get(key, ABSENT)
            if kind := self._get_kind(key, before, after, unowned):
                # Only an added element can belong to another stack.
                is_foreign = self.whole.is_foreign if before is ABSENT else NO
                yield replace(
                    self.whole,
                    path=(*self.whole.path, key),
                    expected=before,
                    live=after,
                    kind=kind,
                    parent=self.whole,
                    is_foreign=is_foreign,
                )

    def _get_kind(self, key: str, before: Any, after: Any, unowned: ListIndex) -> Kind | None:
        """Return the kind of an element's difference, or None if it is expected.

        `unowned` are the added elements that no other resource of the stack declares.
        """
        if before == after or self._is_aws_tag(key):
            return None
        if before is not ABSENT:
            return self._get_changed_kind(key, before, after)
        if self.prop.is_resource_tags:
            return self.whole.kind
        if self.prop.spec.kind is ComparisonKind.ATTRIBUTES:
            return self._get_added_attribute_kind(after)
        if self._is_default_of_undeclared_list(after) or after not in unowned:
            return None
        return self.whole.kind

    def _is_aws_tag(self, key: str) -> bool:
        return self.differ.values.has_no_user_tags(self.prop, {key: ""})

    def _get_changed_kind(self, key: str, before: Any, after: Any) -> Kind | None:
        # The comparison rules belong to the collection, so compare collections of one element.
        old = _wrap(self.whole.expected, key, before)
        new = _wrap(self.whole.live, key, after)
        if not self.differ.is_equivalent(self.prop, old, new):
            return Kind.MODIFIED
        if not self.differ.baseline_read_from_aws and any(self.finder.find_inside(self.prop, old, new)):
            return Kind.UNDECLARED
        return None

    def _get_added_attribute_kind(self, attribute: Any) -> Kind | None:
        """AWS adds attributes itself, so report one only if it differs from its declared or initial value."""
        contradicts_template = not self.differ.is_equivalent(self.prop, [], [attribute])
        if contradicts_template:
            return self.whole.kind
        if not self.differ.baseline_read_from_aws and self.finder.has_changed_option(self.prop, [attribute]):
            return Kind.UNDECLARED
        return None

    def _is_default_of_undeclared_list(self, element: Any) -> bool:
        if self.whole.expected is not ABSENT:
            return False
        defaults = list_or_empty(self.prop.get_initial_value(resource=self.finder.live))
        return any(self.differ.matches_template(self.prop.element, default, element) for default in defaults)


def _index_map(prop: PropertyContext, value: Any) -> dict[PropertyPath, Any]:
    """Return the entries of a map with user-defined keys, by the paths that they have in a declared map.

    The map may be the only field of `value`, as in `Environment.Variables`. Other values have no entries.
    """
    if not isinstance(value, Mapping) or has_elements(prop):
        return {}
    if prop.shape.is_map and prop.spec.never_defaulted:
        return {(*prop.path, key): item for key, item in value.items()}
    if len(value) != 1:
        return {}
    ((name, field),) = value.items()
    return _index_map(prop.get_child(name), field)


def _wrap(collection: Any, key: str, element: Any) -> Any:
    """Return a collection of the same format that contains only `element`."""
    if element is ABSENT:
        return []
    if isinstance(collection, Mapping):
        return {key: element}
    return [element]
