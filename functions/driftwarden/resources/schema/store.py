"""Lazy loader for the packed schemas in `types.bin`.

The file contains the magic bytes `DWS1`, the index length (4 bytes, big-endian), the index as zlib-compressed
JSON (`{"source", "types": {name: [offset, length]}}`), and one zlib-compressed JSON entry per type. A scan
uses 10 to 30 of the 1,900 types, so entries are decompressed on demand.
"""

from __future__ import annotations

import zlib
from functools import cache
from importlib import resources
from typing import Any

import orjson

from driftwarden.resources.schema.types import TypeSchema

MAGIC = b"DWS1"


Index = dict[str, tuple[int, int]]


def unpack(data: bytes) -> tuple[str, Index, memoryview]:
    """Split the contents of `types.bin` into its sections.

    Returns:
        The name of the schema source, each type's (offset, length) in bytes, and the compressed entries.

    Raises:
        ValueError: The data does not start with the magic bytes.
    """
    if data[:4] != MAGIC:
        raise ValueError("the schema file types.bin is corrupt: run `make schemas`")
    start = 8 + int.from_bytes(data[4:8], "big")
    header = orjson.loads(zlib.decompress(data[8:start]))
    return header["source"], header["types"], memoryview(data)[start:]


@cache
def _load_file() -> tuple[Index, memoryview]:
    _, index, entries = unpack(
        resources.files("driftwarden.resources.schema").joinpath("types.bin").read_bytes()
    )
    return index, entries


@cache
def get_schema(type_name: str) -> TypeSchema | None:
    """Load the bundled registry schema of a resource type.

    Args:
        type_name: CloudFormation type, such as `AWS::S3::Bucket`.

    Returns:
        The schema, or None for an unknown type.
    """
    index, entries = _load_file()
    if (location := index.get(type_name)) is None:
        return None
    offset, length = location
    entry: dict[str, Any] = orjson.loads(zlib.decompress(entries[offset : offset + length]))
    return TypeSchema.from_entry(type_name, entry)


def list_known_types() -> frozenset[str]:
    """Return the names of all resource types that have a bundled schema."""
    return frozenset(_load_file()[0])
