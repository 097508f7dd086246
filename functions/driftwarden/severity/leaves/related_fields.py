"""Rate the fields whose effect depends on another field of the same list element."""

import math
from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Final

from driftwarden.core.difference import Difference
from driftwarden.core.model import Properties
from driftwarden.core.pairing import diff_lists
from driftwarden.core.property_paths import get_value, iter_nodes, replace_value
from driftwarden.core.severity import Severity, SeverityLevel
from driftwarden.properties.rules.elements import get_property
from driftwarden.severity.rule import build_severity
from driftwarden.severity.values import is_enabled, is_unset, parse_number, to_list, to_text

_WIDER_EXPIRY: Final = build_severity("D-LIFE", SeverityLevel.HIGH, "a lifecycle rule deletes more objects")
_EXPIRY_PATHS: Final = (
    ("ExpirationInDays",),
    ("ExpirationDate",),
    ("NoncurrentVersionExpirationInDays",),
    ("NoncurrentVersionExpiration", "NoncurrentDays"),
)
_ACCESS_IDENTITY: Final = ("S3OriginConfig", "OriginAccessIdentity")


def classify_expiry(change: Difference, resource_type: str) -> Severity | None:
    """Return high if a bucket's lifecycle rule deletes objects that no expected rule deletes as early."""
    if not resource_type.endswith("Bucket") or change.path[:1] != ("LifecycleConfiguration",):
        return None
    expected = _list_enabled_rules(change.expected)
    _, edited = diff_lists(expected, _list_enabled_rules(change.live))
    for rule in edited:
        wider = [other for other in expected if _includes_objects(other, rule)]
        for path in _EXPIRY_PATHS:
            expiry = get_value(rule, path)
            if not is_unset(expiry) and not any(
                _is_as_early(get_value(item, path), expiry) for item in wider
            ):
                return _WIDER_EXPIRY
    return None


def _list_enabled_rules(value: Any) -> list[Properties]:
    return [
        node for node in iter_nodes(value) if isinstance(node, Mapping) and is_enabled(node.get("Status"))
    ]


def _includes_objects(wide: Properties, narrow: Properties) -> bool:
    wide_min, wide_max = _parse_sizes(wide)
    narrow_min, narrow_max = _parse_sizes(narrow)
    return (
        to_text(narrow.get("Prefix")).startswith(to_text(wide.get("Prefix")))
        and all(tag in to_list(narrow.get("TagFilters")) for tag in to_list(wide.get("TagFilters")))
        and wide_min <= narrow_min
        and narrow_max <= wide_max
    )


def _parse_sizes(rule: Properties) -> tuple[float, float]:
    smallest = parse_number(rule.get("ObjectSizeGreaterThan")) or 0
    return smallest, parse_number(rule.get("ObjectSizeLessThan")) or math.inf


def _is_as_early(expected: Any, live: Any) -> bool:
    """Compare two numbers of days, or two ISO 8601 dates."""
    if days := parse_number(expected):
        return days <= (parse_number(live) or 0)
    return not is_unset(expected) and str(expected) <= str(live)


def drop_replaced_identities(change: Difference) -> Difference:
    """Return a change of CloudFront origins without the access identities that an access control replaces."""
    is_list = isinstance(change.expected, list) and isinstance(change.live, list)
    if change.path != ("DistributionConfig", "Origins") or not is_list:
        return change
    live_origins = {get_value(origin, ("Id",)): origin for origin in to_list(change.live)}
    expected = []
    for origin in to_list(change.expected):
        live = live_origins.get(get_value(origin, ("Id",)), {})
        identity = get_value(live, _ACCESS_IDENTITY)
        if live.get("OriginAccessControlId") and is_unset(identity):
            expected.append(replace_value(origin, _ACCESS_IDENTITY, identity))
        else:
            expected.append(origin)
    return replace(change, expected=expected)


def drop_restored_targets(write: Difference, resource_type: str) -> Difference | None:
    """Return a revert's write without the targets that it puts back, or None if it puts none back.

    A missing target receives nothing, so its settings, such as a maximum event age, replace no live setting.
    As in an edit, `write.expected` is the value before the write.
    """
    keys = get_property(resource_type, write.path).spec.target_keys
    present = {str(get_value(item, (key,))) for item in to_list(write.expected) for key in keys}
    kept = [item for item in to_list(write.live) if present & {str(get_value(item, (key,))) for key in keys}]
    if keys and isinstance(write.live, list) and len(kept) < len(write.live):
        return replace(write, live=kept)
    return None
