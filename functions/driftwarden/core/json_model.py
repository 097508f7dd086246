"""Pydantic base classes for Driftwarden's JSON documents and events.

Scanner modules that define models avoid `from __future__ import annotations`, because Pydantic would compile
each string annotation on every cold start.
"""

from functools import lru_cache
from typing import Annotated, Any

from pydantic import AfterValidator, BaseModel, ConfigDict
from pydantic.alias_generators import to_camel

from driftwarden.core.formatting.timestamps import format_timestamp, parse_timestamp


@lru_cache(maxsize=256)  # The findings of a stack have only a few different times.
def _validate_timestamp(text: str) -> str:
    if format_timestamp(parse_timestamp(text)) != text:
        raise ValueError("expected a timestamp such as 2025-01-31T08:15:00Z")
    return text


Timestamp = Annotated[str, AfterValidator(_validate_timestamp)]
"""A time as `format_timestamp` writes it. Two of them can be compared as strings."""


class JsonModel(BaseModel):
    """An immutable model with camelCase JSON keys that rejects unknown fields."""

    # Defer schema building: most models are only validated as part of another model.
    model_config = ConfigDict(
        frozen=True, extra="forbid", alias_generator=to_camel, populate_by_name=True, defer_build=True
    )


class LenientModel(JsonModel):
    """A model that ignores unknown fields, for documents that a newer version may have written."""

    model_config = ConfigDict(extra="ignore")

    def to_dict(self) -> dict[str, Any]:
        """Return the fields that are set as JSON values with camelCase keys."""
        return self.model_dump(mode="json", by_alias=True, exclude_unset=True)
