"""Hashes the live value of a finding, so that a later scan can tell whether it changed."""

from __future__ import annotations

import hashlib
import json
from typing import Any, Final

from driftwarden.core.findings import Finding
from driftwarden.core.formatting.safe_json import to_json_value
from driftwarden.secrets.output.findings import strip_fingerprints

_SHOWN_HASH_DIGITS: Final = 32


def identify_value(finding: Finding) -> str:
    """Return the `TrackedFinding.live_hash` of a finding. The keyed hash tells masked values apart."""
    value_hash = hash_shown_value(finding.live)
    if finding.is_masked:
        _, _, keyed_hash = finding.value_hash.partition(":")
        value_hash += keyed_hash
    return value_hash


def has_keyed_hash(value_hash: str) -> bool:
    """Return whether a result of `identify_value` is of a masked value, and the scan had a key."""
    return len(value_hash) > _SHOWN_HASH_DIGITS


def has_redacted_value(value_hash: str, finding: Finding) -> bool:
    """Return whether a result of `identify_value` is of a value that looks like the finding's."""
    return value_hash.startswith(hash_shown_value(finding.live))


def hash_shown_value(value: Any) -> str:
    """Hash a redacted value. The expected value has no part in it, so a deploy cannot change a finding."""
    text = strip_fingerprints(json.dumps(to_json_value(value), sort_keys=True))
    return hashlib.sha256(text.encode()).hexdigest()[:_SHOWN_HASH_DIGITS]
