"""Mask the entries to which a missing secret may have moved. This needs no snapshot.

For example, someone renames the secret variable `A` to `B`. The template does not mark `B` as secret. Because
`A` is missing, every new or changed variable is masked.

A `SecretMask` is a tree of secret paths. For a list, `elements` holds each expected element with its mask,
and `safe_elements` are the expected values without a secret.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.compare.rules import PropertyContext, get_root_context
from driftwarden.core.model import ABSENT, Properties
from driftwarden.secrets.aliases import get_ignoring_case
from driftwarden.secrets.mask import (
    FULL_MASK,
    RecordedElement,
    SecretMask,
    index_by_identity,
    merge_all_masks,
)
from driftwarden.secrets.resolved_baseline import ResolvedBaseline


def mask_moved_secrets(baseline: ResolvedBaseline, resource_type: str, live: Properties) -> ResolvedBaseline:
    """Return the baseline with a mask on each changed or unexpected entry beside a missing secret one."""
    if baseline.mask is None:
        return baseline
    mask = _widen(get_root_context(resource_type), baseline.mask, baseline.display_values, live)
    return replace(baseline, mask=mask)


def _widen(prop: PropertyContext, mask: SecretMask, expected: Any, live: Any) -> SecretMask:
    """Return the mask, extended to the changed entries of each map that has lost a secret entry."""
    expected = try_parse_json(expected)
    live = try_parse_json(live)
    if isinstance(live, list):
        return _widen_list(prop, mask, live)
    if not (isinstance(expected, Mapping) and isinstance(live, Mapping)):
        return mask
    fields = {
        name: _widen(prop.get_child(name), child, expected.get(name), get_ignoring_case(live, name))
        for name, child in mask.fields.items()
    }
    # Only entries with user-defined names: AWS omits many secret fields of a schema, such as passwords.
    if any(prop.get_child(name).is_free_form and not live.get(name) for name in fields):
        changed = (name for name, value in live.items() if str(value) != str(expected.get(name, ABSENT)))
        fields |= {name: FULL_MASK for name in changed if prop.get_child(name).is_free_form}
    return replace(mask, fields=fields)


def _widen_list(prop: PropertyContext, mask: SecretMask, live: list[Any]) -> SecretMask:
    """Return a list's mask with further masks for the elements that a secret may have moved to.

    A new live element needs none, because it already gets the masks of all recorded elements.
    """
    # Without an identifying field, `get("")` is None for all elements, so all count as having the same name.
    name_field = ""
    if indexed := index_by_identity(mask.elements):
        name_field = indexed.name_field
    changed = [item for item in live if isinstance(item, Mapping) and item not in mask.safe_elements]
    added: list[RecordedElement] = []
    for element in mask.elements:
        if element.mask is None or not isinstance(element.value, Mapping):
            continue
        same_name = [item for item in changed if item.get(name_field) == element.value.get(name_field)]
        masks = [_widen(prop.element, element.mask, element.value, item) for item in same_name or changed]
        # If a live element of this name needs no wider mask, the secret is still in place.
        if element.mask not in masks or not same_name:
            added.append(RecordedElement(element.value, merge_all_masks(masks)))
        if not same_name:
            # The secret element is gone, so any changed element may hold its value now.
            added += (
                RecordedElement(other, element.mask) for other in mask.safe_elements if other not in live
            )

    masked = [element for element in added if element.mask]
    return replace(mask, elements=(*mask.elements, *masked))
