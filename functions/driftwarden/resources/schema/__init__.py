"""Property metadata extracted from the CloudFormation registry schemas.

Covers read-only, write-only, create-only and required properties, list ordering, defaults and limits.
"""

from __future__ import annotations

from driftwarden.resources.schema.store import (
    get_schema,
    get_schema_date,
    list_editable_paths,
    list_known_types,
    list_unread_paths,
    was_path_known,
)
from driftwarden.resources.schema.types import SchemaPath, Shape, TypeSchema

__all__ = [
    "SchemaPath",
    "Shape",
    "TypeSchema",
    "get_schema",
    "get_schema_date",
    "list_editable_paths",
    "list_known_types",
    "list_unread_paths",
    "was_path_known",
]
