"""Finds the watched stacks that a change event can refer to, and how to scan them.

A stack is watched if the configuration lists it or an ancestor, or else if a fleet has discovered it. Its
scanner stores an index with hashes of its resources' names, with which change events are matched.
"""

from collections.abc import Collection, Mapping
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Final, NamedTuple

from driftwarden.cloudtrail.change_events.resource_index import ResourceIndex, parse_resource_index
from driftwarden.core.errors import PublishError
from driftwarden.core.stacks import StackId
from driftwarden.fleet.discovery.inventory import build_scan_request
from driftwarden.storage.keys import RESOURCE_INDEXES, parse_stack_key
from process_change_events.environment import ChangeEventEnvironment
from runtime.inventory_cache import load_cached_inventory

_MAX_WORKERS: Final = 16


class _CachedIndex(NamedTuple):
    etag: str
    content: ResourceIndex | None


_cache: Final[dict[str, _CachedIndex]] = {}
"""The parsed indexes by key. Each batch lists the ETags, so no entry is used stale."""


class StackRouter:
    """The watched stacks as of one batch. Methods raise `PublishError` if an S3 request fails.

    They come from the deployment and from discovery, never from an object that scanners write.
    """

    def __init__(self, environment: ChangeEventEnvironment) -> None:
        self._bucket = environment.bucket
        self._listed = environment.stacks
        # The order is reversed, so that the first fleet wins if several have a stack.
        self._fleets = {
            member.stack_id: fleet
            for fleet in reversed(environment.fleets)
            for member in load_cached_inventory(self._bucket, fleet).members
        }

    def get_scan_event(self, stack: StackId) -> dict[str, Any] | None:
        """Return the event for a stack's scanner, or None if it is not watched."""
        if not self._listed.isdisjoint(stack.with_ancestors):
            return {"stack": stack.name, "region": stack.region}
        if stack not in self._fleets:
            return None
        return build_scan_request(self._fleets[stack], stack)

    def load_indexes(self, regions: Mapping[str, Collection[str]]) -> dict[str, list[ResourceIndex]]:
        """Load the indexes of the watched stacks in the given regions, by account. `*` means all regions."""
        with ThreadPoolExecutor(_MAX_WORKERS) as pool:
            listings = list(pool.map(self._list_indexes, regions, regions.values()))
            loads = [pool.map(self._load_index, stacks, stacks.values()) for stacks in listings]
            return {account: [*filter(None, found)] for account, found in zip(regions, loads, strict=True)}

    def _list_indexes(self, account: str, regions: Collection[str]) -> dict[StackId, dict[str, Any]]:
        """Return the S3 listing's entry for the index of each watched stack."""
        entries = {}
        for entry in self._bucket.list_objects(f"{RESOURCE_INDEXES}{account}/"):
            stack = parse_stack_key(entry["Key"], RESOURCE_INDEXES)
            if not stack or not self.get_scan_event(stack):
                continue
            if "*" in regions or stack.region in regions:
                entries[stack] = entry
        return entries

    def _load_index(self, stack: StackId, entry: Mapping[str, Any]) -> ResourceIndex | None:
        key = entry["Key"]
        bucket = self._bucket
        if key not in _cache or _cache[key].etag != entry["ETag"]:
            if (stored := bucket.get(key)) is None:
                raise PublishError(
                    f"s3://{bucket.name}/{key} is unreadable. Allow this function s3:GetObject on it."
                )
            body, etag = stored
            _cache[key] = _CachedIndex(etag, parse_resource_index(body, stack=stack))
        return _cache[key].content
