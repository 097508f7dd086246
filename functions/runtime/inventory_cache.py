"""The inventories of fleets, which a function parses once for many invocations."""

from typing import Final, NamedTuple

from driftwarden.aws.error_codes import get_error_code
from driftwarden.core.errors import PublishError
from driftwarden.core.versioned import InvalidObjectError
from driftwarden.fleet.discovery.inventory import StackInventory
from driftwarden.storage.keys import build_fleet_key
from driftwarden.storage.s3 import ReportBucket
from runtime.function import logger

_NOT_MODIFIED: Final = "304"


class _CachedInventory(NamedTuple):
    etag: str
    inventory: StackInventory


_cache: Final[dict[str, _CachedInventory]] = {}
"""The inventories by key. A conditional request checks each use."""


def load_cached_inventory(bucket: ReportBucket, fleet: str) -> StackInventory:
    """Return a fleet's inventory, which only its runs can write. It is empty until a run has written it.

    Raises:
        PublishError: s3:GetObject failed.
    """
    key = build_fleet_key(fleet, "inventory.json")
    condition = {}
    if key in _cache:
        condition["IfNoneMatch"] = _cache[key].etag

    problem = "is missing or unreadable"
    try:
        if stored := bucket.get(key, **condition):
            body, etag = stored
            _cache[key] = _CachedInventory(etag, StackInventory.parse(body))
            return _cache[key].inventory
    except InvalidObjectError as error:
        problem = str(error)
    except PublishError as error:
        if get_error_code(error.__cause__) != _NOT_MODIFIED:
            raise
        return _cache[key].inventory
    logger.warning("s3://%s/%s %s, so the fleet's stacks wait for its next run", bucket.name, key, problem)
    return StackInventory(fleet=fleet)
