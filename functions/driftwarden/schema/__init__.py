"""Property metadata extracted from the CloudFormation registry schemas.

Covers read-only, write-only, create-only and required properties, list ordering and defaults.
"""

from __future__ import annotations

from driftwarden.schema.store import known_types, schema_of
from driftwarden.schema.types import SchemaPath, Shape, TypeSchema

__all__ = ["SchemaPath", "Shape", "TypeSchema", "known_types", "schema_of"]
