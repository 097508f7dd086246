"""Describes a live value by the digests of its scalars, to recognize it in CloudTrail requests."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.compare.elements import unwrap_pair
from driftwarden.core.model import ABSENT
from driftwarden.core.property_paths import iter_leaves
from driftwarden.core.unknown_values import has_masked
from driftwarden.findings.digests import digest_live_value
from driftwarden.findings.edits import AuthorQuery

_MAX_DIGESTS: Final = 20


def build_query(value: Any, after: str, seen_at: str) -> AuthorQuery:
    """Return the query for the author of a redacted value. See `AuthorQuery` for the times.

    A removed, masked or large value gets no digests, so no request can be shown to have written it.
    """
    value = unwrap_pair(value)
    if value is None or value is ABSENT or has_masked(value):
        return AuthorQuery(after=after, seen_at=seen_at)
    digests = digest_scalars(value)
    if len(digests) > _MAX_DIGESTS:
        return AuthorQuery(after=after, seen_at=seen_at)
    if isinstance(value, str) and value.startswith("arn:"):
        # A request can name a resource without its ARN, such as the task definition `shop:7`.
        digests |= digest_scalars(value.rpartition("/")[2])
    return AuthorQuery(
        after=after, seen_at=seen_at, digests=tuple(sorted(digests)), is_scalar=is_scalar(value)
    )


def is_scalar(value: Any) -> bool:
    """Return whether a value is neither a map nor a list, nor the JSON text of one."""
    return not isinstance(try_parse_json(value), Mapping | list)


def digest_scalars(value: Any) -> set[str]:
    """Digest each scalar as text, because some services log 30 as "30", and true as "true"."""
    digests = set()
    for _, scalar in iter_leaves(try_parse_json(value)):
        text = str(scalar)
        if isinstance(scalar, bool | float):
            text = text.lower().removesuffix(".0")
        digests.add(digest_live_value(text))
    return digests
