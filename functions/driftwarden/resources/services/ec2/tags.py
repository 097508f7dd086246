"""The tag operations shared by all EC2 types."""

from __future__ import annotations

from typing import Final

from driftwarden.resources.spec.types import TagWrite

TAGS: Final = TagWrite(
    "CreateTags",
    "DeleteTags",
    {"Resources": ["{id}"]},
    keys_path="Tags",
    serialize_keys=lambda keys: [{"Key": key} for key in keys],
)
"""DeleteTags removes a key regardless of its value if no value is sent (EC2 API Reference)."""
