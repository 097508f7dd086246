"""Records who accepted which value and when, in one object per stack outside `state.json`.

cdkd overwrites the observed properties when it updates a resource, so the state alone cannot tell an accepted
value from an edit that a deploy captured.
"""

import hashlib
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any, Final, Literal, Self, TypeAlias

from pydantic import Field

from driftwarden.compare.elements import get_element, get_property, has_elements, replace_element, unwrap_pair
from driftwarden.core.errors import StateConflict, StateError
from driftwarden.core.formatting.names import format_s3_uri
from driftwarden.core.formatting.safe_json import to_json_value
from driftwarden.core.json_model import Timestamp
from driftwarden.core.model import ABSENT, Acceptance, AcceptanceTarget, Path, ResourceState, StackState
from driftwarden.core.property_paths import get_value
from driftwarden.core.versioned import ExtensibleModel, InvalidObjectError, VersionedModel
from driftwarden.secrets.digests import digest_declaration, digest_value
from driftwarden.state.bucket import FetchedObject, StateBucket

_ADVICE: Final = {
    "corrupt": " Restore an earlier version of it, or accept the values again.",
    "outdated": " Accept the values again.",
}


class AcceptanceEntry(ExtensibleModel):
    """A stored `Acceptance`. It applies while `declaration_digest` matches the state.

    Attributes:
        collection_digest: For an element, the digest of its whole declared list.
        edits_state: Whether the value was also written to cdkd's state, unless it expires.
        withdrawn_at: A withdrawn entry is kept, because only it has the value from before the edit.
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
    edits_state: bool = True
    withdrawn_by: str = ""
    withdrawn_at: Timestamp | None = None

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
        was_in_state = self.target == "state" and self.edits_state and not self.expires
        is_replaced = was_in_state and captured not in (accepted, ABSENT)
        return bool(declared != captured or not (is_replaced or collection != self.collection_digest))


ResourceEntries: TypeAlias = dict[str, list[AcceptanceEntry]]


class AcceptanceDocument(VersionedModel):
    """A stack's acceptances by logical id, oldest first."""

    schema_version: Literal[2] = 2
    stack_arn: str = ""
    resources: ResourceEntries

    def list_current(self, record: ResourceState) -> list[AcceptanceEntry]:
        """Return the acceptances that no expiry, template change or replacement has ended."""
        return [entry for entry in self.resources.get(record.logical_id, ()) if entry.applies_to(record)]


def attach_acceptances(bucket: StateBucket, key: str, state: StackState) -> StackState:
    """Return the state with its acceptances, or with `acceptances_error` if they cannot be loaded."""
    try:
        stored = bucket.get(key)
        if stored is None:
            return state
        document = _parse_document(stored.body, state.origin.stack_arn)
    except StateError as error:
        problem = str(error)
    except InvalidObjectError as error:
        problem = f"{format_s3_uri(bucket.name, key)} {error}.{_ADVICE.get(error.condition, '')}"
    else:
        records = {name: _attach(item, document.list_current(item)) for name, item in state.records.items()}
        return replace(state, records=records, acceptances_uri=format_s3_uri(bucket.name, key))
    message = f"Accepted values could not be loaded and may be reported as findings: {problem}"
    return replace(state, acceptances_error=message, warnings=(*state.warnings, message))


def fetch_replaceable(bucket: StateBucket, key: str) -> FetchedObject | None:
    """Return the stored acceptances. Raises StateError if they are unreadable or have a newer version."""
    if stored := bucket.get(key):
        try:
            AcceptanceDocument.parse(stored.body)
        except InvalidObjectError as error:
            if error.is_newer:
                raise StateError(
                    f"{format_s3_uri(bucket.name, key)} {error}. Nothing was accepted."
                ) from None
    return stored


def load_acceptances(bucket: StateBucket, key: str) -> AcceptanceDocument:
    """Return the stored object, or an empty one. Raises StateError if it is unreadable or invalid."""
    stored = bucket.get(key)
    try:
        return AcceptanceDocument.parse(stored.body) if stored else AcceptanceDocument(resources={})
    except InvalidObjectError as error:
        raise StateError(f"{format_s3_uri(bucket.name, key)} {error}.") from None


def save_acceptances(
    bucket: StateBucket, key: str, state: StackState, added: Mapping[str, Sequence[Acceptance]]
) -> None:
    """Add acceptances by logical id, and drop those that ended. Raises like `update_acceptances`."""

    def update(document: AcceptanceDocument) -> ResourceEntries:
        return {
            name: merge_entries(
                document.list_current(record),
                [AcceptanceEntry.from_acceptance(item, record) for item in added.get(name, ())],
            )
            for name, record in state.records.items()
        }

    update_acceptances(bucket, key, state.origin.stack_arn, update)


def update_acceptances(
    bucket: StateBucket, key: str, stack_arn: str, update: Callable[[AcceptanceDocument], ResourceEntries]
) -> None:
    """Replace a stack's acceptances with the result of `update`. An invalid object is copied first.

    Raises:
        StateError: An S3 call failed, or the object was modified concurrently or has a newer version.
    """
    stored = fetch_replaceable(bucket, key)
    previous = AcceptanceDocument(resources={})
    if stored:
        try:
            previous = _parse_document(stored.body, stack_arn)
        except InvalidObjectError as error:
            digest = hashlib.sha256(stored.body).hexdigest()[:12]
            with suppress(StateConflict):  # An earlier attempt made the copy.
                bucket.put(f"{key}.{error.condition}-{digest}", stored.body, etag=None)
    resources = {name: entries for name, entries in update(previous).items() if entries}
    body = previous.model_copy(update={"stack_arn": stack_arn, "resources": resources}).to_json_bytes()
    bucket.put(key, body, etag=stored.etag if stored else None)


def merge_entries(
    current: Sequence[AcceptanceEntry], added: Sequence[AcceptanceEntry]
) -> list[AcceptanceEntry]:
    """Replace the entries at or below each added path."""
    new = {entry.path: entry for entry in added}
    kept = [e for e in current if not any(e.path[: depth + 1] in new for depth in range(len(e.path)))]
    return [*kept, *new.values()]


def remove_acceptances(record: ResourceState, ended: Sequence[Acceptance]) -> ResourceState:
    """Return the resource's state as if the `ended` values had never been accepted."""
    for item in ended:
        if item.target == "state" and is_in_state(record, item):
            record = replace_baseline(record, item.path, item.previous)
    return replace(record, acceptances=tuple(item for item in record.acceptances if item not in ended))


def is_in_state(record: ResourceState, acceptance: Acceptance) -> bool:
    """Return whether `--accept` wrote the value to cdkd's state, and no deploy has replaced it."""
    if record.source_id:  # Otherwise a forged `previous` would replace a CloudFormation template's value.
        return False
    path = acceptance.path
    has_parent = path[1:] and get_value(record.observed, path[:-1]) is not ABSENT
    stored = get_element(record.resource_type, record.baseline, path)
    return stored == acceptance.value and bool(stored is not ABSENT or has_parent)


def replace_baseline(record: ResourceState, path: Path, value: Any) -> ResourceState:
    """Return the resource's state with another expected value at `path`."""
    values = replace_element(record.resource_type, record.baseline, path, value)
    return replace(record, **{"properties" if record.observed is None else "observed": values})


def _attach(record: ResourceState, entries: Sequence[AcceptanceEntry]) -> ResourceState:
    withdrawn = tuple(entry.to_acceptance() for entry in entries if entry.withdrawn_at)
    current = tuple(entry.to_acceptance() for entry in entries if not entry.withdrawn_at)
    return replace(remove_acceptances(record, withdrawn), acceptances=current, withdrawn=withdrawn)


def _parse_document(body: bytes, stack_arn: str) -> AcceptanceDocument:
    """Parse the object, without the acceptances of an earlier CloudFormation stack of the same name."""
    document = AcceptanceDocument.parse(body)
    # Otherwise it would pass for that of an earlier stack, and a revert would remove what it accepts.
    if stack_arn and not document.stack_arn:
        raise InvalidObjectError(body)
    return document if document.stack_arn == stack_arn else document.model_copy(update={"resources": {}})


def _compute_digests(record: ResourceState, path: Path) -> tuple[str, str]:
    """Return an entry's `declaration_digest` and `collection_digest`."""
    resource_id = record.physical_id + record.stack_instance_id
    identity = [record.resource_type, resource_id, digest_declaration(record, path)]
    if has_elements(get_property(record.resource_type, path[:-1])):
        return digest_value(identity), digest_declaration(record, path[:-1])
    return digest_value([*identity, path[0] in record.properties]), ""
