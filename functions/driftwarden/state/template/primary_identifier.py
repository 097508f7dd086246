"""Derive Cloud Control's primary identifier, such as `my-api|prod`, from CloudFormation's physical id.

The physical id is often only one of its parts. The resource's properties supply the others.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

from driftwarden.core.errors import ValueUnavailable


def build_identifier_pattern(
    part_names: Sequence[str], physical_id: str, is_declared: Callable[[str], bool]
) -> str:
    """Return a pattern such as `{props.RestApiId}|{id}`.

    Raises:
        ValueUnavailable: More than one part is not a declared property.
    """
    if len(part_names) <= len(physical_id.split("|")):
        return "{id}"

    parts = []
    for name in part_names:
        if is_declared(name):
            parts.append("{props." + name + "}")
        else:
            parts.append("{id}")
    if parts.count("{id}") > 1:
        raise ValueUnavailable(f"Cloud Control needs {', '.join(part_names)}, which are not all declared")
    return "|".join(parts)


def find_identifier_part(identifier: str, part_names: Sequence[str], name: str) -> str | None:
    """Return the part `name` of a primary identifier, or None if it has the wrong form."""
    parts = identifier.split("|", len(part_names) - 1)
    part = parts[part_names.index(name)]
    # Some older types report a name where the schema has an ARN, or the reverse.
    if part.startswith("arn:"):
        is_mismatch = name.endswith("Name")
    else:
        is_mismatch = name.lower().endswith("arn")
    if is_mismatch:
        return None
    return part
