"""Converts a stack's acceptances."""

import hashlib
import json
import re
from collections.abc import Iterable, Mapping
from dataclasses import replace
from ipaddress import IPv6Address
from typing import Any, Final

from driftwarden.core.formatting.timestamps import format_timestamp, parse_timestamp
from driftwarden.core.migrations.access import DamagedError, Json, read, read_objects
from driftwarden.core.model import PropertyPath, ResourceState
from driftwarden.core.property_paths import map_leaves

_IPV6_BLOCK: Final = re.compile(r"\b(?:[0-9a-f]{1,4}:){7}[0-9a-f]{1,4}(?=/\d)")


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


def shorten_ipv6_blocks(record: ResourceState) -> ResourceState:
    """Return a record as 0.18.0 resolved it, whose `Fn::Cidr` wrote `::` for a run of zeros."""

    def shorten(value: Any) -> Any:
        if not isinstance(value, str):
            return value
        return _IPV6_BLOCK.sub(lambda match: str(IPv6Address(match[0])), value)

    properties = map_leaves(record.properties, shorten)
    return replace(record, physical_id=shorten(record.physical_id), properties=properties)
