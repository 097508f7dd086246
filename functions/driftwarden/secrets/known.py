"""Collect secret values from recorded and live properties so that they can be redacted everywhere."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final

from driftwarden.model import Properties, Record
from driftwarden.regex import regex
from driftwarden.secrets.bound import Bound
from driftwarden.secrets.commonplace import LEAST, names_plainly
from driftwarden.secrets.credentials import (
    TYPED,
    is_argument_of,
    is_named_like_secret,
    is_pointer,
    secret_value_field,
    veil_credentials,
)
from driftwarden.secrets.embedded import json_of
from driftwarden.secrets.encodings import spellings
from driftwarden.secrets.looks import credential_spans
from driftwarden.secrets.names import HARMLESS_PARENTS
from driftwarden.secrets.parts import joined_parts
from driftwarden.secrets.references import MASK, TOKEN, mentions_secrets
from driftwarden.secrets.stencil import SECRET, Stencil, at, by_identity, list_stencil, union

_TOO_LONG: Final = 4096
"""Longer values are unlikely to be embedded in other text."""

_NAMES: Final = ("Name", "Id", "Identifier", "Domain", "Alias")
_SEPARATORS: Final = regex(r"[/:|]")


def recorded_credentials(record: Record) -> list[str]:
    """Return the plaintext credentials in a resource's state.

    Includes attributes, values observed where the template has a reference or mask, and physical ids derived
    from a secret. Excludes property values that are short, ARNs, references or masks.
    """
    found: list[str] = []
    for bag in (record.properties, record.observed, record.attributes):
        if bag:
            _collect(bag, found)
            found += _typed(bag, record)
    if mentions_secrets(record):
        found += filter(_worth_knowing, _captured(record))
        found += _secret_names(record)
    return found


def learn_live(live: Properties, record: Record, bound: Bound) -> None:
    """Add the credentials and secret-path values in live properties to the baseline's redactor."""
    found: list[str] = []
    _collect(live, found)
    found += _typed(live, record)
    if bound.stencil is not None:
        found += filter(_worth_knowing, _at_secret_places(live, bound.stencil))
        found += filter(_worth_knowing, joined_parts(record.properties, live))
    for value in found:
        bound.redactor.add(value)


def without_values(text: str, values: Properties, record: Record, bound: Bound) -> str:
    """Redact a request's sensitive values from an AWS error message.

    Unlike `Redactor`, this also masks low-entropy values, which may be ordinary words in other text.

    Args:
        text: The message from AWS.
        values: The properties that were sent, in plaintext.
        record: The resource's entry in the state file.
        baseline: Identifies the secret paths.
    """
    sent = set(_at_secret_places(values, bound.stencil, doubtful=True))

    def remember(value: Any) -> str:
        sent.add(str(value))
        return MASK

    for key, value in values.items():
        veil_credentials(value, (key,), record.resource_type, remember)
    needles = {needle for value in sent - {MASK} for needle in spellings(value)}
    for needle in sorted(needles, key=len, reverse=True):
        text = text.replace(needle, MASK)
    return text


def _collect(bag: Mapping[str, Any], found: list[str]) -> None:
    # Hot path: exact type checks are faster than isinstance.
    secret = secret_value_field(bag, ())
    for key, item in bag.items():
        kind = type(item)
        if kind is str:
            if (key == secret or is_named_like_secret(key)) and _worth_knowing(item):
                found.append(item)
            elif len(item) >= LEAST:
                _collect_text(item, found)
        elif kind is dict:
            if key not in HARMLESS_PARENTS:
                _collect(item, found)
        elif kind is list:
            _collect_list(item, found, named=is_named_like_secret(key))


def _collect_list(items: list[Any], found: list[str], *, named: bool) -> None:
    before: Any = None
    for item in items:
        if type(item) is str:
            if (named or (type(before) is str and is_argument_of(before, item))) and _worth_knowing(item):
                found.append(item)
            else:
                _collect_text(item, found)
        else:
            _collect_any(item, found)
        before = item


def _collect_text(text: str, found: list[str]) -> None:
    document = json_of(text) if text[:1] in ("{", "[") else None
    if document is not None:
        _collect_any(document, found)
        return
    found += filter(_worth_knowing, (text[start:end] for start, end in credential_spans(text)))


def _collect_any(value: Any, found: list[str]) -> None:
    if type(value) is dict:
        _collect(value, found)
    elif type(value) is list:
        _collect_list(value, found, named=False)


def _captured(record: Record) -> Iterator[str]:
    """Yield plaintext values observed at paths where the template has a reference or mask."""
    stencil = _recorded_stencil(record.properties)
    for bag in filter(None, (record.observed, record.attributes)):
        yield from _at_secret_places(bag, stencil)
        yield from joined_parts(record.properties, bag)
        yield from (value for leaf in record.no_echo_leaves if isinstance(value := at(bag, leaf), str))


def _recorded_stencil(value: Any) -> Stencil | None:
    """Build a mask from the references and `***` values in recorded properties."""
    if isinstance(value, str):
        return SECRET if _hides(value) else None
    if isinstance(value, Mapping):
        stencils = {
            key: stencil for key, item in value.items() if (stencil := _recorded_stencil(item)) is not None
        }
        return Stencil(fields=stencils) if stencils else None
    if isinstance(value, list | tuple):
        return list_stencil([(item, _recorded_stencil(item)) for item in value])
    return None


def _typed(bag: Properties, record: Record) -> Iterator[str]:
    for resource_type, name in TYPED:
        if record.resource_type == resource_type and _worth_knowing(bag.get(name)):
            yield bag[name]


def _worth_knowing(value: Any) -> bool:
    return isinstance(value, str) and LEAST <= len(value) <= _TOO_LONG and not is_pointer(value)


def _secret_names(record: Record) -> Iterable[str]:
    """Return the physical id and its last segment if the resource's name comes from a secret."""
    hidden = {leaf[0] for leaf in record.no_echo_leaves if len(leaf) == 1}
    hidden |= {key for key, value in record.properties.items() if isinstance(value, str) and _hides(value)}
    if not any(str(name).endswith(_NAMES) for name in hidden):
        return ()
    return record.physical_id, _SEPARATORS.split(record.physical_id)[-1]


def _hides(value: str) -> bool:
    return value == MASK or ("{{resolve:" in value and bool(TOKEN.search(value)))


def _at_secret_places(value: Any, stencil: Stencil | None, *, doubtful: bool = False) -> Iterator[str]:
    """Yield the strings at the mask's secret paths.

    List elements that cannot be paired with recorded ones are included only if the whole recorded list is
    secret. With `include_uncertain`, they are included unless they equal a recorded non-secret element.
    """
    if stencil is None:
        return
    if stencil.secret:
        yield from _texts(value)
    elif isinstance(value, Mapping):
        for key, item in value.items():
            if doubtful or not (isinstance(item, str) and names_plainly(key, item)):
                yield from _at_secret_places(item, stencil.member(key), doubtful=doubtful)
    elif isinstance(value, list) and stencil.elements:
        for item in value:
            yield from _at_secret_places(item, _of_element(item, stencil, doubtful), doubtful=doubtful)
    elif doubtful:
        yield from _texts(value)


def _of_element(item: Any, stencil: Stencil, doubtful: bool) -> Stencil | None:
    named = by_identity(stencil.elements)
    if named is not None and isinstance(item, Mapping):
        name, stencils = named
        identity = item.get(name)
        if not doubtful or identity in stencils:
            return stencils.get(identity) if isinstance(identity, str) else None
    if doubtful:
        return None if item in stencil.harmless else union(each for _, each in stencil.elements)
    stencils_of_all = [each for _, each in stencil.elements]
    return SECRET if all(each is not None and each.secret for each in stencils_of_all) else None


def _texts(value: Any) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, Mapping):
        for item in value.values():
            yield from _texts(item)
    elif isinstance(value, list):
        for item in value:
            yield from _texts(item)
