"""Finds the live values at the paths whose declared value is unknown.

For example, an environment variable that comes from a `NoEcho` parameter is declared as UNKNOWN. This module
pairs it with the live variable, so that `changes.py` can hash the live value and notice a later edit.
"""

from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from driftwarden.compare.coverage import is_editable
from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.compare.owners.shared_property import SharedProperty
from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, UNKNOWN, Properties, PropertyPath
from driftwarden.core.property_paths import get_value
from driftwarden.core.unknown_values import contains_unknown
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.properties.rules.blocks import is_empty
from driftwarden.properties.rules.elements import index_elements
from driftwarden.properties.rules.properties import PropertyContext
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.snapshots.values.undeclared_values import is_externally_managed
from driftwarden.secrets.text.references import MASK


class UnknownValuePair(NamedTuple):
    """A declared value that is wholly or partly unknown, with the live value at its path.

    For example, if `["a", UNKNOWN]` is declared and `["a", "b"]` is live, `scalars` is `["a", "b"]` and
    `undeclared_scalars` is `["b"]`.

    Attributes:
        change: The declared and the live value. The declared value contains UNKNOWN.
        scalars: The live scalars in the fields that are unknown.
        undeclared_scalars: Those of the `scalars` that no known element of the same list declares.
    """

    change: Difference
    scalars: list[str]
    undeclared_scalars: list[str]


def index_unknown_values(
    differ: ResourceDiffer, values: Properties, live_values: Properties | None
) -> dict[PropertyPath, UnknownValuePair]:
    """Return the declared and the live value at each path where `values` is unknown."""
    found = {}
    for path, expected, live in _iter_unresolved(differ, differ.root, values, live_values):
        matched = set(_iter_matched(expected, live))
        declared = set(_iter_matched(expected, expected))
        change = Difference(path=path, expected=expected, live=live)
        found[path] = UnknownValuePair(change, sorted(matched), sorted(matched - declared))
    return found


def has_live_value(value: UnknownValuePair) -> bool:
    """Return whether the value exists in AWS and was read completely."""
    return value.change.live is not ABSENT and not contains_unknown(value.change.live)


def is_removed(value: UnknownValuePair, result: ComparedResource) -> bool:
    """Return whether a wholly unknown value is missing from AWS, although its property was read in full.

    The comparison with the template does not report that, because an unknown value may be empty or
    `AWS::NoValue`.
    """
    change = value.change
    if contains_unknown(get_value(result.live, change.path[:1])):
        return False
    return change.expected is UNKNOWN and change.live is ABSENT


def _iter_unresolved(
    differ: ResourceDiffer, prop: PropertyContext, expected: Any, live: Any
) -> Iterator[tuple[PropertyPath, Any, Any]]:
    """Yield (path, expected, live) at the deepest addressable paths that contain an unknown value."""
    if (
        not contains_unknown(expected)
        or _is_withheld(prop, live)
        or not is_editable(prop.rules.schema.name, prop.schema_path)
    ):
        return
    if isinstance(expected, Mapping) and isinstance(live, Mapping):
        for name, value in expected.items():
            child = prop.get_child(name)
            actual = live.get(name, ABSENT)
            if actual is ABSENT and child.has_substitutions:  # `DefinitionString` is read as `Definition`.
                actual = live.get(child.spec.alternate, ABSENT)
            yield from _iter_unresolved(differ, child, value, actual)
    elif (elements := index_elements(prop, expected)) is not None:
        yield from _iter_elements(differ, prop, elements, index_elements(prop, live) or {})
    elif not is_externally_managed(prop):
        yield prop.path, expected, live
    elif prop.schema_path in prop.rules.owned_by and isinstance(expected, list) and isinstance(live, list):
        # Others add elements to this list, as Shield does to a web ACL's rules. The rest is still watched.
        yield prop.path, expected, differ.remove_sibling_values(prop, expected, live)
    elif prop.schema_path in prop.rules.owned_by and expected is UNKNOWN and isinstance(live, list):
        yield prop.path, expected, _remove_attached(differ, prop, live)


def _remove_attached(differ: ResourceDiffer, prop: PropertyContext, live: list[Any]) -> Any:
    """Return a list without the elements that other resources, of any stack, add to it."""
    shared = SharedProperty(differ, prop)
    return shared.remove_declared(live, [], [differ.context, *shared.contributing_stacks.values()])


def _is_withheld(prop: PropertyContext, live: Any) -> bool:
    """Return whether AWS left out a write-only value or a credential, or returned asterisks in its place.

    The schema and the name are not enough to tell. A launch template's data is write-only, but its reader
    returns it, and Lambda returns a variable that is named `DB_PASSWORD`.
    """
    if not prop.never_read_back or prop.is_free_form:
        return False
    if live is ABSENT:
        # A field of a returned block may have been removed. That is reported if an earlier scan has read it.
        return len(prop.schema_path) == 1
    return is_empty(live) or not str(live).strip("*")


def _iter_elements(
    differ: ResourceDiffer, prop: PropertyContext, expected: Mapping[str, Any], live: Mapping[str, Any]
) -> Iterator[tuple[PropertyPath, Any, Any]]:
    """Yield (path, expected, live) for the elements of a keyed list that contain an unknown value.

    Elements whose key is unknown too are yielded together as one list, at the list's path. They are matched
    with live elements by their other fields, ignoring the elements that other resources attach. The live
    value is ABSENT unless as many live elements match as are declared.
    """
    for key, item in expected.items():
        if MASK not in key and contains_unknown(item):
            yield (*prop.path, key), item, live.get(key, ABSENT)

    # An element with an unknown key is found by its other fields.
    unnamed = [item for key, item in expected.items() if MASK in key]
    if not unnamed:
        return
    extra = [item for key, item in live.items() if key not in expected]
    matches = [
        item
        for item in differ.remove_sibling_values(prop, [], extra)
        if any(differ.is_equivalent(prop.element, declared, item) for declared in unnamed)
    ]
    if len(matches) == len(unnamed):
        yield prop.path, unnamed, matches
    else:
        yield prop.path, unnamed, ABSENT


def _iter_matched(expected: Any, live: Any) -> Iterator[str]:
    """Yield as text each live scalar in a field whose declared value is unknown.

    Only these scalars are hashed, so that neither the order of a list nor a new default in another field
    looks like an edit.
    """
    if live is ABSENT or not contains_unknown(expected):
        return
    live = try_parse_json(live)
    if isinstance(live, list):
        for item in live:
            yield from _iter_matched(expected, item)
    elif isinstance(expected, list):
        for item in expected:
            yield from _iter_matched(item, live)
    elif isinstance(live, Mapping):
        for name, item in live.items():
            inner: Any = UNKNOWN
            if isinstance(expected, Mapping):
                inner = expected.get(name)
            yield from (f"{name}={text}" for text in _iter_matched(inner, item))
    else:
        yield str(live)
