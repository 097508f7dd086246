"""Finds the resource of an earlier finding, even if a deploy has imported it under another logical id."""

from __future__ import annotations

from collections.abc import Mapping
from functools import cached_property

from driftwarden.core.evidence import Expectation
from driftwarden.core.formatting.paths import parse_path
from driftwarden.core.grouping import group_by
from driftwarden.core.model import ResourceState
from driftwarden.findings.model import TrackedFinding
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.snapshots.deployments import identify_resource
from driftwarden.scan.snapshots.open_findings.expectations import hash_redacted
from driftwarden.secrets.declaration_hashes import hash_lasting_child, hash_value


class ResourceLocator:
    """Searches the resources of one stack."""

    def __init__(self, scanner: ResourceScanner) -> None:
        self._scanner = scanner
        self._records = scanner.state.records

    def find_resource(self, finding: TrackedFinding) -> str | None:
        """Return the logical id that a finding's physical resource has now, or None if the stack lacks it.

        It is usually the finding's own logical id. After an import under another logical id, the hash of
        the physical id finds the resource, provided that exactly one matches.
        """
        own = self._records.get(finding.logical_id)
        stored = finding.evidence.expectation or Expectation()
        resource_hash = stored.resource
        # A finding without a hash stays with its logical id.
        if own and resource_hash in ("", hash_value(own.physical_id)):
            return own.logical_id

        if successor := self._find_lasting_child(finding, resource_hash):
            return successor

        # An id can be a secret in one scan and not in the next, so try both forms.
        if own and resource_hash == self._hash_masked_id(own):
            # Keep the logical id unless the resource is found elsewhere. Another identity alone does not
            # prove a replacement: it also changes when the resource is imported into a recreated stack.
            same_identity = self._match_masked_id(stored)
            if len(same_identity) == 1:
                return same_identity[0].logical_id
            return own.logical_id

        matches = self._by_physical_id.get((finding.type, resource_hash)) or self._match_masked_id(stored)
        if len(matches) != 1:
            return None
        return matches[0].logical_id

    def _find_lasting_child(self, finding: TrackedFinding, resource_hash: str) -> str | None:
        """Return the resource that defines a finding's child now, if such a child outlives its resource."""
        if not resource_hash:
            return None
        path = parse_path(finding.path)
        records = self._records.values()
        names = [record.logical_id for record in records if hash_lasting_child(record, path) == resource_hash]
        if finding.logical_id in names:
            return finding.logical_id
        return next(iter(names), None)

    def _match_masked_id(self, stored: Expectation) -> list[ResourceState]:
        """Several resources can have the same masked id, such as `orders-***`, so also match the identity."""
        candidates = self._by_identity.get(stored.identity, ())
        return [item for item in candidates if self._hash_masked_id(item) == stored.resource]

    @cached_property
    def _by_physical_id(self) -> Mapping[tuple[str, str], list[ResourceState]]:
        """The resources by type and by the hash of their unredacted physical id.

        These hashes stay in memory, so they need no redaction. Redaction leaves an id without a secret as it
        is, so its stored hash matches.
        """
        return group_by(self._records.values(), lambda r: (r.resource_type, hash_value(r.physical_id)))

    @cached_property
    def _by_identity(self) -> Mapping[str, list[ResourceState]]:
        origin = self._scanner.state.origin
        return group_by(self._records.values(), lambda record: identify_resource(record, origin))

    def _hash_masked_id(self, record: ResourceState) -> str:
        return hash_redacted(record.physical_id, self._scanner)
