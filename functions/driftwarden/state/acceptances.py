"""Records who accepted which value and when, in one object per stack outside `state.json`.

cdkd overwrites the observed properties when it updates a resource, so the state alone cannot tell an accepted
value from an edit that a deploy captured.
"""

import hashlib
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any, Final, Literal, Self

from pydantic import Field

from driftwarden.compare.elements import get_element, get_property, has_elements, unwrap_pair
from driftwarden.core.errors import StateConflict, StateError
from driftwarden.core.formatting.names import format_s3_uri
from driftwarden.core.formatting.safe_json import to_json_value
from driftwarden.core.json_model import Timestamp
from driftwarden.core.model import ABSENT, Acceptance, AcceptanceTarget, Path, ResourceState, StackState
from driftwarden.core.versioned import ExtensibleModel, InvalidObjectError, VersionedModel
from driftwarden.secrets.digests import digest_declaration, digest_value
from driftwarden.state.bucket import FetchedObject, StateBucket

_ADVICE: Final = {
    "corrupt": " Restore an earlier version of it, or accept the values again.",
    "outdated": " Accept the values again.",
}


class AcceptanceEntry(ExtensibleModel):
    """A stored `Acceptance`. It applies while `declaration_digest` matches the state.

    For an element, `collection_digest` is the digest of its whole declared list.
    """

    path: tuple[str | int, ...] = Field(min_length=1)
    value: Any = None
    previous: Any = None
    target: AcceptanceTarget
    accepted_by: str
    accepted_at: Timestamp
    declaration_digest: str
    collection_digest: str = ""
    reason: str = ""
    expires: str = Field(default="", pattern=r"^(\d{4}-\d\d-\d\d)?$")

    @classmethod
    def from_acceptance(cls, acceptance: Acceptance, record: ResourceState) -> Self:
        """Create an entry that stays valid until the resource or its declared value changes."""
        values = {"value": acceptance.value, "previous": acceptance.previous}
        declaration, collection = _compute_digests(record, acceptance.path)
        return cls(
            path=acceptance.path,
            **{name: to_json_value(value) for name, value in values.items() if value is not ABSENT},
            target=acceptance.target,
            accepted_by=acceptance.accepted_by,
            accepted_at=acceptance.accepted_at,
            reason=acceptance.reason,
            expires=acceptance.expires,
            declaration_digest=declaration,
            collection_digest=collection,
        )

    def to_acceptance(self) -> Acceptance:
        """Convert to the pipeline's model. An omitted value becomes ABSENT."""
        return Acceptance(
            path=self.path,
            value=self.value if "value" in self.model_fields_set else ABSENT,
            previous=self.previous if "previous" in self.model_fields_set else ABSENT,
            target=self.target,
            accepted_by=self.accepted_by,
            accepted_at=self.accepted_at,
            reason=self.reason,
            expires=self.expires,
        )

    def applies_to(self, record: ResourceState) -> bool:
        """Return False if it expired, or a deploy replaced the resource, or redeclared or overwrote it."""
        if self.expires and self.expires < datetime.now(UTC).date().isoformat():
            return False
        if record.id_error or self.path[:1] in (
            value.path[:1] for value in record.unknown_values if value.fixable
        ):
            return True  # A failed lookup is not a new declaration.
        declaration, collection = _compute_digests(record, self.path)
        if declaration != self.declaration_digest:
            return False
        if record.observed is None:
            return True
        declared, captured, accepted = (
            unwrap_pair(get_element(record.resource_type, record.properties, self.path)),
            unwrap_pair(get_element(record.resource_type, record.observed, self.path)),
            unwrap_pair(self.to_acceptance().value),
        )
        # Only a deploy replaces a value that was accepted into the state, as a rollback does. One that
        # changes another element may write the whole list.
        is_replaced = self.target == "state" and not self.expires and captured not in (accepted, ABSENT)
        return bool(declared != captured or not (is_replaced or collection != self.collection_digest))


class AcceptanceDocument(VersionedModel):
    """A stack's acceptances by logical id, oldest first."""

    schema_version: Literal[2] = 2
    stack_arn: str = ""
    resources: dict[str, list[AcceptanceEntry]]

    def restrict_to(self, state: StackState) -> Self:
        """Drop the acceptances of an earlier CloudFormation stack of the same name."""
        arn = state.origin.stack_arn
        return self if self.stack_arn == arn else self.model_copy(update={"stack_arn": arn, "resources": {}})

    def list_current(self, record: ResourceState) -> list[AcceptanceEntry]:
        """Return the acceptances that no expiry, template change or replacement has ended."""
        return [entry for entry in self.resources.get(record.logical_id, ()) if entry.applies_to(record)]


def attach_acceptances(bucket: StateBucket, key: str, state: StackState) -> StackState:
    """Return the state with its acceptances, or with `acceptances_error` if they cannot be loaded."""
    try:
        stored = bucket.get(key)
        if stored is None:
            return state
        document = _parse_document(stored.body, state).restrict_to(state)
    except StateError as error:
        problem = str(error)
    except InvalidObjectError as error:
        problem = f"{format_s3_uri(bucket.name, key)} {error}.{_ADVICE.get(error.condition, '')}"
    else:
        records = {
            name: replace(record, acceptances=tuple(e.to_acceptance() for e in document.list_current(record)))
            for name, record in state.records.items()
        }
        return replace(state, records=records, acceptances_uri=format_s3_uri(bucket.name, key))
    message = f"Accepted values could not be loaded and may be reported as findings: {problem}"
    return replace(state, acceptances_error=message, warnings=(*state.warnings, message))


def fetch_replaceable(bucket: StateBucket, key: str, state: StackState) -> FetchedObject | None:
    """Return the stored acceptances. Raises StateError if they are unreadable or have a newer version."""
    if stored := bucket.get(key):
        try:
            _parse_document(stored.body, state)
        except InvalidObjectError as error:
            if error.is_newer:
                raise StateError(
                    f"{format_s3_uri(bucket.name, key)} {error}. Nothing was accepted."
                ) from None
    return stored


def save_acceptances(
    bucket: StateBucket, key: str, state: StackState, added: Mapping[str, Sequence[Acceptance]]
) -> None:
    """Add acceptances by logical id, and drop those that ended. An invalid object is copied first.

    Raises:
        StateError: An S3 call failed, or the object was modified concurrently or has a newer version.
    """
    stored = fetch_replaceable(bucket, key, state)
    previous = AcceptanceDocument(resources={})
    if stored:
        try:
            previous = _parse_document(stored.body, state)
        except InvalidObjectError as error:
            digest = hashlib.sha256(stored.body).hexdigest()[:12]
            with suppress(StateConflict):  # An earlier attempt made the copy.
                bucket.put(f"{key}.{error.condition}-{digest}", stored.body, etag=None)
    previous, resources = previous.restrict_to(state), {}
    for name, record in state.records.items():
        if entries := _merge_entries(previous.list_current(record), added.get(name, ()), record):
            resources[name] = entries
    body = previous.model_copy(update={"resources": resources}).to_json_bytes()
    bucket.put(key, body, etag=stored.etag if stored else None)


def _parse_document(body: bytes, state: StackState) -> AcceptanceDocument:
    document = AcceptanceDocument.parse(body)
    # Otherwise it would pass for that of an earlier stack, and a revert would remove what it accepts.
    if state.origin.stack_arn and not document.stack_arn:
        raise InvalidObjectError(body)
    return document


def _merge_entries(
    current: Sequence[AcceptanceEntry], added: Sequence[Acceptance], record: ResourceState
) -> list[AcceptanceEntry]:
    """Replace the entries at or below each added path."""
    new = {item.path: item for item in added}
    kept = [e for e in current if not any(e.path[: depth + 1] in new for depth in range(len(e.path)))]
    return [*kept, *(AcceptanceEntry.from_acceptance(item, record) for item in new.values())]


def _compute_digests(record: ResourceState, path: Path) -> tuple[str, str]:
    """Return an entry's `declaration_digest` and `collection_digest`."""
    resource_id = record.physical_id + record.stack_instance_id
    identity = [record.resource_type, resource_id, digest_declaration(record, path)]
    if has_elements(get_property(record.resource_type, path[:-1])):
        return digest_value(identity), digest_declaration(record, path[:-1])
    return digest_value([*identity, path[0] in record.properties]), ""
