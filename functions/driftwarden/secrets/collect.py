"""Collect secret values from recorded and live properties so that they can be redacted everywhere.

For example, a function's variable `DB_PASSWORD` has a plaintext value. Once the redactor knows that value, it
also masks it in another resource's description, or in an error from AWS.

Terms:
- Recorded: in the stack's state, either from the template or *observed* (read from AWS after a deploy).
- Credential: a value that is secret by its name or format.
- `SecretMask`: a tree of the paths that are secret because the template has a reference or `***` there.
- NoEcho: a secret template parameter. `no_echo_leaves` are the paths that use one, and `no_echo_patterns` are
  the texts there, with a reference in place of each secret part.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from itertools import product
from typing import Any, Final

from driftwarden.core.model import Properties, ResourceState
from driftwarden.core.property_paths import iter_strings
from driftwarden.secrets.credentials import (
    CREDENTIAL_PROPERTIES,
    find_secret_value_field,
    is_reference_or_mask,
    is_secret_argument,
    mask_credentials,
)
from driftwarden.secrets.embedded import parse_embedded_json
from driftwarden.secrets.encodings import generate_variants
from driftwarden.secrets.entropy import MIN_SECRET_LENGTH, is_username_or_host
from driftwarden.secrets.mask import (
    FULL_MASK,
    SecretMask,
    build_list_mask,
    get_nested_value,
    index_by_identity,
)
from driftwarden.secrets.names import NON_SECRET_PARENTS, is_named_like_secret
from driftwarden.secrets.parts import extract_interpolated_secrets
from driftwarden.secrets.patterns import find_credential_spans, find_yaml_credential_spans
from driftwarden.secrets.redact import Redactor
from driftwarden.secrets.references import MASK, REFERENCE_PATTERN, may_contain_secrets
from driftwarden.secrets.request_conditions import is_shared_secret
from driftwarden.secrets.resolved_baseline import ResolvedBaseline

_MAX_SECRET_LENGTH: Final = 4096
"""Longer values are unlikely to be embedded in other text."""

_NAME_SUFFIXES: Final = ("Name", "Id", "Identifier", "Domain", "Alias")
_RANDOM_KEY: Final = re.compile(r"(?=(?:\D*+\d){3})(?=.*[a-z])[\w+/=\-]{16,512}")
"""A generated map key such as `k3x9q2m7v5b8n1c4`, as in a map from API keys to their owners."""
_SEPARATORS: Final = re.compile(r"[/:|]")


def collect_recorded_credentials(record: ResourceState) -> list[str]:
    """Return the plaintext credentials in a resource's state.

    Includes attributes, values observed where the template has a reference or mask, and physical ids derived
    from a secret. Excludes property values that are short, ARNs, references or masks.
    """
    credentials: list[str] = []
    for properties in (record.properties, record.observed, record.attributes):
        if properties:
            _collect_map(properties, credentials)
            credentials += _iter_type_specific_credentials(properties, record)
    if may_contain_secrets(record):
        credentials += filter(_is_redactable, _iter_observed_secrets(record))
        credentials += _get_secret_identifiers(record)
    return credentials


def register_recorded_secrets(records: Iterable[ResourceState], redactor: Redactor) -> None:
    """Add the result of `collect_recorded_credentials` for each resource to the redactor."""
    for record in records:
        for credential in collect_recorded_credentials(record):
            redactor.add(credential)


def register_live_secrets(
    live: Properties, record: ResourceState, baseline: ResolvedBaseline
) -> tuple[str, ...]:
    """Add the credentials and secret-path values in live properties to the baseline's redactor.

    Args:
        live: Unmasked properties read from AWS.
        record: The resource's state.
        baseline: Supplies the secret paths. Its redactor is modified in place.

    Returns:
        The values that are secret because of their position.
    """
    credentials: list[str] = []
    _collect_map(live, credentials)
    credentials += _iter_type_specific_credentials(live, record)
    if may_contain_secrets(record):
        credentials += filter(_is_redactable, _iter_secret_keys(record.properties, live))
    values: list[str] = []
    if baseline.mask is not None:
        values += filter(_is_redactable, _iter_masked_strings(live, baseline.mask))
        values += filter(_is_redactable, extract_interpolated_secrets(record.properties, live))
    for value in (*credentials, *values):
        baseline.redactor.add(value)
    if record.no_echo_patterns:
        declared = set(iter_strings(record.properties))
        for value in _iter_no_echo_values(live, record, baseline.mask):
            # A short NoEcho value is secret too, unless the template also has it in plaintext.
            if _is_redactable(value) or (len(value) < MIN_SECRET_LENGTH and value not in declared):
                baseline.redactor.add_no_echo(value)
                values.append(value)
    return tuple(values)


def _iter_no_echo_values(live: Properties, record: ResourceState, mask: SecretMask | None) -> Iterator[str]:
    """Yield the live texts at the secret paths, and the parts of them that a parameter supplied."""
    yield from _iter_masked_strings(live, mask)
    texts = _iter_masked_strings(live, mask, include_uncertain=True)
    for pattern, text in product(record.no_echo_patterns, texts):
        yield from extract_interpolated_secrets(pattern, text)


def redact_request_values(
    text: str, values: Properties, record: ResourceState, baseline: ResolvedBaseline
) -> str:
    """Redact a request's sensitive values from an AWS error message.

    Unlike `Redactor`, this also masks low-entropy values, which may be ordinary words in other text.

    Args:
        text: The message from AWS.
        values: The properties that were sent, in plaintext.
        record: The resource's entry in the state file.
        baseline: Identifies the secret paths.
    """
    sensitive_values = set(_iter_masked_strings(values, baseline.mask, include_uncertain=True))

    def collect(value: Any) -> str:
        sensitive_values.add(str(value))
        return MASK

    for key, value in values.items():
        mask_credentials(value, (key,), record.resource_type, collect)
    for document in iter_strings(values):
        sensitive_values.update(
            document[start:end].strip("\"' \r") for start, end in find_yaml_credential_spans(document)
        )
    variants = {variant for value in sensitive_values - {MASK, ""} for variant in generate_variants(value)}
    for variant in sorted(variants, key=len, reverse=True):
        text = text.replace(variant, MASK)
    return text


def _collect_map(properties: Mapping[str, Any], credentials: list[str]) -> None:
    # Hot path: exact type checks are faster than isinstance.
    secret_field = find_secret_value_field(properties, ())
    for key, item in properties.items():
        kind = type(item)
        if not key.isalnum():
            _collect_text(key, credentials)
        is_secret = is_named_like_secret(key) or is_shared_secret(properties, key)
        if kind is str:
            if (key == secret_field or is_secret) and _is_redactable(item):
                credentials.append(item)
            elif len(item) >= MIN_SECRET_LENGTH:
                _collect_text(item, credentials)
        elif kind is dict:
            if is_secret:
                credentials += filter(_RANDOM_KEY.fullmatch, item)
            if key not in NON_SECRET_PARENTS:
                _collect_map(item, credentials)
        elif kind is list:
            _collect_list(item, credentials, has_secret_name=is_secret)


def _collect_list(items: list[Any], credentials: list[str], *, has_secret_name: bool) -> None:
    previous: Any = None
    for item in items:
        if type(item) is str:
            is_secret = has_secret_name or is_secret_argument(previous, item)
            if is_secret and _is_redactable(item):
                credentials.append(item)
            else:
                _collect_text(item, credentials)
        else:
            _collect_any(item, credentials)
        previous = item


def _collect_text(text: str, credentials: list[str]) -> None:
    if text[:1] in ("{", "["):
        document = parse_embedded_json(text)
        if document is not None:
            _collect_any(document, credentials)
            return

    for start, end in find_credential_spans(text):
        candidate = text[start:end]
        if _is_redactable(candidate):
            credentials.append(candidate)


def _collect_any(value: Any, credentials: list[str]) -> None:
    if type(value) is dict:
        _collect_map(value, credentials)
    elif type(value) is list:
        _collect_list(value, credentials, has_secret_name=False)


def _iter_observed_secrets(record: ResourceState) -> Iterator[str]:
    """Yield plaintext values observed at paths where the template has a reference or mask."""
    mask = _build_mask(record.properties)
    for properties in (record.observed, record.attributes):
        yield from _iter_masked_strings(properties, mask)
        yield from extract_interpolated_secrets(record.properties, properties)
        for leaf in record.no_echo_leaves:
            value = get_nested_value(properties, leaf)
            if isinstance(value, str):
                yield value


def _iter_secret_keys(recorded: Any, live: Any) -> Iterator[str]:
    """Yield the unrecorded keys of each map that has a secret key. Any of them may be its former value."""
    recorded = _parse_if_text(recorded)
    live = _parse_if_text(live)
    if isinstance(recorded, Mapping) and isinstance(live, Mapping):
        if any(map(_has_placeholder, recorded)):
            yield from live.keys() - recorded.keys()
        for key in recorded.keys() & live.keys():
            yield from _iter_secret_keys(recorded[key], live[key])
    elif isinstance(recorded, list) and isinstance(live, list):
        for recorded_item, live_item in product(recorded, live):
            yield from _iter_secret_keys(recorded_item, live_item)


def _parse_if_text(value: Any) -> Any:
    if isinstance(value, str):
        return parse_embedded_json(value)
    return value


def _build_mask(value: Any) -> SecretMask | None:
    """Build a mask from the references and `***` values in recorded properties."""
    if isinstance(value, str):
        if _has_placeholder(value):
            return FULL_MASK
        return None
    if isinstance(value, Mapping):
        masks = {}
        for key, item in value.items():
            mask = _build_mask(item)
            if mask is not None:
                masks[key] = mask
        if not masks:
            return None
        return SecretMask(fields=masks)
    if isinstance(value, list | tuple):
        return build_list_mask([(item, _build_mask(item)) for item in value])
    return None


def _iter_type_specific_credentials(properties: Properties, record: ResourceState) -> Iterator[str]:
    for resource_type, name in CREDENTIAL_PROPERTIES:
        if record.resource_type == resource_type and _is_redactable(properties.get(name)):
            yield properties[name]


def _is_redactable(value: Any) -> bool:
    return (
        isinstance(value, str)
        and MIN_SECRET_LENGTH <= len(value) <= _MAX_SECRET_LENGTH
        and not is_reference_or_mask(value)
    )


def _get_secret_identifiers(record: ResourceState) -> Iterable[str]:
    """Return the physical id and its last segment if the resource's name comes from a secret."""
    secret_properties = {leaf[0] for leaf in record.no_echo_leaves if len(leaf) == 1}
    secret_properties |= {
        key for key, value in record.properties.items() if isinstance(value, str) and _has_placeholder(value)
    }
    if not any(str(name).endswith(_NAME_SUFFIXES) for name in secret_properties):
        return ()
    return record.physical_id, _SEPARATORS.split(record.physical_id)[-1]


def _has_placeholder(value: str) -> bool:
    return value == MASK or bool(REFERENCE_PATTERN.search(value))


def _iter_masked_strings(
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
                yield from _iter_masked_strings(
                    item, mask.get_child(key), include_uncertain=include_uncertain
                )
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
        for text in _iter_masked_strings(item, element_mask, include_uncertain=include_uncertain):
            if text not in recorded:
                yield text


def _get_element_mask(item: Any, mask: SecretMask, include_uncertain: bool) -> SecretMask | None:
    """Return the mask of a live list element, or None if it is not taken for a secret.

    An element with a recorded name gets that element's mask. An unnamed object gets the masks of all elements
    together. So does a scalar if the whole list is secret, and anything else with `include_uncertain`.
    """
    indexed = index_by_identity(mask.elements)
    if indexed is not None and isinstance(item, Mapping):
        name, masks = indexed
        identity = item.get(name)
        if isinstance(identity, str) and identity in masks:
            return masks[identity]
        if not include_uncertain:
            return None

    is_secret_list = all(element.mask for element in mask.elements)
    if not (include_uncertain or isinstance(item, Mapping) or is_secret_list):
        return None
    if item in mask.safe_elements:
        return None
    return mask.merge_element_masks()
