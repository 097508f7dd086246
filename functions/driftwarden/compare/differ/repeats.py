"""Count an element once that a template lists twice, because AWS stores it once.

For example, two parameters have the same CIDR, and each gives a security group a rule for port 22.
"""

from collections import Counter
from collections.abc import Callable
from typing import Any

from driftwarden.compare.differ.list_order import is_unordered
from driftwarden.core.grouping import group_by
from driftwarden.properties.rules.elements import get_element_key, has_unordered_elements, to_plain_text
from driftwarden.properties.rules.properties import PropertyContext
from driftwarden.resources.spec.comparison import ComparisonKind


def drop_repeats(
    prop: PropertyContext,
    declared: list[Any],
    live: list[Any],
    matches: Callable[[PropertyContext, Any, Any], bool],
) -> list[Any]:
    """Return an unordered list without the repeats of an element, unless AWS repeats that element too.

    The copies of a rule can differ in their descriptions. The copy that `matches` the live rule is kept, or
    else the first.
    """
    names = [_identify(prop, item) for item in declared]
    repeated = {name for name, count in Counter(names).items() if name is not None and count > 1}
    if not repeated or not _is_set(prop, declared, live):
        return declared

    live_by_name = group_by(live, lambda item: _identify(prop, item))
    positions = group_by(range(len(declared)), names.__getitem__)
    dropped: set[int] = set()
    for name in repeated:
        stored = live_by_name.get(name, [])
        if len(stored) > 1:
            continue
        copies = positions[name]
        matching = (
            index for index in copies for item in stored if matches(prop.element, declared[index], item)
        )
        dropped |= set(copies) - {next(matching, copies[0])}
    return [item for index, item in enumerate(declared) if index not in dropped]


def _is_set(prop: PropertyContext, declared: list[Any], live: list[Any]) -> bool:
    if prop.spec.kind is ComparisonKind.AT_LEAST:
        return False  # An edited copy would pass as an element that AWS added.
    return has_unordered_elements(prop) or is_unordered(prop, declared, live)


def _identify(prop: PropertyContext, element: Any) -> str | None:
    """Return an element's key or text. None if it has neither, or if a part of it is unknown."""
    name = None
    if prop.spec.element_key:
        name = get_element_key(prop, element)
    elif isinstance(element, str) and not prop.has_exact_types:
        name = to_plain_text(element)
    if name is None or "***" in name:
        return None
    return name
