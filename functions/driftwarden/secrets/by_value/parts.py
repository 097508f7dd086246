"""Extract secrets from JSON secret values and from strings with interpolated references."""

import json
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final

from driftwarden.secrets.by_path.mask import RecordedElement, index_by_identity
from driftwarden.secrets.text.embedded import parse_embedded_json
from driftwarden.secrets.text.entropy import is_username_or_host
from driftwarden.secrets.text.references import MASK, REFERENCE_PATTERN, parse_reference

_MAX_PARTS: Final = 2000
_MAX_DEPTH: Final = 8
_MAX_SERIALIZED_LENGTH: Final = 8192
"""Longer JSON secrets are not re-serialized; their fields are still matched."""
_MAX_CROSS_PRODUCT_LENGTH: Final = 32
"""Elements of longer lists are paired by position only."""

_JSON_SEPARATORS: Final = ((",", ":"), (", ", ": "))


def split_secret(secret: str, name: str) -> set[str]:
    """Return the secret and, if it is JSON, its field values and common serializations.

    `name` is the secret's name. Values whose name marks them as a user name or host are excluded.
    """
    parts = set()
    if not is_username_or_host(name, secret):
        parts.add(secret)

    document = parse_embedded_json(secret)
    if document is not None:
        for part in _iter_json_parts(document, name, _MAX_DEPTH):
            parts.add(part)
            if len(parts) >= _MAX_PARTS:
                break
    # A parameter drops the whitespace around a value, such as a secret's final line break.
    return parts | {part.strip() for part in parts if part.strip()}


def _iter_json_parts(value: Any, name: str, depth: int) -> Iterator[str]:
    if isinstance(value, Mapping | list):
        yield from _iter_serializations(value)
        if depth:
            for key, item in _iter_named_items(value, name):
                yield from _iter_json_parts(item, key, depth - 1)
    elif isinstance(value, str):
        if depth:
            document = parse_embedded_json(value)
            if document is not None:
                yield from _iter_json_parts(document, name, depth - 1)
        if not is_username_or_host(name, value):
            yield value
    elif isinstance(value, int | float) and not isinstance(value, bool):
        yield str(value)


def _iter_named_items(container: Mapping[str, Any] | list[Any], name: str) -> Iterable[tuple[str, Any]]:
    """Return the values of a container with their names. List elements have the name of their list."""
    if isinstance(container, Mapping):
        return container.items()
    return ((name, item) for item in container)


def _iter_serializations(document: Any) -> Iterator[str]:
    """Yield the document as compact and spaced JSON, with sorted and unsorted keys."""
    for separators in _JSON_SEPARATORS:
        for sort_keys in (False, True):
            text = json.dumps(document, separators=separators, sort_keys=sort_keys, ensure_ascii=False)
            if len(text) > _MAX_SERIALIZED_LENGTH:
                return
            yield text


def extract_interpolated_secrets(recorded: Any, other: Any) -> Iterator[str]:
    """Yield the substrings of a live or captured value that correspond to references in `recorded`.

    For `postgres://u:{{resolve:...}}@h`, this is the text between the literal parts, provided that they still
    match. Maps, lists and JSON strings are searched recursively.
    """
    if isinstance(recorded, str) and isinstance(other, str):
        yield from _extract_from_text(recorded, other)
    elif isinstance(recorded, Mapping) and isinstance(other, Mapping):
        for key, item in recorded.items():
            if key in other:
                yield from extract_interpolated_secrets(item, other[key])
    elif isinstance(recorded, list) and isinstance(other, list):
        for recorded_item, other_item in _pair_elements(recorded, other):
            yield from extract_interpolated_secrets(recorded_item, other_item)


def _pair_elements(recorded: list[Any], other: list[Any]) -> Iterator[tuple[Any, Any]]:
    """Pair elements by identity field if possible. Otherwise try all pairs, as lists may be reordered."""
    indexed = index_by_identity([RecordedElement(item) for item in recorded])
    if indexed is not None:
        recorded_by_name = {item[indexed.name_field]: item for item in recorded}
        for item in other:
            if indexed.has_element(item):
                yield recorded_by_name[item[indexed.name_field]], item
    elif len(recorded) > _MAX_CROSS_PRODUCT_LENGTH or len(other) > _MAX_CROSS_PRODUCT_LENGTH:
        yield from zip(recorded, other, strict=False)
    else:
        yield from ((recorded_item, other_item) for recorded_item in recorded for other_item in other)


def _extract_from_text(recorded: str, other: str) -> Iterator[str]:
    if "{{resolve:" not in recorded:
        return
    documents = parse_embedded_json(recorded), parse_embedded_json(other)
    if None not in documents:
        yield from extract_interpolated_secrets(*documents)
        return
    names = [parse_reference(token).json_key for token in REFERENCE_PATTERN.findall(recorded)]
    literals = REFERENCE_PATTERN.split(recorded)
    if any(literals):
        for token_indexes, part in _extract_between(literals, other):
            if not part or part == MASK or REFERENCE_PATTERN.search(part):
                continue
            if len(token_indexes) == 1 and is_username_or_host(names[token_indexes[0]], part):
                continue
            yield part


def _extract_between(literals: list[str], text: str) -> list[tuple[list[int], str]]:
    """Return (token indexes, substring) for each gap between literals, or [] if the literals do not match.

    Adjacent tokens share one gap.

    For example, the literals `["u:", "@h"]` and the text `u:pw@h` give `[([0], "pw")]`.
    """
    first, *middle, last = literals
    end = len(text) - len(last)
    start = len(first)
    if not text.startswith(first) or not text.endswith(last):
        return []
    parts = []
    token_indexes = [0]
    for index, literal in enumerate(middle, 1):
        if literal:
            position = text.find(literal, start, end)
            if position < 0:
                return []
            parts.append((token_indexes, text[start:position]))
            start = position + len(literal)
            token_indexes = []
        token_indexes.append(index)
    return [*parts, (token_indexes, text[start:end])]
