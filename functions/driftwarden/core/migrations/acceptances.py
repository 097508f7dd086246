"""Converts a stack's acceptances."""

import hashlib
import json
from collections.abc import Iterable, Mapping
from typing import Any

from driftwarden.core.formatting.timestamps import format_timestamp, parse_timestamp
from driftwarden.core.migrations.access import DamagedError, Json, read, read_objects
from driftwarden.core.model import PropertyPath, ResourceState


def convert_1(document: Json) -> None:
    """0.1.0 allowed any form of a time."""
    resources = read(document, "resources", dict)
    for logical_id in resources:
        for entry in read_objects(resources, logical_id):
            try:
                entry["acceptedAt"] = format_timestamp(parse_timestamp(read(entry, "acceptedAt", str)))
            except OverflowError, ValueError:
                raise DamagedError("acceptedAt") from None


def remove_withdrawn(document: Json) -> None:
    """0.4.0 kept a withdrawn acceptance, and only marked it."""
    resources = read(document, "resources", dict)
    for logical_id in resources:
        entries = read_objects(resources, logical_id)
        resources[logical_id] = [entry for entry in entries if not entry.get("withdrawnAt")]


def hash_first_scope(record: ResourceState, path: PropertyPath, inputs: Iterable[str]) -> str:
    """Return the `declarationDigest` that 0.1.0 stored. No step can convert it without the template.

    `inputs` are the properties from which the value derives if it is not declared.
    """
    declared: Any = record.properties
    for step in path:
        if isinstance(declared, Mapping):
            declared = declared.get(step)
    sources = {
        name: record.properties[name] for name in inputs if declared is None and name in record.properties
    }
    content = [record.resource_type, record.physical_id, path[0] in record.properties, declared, sources]
    return hashlib.sha256(json.dumps(content, sort_keys=True, default=repr).encode()).hexdigest()[:16]
