"""Matches a CloudTrail event to the resources that it modified.

Only the event time and whether a deployment principal made the call are retained.
"""

from __future__ import annotations

import fnmatch
from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from typing import Any

from driftwarden.attribution.events import named, wrote
from driftwarden.frozen import dataclass
from driftwarden.watching.names import Names, mentioned


@dataclass(frozen=True, slots=True, kw_only=True, order=True)
class Touch:
    """A write to a resource at time `at` (ISO 8601). `deployer` is true for a deployment principal."""

    logical_id: str
    at: str
    deployer: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class Principals:
    """ARN patterns of deployment principals, and the ARNs of Driftwarden's revert roles."""

    deployers: Sequence[str] = ()
    own: frozenset[str] = frozenset()


def touched(
    record: Mapping[str, Any], stacks: Iterable[Names], principals: Principals
) -> list[tuple[Names, Touch]]:
    """Find the indexed resources that a CloudTrail record may have modified.

    Matching is by name. A false match only causes an extra scan.

    Returns:
        An `(index, write)` pair per resource; none for reads, failed calls and Driftwarden's own reverts.
    """
    if not wrote(record) or _issuer(record) in principals.own:
        return []
    names, place = mentioned(named(record)), (record.get("eventSource"), record.get("awsRegion"))
    by_deployer = _by_any(record, principals.deployers)
    at = _time(record)
    return [
        (stack, Touch(logical_id=one.logical_id, at=at, deployer=by_deployer))
        for stack in stacks
        if at and record.get("recipientAccountId") == stack.account
        for one in stack.resources
        if (one.source, one.region) == place and any(names.issuperset(name) for name in one.names)
    ]


def _time(record: Mapping[str, Any]) -> str:
    """Return `eventTime`, or an empty string unless it is a valid timestamp with a time zone."""
    text = _text(record, "eventTime")
    try:
        return text if datetime.fromisoformat(text).tzinfo else ""
    except ValueError:
        return ""


def _issuer(record: Mapping[str, Any]) -> str:
    return _text(record, "userIdentity", "sessionContext", "sessionIssuer", "arn")


def _by_any(record: Mapping[str, Any], patterns: Sequence[str]) -> bool:
    arns = (_text(record, "userIdentity", "arn"), _issuer(record))
    return any(arn and fnmatch.fnmatchcase(arn, pattern) for arn in arns for pattern in patterns)


def _text(record: Mapping[str, Any], *steps: str) -> str:
    value: Any = record
    for step in steps:
        value = value.get(step) if isinstance(value, Mapping) else None
    return value if isinstance(value, str) else ""
