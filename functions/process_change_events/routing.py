"""Finds the watched stacks that a change event can refer to, and how to scan them."""

from __future__ import annotations

import json
from collections.abc import Callable, Collection, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from functools import partial
from typing import Any, Final, TypeVar

from driftwarden.core.errors import PublishError
from driftwarden.core.model import StackId, StackRef
from driftwarden.reports.storage.keys import RESOURCE_INDEXES, build_fleet_key, parse_stack_key
from driftwarden.reports.storage.s3 import ReportBucket
from driftwarden.scan.change_events.resource_index import ResourceIndex, parse_resource_index
from process_change_events.environment import ChangeEventEnvironment
from runtime.scan_event import parse_role_account

T = TypeVar("T")

_MAX_WORKERS: Final = 16

_cache: Final[dict[str, tuple[str, Any]]] = {}
"""The ETag and parsed content of objects by key. Each batch lists the ETags, so no entry is used stale."""


class StackRouter:
    """The watched stacks as of one batch. Methods raise `PublishError` if an S3 request fails.

    Roles and settings come from the deployment and from discovery, never from an object that scanners write.
    """

    def __init__(self, bucket: ReportBucket, environment: ChangeEventEnvironment) -> None:
        self._bucket = bucket
        self._listed = environment.stacks
        self._fleets = [
            self._load(entry, _parse_scan_events)
            for fleet in environment.fleets
            for entry in bucket.list_objects(build_fleet_key(fleet, "scans.json"))
        ]

    def get_scan_event(self, stack: StackId) -> dict[str, Any] | None:
        """Return the event for a stack's scanner, or None if it is not watched. Fleets' have a `roleArn`."""
        for name in stack.ref.lineage:
            if undeclared := self._listed.get(replace(stack, name=name)):
                event = {"stack": stack.name, "region": stack.region, "undeclared": undeclared}
                return event if name == stack.name else event | {"allowDestroyed": True}
        return next((fleet[stack] for fleet in self._fleets if stack in fleet), None)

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
        return self._load(entry, partial(parse_resource_index, stack=stack))

    def _load(self, entry: Mapping[str, Any], parse: Callable[[bytes], T]) -> T:
        key = entry["Key"]
        if key not in _cache or _cache[key][0] != entry["ETag"]:
            if (stored := self._bucket.get(key)) is None:
                raise PublishError(f"s3://{self._bucket.name}/{key} is unreadable. Allow s3:GetObject on it.")
            _cache[key] = stored[1], parse(stored[0])
        content: T = _cache[key][1]
        return content


def _parse_scan_events(body: bytes) -> dict[StackId, dict[str, Any]]:
    return {
        StackId.from_ref(
            StackRef(event["stack"], event["region"], event["source"]),
            parse_role_account(event["roleArn"]) or "",
        ): event
        for event in json.loads(body)
    }
