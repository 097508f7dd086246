"""Hashes for matching resources whose physical id or URL is a credential, or contains one."""

import hashlib
import re
from typing import Any, Final

CREDENTIAL_ID_TYPES: Final = frozenset({"AWS::AppSync::ApiKey", "AWS::IAM::AccessKey"})
_PREFIX: Final = "sha256-"
_URL_PREFIX: Final = f"*** {_PREFIX}"


def hash_credential_id(physical_id: str) -> str:
    """Return a hash of the key at the end of a physical id or ARN. A hash is returned unchanged."""
    key = re.split(r"[|/]", physical_id)[-1]
    if key.startswith(_PREFIX):
        return key
    return _PREFIX + hashlib.sha256(key.encode()).hexdigest()[:16]


def hash_url(text: str) -> str:
    """Replace the HTTP URL with which a text ends by a mask and a hash: `https:*** sha256-1f3a...`.

    The URL's password is left out of the hash, because it could be guessed, and SNS does not return it.
    """

    def format_hash(url: re.Match[str]) -> str:
        return _URL_PREFIX + hashlib.sha256(remove_login(url[0]).encode()).hexdigest()[:16]

    return re.sub(r"(?i)https?://.*", format_hash, text)


def remove_login(url: str) -> str:
    """Return a URL without its `user:password@`."""
    return re.sub(r"(?<=://)[^/@]*@", "", url)


def is_hashed_url(value: Any) -> bool:
    """Return whether a value is a result of `hash_url` for a URL."""
    return isinstance(value, str) and value.startswith(_URL_PREFIX)
