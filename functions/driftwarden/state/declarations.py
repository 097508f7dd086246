"""The redacted summary of a state file that ownership checks cache."""

from __future__ import annotations

import zlib
from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Final

import orjson

from driftwarden.core.credential_ids import CREDENTIAL_ID_TYPES, hash_credential_id
from driftwarden.core.errors import StateUnreadable
from driftwarden.core.model import ForeignResource, ResourceState, StackRef, StateOrigin
from driftwarden.resources.spec.sdk_calls import get_lookup_type
from driftwarden.secrets import MASK, Redactor
from driftwarden.secrets.collect import collect_recorded_credentials
from driftwarden.secrets.credentials import mask_credentials
from driftwarden.state.bucket import FetchedObject
from driftwarden.state.schema import decode_document, get_legacy_region, read_document

_PAYLOAD_PROPERTIES: Final = frozenset(
    {
        "AssumeRolePolicyDocument", "Code", "ContainerDefinitions", "Definition", "DefinitionString",
        "Environment", "LaunchTemplateData", "Parameters", "SecretString", "Tags", "UserData", "Value",
        "Variables",
    }
)  # fmt: skip
"""Large or free-form properties that identify nothing and may hold an unrecognizable secret."""

_IDENTIFIER_SUFFIXES: Final = ("Arn", "ARN", "Id", "Name", "Url")


@dataclass(frozen=True, slots=True, kw_only=True)
class StackDeclarations:
    """The resources that one version of a state file declares, with credentials masked.

    Attributes:
        etag: Empty if the download failed, so that the next check retries it.
        failure: Why the file, or a part of it, is unreadable.
        by_type: Compressed JSON rows by resource type. Most types are never decoded.
    """

    ref: StackRef
    etag: str = ""
    failure: str = ""
    by_type: Mapping[str, bytes] = field(default_factory=dict)

    def list_resources(self, type_name: str) -> list[ForeignResource]:
        """Decode the resources of one type."""
        if type_name not in self.by_type:
            return []
        rows = orjson.loads(zlib.decompress(self.by_type[type_name]))
        return [ForeignResource(stack=self.ref, resource_type=type_name, **row) for row in rows]


def extract_declarations(stored: FetchedObject, ref: StackRef, bucket: str) -> StackDeclarations:
    """Summarize a state file. Captured values are dropped, credentials masked, references unresolved."""
    origin = StateOrigin(bucket=bucket, key=stored.key, etag=stored.etag)
    try:
        document = decode_document(stored.body, ref, origin)
    except StateUnreadable as error:
        return StackDeclarations(ref=ref, etag=stored.etag, failure=str(error))
    state = read_document(document, StackRef(ref.name, ref.region or get_legacy_region(document)), origin)
    failure = "Some of its entries cannot be read."
    rows = defaultdict(list)
    try:
        for record in state.records.values():
            rows[get_lookup_type(record)].append(_summarize(record))
        by_type = {name: zlib.compress(orjson.dumps(items), 1) for name, items in rows.items()}
    except (RecursionError, orjson.JSONEncodeError):
        return StackDeclarations(ref=state.ref, etag=stored.etag, failure=failure)
    return StackDeclarations(
        ref=state.ref, etag=stored.etag, failure=failure if state.unreadable else "", by_type=by_type
    )


def _summarize(record: ResourceState) -> dict[str, Any]:
    redactor = Redactor()
    for credential in collect_recorded_credentials(record):
        redactor.add(credential)
    properties = {key: value for key, value in record.properties.items() if key not in _PAYLOAD_PROPERTIES}
    masked = mask_credentials(properties, (), record.resource_type, lambda _: MASK)
    attributes = {
        key: value for key, value in record.attributes.items() if key.endswith(_IDENTIFIER_SUFFIXES)
    }
    return {
        "logical_id": record.logical_id,
        "physical_id": hash_credential_id(record.physical_id)
        if record.resource_type in CREDENTIAL_ID_TYPES
        else redactor.redact_text(record.physical_id),
        "properties": redactor.redact(masked),
        "attributes": redactor.redact(attributes),
    }
