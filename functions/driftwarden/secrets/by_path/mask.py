"""Track which paths of a recorded value are secret, and mask those paths in live values.

The structures can differ: lists are reordered, maps become lists, and JSON strings become objects. When they
do not align, the enclosing value is masked.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import reduce
from typing import Any, Final

from driftwarden.core.model import ABSENT, PropertyPath
from driftwarden.secrets.by_path.aliases import get_ignoring_case
from driftwarden.secrets.text.embedded import parse_json_document
from driftwarden.secrets.text.references import MASK

_IDENTITY_FIELDS: Final = (
    "Name", "Key", "Id", "ID", "Sid", "Arn", "OptionName", "ParameterName", "ParameterKey", "HeaderName",
    "name", "key", "id",
)  # fmt: skip


@dataclass(frozen=True, slots=True)
class RecordedElement:
    """An element of a recorded list. `mask` is None if the element contains no secret."""

    value: Any = field(repr=False)
    mask: SecretMask | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class SecretMask:
    """A tree that marks the secret paths of a value.

    Attributes:
        secret: Whether the whole value is secret.
        fields: Masks of the map entries that contain secrets.
        elements: All elements of a recorded list, including those without a secret.
        safe_elements: Elements that may be displayed at any position in the list.
    """

    secret: bool = False
    fields: Mapping[str, SecretMask] = field(default_factory=dict)
    elements: tuple[RecordedElement, ...] = field(default=(), repr=False)
    safe_elements: tuple[Any, ...] = field(default=(), repr=False)

    def merge_element_masks(self) -> SecretMask | None:
        """Return the mask for a live element that could be any of the recorded ones."""
        return merge_all_masks(element.mask for element in self.elements)

    def get_child(self, name: Any) -> SecretMask | None:
        """Return a field's mask, falling back to a case-insensitive match because AWS may change case."""
        if not isinstance(name, str):
            return self.fields.get(name)
        child = get_ignoring_case(self.fields, name)
        if isinstance(child, SecretMask):
            return child
        return None


@dataclass(frozen=True, slots=True)
class ElementIndex:
    """The masks of a list's elements, by their value of an identifying field such as `Name`."""

    name_field: str
    masks: Mapping[str, SecretMask | None]

    def has_element(self, element: Any) -> bool:
        """Return whether a live element has the name of a recorded one."""
        if not isinstance(element, Mapping):
            return False
        name = element.get(self.name_field)
        return isinstance(name, str) and name in self.masks

    def get_mask(self, element: Mapping[str, Any]) -> SecretMask | None:
        """Return the mask of the recorded element that has the name of this one."""
        return self.masks[element[self.name_field]]


FULL_MASK: Final = SecretMask(secret=True)


def build_list_mask(elements: list[tuple[Any, SecretMask | None]]) -> SecretMask | None:
    """Build a list's mask from (element, mask) pairs. Return None if no element contains a secret."""
    if not any(mask for _, mask in elements):
        return None
    return SecretMask(
        elements=tuple(RecordedElement(value, mask) for value, mask in elements),
        safe_elements=tuple(value for value, mask in elements if mask is None),
    )


def merge_masks(first: SecretMask | None, second: SecretMask | None) -> SecretMask | None:
    """Return a mask that covers the secret paths of both masks."""
    if first is None or second is None:
        return first or second
    names = {**first.fields, **second.fields}
    fields = {name: merge_masks(first.fields.get(name), second.fields.get(name)) for name in names}
    return SecretMask(
        secret=first.secret or second.secret,
        fields={name: mask for name, mask in fields.items() if mask},
        elements=first.elements + second.elements,
        safe_elements=_intersect_safe_elements(first, second),
    )


def get_mask_at(mask: SecretMask | None, path: PropertyPath) -> SecretMask | None:
    """Return the mask at `path`. A list index selects all elements, because lists may be reordered."""
    for part in path:
        if mask is None or mask.secret:
            return mask
        mask = _descend(mask, part)
    return mask


def apply_mask(value: Any, mask: SecretMask | None, allowed_texts: frozenset[str] = frozenset()) -> Any:
    """Return a copy with `***` at every secret path, except for the references in `allowed_texts`.

    A value whose structure differs from the mask's becomes `***` as a whole, unless it is empty.
    """
    if mask is None or value is ABSENT:
        return value
    if mask.secret:
        if isinstance(value, str) and value in allowed_texts:
            return value
        return MASK
    if value in (None, "", {}, []):
        return value
    if isinstance(value, Mapping) and mask.fields:
        return {key: apply_mask(item, mask.get_child(key), allowed_texts) for key, item in value.items()}
    if isinstance(value, list | tuple) and mask.elements:
        return _mask_list(value, mask, allowed_texts)
    return MASK


def get_nested_value(value: Any, path: PropertyPath) -> Any:
    """Return the value at `path`, descending into JSON strings. Return ABSENT if there is none."""
    for part in path:
        if isinstance(value, str):
            value = parse_json_document(value)
        if not _has_key(value, part):
            return ABSENT
        value = value[part]
    return value


def _has_key(value: Any, part: str | int) -> bool:
    if isinstance(value, Mapping):
        return part in value
    return isinstance(value, list | tuple) and isinstance(part, int) and 0 <= part < len(value)


def _descend(mask: SecretMask, part: str | int) -> SecretMask | None:
    if mask.fields:
        # An index into a recorded map means that the structures differ, so mask everything.
        if not isinstance(part, str):
            return FULL_MASK
        return mask.get_child(part)

    named = []
    if isinstance(part, str):
        for element in mask.elements:
            if isinstance(element.value, Mapping) and part in map(element.value.get, _IDENTITY_FIELDS):
                named.append(element.mask)
    if named:
        return merge_all_masks(named)
    return mask.merge_element_masks()


def merge_all_masks(masks: Iterable[SecretMask | None]) -> SecretMask | None:
    """Return a mask that covers everything that any of the masks covers."""
    return reduce(merge_masks, masks, None)


def _intersect_safe_elements(first: SecretMask, second: SecretMask) -> tuple[Any, ...]:
    """Keep elements that are safe in both masks. One list may contain the other's secret in plaintext."""
    if not first.elements or not second.elements:
        return first.safe_elements or second.safe_elements
    return tuple(item for item in first.safe_elements if item in second.safe_elements)


def _mask_list(
    values: list[Any] | tuple[Any, ...], mask: SecretMask, allowed_texts: frozenset[str]
) -> list[Any]:
    """Mask each element like the recorded one of its name, or else like all of them unless it is safe."""
    combined_mask = mask.merge_element_masks()
    indexed = index_by_identity(mask.elements)

    def mask_element(item: Any) -> Any:
        if indexed is not None and indexed.has_element(item):
            return apply_mask(item, indexed.get_mask(item), allowed_texts)
        if item in mask.safe_elements:
            return item
        return apply_mask(item, combined_mask, allowed_texts)

    return [mask_element(item) for item in values]


def index_by_identity(elements: Sequence[RecordedElement]) -> ElementIndex | None:
    """Index the masks of list elements. Return None if they share no non-secret identifying field."""
    for name in _IDENTITY_FIELDS:
        values = (element.value for element in elements)
        if not all(isinstance(value, Mapping) and isinstance(value.get(name), str) for value in values):
            continue
        is_secret_field = any(element.mask and name in element.mask.fields for element in elements)
        if is_secret_field:
            continue

        masks: dict[str, SecretMask | None] = {}
        for element in elements:
            identity = element.value[name]
            masks[identity] = merge_masks(masks.get(identity), element.mask)
        return ElementIndex(name, masks)
    return None
