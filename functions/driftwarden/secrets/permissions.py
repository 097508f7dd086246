"""Determine the IAM permissions needed to resolve dynamic references."""

from __future__ import annotations

from collections.abc import Iterable

from driftwarden.frozen import dataclass
from driftwarden.model import Record, StackState
from driftwarden.secrets.fetch import BATCH_GET_SECRET, DECRYPT, GET_PARAMETER, GET_PARAMETERS, GET_SECRET
from driftwarden.secrets.references import SECRETS_MANAGER, Reference, parse, region_of
from driftwarden.secrets.resolve import record_tokens


@dataclass(frozen=True, slots=True, kw_only=True, order=True)
class SecretRead:
    """A secret or parameter and the IAM actions needed to read it. `name` is a name or an ARN."""

    service: str
    region: str
    name: str
    actions: tuple[str, ...]


def required_reads(state: StackState) -> tuple[SecretRead, ...]:
    """Return the secrets and parameters behind a stack's resolvable references, sorted and deduplicated."""
    reads = set()
    for reference in _references(state.records.values()):
        region = region_of(reference, state)
        if isinstance(region, str):
            reads.add(
                SecretRead(
                    service=reference.service,
                    region=region,
                    name=reference.name,
                    actions=_actions(reference),
                )
            )
    return tuple(sorted(reads))


def required_actions(record: Record) -> frozenset[str]:
    """Return the IAM actions needed to resolve one resource's references.

    The batch actions are optional: without them, secrets are read individually. `kms:Decrypt` is needed only
    for values encrypted with a customer managed key.
    """
    return frozenset(action for reference in _references([record]) for action in _actions(reference))


def _references(records: Iterable[Record]) -> list[Reference]:
    tokens = {token for record in records for token in record_tokens(record)}
    return [reference for reference in map(parse, sorted(tokens)) if reference.resolvable]


def _actions(reference: Reference) -> tuple[str, ...]:
    if reference.service == SECRETS_MANAGER:
        return (GET_SECRET, BATCH_GET_SECRET, DECRYPT)
    return (GET_PARAMETER, GET_PARAMETERS, DECRYPT)
