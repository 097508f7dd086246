"""Find the plaintext credentials in properties: the values that are secret by their name or format.

Examples are the value of `DB_PASSWORD`, the argument after `--password` in a command, and the password in a
URL. Text that contains a JSON document is parsed and searched in the same way.
"""

import re
from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.model import Properties
from driftwarden.secrets.by_form.credential_positions import find_secret_value_field, is_secret_argument
from driftwarden.secrets.by_form.credentials import CREDENTIAL_PROPERTIES, is_reference_or_mask
from driftwarden.secrets.by_form.names import NON_SECRET_PARENTS, is_named_like_secret
from driftwarden.secrets.by_form.patterns import find_credential_spans
from driftwarden.secrets.by_form.request_conditions import is_shared_secret
from driftwarden.secrets.text.embedded import parse_embedded_json
from driftwarden.secrets.text.entropy import MIN_SECRET_LENGTH

_MAX_SECRET_LENGTH: Final = 4096
"""Longer values are unlikely to be embedded in other text."""
_RANDOM_KEY: Final = re.compile(r"(?=(?:\D*+\d){3})(?=.*[a-z])[\w+/=\-]{16,512}")
"""A generated map key such as `k3x9q2m7v5b8n1c4`, as in a map from API keys to their owners."""


def find_credentials(properties: Properties, resource_type: str) -> list[str]:
    """Return the credentials at any depth, and then those in properties that are secret for this type."""
    collector = _CredentialCollector()
    collector.collect_map(properties)
    credentials = collector.credentials
    for credential_type, name in CREDENTIAL_PROPERTIES:
        if resource_type == credential_type and is_redactable(properties.get(name)):
            credentials.append(properties[name])
    return credentials


def is_redactable(value: Any) -> bool:
    """Return whether a secret value is plaintext of a length that is worth searching for in other text."""
    return (
        isinstance(value, str)
        and MIN_SECRET_LENGTH <= len(value) <= _MAX_SECRET_LENGTH
        and not is_reference_or_mask(value)
    )


class _CredentialCollector:
    """Walks a value. A string with a secret name is collected whole, and other strings are searched."""

    def __init__(self) -> None:
        self.credentials: list[str] = []

    def collect_map(self, properties: Mapping[str, Any]) -> None:
        # In `{"Name": "DB_PASSWORD", "Value": ...}`, the secret field is `Value`.
        secret_field = find_secret_value_field(properties, ())
        for key, item in properties.items():
            kind = type(item)  # Hot path: exact type checks are faster than isinstance.
            if not key.isalnum():  # A key such as a URL can itself contain a credential.
                self._collect_text(key)
            is_secret = is_named_like_secret(key) or is_shared_secret(properties, key)
            if kind is str:
                if (key == secret_field or is_secret) and is_redactable(item):
                    self.credentials.append(item)
                elif len(item) >= MIN_SECRET_LENGTH:
                    self._collect_text(item)
            elif kind is dict:
                if is_secret:
                    self.credentials += filter(_RANDOM_KEY.fullmatch, item)
                if key not in NON_SECRET_PARENTS:
                    self.collect_map(item)
            elif kind is list:
                self._collect_list(item, has_secret_name=is_secret)

    def _collect_list(self, items: list[Any], *, has_secret_name: bool) -> None:
        previous: Any = None
        for item in items:
            if type(item) is str:
                is_secret = has_secret_name or is_secret_argument(previous, item)
                if is_secret and is_redactable(item):
                    self.credentials.append(item)
                else:
                    self._collect_text(item)
            else:
                self._collect_any(item)
            previous = item

    def _collect_text(self, text: str) -> None:
        if text[:1] in ("{", "["):
            document = parse_embedded_json(text)
            if document is not None:
                self._collect_any(document)
                return

        for start, end in find_credential_spans(text):
            candidate = text[start:end]
            if is_redactable(candidate):
                self.credentials.append(candidate)

    def _collect_any(self, value: Any) -> None:
        if type(value) is dict:
            self.collect_map(value)
        elif type(value) is list:
            self._collect_list(value, has_secret_name=False)
