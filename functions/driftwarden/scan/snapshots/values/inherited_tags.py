"""Remembers which tags a resource inherited, such as an instance from its launch template.

Old versions of a launch template are often deleted while their instances still run. Without the snapshot,
the inherited tags would then look like edits. The snapshot has only hashes, so no revert takes a value from
it.
"""

from collections.abc import Mapping

from driftwarden.core.model import ResourceState
from driftwarden.scan.resource.hashing import ValueEncoder
from driftwarden.scan.resource.inherited_tags import TAGS, add_inherited_tags, get_tags, select_undeclared
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.snapshots.storage.document import ResourceSnapshot


def follow_inherited_tags(
    snapshot: ResourceSnapshot, record: ResourceState, result: ComparedResource, encoder: ValueEncoder
) -> tuple[ResourceSnapshot, ResourceState]:
    """Return the snapshot with the inherited tags that the resource has had, and the record to compare.

    The record declares the remembered tags that the resource has lost. If the read could not tell which tags
    are inherited, it declares the live tags that are remembered with the same value.
    """
    inherited = None
    if result.read_context:
        inherited = result.read_context.inherited_tags
    if not (inherited or snapshot.inherited_tags):
        return snapshot, record

    live = get_tags(result.live or {})
    if inherited is None:
        hashes = _hash_tags(live, encoder)
        unchanged = {key: live[key] for key in hashes if hashes[key] in snapshot.inherited_tags}
        return snapshot, add_inherited_tags(record, unchanged)

    hashes = _hash_tags(inherited, encoder)
    seen = [key for key in hashes if key in live or hashes[key] in snapshot.inherited_tags]
    removed = {key: inherited[key] for key in seen if key not in live}
    snapshot = snapshot.model_copy(update={"inherited_tags": tuple(sorted(hashes[key] for key in seen))})
    return snapshot, add_inherited_tags(record, removed)


def _hash_tags(tags: Mapping[str, str], encoder: ValueEncoder) -> dict[str, str]:
    """Return the hash of each undeclared tag by key. A secret is left out if there is no HMAC key."""
    hashes = {}
    for key, value in select_undeclared(encoder.record, tags).items():
        tag = {"Key": key, "Value": value}
        if tag_hash := encoder.hash(tag, is_secret=encoder.is_secret((TAGS,), [tag])):
            hashes[key] = tag_hash
    return hashes
