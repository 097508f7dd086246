"""Split the difference of a list or an undeclared map into one difference per element.

For example, one difference at `Tags` becomes a modified `Tags.team` and an added `Tags.owner`. Each can then
be accepted or reverted alone.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from driftwarden.compare.canonical.unordered import find_unmatched
from driftwarden.compare.comparison import compare
from driftwarden.compare.context import ComparisonContext, ComparisonResult
from driftwarden.compare.differ import ResourceDiffer
from driftwarden.compare.elements import has_elements, index_elements
from driftwarden.compare.explain import Decision
from driftwarden.compare.ownership import add_element_owner, describe_owners, has_secret_declaration
from driftwarden.compare.rules import PropertyContext
from driftwarden.compare.undeclared import UndeclaredFinder
from driftwarden.core.answer import NO
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Kind, Suppression, SuppressionKind
from driftwarden.core.model import ABSENT, Path, Properties, ResourceState
from driftwarden.core.property_paths import overlaps
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.siblings import list_or_empty


def find_differences(
    record: ResourceState,
    baseline: Properties,
    live: Properties,
    context: ComparisonContext,
    decisions: list[Decision] | None = None,
    *,
    include_foreign: bool = False,
) -> list[Difference]:
    """Compare like `compare`, with the same arguments, but element by element.

    With `include_foreign`, the values that other stacks declare follow as suppressed differences.

    Returns:
        The modified and undeclared values, with unique paths. A list stays whole if its elements have no
        keys, or if a masked key makes it unclear which element differs.
    """
    result = compare(record, baseline, live, context, decisions)
    if result == ComparisonResult() and not result.with_foreign_values:
        return []
    differ = ResourceDiffer.from_record(record, baseline, context)
    found = [add_element_owner(differ, item) for item in _split_all(differ, live, result)]
    if include_foreign and result.with_foreign_values:
        reported = [item.path for item in found]
        found += _iter_foreign(differ, live, result.with_foreign_values, reported)
    return _hide_secret_parents(found)


def _iter_foreign(
    differ: ResourceDiffer, live: Properties, with_foreign_values: ComparisonResult, reported: list[Path]
) -> Iterator[Difference]:
    """Yield the values that other stacks declare, as suppressed differences."""
    for item in _split_all(differ, live, with_foreign_values):
        if overlaps(item.path, reported):
            continue
        if differ.context.ignore_undeclared and item.kind is Kind.UNDECLARED:
            continue
        if owners := describe_owners(differ, item, live):
            suppression = Suppression(kind=SuppressionKind.OTHER_STACK, by=f"stack {owners}")
            yield replace(item, hides_values=has_secret_declaration(differ, item), suppression=suppression)


def _hide_secret_parents(differences: list[Difference]) -> list[Difference]:
    """Hide each list that has a secret element, because the `parent` of every element holds all of them."""
    secret_lists = set()
    for item in differences:
        if item.parent and item.hides_values and not item.suppression:
            secret_lists.add(item.parent.path)

    result = []
    for item in differences:
        if item.parent and item.parent.path in secret_lists:
            result.append(replace(item, parent=replace(item.parent, hides_values=True)))
        else:
            result.append(item)
    return result


def _split_all(differ: ResourceDiffer, live: Properties, result: ComparisonResult) -> list[Difference]:
    found: dict[Path, Difference] = {}
    undeclared = [replace(item, kind=Kind.UNDECLARED) for item in result.undeclared]
    for whole in (*result.changes, *undeclared):
        elements = list(_Splitter(differ, live, whole).split())
        for difference in elements or [whole]:
            found.setdefault(difference.path, difference)
    return list(found.values())


class _Splitter:
    """Splits a difference into the entries of an undeclared map, or the differing elements of a collection.

    The comparison rules of the whole list or tag map apply to each of its elements.
    """

    def __init__(self, differ: ResourceDiffer, live: Properties, whole: Difference) -> None:
        self._differ = differ
        if whole.path[0] not in differ.baseline:
            self._differ = differ.template_differ
        self._finder = UndeclaredFinder(differ, live)
        self._prop = differ.root.get_descendant(whole.path)
        self._whole = whole

    def split(self) -> Iterator[Difference]:
        """Yield the difference of each element. If there are none, the caller reports the whole value."""
        whole = self._whole
        if whole.expected is ABSENT:
            entries = _index_map(self._prop, whole.live)
            if entries:
                for path, item in entries.items():
                    yield replace(whole, path=path, live=item, parent=whole)
                return

        expected, live = (index_elements(self._prop, side) for side in (whole.expected, whole.live))
        if expected is None or live is None or not self._try_drop_equivalent(expected, live):
            return
        extra = [item for key, item in live.items() if key not in expected]
        unowned = self._differ.remove_sibling_values(self._prop, [], extra)
        for key in expected | live:
            before = expected.get(key, ABSENT)
            after = live.get(key, ABSENT)
            if kind := self._get_kind(key, before, after, unowned):
                # Only an added element can belong to another stack.
                is_foreign = whole.is_foreign if before is ABSENT else NO
                yield replace(
                    whole,
                    path=(*whole.path, key),
                    expected=before,
                    live=after,
                    kind=kind,
                    parent=whole,
                    is_foreign=is_foreign,
                )

    def _try_drop_equivalent(self, expected: dict[str, Any], live: dict[str, Any]) -> bool:
        """Remove, in place, equivalent elements whose keys differ, such as a name and an ARN.

        Returns False if an element with a masked key does not match exactly one live element.
        """
        if not (isinstance(self._whole.expected, list) and isinstance(self._whole.live, list)):
            return True

        def matches(old: str, new: str) -> bool:
            return self._differ.is_equivalent(self._prop.element, expected[old], live[new])

        missing = [key for key in expected if key not in live]
        extra = [key for key in live if key not in expected]
        for old in missing:
            if "***" in old and sum(matches(old, new) for new in extra) != 1:
                return False

        still_missing, still_extra = find_unmatched(missing, extra, matches)
        for key in {*missing, *extra} - {*still_missing, *still_extra}:
            if key in expected:
                del expected[key]
            else:
                del live[key]
        return True

    def _get_kind(self, key: str, before: Any, after: Any, unowned: list[Any]) -> Kind | None:
        """Return the kind of an element's difference, or None if it is expected."""
        differ = self._differ
        prop = self._prop
        whole = self._whole
        # The second test skips a tag whose key belongs to AWS, such as `aws:cloudformation:stack-id`.
        if before == after or differ.values.has_no_user_tags(prop, {key: ""}):
            return None
        if before is ABSENT:
            return self._get_extra_kind(after, unowned)
        old = _wrap(whole.expected, key, before)
        new = _wrap(whole.live, key, after)
        if not differ.is_equivalent(prop, old, new):
            return Kind.MODIFIED
        if not differ.baseline_read_from_aws and any(self._finder.find_inside(prop, old, new)):
            return Kind.UNDECLARED
        return None

    def _get_extra_kind(self, element: Any, unowned: list[Any]) -> Kind | None:
        """Return the kind of an element that is only live. `unowned` are those that no sibling declares.

        None means that it is expected. A tag is always reported. AWS adds attributes itself, so one is
        reported only if it differs from its declared or initial value. Any other element is reported unless
        it is a default of an undeclared list, or another resource of the stack (a sibling) declares it.
        """
        differ = self._differ
        prop = self._prop
        whole = self._whole
        if prop.is_resource_tags:
            return whole.kind
        if prop.spec.kind is ComparisonKind.ATTRIBUTES:
            if not differ.is_equivalent(prop, [], [element]):
                return whole.kind
            is_changed = not differ.baseline_read_from_aws and self._finder.has_changed_option(
                prop, [element]
            )
            if not is_changed:
                return None
            return Kind.UNDECLARED

        if whole.expected is ABSENT:
            defaults = list_or_empty(prop.get_initial_value(resource=self._finder.live))
            if any(differ.matches_template(prop.element, default, element) for default in defaults):
                return None
        if element not in unowned:
            return None
        return whole.kind


def _index_map(prop: PropertyContext, value: Any) -> dict[Path, Any]:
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
