"""Hashes for matching resources whose physical id is a credential, or a part of one."""

from __future__ import annotations

import hashlib
import re
from typing import Final

CREDENTIAL_ID_TYPES: Final = frozenset({"AWS::AppSync::ApiKey", "AWS::IAM::AccessKey"})
_PREFIX: Final = "sha256-"


def hash_credential_id(physical_id: str) -> str:
    """Return a hash of the key at the end of a physical id or ARN. A hash is returned unchanged."""
    key = re.split(r"[|/]", physical_id)[-1]
    if key.startswith(_PREFIX):
        return key
    return _PREFIX + hashlib.sha256(key.encode()).hexdigest()[:16]
