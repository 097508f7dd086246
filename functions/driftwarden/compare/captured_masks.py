"""Replace the masks that only cdkd's capture has with the template's values.

Newer cdkd releases capture `***` where they cannot pair a returned secret with its reference, as in a list
without keys. The template still has the reference.
"""

from collections.abc import Mapping
from typing import Any

from driftwarden.compare.declared.template import mark_unknown_values
from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.core.model import ABSENT
from driftwarden.core.pairing import pair_matching
from driftwarden.core.property_paths import iter_strings
from driftwarden.properties.rules.properties import PropertyContext

_MASK = "***"


def fill_masks(differ: ResourceDiffer, prop: PropertyContext, captured: Any, declared: Any) -> Any:
    """Return a captured value with the declared one in place of each mask. References are not resolved.

    The other captured values stay, so that the undeclared ones are still compared. So does a mask for which
    the template has no value.
    """
    if declared is ABSENT or _MASK not in iter_strings(captured):
        return captured
    if isinstance(captured, Mapping) and isinstance(declared, Mapping):
        return {
            name: fill_masks(differ, prop.get_child(name), value, declared.get(name, ABSENT))
            for name, value in captured.items()
        }
    if isinstance(captured, list) and isinstance(declared, list):
        return _fill_list(differ, prop, captured, declared)
    if captured == _MASK:
        return declared
    return captured


def _fill_list(
    differ: ResourceDiffer, prop: PropertyContext, captured: list[Any], declared: list[Any]
) -> Any:
    """Fill each element from the declared one that it matches. AWS may have reordered them."""

    def matches(element: Any, item: Any) -> bool:
        return differ.matches_template(prop.element, mark_unknown_values(item), mark_unknown_values(element))

    # A masked element matches more, so the others choose first.
    order = sorted(range(len(captured)), key=lambda index: _MASK in iter_strings(captured[index]))
    filled = list(captured)
    keys = differ.build_match_keys(prop).swap().convert(mark_unknown_values, mark_unknown_values)
    pairs = pair_matching([captured[index] for index in order], declared, matches, keys)
    for place, partner in pairs.items():
        index = order[place]
        filled[index] = fill_masks(differ, prop.element, captured[index], declared[partner])
    return filled
