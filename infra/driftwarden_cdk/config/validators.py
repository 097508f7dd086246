"""Pydantic validators for settings that a regular expression cannot check."""

from collections.abc import Iterable
from functools import cache
from typing import Final
from zoneinfo import available_timezones

from botocore.session import get_session

from driftwarden.core.formatting.names import find_similar
from driftwarden.resources.registry import get_declaration
from driftwarden.resources.schema.store import list_known_types

from .cron import compute_max_interval

SECONDS_PER_UNIT: Final = {"s": 1, "m": 60, "h": 3600, "d": 86_400}
_MAX_APPROVAL_DAYS: Final = 89
"""Verifying the requester needs Step Functions and CloudTrail history, which is kept for 90 days."""


@cache
def list_regions() -> frozenset[str]:
    """Return the regions of all partitions known to botocore."""
    session = get_session()
    regions: set[str] = set()
    for partition in session.get_available_partitions():
        for service in ("cloudformation", "lambda"):
            regions.update(session.get_available_regions(service, partition_name=partition))
    return frozenset(regions)


def validate_region(value: str) -> str:
    """Return `value`, or raise ValueError if it is not an AWS region."""
    if value not in list_regions():
        raise ValueError(f"AWS has no region {value}{_suggest_similar(value, list_regions())}")
    return value


def validate_timezone(value: str) -> str:
    """Return `value`, or raise ValueError if an IANA database is installed and lacks the zone."""
    zones = available_timezones()
    if zones and value not in zones:
        raise ValueError(f"{value} is not an IANA time zone{_suggest_similar(value, zones)}")
    return value


def validate_schedule(value: str) -> str:
    """Return `value`, or raise ValueError unless it is a recurring EventBridge Scheduler expression."""
    compute_max_interval(value)
    return value


def validate_approval_timeout(value: str) -> str:
    """Return a duration such as `24h`, or raise ValueError if it exceeds 89 days."""
    if int(value[:-1]) * SECONDS_PER_UNIT[value[-1]] > _MAX_APPROVAL_DAYS * SECONDS_PER_UNIT["d"]:
        raise ValueError(
            f"{_MAX_APPROVAL_DAYS}d is the maximum: AWS keeps the requester's identity for only 90 days"
        )
    return value


def validate_tag_key(value: str) -> str:
    """Return `value`, or raise ValueError if it has the reserved `aws:` prefix."""
    if value.lower().startswith("aws:"):
        raise ValueError("only AWS sets tags whose keys begin with aws:")
    return value


def validate_type_name(value: str) -> str:
    """Return `value`, or raise ValueError for an unknown type. Third-party types cannot be checked."""
    is_third_party = value.count("::") > 1 and not value.upper().startswith("AWS:")
    if is_third_party or value in list_known_types() or get_declaration(value):
        return value
    hint = _suggest_similar(value, list_known_types()) or "; expected a name such as AWS::SQS::Queue"
    raise ValueError(f"unknown resource type {value}{hint}")


def _suggest_similar(value: str, known: Iterable[str]) -> str:
    """Return `; did you mean ...?` with the closest known values, or an empty string."""
    close = find_similar(value, known)
    if not close:
        return ""
    return f"; did you mean {' or '.join(close)}?"
