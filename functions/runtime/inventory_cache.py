"""The inventories of fleets, which a function parses once for many invocations."""

from typing import Final

from driftwarden.aws.error_codes import get_error_code
from driftwarden.core.errors import PublishError
from driftwarden.core.versioned import InvalidObjectError
from driftwarden.fleet.inventory import StackInventory
from driftwarden.reports.storage.keys import build_fleet_key
from driftwarden.reports.storage.s3 import ReportBucket
from runtime.function import logger

_cache: Final[dict[str, tuple[str, StackInventory]]] = {}
"""The ETag and the inventory by key. A conditional request checks each use."""


def load_cached_inventory(bucket: ReportBucket, fleet: str) -> StackInventory:
    """Return a fleet's inventory, which only its runs can write. It is empty until a run has written it.

    Raises:
        PublishError: s3:GetObject failed.
    """
    key, problem = build_fleet_key(fleet, "inventory.json"), "is missing or unreadable"
    try:
        if stored := bucket.get(key, **({"IfNoneMatch": _cache[key][0]} if key in _cache else {})):
            _cache[key] = stored[1], StackInventory.parse(stored[0])
            return _cache[key][1]
    except InvalidObjectError as error:
        problem = str(error)
    except PublishError as error:
        if get_error_code(error.__cause__) != "304":
            raise
        return _cache[key][1]
    logger.warning("s3://%s/%s %s, so the fleet's stacks wait for its next run", bucket.name, key, problem)
    return StackInventory(fleet=fleet)
