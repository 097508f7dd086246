"""Mask the entries to which a missing secret may have moved. This needs no snapshot.

For example, someone renames the secret variable `A` to `B`. The template does not mark `B` as secret. Because
`A` is missing, every new or changed variable is masked.
"""

from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from typing import Any

from driftwarden.core.model import ABSENT, Properties
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.properties.rules.properties import PropertyContext, get_root_context
from driftwarden.secrets.by_path.aliases import get_ignoring_case
from driftwarden.secrets.by_path.mask import (
    FULL_MASK,
    ElementIndex,
    RecordedElement,
    SecretMask,
    index_by_identity,
    merge_all_masks,
)
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline


def mask_moved_secrets(baseline: ResolvedBaseline, resource_type: str, live: Properties) -> ResolvedBaseline:
    """Return the baseline with a mask on each changed or unexpected entry beside a missing secret one."""
    if baseline.mask is None:
        return baseline
    mask = _widen(get_root_context(resource_type), baseline.mask, baseline.display_values, live)
    return replace(baseline, mask=mask)


def _widen(prop: PropertyContext, mask: SecretMask, expected: Any, live: Any) -> SecretMask:
    """Return the mask of a value, extended to wherever its missing secrets may be now."""
    expected = try_parse_json(expected)
    live = try_parse_json(live)
    if isinstance(live, list):
        return _widen_list(prop, mask, live)
    if isinstance(expected, Mapping) and isinstance(live, Mapping):
        return _widen_map(prop, mask, expected, live)
    return mask


def _widen_map(prop: PropertyContext, mask: SecretMask, expected: Properties, live: Properties) -> SecretMask:
    fields = {
        name: _widen(prop.get_child(name), child, expected.get(name), get_ignoring_case(live, name))
        for name, child in mask.fields.items()
    }

    # Only entries with user-defined names count: AWS omits many secret fields of a schema, such as passwords.
    has_lost_secret = any(prop.get_child(name).is_free_form and not live.get(name) for name in mask.fields)
    if has_lost_secret:
        for name, value in live.items():
            is_changed = str(value) != str(expected.get(name, ABSENT))
            if is_changed and prop.get_child(name).is_free_form:
                fields[name] = FULL_MASK
    return replace(mask, fields=fields)


def _widen_list(prop: PropertyContext, mask: SecretMask, live: list[Any]) -> SecretMask:
    """Return a list's mask with further masks for the elements that a secret may have moved to.

    A new live element needs none, because it already gets the masks of all recorded elements.
    """
    index = index_by_identity(mask.elements)
    # A live element that equals a recorded one without a secret ("safe") cannot have received a secret.
    candidates = [item for item in live if isinstance(item, Mapping) and item not in mask.safe_elements]
    no_longer_safe = [value for value in mask.safe_elements if value not in live]

    added: list[RecordedElement] = []
    for recorded in mask.elements:
        if recorded.mask is None or not isinstance(recorded.value, Mapping):
            continue
        widen_for = partial(_widen, prop.element, recorded.mask, recorded.value)
        if same_name := _select_same_name(candidates, recorded.value, index):
            masks = [widen_for(item) for item in same_name]
            is_secret_in_place = recorded.mask in masks
            if not is_secret_in_place:
                added.append(RecordedElement(recorded.value, merge_all_masks(masks)))
        else:
            # The secret element is gone, so any changed element may hold its value now.
            added.append(RecordedElement(recorded.value, merge_all_masks(map(widen_for, candidates))))
            added += (RecordedElement(value, recorded.mask) for value in no_longer_safe)

    masked = [element for element in added if element.mask]
    return replace(mask, elements=(*mask.elements, *masked))


def _select_same_name(
    candidates: list[Properties], recorded: Properties, index: ElementIndex | None
) -> list[Properties]:
    """Return the live elements with a recorded one's name, or all of them if the elements have no names."""
    if index is None:
        return candidates
    return [item for item in candidates if item.get(index.name_field) == recorded[index.name_field]]
