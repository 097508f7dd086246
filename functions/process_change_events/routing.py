"""Finds the watched stacks that a change event can refer to, and how to scan them."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Final

from driftwarden.core.errors import PublishError
from driftwarden.core.model import StackId
from driftwarden.fleet.inventory import build_scan_request
from driftwarden.reports.storage.keys import RESOURCE_INDEXES, parse_stack_key
from driftwarden.scan.cloudtrail.change_events.resource_index import ResourceIndex, parse_resource_index
from process_change_events.environment import ChangeEventEnvironment
from runtime.inventory_cache import load_cached_inventory

_MAX_WORKERS: Final = 16

_cache: Final[dict[str, tuple[str, ResourceIndex | None]]] = {}
"""The ETag and parsed content of indexes by key. Each batch lists the ETags, so no entry is used stale."""


class StackRouter:
    """The watched stacks as of one batch. Methods raise `PublishError` if an S3 request fails.

    They come from the deployment and from discovery, never from an object that scanners write.
    """

    def __init__(self, environment: ChangeEventEnvironment) -> None:
        self._bucket = environment.bucket
        self._listed = environment.stacks
        self._fleets = {
            member.stack_id: fleet
            for fleet in reversed(environment.fleets)
            for member in load_cached_inventory(self._bucket, fleet).members
        }

    def get_scan_event(self, stack: StackId) -> dict[str, Any] | None:
        """Return the event for a stack's scanner, or None if it is not watched."""
        if not self._listed.isdisjoint(stack.with_ancestors):
            return {"stack": stack.name, "region": stack.region}
        return build_scan_request(self._fleets[stack], stack) if stack in self._fleets else None

    def load_indexes(self, regions: Mapping[str, Collection[str]]) -> dict[str, list[ResourceIndex]]:
        """Load the indexes of the watched stacks in the given regions, by account. `*` means all regions."""
        with ThreadPoolExecutor(_MAX_WORKERS) as pool:
            listings = list(pool.map(self._list_indexes, regions, regions.values()))
            loads = [pool.map(self._load_index, stacks, stacks.values()) for stacks in listings]
            return {account: [*filter(None, found)] for account, found in zip(regions, loads, strict=True)}

    def _list_indexes(self, account: str, regions: Collection[str]) -> dict[StackId, dict[str, Any]]:
        return {
            stack: entry
            for entry in self._bucket.list_objects(f"{RESOURCE_INDEXES}{account}/")
            if (stack := parse_stack_key(entry["Key"], RESOURCE_INDEXES))
            and ("*" in regions or stack.region in regions)
            and self.get_scan_event(stack)
        }

    def _load_index(self, stack: StackId, entry: Mapping[str, Any]) -> ResourceIndex | None:
        key, bucket = entry["Key"], self._bucket
        if key not in _cache or _cache[key][0] != entry["ETag"]:
            if (stored := bucket.get(key)) is None:
                raise PublishError(f"s3://{bucket.name}/{key} is unreadable. Allow s3:GetObject on it.")
            _cache[key] = stored[1], parse_resource_index(stored[0], stack=stack)
        return _cache[key][1]
