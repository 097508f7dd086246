"""Address the elements of tag, attribute, rule and policy lists by key.

The last segment of an element's path is its key, such as `Tags.team` or `Policies.logs`. Other lists are one
value.
"""

from collections.abc import Iterator, Mapping
from typing import Any

from driftwarden.core.element_cache import is_flat
from driftwarden.core.grouping import group_by
from driftwarden.core.keyed_lists import get_element_name, make_unique
from driftwarden.core.model import ABSENT, UNKNOWN, Properties, PropertyPath
from driftwarden.core.property_paths import get_value, iter_differing_paths, replace_value
from driftwarden.properties.canonical.tags import TAG_FIELD_NAMES
from driftwarden.properties.rules.properties import PropertyContext, get_root_context
from driftwarden.resources.registry import find_compound_at
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.siblings import mapping_or_empty


def get_property(resource_type: str, path: PropertyPath) -> PropertyContext:
    """Return the comparison rules at a path of map keys."""
    return get_root_context(resource_type).get_descendant(path)


def has_elements(prop: PropertyContext) -> bool:
    """Return whether the elements of a property have paths of their own."""
    return prop.spec.element_key is not None or has_pairs(prop)


def has_ordered_elements(prop: PropertyContext) -> bool:
    """Return whether the elements have paths of their own, and their order matters too."""
    return has_elements(prop) and prop.spec.kind is ComparisonKind.ORDERED


def has_unordered_elements(prop: PropertyContext) -> bool:
    """Return whether the elements have paths of their own, and their order does not matter."""
    return has_elements(prop) and not has_ordered_elements(prop)


def is_reordered(prop: PropertyContext, before: Mapping[str, Any], after: Mapping[str, Any]) -> bool:
    """Return whether order matters, and two results of `index_elements` have their common keys in another."""
    if not has_ordered_elements(prop):
        return False
    return [key for key in before if key in after] != [key for key in after if key in before]


def has_pairs(prop: PropertyContext) -> bool:
    """Return whether a property holds the resource's tags or attributes."""
    return prop.is_named_property and (prop.is_resource_tags or prop.spec.kind is ComparisonKind.ATTRIBUTES)


def is_list_element(prop: PropertyContext, value: Any) -> bool:
    """Return whether a value directly below `prop` is a list element, not a field or a tag's value."""
    if value is ABSENT or not has_elements(prop):
        return False
    return isinstance(value, Mapping) or not has_pairs(prop)


def get_element_key(prop: PropertyContext, element: Any) -> str | None:
    """Return the key of a list element, or None if it has none. Unknown parts of a key are `***`."""
    get_key = prop.spec.element_key or get_element_name
    return get_key(to_plain_text(element))


def index_elements(prop: PropertyContext, value: Any) -> dict[str, Any] | None:
    """Return a collection's elements by key, in order, or None if it counts as one value.

    A missing collection has no elements. Repeated keys are numbered: `name`, `name~2`. A string that is
    listed twice, such as a policy ARN, is one element.
    """
    if not has_elements(prop):
        return None
    if value is ABSENT or value is None:
        return {}
    if isinstance(value, Mapping) and has_pairs(prop):
        if any(isinstance(item, Mapping | list) for item in value.values()):
            return None
        return dict(value)
    if not isinstance(value, list):
        return None
    elements: dict[str, Any] = {}
    for item in value:
        if (key := get_element_key(prop, item)) is None:
            return None
        is_repeated = isinstance(item, str) and "***" not in key and elements.get(key) == item
        if not is_repeated:
            elements[make_unique(key, elements)] = item
    return elements


class EntryIndex:
    """Looks up many paths in a resource's properties, and indexes each of their lists only once."""

    def __init__(self, resource_type: str) -> None:
        self._resource_type = resource_type
        # Each value is kept with its elements, so that no other value can get its id.
        self._indexed: dict[tuple[PropertyPath, int], tuple[Any, Mapping[str, Any] | None]] = {}

    def get_entries(self, path: PropertyPath, value: Any) -> Mapping[str, Any] | None:
        """Return the entries of the map or keyed list that is at a path, or None for any other value."""
        if isinstance(value, Mapping):
            return value
        if not isinstance(value, list):
            return None
        return self.get_elements(path, value)

    def get_elements(self, path: PropertyPath, value: Any) -> Mapping[str, Any] | None:
        """Return the result of `index_elements` for the value that is at a path."""
        key = (path, id(value))
        if key not in self._indexed:
            self._indexed[key] = (value, index_elements(get_property(self._resource_type, path), value))
        return self._indexed[key][1]


def get_element(resource_type: str, root: Any, path: PropertyPath, index: EntryIndex | None = None) -> Any:
    """Return the value at a path of map keys that may end with an element's key, or ABSENT.

    Args:
        resource_type: CloudFormation type name.
        root: All declared, expected or live properties of a resource.
        path: The path of a difference.
        index: Shared by all lookups in this `root`.
    """
    if compound := find_compound_at(resource_type, path):
        return compound.select(mapping_or_empty(root))
    items = get_value(root, path[:-1])
    if path and isinstance(items, list):
        elements = (index or EntryIndex(resource_type)).get_entries(path[:-1], items) or {}
        return elements.get(str(path[-1]), ABSENT)
    return get_value(root, path)


def replace_element(
    resource_type: str,
    root: Any,
    path: PropertyPath,
    value: Any,
    order: Any = ABSENT,
    *,
    index: EntryIndex | None = None,
) -> Any:
    """Return a copy of `root` with one value or list element replaced.

    Args:
        resource_type: CloudFormation type name.
        root: All declared, expected or live properties of a resource.
        path: The path of a difference. A missing list or map is created.
        value: The new value; ABSENT removes it. A tag is converted to the format of the other tags.
        order: The list that an element comes from. Where order matters, a new element gets its place there.
        index: Shared by all replacements in this `root`.
    """
    if compound := find_compound_at(resource_type, path):
        others = {name: item for name, item in root.items() if name not in compound.members}
        return {**others, **mapping_or_empty(value)}
    prop = get_property(resource_type, path[:-1])
    current = get_value(root, path[:-1])
    indexed = (index or EntryIndex(resource_type)).get_elements(path[:-1], current)
    if indexed is None:
        is_malformed_list = has_elements(prop) and isinstance(current, list)
        if is_malformed_list:
            return root
        return replace_value(root, path, value)
    key = str(path[-1])
    if value is ABSENT and key not in indexed:
        return root
    if isinstance(current, Mapping) or (_is_value_only(prop, value) and not isinstance(current, list)):
        return replace_value(root, path, unwrap_pair(value))
    return replace_value(root, path[:-1], _merge_elements(prop, indexed, {key: value}, order))


def replace_elements(
    resource_type: str, root: Properties, values: Mapping[PropertyPath, Any], order: Properties
) -> Properties:
    """Like `replace_element` for each of `values`, but a list is indexed and copied only once.

    `order` has the lists that the elements come from, at the same paths as in `root`.
    """
    for parent, paths in group_by(values, lambda path: path[:-1]).items():
        prop = get_property(resource_type, parent)
        current = get_value(root, parent)
        source = get_value(order, parent)
        if isinstance(current, list) and (elements := index_elements(prop, current)) is not None:
            by_key = {str(path[-1]): values[path] for path in paths}
            root = replace_value(root, parent, _merge_elements(prop, elements, by_key, source))
        else:
            for path in paths:
                root = replace_element(resource_type, root, path, values[path], source)
    return root


def _is_value_only(prop: PropertyContext, value: Any) -> bool:
    return has_pairs(prop) and not isinstance(value, Mapping)


def _merge_elements(
    prop: PropertyContext, indexed: Mapping[str, Any], values: Mapping[str, Any], order: Any
) -> list[Any]:
    """Return a list's elements with `values` in place of those with the same keys."""
    elements = dict(indexed)
    for key, value in values.items():
        if _is_value_only(prop, value) and value is not ABSENT:
            elements[key] = {"Key": key, "Value": value}
        elif key not in elements and has_ordered_elements(prop):
            elements = _insert_element(elements, key, value, list(index_elements(prop, order) or ()))
        else:
            elements[key] = value
    return [item for item in elements.values() if item is not ABSENT]


def _insert_element(elements: dict[str, Any], key: str, value: Any, order: list[str]) -> dict[str, Any]:
    """Insert an element before the first one that follows it in `order`, or else at the end."""
    following = []
    if key in order:
        following = order[order.index(key) :]
    position = next((index for index, name in enumerate(elements) if name in following), len(elements))
    items = list(elements.items())
    items.insert(position, (key, value))
    return dict(items)


def iter_differing_elements(
    resource_type: str, before: Any, after: Any, path: PropertyPath = ()
) -> Iterator[PropertyPath]:
    """Yield the paths of the values and list elements that are unequal, without any equivalence rule.

    Args:
        resource_type: CloudFormation type name.
        before: A value at `path`, or ABSENT.
        after: Another value at `path`, or ABSENT.
        path: The prefix of the results. Empty if the values are all properties of a resource.
    """
    for inner in iter_differing_paths(before, after, ()):
        prop = get_property(resource_type, (*path, *inner))
        old, new = (index_elements(prop, get_value(side, inner)) for side in (before, after))
        if old is None or new is None or is_reordered(prop, old, new):
            yield prop.path
        else:
            for key in old | new:
                if old.get(key, ABSENT) != new.get(key, ABSENT):
                    yield (*prop.path, key)


def unwrap_pair(element: Any) -> Any:
    """Return the value of a tag or attribute that has no other fields. Return anything else unchanged."""
    if isinstance(element, Mapping):
        for key, value in TAG_FIELD_NAMES:
            if key in element and element.keys() <= {key, value}:
                return element.get(value, "")
    return element


def to_plain_text(value: Any, max_depth: int = 40) -> Any:
    """Return a copy with resolved secrets as ordinary, formattable strings, and UNKNOWN as `***`."""
    if is_flat(value):
        return dict(value)
    if isinstance(value, Mapping) and max_depth:
        return {name: to_plain_text(item, max_depth - 1) for name, item in value.items()}
    if isinstance(value, list) and max_depth:
        return [to_plain_text(item, max_depth - 1) for item in value]
    if value is UNKNOWN:
        return "***"
    if not isinstance(value, str):
        return value
    return "".join(value)  # Unlike `str`, this reveals a `SecretText`.
