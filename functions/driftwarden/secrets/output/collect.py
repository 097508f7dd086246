"""Collect secret values from recorded and live properties so that they can be redacted everywhere.

For example, a function's variable `DB_PASSWORD` has a plaintext value. Once the redactor knows that value, it
also masks it in another resource's description, or in an error from AWS.

Terms:
- Recorded: in the stack's state, either from the template or from cdkd's capture.
- Credential: a value that is secret by its name or format.
- `SecretMask`: a tree of the paths that are secret because the template has a reference or `***` there.
- NoEcho: a secret template parameter. `no_echo_leaves` are the paths that use one, and `no_echo_patterns` are
  the texts there, with a reference in place of each secret part.
"""

import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from itertools import product
from typing import Any, Final

from driftwarden.core.model import Properties, ResourceState
from driftwarden.core.property_paths import iter_strings
from driftwarden.secrets.by_form.credential_search import (
    find_credentials,
    is_redactable,
)
from driftwarden.secrets.by_path.mask import (
    FULL_MASK,
    SecretMask,
    build_list_mask,
    get_nested_value,
)
from driftwarden.secrets.by_value.masked_strings import iter_masked_strings
from driftwarden.secrets.by_value.parts import extract_interpolated_secrets
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline
from driftwarden.secrets.text.embedded import parse_embedded_json
from driftwarden.secrets.text.entropy import MIN_SECRET_LENGTH
from driftwarden.secrets.text.references import MASK, REFERENCE_PATTERN, may_contain_secrets

_NAME_SUFFIXES: Final = ("Name", "Id", "Identifier", "Domain", "Alias")
_SEPARATORS: Final = re.compile(r"[/:|]")


def collect_recorded_credentials(record: ResourceState) -> list[str]:
    """Return the plaintext credentials in a resource's state.

    Includes attributes, values captured where the template has a reference or mask, and physical ids derived
    from a secret. Excludes property values that are short, ARNs, references or masks.
    """
    credentials: list[str] = []
    for properties in (record.properties, record.cdkd_capture, record.attributes):
        if properties:
            credentials += find_credentials(properties, record.resource_type)
    if may_contain_secrets(record):
        credentials += filter(is_redactable, _iter_captured_secrets(record))
        for declaration in (record, *record.secret_versions):
            credentials += _get_secret_identifiers(declaration)
    return credentials


def register_recorded_secrets(records: Iterable[ResourceState], redactor: Redactor) -> None:
    """Add the result of `collect_recorded_credentials` for each resource to the redactor."""
    for record in records:
        for credential in collect_recorded_credentials(record):
            redactor.add(credential)


def register_live_secrets(
    live: Properties, record: ResourceState, baseline: ResolvedBaseline, public: Collection[str] = ()
) -> tuple[str, ...]:
    """Add the credentials and secret-path values in live properties to the baseline's redactor.

    Args:
        live: Unmasked properties read from AWS.
        record: The resource's state.
        baseline: Supplies the secret paths. Its redactor is modified in place.
        public: Texts that are no secret, even at a secret path.

    Returns:
        The values that are secret because of their position.
    """
    credentials = find_credentials(live, record.resource_type)
    if may_contain_secrets(record):
        credentials += filter(is_redactable, _iter_secret_keys(record.properties, live))

    at_secret_paths: list[str] = []
    if baseline.mask is not None:
        at_secret_paths += filter(is_redactable, iter_masked_strings(live, baseline.mask))
        at_secret_paths += filter(is_redactable, extract_interpolated_secrets(record.properties, live))
    at_secret_paths = [value for value in at_secret_paths if value not in public]
    for value in (*credentials, *at_secret_paths):
        baseline.redactor.add(value)

    for value in _iter_no_echo_secrets(live, record, baseline.mask):
        if value not in public:
            baseline.redactor.add_no_echo(value)
            at_secret_paths.append(value)
    return tuple(at_secret_paths)


def _iter_no_echo_secrets(live: Properties, record: ResourceState, mask: SecretMask | None) -> Iterator[str]:
    """Yield the NoEcho values to redact. A short one counts too, unless the template has it in plaintext."""
    if not record.no_echo_patterns:
        return
    declared = set(iter_strings(record.properties))
    for value in _iter_no_echo_values(live, record, mask):
        if is_redactable(value) or (len(value) < MIN_SECRET_LENGTH and value not in declared):
            yield value


def _iter_no_echo_values(live: Properties, record: ResourceState, mask: SecretMask | None) -> Iterator[str]:
    """Yield the live texts at the secret paths, and the parts of them that a parameter supplied."""
    yield from iter_masked_strings(live, mask)
    texts = iter_masked_strings(live, mask, include_uncertain=True)
    for pattern, text in product(record.no_echo_patterns, texts):
        yield from extract_interpolated_secrets(pattern, text)


def _iter_captured_secrets(record: ResourceState) -> Iterator[str]:
    """Yield plaintext values captured at paths where the template has a reference or mask."""
    mask = _build_mask(record.properties)
    for properties in (record.cdkd_capture, record.attributes):
        yield from iter_masked_strings(properties, mask)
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
