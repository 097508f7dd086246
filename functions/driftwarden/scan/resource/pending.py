"""Sets aside the differences that end when AWS applies the resource's pending values.

Suppose that a deploy changes a database's class from small to large, without `ApplyImmediately`. Until the
maintenance window, the live class is small and the pending one is large. That is as deployed. With a pending
class of medium, small is drift.

A snapshot can show that the live value is an edit all the same (see `scan/snapshots/deploys/pending.py`).
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Final

from driftwarden.core.model import Properties
from driftwarden.core.property_paths import get_value, overlaps, replace_value
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.properties.rules.explain import PathDecision, Verdict
from driftwarden.scan.resource.expected import ExpectedState
from driftwarden.scan.resource.result import ComparedResource

_RULE: Final = (
    "AWS has not applied the stack update yet. The value that AWS will apply is the expected value."
)


def apply_pending_values(result: ComparedResource) -> dict[str, Any]:
    """Return the top-level properties that have a pending change, as they will be once it is applied."""
    if result.read_context is None or result.live is None:
        return {}
    pending = result.read_context.pending_values
    future: Properties = result.live
    for dotted_path, value in pending.items():
        path = tuple(dotted_path.split("."))
        current = get_value(future, path)
        if isinstance(current, Mapping) and isinstance(value, Mapping):
            # A pending object lists only the fields that the request had.
            future = replace_value(future, path, {**current, **value})
        else:
            future = replace_value(future, path, value)
    return {name: value for name, value in future.items() if value != result.live.get(name)}


def exclude_pending(
    result: ComparedResource, expected: ExpectedState, context: ComparisonContext
) -> ComparedResource:
    """Return the result with these differences in `pending_differences` instead of `differences`."""
    changed = apply_pending_values(result)
    candidates = [item for item in result.differences if item.path[0] in changed and not item.suppression]
    if not candidates:
        return result

    remaining = [item.path for item in expected.compare({**(result.live or {}), **changed}, context)]
    pending = tuple(item for item in candidates if not overlaps(item.path, remaining))
    decisions = [PathDecision(item.path, Verdict.EXPLAINED, _RULE) for item in pending]
    return replace(
        result,
        differences=tuple(item for item in result.differences if item not in pending),
        pending_differences=pending,
        decisions=(*decisions, *result.decisions),
    )
