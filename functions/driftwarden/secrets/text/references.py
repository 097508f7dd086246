"""Parse dynamic references (`{{resolve:service:...}}` tokens) and determine their region."""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from enum import Enum
from typing import Any, Final

import orjson

from driftwarden.core.arns import find_arn
from driftwarden.core.model import REGION_PATTERN, Provenance, ResourceState, StackState
from driftwarden.core.property_paths import iter_nodes

MASK: Final = "***"
"""Replaces a secret in cdkd's state and in all output."""

REFERENCE_PATTERN: Final = re.compile(r"\{\{resolve:[^}]+\}\}")
"""A token such as `{{resolve:secretsmanager:db:SecretString:password}}`."""

SECRETS_MANAGER: Final = "secretsmanager"
PARAMETER_STORE: Final = "ssm"

_FIELD: Final = re.compile(r":(?:SecretString|SecretBinary):|:SecretString$")
"""The field that ends a secret's name. The name can be an ARN, so a colon alone does not end it."""
_MAX_SELECTORS: Final = 3


class RegionProblem(Enum):
    """The reason that a reference's region cannot be determined. The value follows the reference."""

    AMBIGUOUS = (
        "is ambiguous because it has no region and this stack reads from other regions. Use a full ARN in "
        "the reference"
    )
    MALFORMED = "contains an ARN without a valid region. Fix the reference"


@dataclass(frozen=True, slots=True, kw_only=True)
class DynamicReference:
    """A parsed dynamic reference. `name` is a name or ARN; for a parameter it includes any version."""

    text: str
    service: str
    name: str
    json_key: str = ""
    stage: str = ""
    version: str = ""
    provenance: Provenance = field(default_factory=Provenance)

    @property
    def resolvable(self) -> bool:
        """Whether the reference is supported. `ssm-secure` and unknown services are not."""
        return self.service in (SECRETS_MANAGER, PARAMETER_STORE) and bool(self.name)


def parse_reference(token: str) -> DynamicReference:
    """Parse a complete `{{resolve:...}}` token.

    The forms are `secretsmanager:ID[:SecretString[:KEY[:STAGE[:VERSION_ID]]]]` and `ssm:NAME[:VERSION]`. A
    secretsmanager token with extra fields gets an empty name, which makes it unresolvable.
    """
    service, _, rest = token[len("{{resolve:") : -len("}}")].partition(":")
    match = None
    if service == SECRETS_MANAGER:
        match = _FIELD.search(rest)
    if match is None:
        return DynamicReference(text=token, service=service, name=rest)

    selectors = rest[match.end() :].split(":")
    if len(selectors) > _MAX_SELECTORS:
        return DynamicReference(text=token, service=service, name="")
    json_key, stage, version = (*selectors, "", "")[:_MAX_SELECTORS]
    return DynamicReference(
        text=token,
        service=service,
        name=rest[: match.start()],
        json_key=json_key,
        stage=stage,
        version=version,
    )


def list_references(record: ResourceState, tokens: Iterable[str]) -> list[DynamicReference]:
    """Parse tokens of a resource, with the provenance that its record gives them."""
    references = []
    for token in tokens:
        provenance = record.provenance.get(token, Provenance())
        references.append(replace(parse_reference(token), provenance=provenance))
    return references


def get_name_hint(reference: DynamicReference) -> str:
    """Return the name's last segment if it is a single word (`/prod/db/username`), otherwise "".

    Compound names are ambiguous: `app-user` could contain that user's password.
    """
    last = reference.name.rpartition("/")[2].partition(":")[0]
    if last.isalpha():
        return last
    return ""


def get_reference_region(reference: DynamicReference, state: StackState) -> str | RegionProblem:
    """Return the region in the reference's ARN, else the one that cdkd recorded, else the stack's.

    A name without a region is ambiguous if the stack or an ancestor imports values from another region, where
    the same name is a different secret.
    """
    if (arn := find_arn(reference.name)) and arn.region:
        if re.fullmatch(REGION_PATTERN, arn.region):
            return arn.region
        return RegionProblem.MALFORMED
    if reference.provenance.region:
        return reference.provenance.region
    if state.foreign_regions - {state.ref.region}:
        return RegionProblem.AMBIGUOUS
    return state.ref.region


def may_contain_secrets(record: ResourceState) -> bool:
    """Check quickly whether a resource may contain a dynamic reference, a mask or a NoEcho path."""
    if record.no_echo_leaves or record.secret_versions:
        return True
    try:
        text = orjson.dumps((record.properties, record.cdkd_capture))
    except TypeError:  # a lone surrogate or a huge integer, which orjson does not write
        return True
    return b"{{resolve:" in text or b"***" in text


def iter_tokens(value: Any) -> Iterator[str]:
    """Yield every dynamic reference in a value and its map keys, in order and including duplicates."""
    texts = (node for node in iter_nodes(value, include_keys=True) if isinstance(node, str))
    return (token for text in texts for token in REFERENCE_PATTERN.findall(text))
