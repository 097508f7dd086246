"""Compares a resource that came from another stack with that stack's HMAC key.

Each stack hashes secrets with its own key. A hash cannot be converted to another key, because the secret may
be gone. So a moved resource (see `moves.py`) keeps its key, and `ResourceSnapshot.key_id` names it.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import cache, partial

from driftwarden.core.grouping import group_by
from driftwarden.core.model import StackId, StackRef
from driftwarden.scan.resource.hashing import create_hasher
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.snapshots.diff import ResourceDiff, SnapshotDiffer
from driftwarden.scan.snapshots.storage.document import InheritedKey, ResourceSnapshot, StackSnapshot
from driftwarden.scan.snapshots.storage.secret_hashes import SecretHashes
from driftwarden.secrets.output.declaration_hashes import hash_value


def inherit_key(
    snapshot: StackSnapshot, logical_id: str, source: StackSnapshot, stack: StackId
) -> StackSnapshot:
    """Return `snapshot` with the key of a resource that it has taken from `source`, the one of `stack`."""
    resource = snapshot.resources[logical_id]
    key_id = resource.key_id
    key = source.inherited_keys.get(key_id)
    if key is None and source.encrypted_key:
        key_id = hash_value(source.encrypted_key)
        key = InheritedKey(
            stack=stack.qualified_name, encrypted_key=source.encrypted_key, secrets=source.secrets
        )
    if key is None:
        return snapshot
    resources = snapshot.resources | {logical_id: resource.model_copy(update={"key_id": key_id})}
    return snapshot.model_copy(
        update={"resources": resources, "inherited_keys": snapshot.inherited_keys | {key_id: key}}
    )


def list_used_keys(snapshot: StackSnapshot) -> dict[str, InheritedKey]:
    """Return the inherited keys that a current or departed resource still needs, by id."""
    resources = [*snapshot.resources.values(), *(entry.snapshot for entry in snapshot.departed.values())]
    used = {resource.key_id for resource in resources}
    return {key_id: key for key_id, key in snapshot.inherited_keys.items() if key_id in used}


def get_key_owner(key: InheritedKey, stack: StackId) -> StackId:
    """Return the stack in the encryption context of a key that `stack` has inherited."""
    return StackId.from_ref(StackRef.from_qualified_name(key.stack, stack.region), stack.account)


class InheritedKeys:
    """The inherited keys in the `snapshot` of `stack`. Each is decrypted on first use.

    `decrypt` takes the key's owner and the encrypted key. It raises or returns None if KMS fails.
    """

    def __init__(
        self, snapshot: StackSnapshot, stack: StackId, decrypt: Callable[[StackId, str], bytes | None]
    ) -> None:
        self._keys = snapshot.inherited_keys
        self._getters = {
            key_id: cache(partial(decrypt, get_key_owner(key, stack), key.encrypted_key))
            for key_id, key in self._keys.items()
        }

    def load_secrets(self, hashes: SecretHashes) -> None:
        """Keep masking the secrets that the earlier stacks have seen."""
        for key_id, key in self._keys.items():
            hashes.add(key.secrets, self._getters[key_id])

    def diff_all(
        self,
        differ: SnapshotDiffer,
        results: Sequence[ResourceScanResult],
        stored: Mapping[str, ResourceSnapshot],
    ) -> list[ResourceDiff]:
        """Run `differ.diff_all`, with the inherited key for each resource that has one."""
        key_ids = {name: item.key_id for name, item in stored.items() if item.key_id in self._keys}
        diffs = {}
        for key_id, group in group_by(results, lambda result: key_ids.get(result.record.logical_id)).items():
            if key_id is None:
                found = differ.diff_all(group, stored)
            else:
                found = self._diff_with_key(key_id, differ, group, stored)
            diffs.update({diff.result.record.logical_id: diff for diff in found})
        return [diffs[result.record.logical_id] for result in results]

    def _diff_with_key(
        self,
        key_id: str,
        differ: SnapshotDiffer,
        results: Sequence[ResourceScanResult],
        stored: Mapping[str, ResourceSnapshot],
    ) -> list[ResourceDiff]:
        hasher = create_hasher(self._getters[key_id])
        keyed = replace(differ, hasher=hasher, findings=differ.findings.with_hasher(hasher))
        diffs = []
        for diff in keyed.diff_all(results, stored):
            if diff.snapshot is None:
                diffs.append(diff)
            else:  # The new snapshot of a replaced resource was hashed with this key too.
                diffs.append(diff._replace(snapshot=diff.snapshot.model_copy(update={"key_id": key_id})))
        return diffs
