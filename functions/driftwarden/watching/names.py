"""An index of the identifiers that CloudTrail events may use for a stack's resources.

Identifiers are hashed so that physical ids never leave the scanner.
"""

from __future__ import annotations

import hashlib
from collections.abc import Iterator, Mapping
from typing import Final, Literal

from pydantic import Field

from driftwarden.attribution.events import event_region, event_source, spellings, texts
from driftwarden.model import Record, StackId, StackState
from driftwarden.regex import regex
from driftwarden.resources.skipped import is_read
from driftwarden.wording.json_model import LenientModel
from driftwarden.wording.plain_json import dumps

_DIGITS: Final = 16
_LONGEST_NAME: Final = 2048
"""Maximum length of an ARN. Longer strings cannot be identifiers."""
_BETWEEN: Final = regex(r"[:/]")

Name = frozenset[str]
"""Hashes that must all occur in an event for it to match."""


class Named(LenientModel):
    """A resource's event source, event region and alternative names, each a list of hashed parts."""

    logical_id: str
    source: str
    region: str
    names: list[list[str]]


class Names(LenientModel):
    """The hashed resource identifiers of a stack, and the ARN of its scanner function."""

    schema_version: Literal[1] = 1
    stack: str
    region: str
    account: str
    scanner: str
    resources: list[Named] = Field(default=[])

    @property
    def stack_id(self) -> StackId:
        """The account, region and name of the indexed stack."""
        return StackId(account=self.account, region=self.region, name=self.stack)

    def json_bytes(self) -> bytes:
        """Serialize to compact UTF-8 JSON."""
        return dumps(self.model_dump(by_alias=True, mode="json"))


def names_of(state: StackState, *, account: str, scanner: str) -> Names:
    """Index the scannable resources of a stack.

    Args:
        state: The stack's recorded state.
        account: Id of the stack's AWS account.
        scanner: ARN of the Lambda function to invoke when an event matches.
    """
    records = [record for record in state.records.values() if _is_looked_at(record)]
    own = {record.logical_id: frozenset(_own_names(record)) for record in records}
    by_text = _by_text(records)
    return Names(
        stack=state.ref.name,
        region=state.ref.region,
        account=account,
        scanner=scanner,
        resources=[
            Named(
                logical_id=record.logical_id,
                source=event_source(record.resource_type),
                region=event_region(record.resource_type, state.ref.region),
                names=sorted(map(sorted, own[record.logical_id].union(*_of_wholes(record, by_text, own)))),
            )
            for record in records
        ],
    )


def digest(text: str) -> str:
    """Return the truncated SHA-256 hash that represents an identifier in the index."""
    return hashlib.sha256(text.encode("utf-8", "surrogatepass")).hexdigest()[:_DIGITS]


def mentioned(value: object) -> frozenset[str]:
    """Hash every possible identifier in a JSON value: its strings and their ARN or URL segments."""
    short = [text for text in texts(value) if len(text) <= _LONGEST_NAME]
    return frozenset(digest(part) for text in short for part in (text, *_BETWEEN.split(text)) if part)


def _is_looked_at(record: Record) -> bool:
    return bool(record.physical_id) and is_read(record.resource_type)


def _own_names(record: Record) -> Iterator[Name]:
    """Hash the physical id, its composite parts and the ARNs. Other attributes may be secret."""
    parts = record.physical_id.split("|")
    if len(parts) > 1:
        yield frozenset(digest(part) for part in parts if part)
    for text in _identifiers(record):
        yield frozenset({digest(text)})


def _identifiers(record: Record) -> Iterator[str]:
    yield from spellings(record.physical_id)
    for value in record.attributes.values():
        if isinstance(value, str) and value.startswith("arn:"):
            yield value


def _by_text(records: list[Record]) -> Mapping[tuple[str, str], str]:
    """Map each `(event source, identifier)` to a logical id."""
    return {
        (event_source(record.resource_type), text): record.logical_id
        for record in records
        for text in _identifiers(record)
    }


def _of_wholes(
    record: Record, by_text: Mapping[tuple[str, str], str], own: Mapping[str, frozenset[Name]]
) -> Iterator[frozenset[Name]]:
    """Yield the names of parent resources; for example, a write to a queue can change its policy.

    A parent is a resource of the same service that the properties refer to. A composite id already includes
    its parent.
    """
    if "|" in record.physical_id:
        return
    source = event_source(record.resource_type)
    found = {by_text.get((source, text)) for text in texts(record.properties)}
    for logical_id in found - {None, record.logical_id}:
        if logical_id is not None:
            yield own[logical_id]
