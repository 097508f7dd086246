"""Match the elements of an old list with those of a new one, so that a patch changes only what differs.

For example, a policy statement that gained an action is paired with its old version. The patch then adds one
line to it, and keeps its references and comments.
"""

import operator
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from driftwarden.core.keyed_lists import get_element_name
from driftwarden.core.pairing import MIN_SIMILARITY, SAME_NAME, pair_versions, rate_shared_values
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.state.template.functions import to_text


def wrap_in_list(value: Any) -> list[Any]:
    """Return a list as it is, and any other value as the only element of a list."""
    if isinstance(value, list):
        return value
    return [value]


def normalize(value: Any) -> Any:
    """Return a value in a form in which `30` equals `"30"`, and a JSON text equals its document."""
    value = try_parse_json(value)
    if isinstance(value, Mapping):
        return {key: normalize(item) for key, item in value.items()}
    if isinstance(value, list):
        return list(map(normalize, value))
    if isinstance(value, float) and value.is_integer():
        value = int(value)
    if not isinstance(value, int | float):
        return value
    return to_text(value)


def pair_elements(
    old: Sequence[Any], new: Sequence[Any], is_same: Callable[[Any, Any], bool] = operator.eq
) -> dict[int, int]:
    """Return, by old index, the new index of each list element that stays the same or is only changed.

    Equal elements are paired first, then those that `is_same` accepts, and then the most similar ones.
    """

    def rate(old_index: int, new_index: int) -> float:
        return _rate_similarity(old[old_index], new[new_index])

    return pair_versions(old, new, lambda old_index, new_index: is_same(old[old_index], new[new_index]), rate)


def _rate_similarity(old: Any, new: Any) -> float:
    are_scalars = not isinstance(old, Mapping | list) and not isinstance(new, Mapping | list)
    if are_scalars:
        return MIN_SIMILARITY
    are_maps = isinstance(old, Mapping) and isinstance(new, Mapping)
    if not are_maps or not old or not new:
        return 0

    name = get_element_name(old)
    if name and name == get_element_name(new):
        return SAME_NAME

    share = rate_shared_values(normalize(old), normalize(new))

    # An unnamed element with the same fields, such as a target, is changed even if all of its values are.
    is_policy_statement = "Effect" in old
    if old.keys() == new.keys() and not name and not is_policy_statement:
        return max(share, MIN_SIMILARITY)
    return share
