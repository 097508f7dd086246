"""Determine the IAM permissions needed to resolve dynamic references."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from driftwarden.core.model import ResourceState, StackState
from driftwarden.secrets.fetch import (
    BATCH_GET_SECRET,
    DECRYPT,
    GET_PARAMETER,
    GET_PARAMETERS,
    GET_SECRET,
    LIST_VERSIONS,
)
from driftwarden.secrets.references import (
    SECRETS_MANAGER,
    DynamicReference,
    get_reference_region,
    parse_reference,
)
from driftwarden.secrets.resolve import get_needed_tokens, get_record_tokens


@dataclass(frozen=True, slots=True, kw_only=True, order=True)
class SecretRead:
    """A secret or parameter and the IAM actions needed to read it. `name` is a name or an ARN."""

    service: str
    region: str
    name: str
    actions: tuple[str, ...]


def get_required_reads(state: StackState) -> tuple[SecretRead, ...]:
    """Return the secrets and parameters that a scan of a stack needs, sorted and deduplicated."""
    reads = set()
    for reference in _parse(t for record in state.records.values() for t in get_needed_tokens(record, {})):
        region = get_reference_region(reference, state)
        if isinstance(region, str):
            reads.add(
                SecretRead(
                    service=reference.service,
                    region=region,
                    name=reference.name,
                    actions=_get_actions(reference),
                )
            )
    return tuple(sorted(reads))


def get_secret_actions(record: ResourceState) -> frozenset[str]:
    """Return the IAM actions needed to resolve one resource's references.

    The batch actions are optional: without them, secrets are read individually. `kms:Decrypt` is needed only
    for values encrypted with a customer managed key.
    """
    return frozenset(
        action for reference in _parse(get_record_tokens(record)) for action in _get_actions(reference)
    )


def _parse(tokens: Iterable[str]) -> list[DynamicReference]:
    return [reference for reference in map(parse_reference, tokens) if reference.resolvable]


def _get_actions(reference: DynamicReference) -> tuple[str, ...]:
    if reference.service == SECRETS_MANAGER:
        return (GET_SECRET, BATCH_GET_SECRET, LIST_VERSIONS, DECRYPT)
    return (GET_PARAMETER, GET_PARAMETERS, DECRYPT)
