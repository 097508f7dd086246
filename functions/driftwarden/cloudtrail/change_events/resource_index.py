"""An index of the identifiers that CloudTrail events may use for a stack's resources.

Identifiers are hashed so that physical ids never leave the scanner.

A resource has several names, such as its id and its ARN. Each is stored as a set of hashed parts, and an
event matches if it mentions all parts of one name. For example, the id `api1|stage1` needs both `api1` and
`stage1`. A resource also has its parents' names, because a write to a queue can change the queue's policy.
"""

import hashlib
import re
from collections.abc import Collection, Iterator
from typing import Final, Literal

from pydantic import Field

from driftwarden.cloudtrail.attribution.events import get_resource_names
from driftwarden.cloudtrail.attribution.resource_names import DEFAULT_PARENT, split_names
from driftwarden.cloudtrail.event_sources import get_event_region, get_event_source
from driftwarden.core.json_model import LenientModel
from driftwarden.core.model import ResourceState, StackState
from driftwarden.core.property_paths import iter_strings
from driftwarden.core.stacks import SourceKind, StackFieldsMixin, StackId
from driftwarden.core.versioned import InvalidObjectError, VersionedModel
from driftwarden.reports.document import Notice
from driftwarden.resources.skipped import should_read
from driftwarden.resources.spec.identity import classify_id
from driftwarden.storage.conditional import build_unreadable_error, put_if_unchanged
from driftwarden.storage.corrupt import preserve_invalid
from driftwarden.storage.keys import build_corrupt_prefix, build_resource_index_key
from driftwarden.storage.s3 import ReportBucket

_HASH_LENGTH: Final = 16
_MAX_NAME_LENGTH: Final = 2048
"""Maximum length of an ARN. Longer strings cannot be identifiers."""
_SEPARATORS: Final = re.compile(r"[:/]")
UNIQUE_ID_FORMS: Final = ("arn", "url", "hex")

HashedName = frozenset[str]
"""Hashes that must all occur in an event for it to match."""


class IndexedResource(LenientModel):
    """A resource's event source, event region and alternative names, each a list of hashed parts.

    `parent_names` are those of the `names` that other resources can share.
    """

    logical_id: str
    source: str
    region: str
    names: list[list[str]]
    parent_names: list[list[str]]

    def is_named(self, mentioned: frozenset[str]) -> bool:
        """Return whether the result of `hash_mentioned_identifiers` names the resource or a parent."""
        return any(map(mentioned.issuperset, self.names))

    def is_own_name(self, mentioned: frozenset[str]) -> bool:
        """Return whether it is known to name the resource itself."""
        return any(mentioned.issuperset(name) for name in self.names if name not in self.parent_names)


class ResourceIndex(VersionedModel, StackFieldsMixin):
    """The hashed resource identifiers of a stack, and the ARN of its scanner function."""

    schema_version: Literal[1] = 1
    stack: str
    region: str
    account: str
    source: SourceKind
    scanner: str
    resources: list[IndexedResource] = Field(default=[])


def parse_resource_index(body: bytes, stack: StackId) -> ResourceIndex | None:
    """Parse a stored index, or return None if it is invalid or belongs to another stack."""
    try:
        return _parse_index(body, stack)
    except InvalidObjectError:
        return None


def _parse_index(body: bytes, stack: StackId) -> ResourceIndex:
    index = ResourceIndex.parse(body)
    if index.stack_id != stack or not index.scanner.startswith("arn:"):
        raise InvalidObjectError(body)
    return index


def save_resource_index(bucket: ReportBucket, index: ResourceIndex) -> list[Notice]:
    """Store the index if it changed, and return a notice if the stored one is unusable.

    Raises:
        PublishError: An S3 request failed, or the stored index may not be read.
    """
    key = build_resource_index_key(index.stack_id)
    body = index.to_json_bytes()
    stored = bucket.get_body(key)
    if stored is None:
        if put_if_unchanged(bucket, key, body, None):
            return []
        bucket.put(key, body)  # The change watcher has another role, which may be able to read it.
        raise build_unreadable_error(bucket, key)

    notices = []
    try:
        _parse_index(stored, index.stack_id)
    except InvalidObjectError as error:
        if error.is_newer:
            message = f"s3://{bucket.name}/{key} {error}. Until then, only scheduled scans find edits."
            return [Notice(kind="corruptObject", message=message)]
        if error.condition == "corrupt":
            notice = preserve_invalid(bucket, key, error, build_corrupt_prefix(index.stack_id))
            notices.append(notice.append("Recent edits may wait for the next scheduled scan."))
    if body != stored:
        bucket.put(key, body)
    return notices


def build_resource_index(state: StackState, *, account: str, scanner: str) -> ResourceIndex:
    """Index the scannable resources of a stack.

    Args:
        state: The stack's recorded state.
        account: Id of the stack's AWS account.
        scanner: ARN of the Lambda function to invoke when an event matches.
    """
    records = [record for record in state.records.values() if _is_scannable(record)]
    own_names = {record.logical_id: frozenset(_hash_own_names(record)) for record in records}
    parents = find_parents(records)

    resources = []
    for record in records:
        own = own_names[record.logical_id]
        shared = set(_hash_unique_parts(record))
        for parent in parents[record.logical_id]:
            shared |= own_names[parent.logical_id]
        shared -= own
        # The last name in an ARN can also be that of a resource with another parent, as in `test/web`.
        names = [name for name in split_names(record.physical_id) if name != DEFAULT_PARENT]
        if classify_id(record.physical_id) == "arn" and len(names) > 1:
            own |= {_hash_name(*names)}
            shared.add(_hash_name(names[-1]))
        resources.append(
            IndexedResource(
                logical_id=record.logical_id,
                source=get_event_source(record.resource_type),
                region=get_event_region(record.resource_type, state.ref.region),
                names=sorted(map(sorted, own | shared)),
                parent_names=sorted(map(sorted, shared)),
            )
        )
    return ResourceIndex(
        stack=state.ref.name,
        region=state.ref.region,
        account=account,
        source=state.ref.source,
        scanner=scanner,
        resources=resources,
    )


def hash_mentioned_identifiers(value: object) -> frozenset[str]:
    """Hash every possible identifier in a JSON value: its strings and their ARN or URL segments."""
    parts: set[str] = set()
    for text in iter_strings(value):
        if len(text) <= _MAX_NAME_LENGTH:
            parts.update([text, *text.split(":"), *_SEPARATORS.split(text)])
    parts.discard("")
    return _hash_name(*parts)


def _hash_name(*parts: str) -> HashedName:
    """Return the truncated SHA-256 hashes that represent these identifiers in the index."""
    # IAM, RDS and Route 53 accept names in any case, and Route 53 with or without the final dot.
    texts = (part.lower().removesuffix(".").encode("utf-8", "surrogatepass") for part in parts)
    return frozenset(hashlib.sha256(text).hexdigest()[:_HASH_LENGTH] for text in texts)


def _is_scannable(record: ResourceState) -> bool:
    return bool(record.physical_id) and should_read(record.resource_type)


def _hash_own_names(record: ResourceState) -> Iterator[HashedName]:
    """Hash the physical id, its composite parts and the ARNs. Other attributes may be secret."""
    parts = record.physical_id.split("|")
    if len(parts) > 1:
        yield _hash_name(*filter(None, parts))
    yield from map(_hash_name, _iter_identifiers(record))


def _hash_unique_parts(record: ResourceState) -> Iterator[HashedName]:
    """Hash each part of an id that is unique alone, such as an ARN.

    A request can omit the other parts, or have them as numbers, as with a rule's ports.
    """
    for part in re.split(r"[|,]", record.physical_id):
        if classify_id(part) in UNIQUE_ID_FORMS:
            yield from map(_hash_name, get_resource_names(part))


def _iter_identifiers(record: ResourceState) -> Iterator[str]:
    yield from get_resource_names(record.physical_id)
    for value in record.attributes.values():
        if isinstance(value, str) and value.startswith("arn:"):
            yield value


def find_parents(records: Collection[ResourceState]) -> dict[str, list[ResourceState]]:
    """Return the parents of each resource, by logical id. For example, a queue is its policy's parent.

    A parent is a resource of the same service that the properties refer to. A composite id already includes
    its parent.
    """
    by_identifier = {
        (get_event_source(record.resource_type), text): record
        for record in records
        for text in _iter_identifiers(record)
    }
    parents: dict[str, list[ResourceState]] = {record.logical_id: [] for record in records}
    for record in records:
        if "|" in record.physical_id:
            continue
        source = get_event_source(record.resource_type)
        for text in iter_strings(record.properties):
            if parent := by_identifier.get((source, text)):
                parents[record.logical_id].append(parent)
    return parents
