"""The conditions under which the revert of a bucket property gets a warning or is refused.

Each function takes the value that the revert would write and the live one, in CloudFormation's format.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from driftwarden.resources.spec.responses import get_list
from driftwarden.resources.spec.siblings import list_or_empty, mapping_or_empty


def weakens_public_access_block(desired: Any, live: Any) -> bool:
    """Return whether the revert disables an active Block Public Access setting."""
    kept = mapping_or_empty(desired)
    return any(is_enabled and not kept.get(name) for name, is_enabled in mapping_or_empty(live).items())


def removes_public_access_block(desired: Any, live: Any) -> bool:
    """Return whether the revert disables all Block Public Access settings.

    cdkd also records all settings as false for a bucket without this configuration.
    """
    blocks = isinstance(desired, Mapping) and any(desired.values())
    return not blocks and weakens_public_access_block(desired, live)


def adds_expiration(desired: Any, live: Any) -> bool:
    """Return whether the revert adds or changes a lifecycle rule that expires objects."""
    before = _get_rules(live)
    return any(rule not in before and _has_expiration(rule) for rule in _get_rules(desired))


def _has_expiration(rule: Any) -> bool:
    """Match fields such as ExpirationInDays, NoncurrentVersionExpiration and ExpiredObjectDeleteMarker."""
    return any("Expir" in name for name in rule)


def _get_rules(configuration: Any) -> list[Any]:
    return get_list(configuration, "Rules")


def removes_notifications(desired: Any, live: Any) -> bool:
    """Return whether a live notification is missing from the baseline."""
    for name, entries in mapping_or_empty(live).items():
        kept = mapping_or_empty(desired).get(name) or []
        if any(entry not in kept for entry in list_or_empty(entries)):
            return True
    return False


def allows_acls(desired: Any, live: Any) -> bool:
    """Return whether the desired ownership controls enable ACLs."""
    return _get_rules(desired) != [{"ObjectOwnership": "BucketOwnerEnforced"}]


def disables_object_lock(desired: Any, live: Any) -> bool:
    """Return whether the baseline has Object Lock disabled."""
    return not (isinstance(desired, Mapping) and desired.get("ObjectLockEnabled"))
