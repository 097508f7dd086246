"""Recognize edits that make a text safer, such as removing a password from a script or a URL."""

from __future__ import annotations

import re
from base64 import b64decode
from contextlib import suppress
from typing import Final

from driftwarden.compare.severity.leaf_changes import LeafChange
from driftwarden.compare.severity.values import to_text
from driftwarden.compare.severity.words import (
    compile_words,
    to_snake_case,
)

_SCRIPT: Final = compile_words("(?:user_data|zip_file|code|content|commands?|build_spec|script)$")
_CREDENTIAL_LINE: Final = re.compile(
    r"""(?im)^ *(?:export )?\w*(?:password|secret|token|(?:api|access)_?key) *[=:] *["']?[^\s$`;(]{8,}$\n?"""
)
"""A line that only assigns a literal to a credential's variable: `export DB_PASSWORD=abcd1234`."""
_SECRET_ARN: Final = re.compile(r"arn:[\w-]+:(?:secretsmanager:|ssm:[^/]+:parameter/)")
"""The start of the ARN of a secret or a parameter: `arn:aws:secretsmanager:`."""
_URL_CREDENTIALS: Final = re.compile(r"^(\w+://)[^/@]+@")
"""`https://user:password@`. The group is the scheme."""


def is_safer_text(leaf: LeafChange) -> bool:
    """Match a URL that loses its credentials, and a pattern that is anchored."""
    text = to_text(leaf.before)
    if leaf.path[-1:] == ("Pattern",) and leaf.after == f"^{text}$":
        return True
    without_credentials = _URL_CREDENTIALS.sub(r"\1", text)
    return text != without_credentials and leaf.after == without_credentials


def only_removes_credentials(leaf: LeafChange) -> bool:
    """Match a script, plain or in Base64, that differs only by the credentials that it no longer assigns."""
    before = to_text(leaf.before)
    after = to_text(leaf.after)
    with suppress(ValueError):
        before, after = (b64decode(text, validate=True).decode() for text in (before, after))
    rest, count = _CREDENTIAL_LINE.subn("", before)
    if not count or rest.strip() != after.strip():
        return False
    name = to_snake_case(map(str, leaf.path))
    return bool(_SCRIPT.search(name))


def refers_to_secret(leaf: LeafChange) -> bool:
    """Match a variable that newly names a stored secret. Naming another secret instead can be an attack."""
    is_variable = any(str(step).endswith(("Variables", "Environment", "Secrets")) for step in leaf.path)
    return is_variable and bool(_SECRET_ARN.match(to_text(leaf.after))) and "arn:" not in to_text(leaf.before)
