"""Parse dynamic references (`{{resolve:service:...}}` tokens) and determine their region."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from enum import Enum
from typing import Any, Final

import orjson

from driftwarden.frozen import dataclass
from driftwarden.model import Record, StackState
from driftwarden.regex import regex

MASK: Final = "***"
"""Replaces a secret in cdkd's state and in all output."""

TOKEN: Final = regex(r"\{\{resolve:[^}]+\}\}")

SECRETS_MANAGER: Final = "secretsmanager"
PARAMETER_STORE: Final = "ssm"

_FIELD: Final = regex(r":(?:SecretString|SecretBinary):|:SecretString$")
_REGION: Final = regex(r"[a-z]{2}(?:-[a-z]+)+-\d{1,2}")
_ARN_FIELDS: Final = 6
_MAX_SELECTORS: Final = 3


class Elsewhere(Enum):
    """The reason that a reference's region cannot be determined."""

    AMBIGUOUS = "ambiguous"
    MALFORMED = "malformed"


@dataclass(frozen=True, slots=True, kw_only=True)
class Reference:
    """A parsed dynamic reference. `name` is a name or ARN; for a parameter it includes any version."""

    text: str
    service: str
    name: str
    json_key: str = ""
    stage: str = ""
    version: str = ""

    @property
    def resolvable(self) -> bool:
        """Whether the reference is supported. `ssm-secure` and unknown services are not."""
        return self.service in (SECRETS_MANAGER, PARAMETER_STORE) and bool(self.name)


def parse(token: str) -> Reference:
    """Parse a complete `{{resolve:...}}` token.

    The forms are `secretsmanager:ID[:SecretString[:KEY[:STAGE[:VERSION_ID]]]]` and `ssm:NAME[:VERSION]`. A
    secretsmanager token with extra fields gets an empty name, which makes it unresolvable.
    """
    service, _, rest = token[len("{{resolve:") : -len("}}")].partition(":")
    if service != SECRETS_MANAGER:
        return Reference(text=token, service=service, name=rest)
    field = _FIELD.search(rest)
    if field is None:
        return Reference(text=token, service=service, name=rest)
    selectors = rest[field.end() :].split(":")
    if len(selectors) > _MAX_SELECTORS:
        return Reference(text=token, service=service, name="")
    json_key, stage, version = (*selectors, "", "")[:_MAX_SELECTORS]
    return Reference(
        text=token,
        service=service,
        name=rest[: field.start()],
        json_key=json_key,
        stage=stage,
        version=version,
    )


def called(reference: Reference) -> str:
    """Return the name's last segment if it is a single word (`/prod/db/username`), otherwise "".

    Compound names are ambiguous: `app-user` could contain that user's password.
    """
    last = reference.name.rpartition("/")[2].partition(":")[0]
    return last if last.isalpha() else ""


def region_of(reference: Reference, state: StackState) -> str | Elsewhere:
    """Return the region in the reference's ARN, or else the stack's region.

    A name without a region is ambiguous if the stack or an ancestor imports values from another region, where
    the same name is a different secret.
    """
    if reference.name.startswith("arn:"):
        fields = reference.name.split(":", _ARN_FIELDS - 1)
        region = fields[3] if len(fields) == _ARN_FIELDS else ""
        if region:
            return region if _REGION.fullmatch(region) else Elsewhere.MALFORMED
    if state.foreign_regions - {state.ref.region}:
        return Elsewhere.AMBIGUOUS
    return state.ref.region


def mentions_secrets(record: Record) -> bool:
    """Check quickly whether a resource may contain a dynamic reference, a mask or a NoEcho path."""
    if record.no_echo_leaves:
        return True
    try:
        text = orjson.dumps((record.properties, record.observed))
    except TypeError:  # a lone surrogate or a huge integer, which orjson does not write
        return True
    return b"{{resolve:" in text or b"***" in text


def tokens_of(value: Any) -> Iterator[str]:
    """Yield every dynamic reference in a value and its map keys, in order and including duplicates."""
    if isinstance(value, str):
        yield from TOKEN.findall(value)
    elif isinstance(value, Mapping):
        for key, item in value.items():
            yield from TOKEN.findall(key)
            yield from tokens_of(item)
    elif isinstance(value, list | tuple):
        for item in value:
            yield from tokens_of(item)
