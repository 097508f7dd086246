"""Records who accepted which value and when, in one object per stack outside `state.json`.

cdkd overwrites the observed properties when it updates a resource, so the state alone cannot tell an accepted
value from an edit that a deploy captured.
"""

import hashlib
import json
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any, Literal, Self

from pydantic import AwareDatetime, Field, ValidationError

from driftwarden.core.errors import StateConflict, StateError
from driftwarden.core.formatting.names import format_s3_uri
from driftwarden.core.formatting.safe_json import to_json_value
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.json_model import StoredModel
from driftwarden.core.keyed_lists import index_entries, list_changed_keys
from driftwarden.core.model import ABSENT, Acceptance, AcceptanceTarget, Path, ResourceState, StackState
from driftwarden.core.property_paths import get_value, is_within
from driftwarden.resources.registry import get_declaration
from driftwarden.resources.spec.tags import is_tag_property
from driftwarden.state.bucket import StateBucket


class AcceptanceEntry(StoredModel):
    """A stored `Acceptance`. It applies while `declaration_digest` matches the state.

    A finding covers a whole tag list. `tag_digests` has the declaration digest of each accepted tag by key,
    so that deploying another tag does not end its acceptance.
    """

    path: tuple[str | int, ...] = Field(min_length=1)
    value: Any = None
    target: AcceptanceTarget
    accepted_by: str
    accepted_at: AwareDatetime
    declaration_digest: str
    tag_digests: dict[str, str] = Field(default={})

    @classmethod
    def from_acceptance(cls, acceptance: Acceptance, record: ResourceState) -> Self:
        """Create an entry that stays valid until the resource or its declared value changes."""
        path = acceptance.path
        is_tags = acceptance.target == "state" and is_tag_property(str(path[-1]))
        tags = list_changed_keys(get_value(record.properties, path), acceptance.value) if is_tags else ()
        return cls.model_validate(
            {
                "path": acceptance.path,
                **({} if acceptance.value is ABSENT else {"value": to_json_value(acceptance.value)}),
                "target": acceptance.target,
                "accepted_by": acceptance.accepted_by,
                "accepted_at": acceptance.accepted_at,
                "declaration_digest": _hash_declaration(record, path),
                "tag_digests": {key: _hash_tag(record, path, key) for key in tags},
            }
        )

    def to_acceptance(self) -> Acceptance:
        """Convert to the pipeline's model. An omitted `value` becomes ABSENT."""
        return Acceptance(
            path=self.path,
            value=self.value if "value" in self.model_fields_set else ABSENT,
            target=self.target,
            accepted_by=self.accepted_by,
            accepted_at=format_timestamp(self.accepted_at),
        )

    def find_current(self, record: ResourceState) -> Acceptance | None:
        """Return what remains accepted under the resource's current template, or None."""
        acceptance = self.to_acceptance()
        if self.declaration_digest == _hash_declaration(record, self.path):
            return acceptance
        declared, captured = get_value(record.properties, self.path), get_value(record.baseline, self.path)
        # A deploy that overwrites all tags ends the acceptance too.
        kept = [
            key
            for key in list_changed_keys(declared, captured)
            if self.tag_digests.get(key) == _hash_tag(record, self.path, key)
        ]
        if (
            not kept
            or len({type(side) for side in (declared, captured, acceptance.value) if side is not ABSENT}) > 1
        ):
            return None
        tags = {key: tag for key, tag in index_entries(declared).items() if key not in kept}
        tags |= {key: tag for key, tag in index_entries(self.value).items() if key in kept}
        return replace(acceptance, value=tags if isinstance(captured, Mapping) else list(tags.values()))


class AcceptanceDocument(StoredModel):
    """A stack's acceptances by logical id, oldest first."""

    schema_version: Literal[1]
    resources: dict[str, list[AcceptanceEntry]]

    def list_current(self, record: ResourceState) -> tuple[Acceptance, ...]:
        """Return the acceptances that no template change or replacement has ended."""
        entries = self.resources.get(record.logical_id, ())
        return tuple(filter(None, (entry.find_current(record) for entry in entries)))


def attach_acceptances(bucket: StateBucket, key: str, state: StackState) -> StackState:
    """Return the state with its acceptances, or with `acceptances_error` if they cannot be loaded."""
    try:
        stored = bucket.get(key)
        if stored is None:
            return state
        document = AcceptanceDocument.model_validate_json(stored.body)
    except StateError as error:
        problem = str(error)
    except ValidationError:
        problem = (
            f"{format_s3_uri(bucket.name, key)} is malformed. Restore an earlier version of it, or accept "
            "the values again."
        )
    else:
        records = {
            name: replace(record, acceptances=document.list_current(record))
            for name, record in state.records.items()
        }
        return replace(state, records=records)
    message = f"Accepted values could not be loaded and may be reported as findings: {problem}"
    return replace(state, acceptances_error=message, warnings=(*state.warnings, message))


def save_acceptances(
    bucket: StateBucket, key: str, state: StackState, added: Mapping[str, Sequence[Acceptance]]
) -> None:
    """Add acceptances by logical id, and drop those that ended. A malformed object is copied first.

    Raises:
        StateError: An S3 call failed, or the object was modified concurrently.
    """
    stored = bucket.get(key)
    previous = AcceptanceDocument(schema_version=1, resources={})
    if stored:
        try:
            previous = AcceptanceDocument.model_validate_json(stored.body)
        except ValidationError:
            with suppress(StateConflict):  # An earlier attempt made the copy.
                bucket.create(f"{key}.corrupt-{hashlib.sha256(stored.body).hexdigest()[:12]}", stored.body)
    resources = {}
    for name, record in state.records.items():
        new = added.get(name, ())
        paths = [acceptance.path for acceptance in new]
        kept = [old for old in previous.list_current(record) if not is_within(old.path, paths)]
        if kept or new:
            resources[name] = [AcceptanceEntry.from_acceptance(item, record) for item in (*kept, *new)]
    body = AcceptanceDocument(schema_version=1, resources=resources).to_json_bytes()
    if stored:
        bucket.replace(key, body, etag=stored.etag)
    else:
        bucket.create(key, body)


def _hash_declaration(record: ResourceState, path: Path) -> str:
    """Hash the resource's identity and the part of the template that determines the value at `path`."""
    declared: Any = record.properties
    for step in path:
        # A path can lead into a JSON string, which then counts as a whole.
        if isinstance(declared, Mapping):
            declared = declared.get(step)
    spec = get_declaration(record.resource_type)
    sources = spec.derived_from.get(str(path[0]), ()) if spec and declared is None else ()
    inputs = {name: record.properties[name] for name in sources if name in record.properties}
    return _hash([record.resource_type, record.physical_id, path[0] in record.properties, declared, inputs])


def _hash_tag(record: ResourceState, path: Path, key: str) -> str:
    declared = index_entries(get_value(record.properties, path)).get(key)
    return _hash([record.resource_type, record.physical_id, declared])


def _hash(content: Any) -> str:
    return hashlib.sha256(json.dumps(content, sort_keys=True).encode()).hexdigest()[:16]
