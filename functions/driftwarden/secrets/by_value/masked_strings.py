"""List the strings that a value has at the secret paths of a `SecretMask`.

The mask is a tree that is built from the recorded properties, which are those in the stack's state. If they
have `{"Token": "***", "Stage": "prod"}`, the live value `{"Token": "abc", "Stage": "test"}` yields `abc`.

AWS can reorder a list, so its elements are matched by an identifying field such as `Name`, not by position.
"""

from collections.abc import Iterator, Mapping
from typing import Any

from driftwarden.core.property_paths import iter_strings
from driftwarden.secrets.by_path.mask import (
    SecretMask,
    index_by_identity,
)
from driftwarden.secrets.text.embedded import parse_embedded_json
from driftwarden.secrets.text.entropy import is_username_or_host


def iter_masked_strings(
    value: Any, mask: SecretMask | None, *, include_uncertain: bool = False
) -> Iterator[str]:
    """Yield the strings at the mask's secret paths.

    With `include_uncertain`, also yield those that only may be secret: user names, hosts, and values whose
    structure differs from the recorded one.
    """
    if mask is None:
        return
    if isinstance(value, str) and not mask.secret:
        value = parse_embedded_json(value) or value
    if mask.secret:
        yield from iter_strings(value)
    elif isinstance(value, Mapping):
        for key, item in value.items():
            if include_uncertain or not (isinstance(item, str) and is_username_or_host(key, item)):
                yield from iter_masked_strings(item, mask.get_child(key), include_uncertain=include_uncertain)
    elif isinstance(value, list) and mask.elements:
        yield from _iter_element_strings(value, mask, include_uncertain)
    elif include_uncertain:
        yield from iter_strings(value)


def _iter_element_strings(items: list[Any], mask: SecretMask, include_uncertain: bool) -> Iterator[str]:
    """Yield the secret strings of a list's elements."""
    recorded: set[str] = set()
    if not include_uncertain and not index_by_identity(mask.elements):
        # Among objects without names, such as a policy's statements, any can be the secret one. Only the
        # strings that the state has in plaintext are known not to be secret.
        recorded = set(iter_strings([element.value for element in mask.elements]))

    for item in items:
        element_mask = _get_element_mask(item, mask, include_uncertain)
        for text in iter_masked_strings(item, element_mask, include_uncertain=include_uncertain):
            if text not in recorded:
                yield text


def _get_element_mask(item: Any, mask: SecretMask, include_uncertain: bool) -> SecretMask | None:
    """Return the mask of a live list element, or None if it is not taken for a secret.

    An element with a recorded name gets that element's mask. An unnamed object gets the masks of all elements
    together. So does a scalar if the whole list is secret, and anything else with `include_uncertain`.
    """
    indexed = index_by_identity(mask.elements)
    if indexed is not None and isinstance(item, Mapping):
        if indexed.has_element(item):
            return indexed.get_mask(item)
        if not include_uncertain:
            return None

    is_secret_list = all(element.mask for element in mask.elements)
    if not (include_uncertain or isinstance(item, Mapping) or is_secret_list):
        return None
    if item in mask.safe_elements:
        return None
    return mask.merge_element_masks()
