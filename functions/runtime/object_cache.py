"""Objects of the reports bucket that a function parses once for many invocations."""

from collections.abc import Callable, Mapping
from typing import Any, Final, TypeVar

from driftwarden.core.errors import PublishError
from driftwarden.core.versioned import InvalidObjectError
from driftwarden.fleet.inventory import StackInventory
from driftwarden.reports.storage.keys import build_fleet_key
from driftwarden.reports.storage.s3 import ReportBucket
from runtime.function import logger

T = TypeVar("T")

_cache: Final[dict[str, tuple[str, Any]]] = {}
"""The ETag and parsed content of objects by key. Callers list the ETags, so no entry is used stale."""


def load_cached(bucket: ReportBucket, entry: Mapping[str, Any], parse: Callable[[bytes], T]) -> T:
    """Return the parsed object of a ListObjectsV2 entry. Raises `PublishError` if it cannot be read."""
    key = entry["Key"]
    if key not in _cache or _cache[key][0] != entry["ETag"]:
        if (stored := bucket.get(key)) is None:
            raise PublishError(f"s3://{bucket.name}/{key} is unreadable. Allow s3:GetObject on it.")
        _cache[key] = stored[1], parse(stored[0])
    content: T = _cache[key][1]
    return content


def load_cached_inventory(bucket: ReportBucket, fleet: str) -> StackInventory:
    """Return a fleet's inventory, which only its runs can write. It is empty before the first run.

    Raises:
        PublishError: The inventory could not be read.
    """
    for entry in bucket.list_objects(key := build_fleet_key(fleet, "inventory.json")):
        try:
            return load_cached(bucket, entry, StackInventory.parse)
        except InvalidObjectError as error:
            logger.warning(
                "s3://%s/%s %s, so the fleet's stacks wait for its next run", bucket.name, key, error
            )
    return StackInventory(fleet=fleet)
