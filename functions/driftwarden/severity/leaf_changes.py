"""Split a nested change into leaf changes that can be classified individually.

For example, `Rules` changes from `[{"Id": "a", "Days": 30}]` to `[{"Id": "a", "Days": 1}]`. The only leaf
change is `Rules.*.Days`, from 30 to 1.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from itertools import zip_longest
from typing import Any, Final

from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, PropertyPath
from driftwarden.core.pairing import diff_lists
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.severity.values import is_unset

_MAX_DEPTH: Final = 40
_PARAMETER_FIELDS: Final = frozenset({"ParameterName", "ParameterValue"})
_OPTION_FIELDS: Final = frozenset({"Namespace", "OptionName", "Value"})
_IDENTITY_SUFFIXES: Final = ("Name", "Id", "Type", "Key", "Path", "Pattern", "Port", "Method")


@dataclass(frozen=True, slots=True)
class LeafChange:
    """The recorded and live value at one leaf path. List indexes are written as `*`.

    A parameter in a list of name-value pairs has its name as the last segment, as it would in a map.

    Attributes:
        is_cleared: No list element has a live value at this path.
        addition_path: The new field or list element that contains the leaf, if it is part of a pure addition.
    """

    path: PropertyPath
    before: Any
    after: Any
    is_cleared: bool = False
    addition_path: PropertyPath | None = None


def split_change(change: Difference) -> list[LeafChange]:
    """Return the differing leaves, or the whole change if none differ (reordered or masked values)."""
    before = _flatten(change.expected, change.path)
    after = _flatten(change.live, change.path)
    added = list(_find_additions(change.expected, change.live, change.path))

    leaf_changes = []
    for path in {**before, **after}:
        lost, new = diff_lists(before.get(path, []), after.get(path, []))
        for recorded, live in zip_longest(lost, new, fillvalue=ABSENT):
            # An empty object can be a choice, such as the WAF action `Block: {}`. An empty list is not.
            if all(side in (ABSENT, None, "", []) for side in (recorded, live)):
                continue
            addition_path = None
            if is_unset(recorded):
                addition_path = next((prefix for prefix in added if path[: len(prefix)] == prefix), None)
            leaf = LeafChange(path, recorded, live, is_cleared=path not in after, addition_path=addition_path)
            leaf_changes.append(leaf)

    # Leaves are pooled by path, so opposite changes to two elements of a list would cancel out.
    for pair in _pair_elements(change.expected, change.live, change.path):
        leaf_changes += split_change(pair)
    return leaf_changes or [LeafChange(change.path, change.expected, change.live)]


def split_document(leaf: LeafChange) -> list[LeafChange]:
    """Return the differing leaves of a JSON text that was edited, or nothing for other changes."""
    before = try_parse_json(leaf.before)
    after = try_parse_json(leaf.after)
    if not (isinstance(before, Mapping | list) and isinstance(after, Mapping | list)):
        return []
    return split_change(Difference(path=leaf.path, expected=before, live=after))


def _pair_elements(before: Any, after: Any, path: PropertyPath) -> Iterator[Difference]:
    """Yield each edited element as a list of its own, if several elements of its list differ."""
    if isinstance(before, Mapping) and isinstance(after, Mapping) and len(path) < _MAX_DEPTH:
        for key, item in after.items():
            yield from _pair_elements(before.get(key), item, (*path, str(key)))
    elif isinstance(before, list) and isinstance(after, list) and len(path) < _MAX_DEPTH:
        lost, new = diff_lists(before, after)
        if len(lost) == len(new) == 1:
            yield from _pair_elements(lost[0], new[0], (*path, "*"))
            return

        lost_by_identity = {_get_identity(item): item for item in lost}
        if len(lost_by_identity) < len(lost):
            return  # The elements cannot be told apart.
        for item in new:
            identity = _get_identity(item)
            if identity and identity in lost_by_identity:
                yield Difference(path=path, expected=[lost_by_identity[identity]], live=[item])


def _get_identity(element: Any) -> frozenset[str]:
    """Return the fields that identify a list element, such as `{"RuleName=daily"}`."""
    if not isinstance(element, Mapping):
        return frozenset()
    fields = element.items()
    return frozenset(f"{key}={value}" for key, value in fields if str(key).endswith(_IDENTITY_SUFFIXES))


def _find_additions(before: Any, after: Any, path: PropertyPath) -> Iterator[PropertyPath]:
    """Yield the paths of new fields, and of lists that only gained elements with `*` appended."""
    if is_unset(before):
        yield path
    elif isinstance(before, Mapping) and isinstance(after, Mapping) and len(path) < _MAX_DEPTH:
        for key, item in after.items():
            yield from _find_additions(before.get(key, ABSENT), item, (*path, str(key)))
    elif isinstance(before, list) and isinstance(after, list) and len(path) < _MAX_DEPTH:
        lost, new = diff_lists(before, after)
        if not lost:
            yield (*path, "*")
        elif len(lost) == len(new) == 1:
            yield from _find_additions(lost[0], new[0], (*path, "*"))


def _flatten(value: Any, path: PropertyPath) -> dict[PropertyPath, list[Any]]:
    """Pool the leaves by path: `[{"Days": 1}, {"Days": 7}]` gives `{(*path, "*", "Days"): [1, 7]}`."""
    flat: dict[PropertyPath, list[Any]] = {}
    for leaf_path, leaf in _walk(value, path, 0):
        flat.setdefault(leaf_path, []).append(leaf)
    return flat


def _walk(value: Any, path: PropertyPath, depth: int) -> Iterator[tuple[PropertyPath, Any]]:
    if value is ABSENT:
        return
    if isinstance(value, Mapping) and value and depth < _MAX_DEPTH:
        for key, item in value.items():
            yield from _walk(item, (*path, str(key)), depth + 1)
    elif isinstance(value, list | tuple) and value and depth < _MAX_DEPTH:
        for item in value:
            if isinstance(item, Mapping) and item.keys() == _PARAMETER_FIELDS:
                yield (*path, str(item["ParameterName"])), item["ParameterValue"]
            elif isinstance(item, Mapping) and item.keys() >= _OPTION_FIELDS:
                yield (*path, str(item["Namespace"]), str(item["OptionName"])), item["Value"]
            else:
                yield from _walk(item, (*path, "*"), depth + 1)
    else:
        yield path, value
