"""Entry point for comparing one resource."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from driftwarden.compare.context import Comparison, Context
from driftwarden.model import ABSENT, Change, Record


def compare(
    record: Record, baseline: Mapping[str, Any], live: Mapping[str, Any], context: Context
) -> Comparison:
    """Compare a resource's baseline with its live properties.

    Args:
        record: The resource's entry in the state file.
        baseline: `record.baseline` with dynamic references resolved to `SecretText`, a string or UNKNOWN.
        live: Properties read from AWS, in CloudFormation format.
        context: The stack that contains the resource.

    Returns:
        The drifted and undeclared values. Changes carry the original, unmasked values. A list that differs is
        reported whole.
    """
    if baseline == live:
        return Comparison()
    # Imported lazily because most resources have no differences.
    from driftwarden.compare.appeared import appeared_in
    from driftwarden.compare.differ import Differ
    from driftwarden.compare.values import is_empty

    changes: list[Change] = []
    appeared: list[Change] = []
    differ: Differ | None = None
    for key, state in baseline.items():
        aws = live.get(key, ABSENT)
        if state == aws:
            continue
        differ = differ or Differ.of(record, baseline, context)
        if aws is ABSENT:
            aws = differ.answered_otherwise(key, state, live)
        if record.observed is not None and key not in record.properties and is_empty(state):
            appeared.extend(differ.appeared(differ.root.member(key), state, aws))
        else:
            changes.extend(differ.changes(key, state, aws))
    if record.observed is not None:
        for key in (name for name in record.properties if name in live and name not in baseline):
            differ = differ or Differ.of(record, baseline, context)
            changes.extend(differ.uncaptured(key, live[key]))
    if not live.keys() <= baseline.keys() or record.observed is None:
        differ = differ or Differ.of(record, baseline, context)
        appeared.extend(appeared_in(differ, live))
    return Comparison(changes=tuple(changes), appeared=tuple(appeared))
