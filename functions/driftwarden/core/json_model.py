"""Pydantic base classes for Driftwarden's JSON documents and events."""

from datetime import datetime
from functools import lru_cache
from typing import Annotated, Any, Final

from pydantic import AfterValidator, BaseModel, ConfigDict, Field, PlainSerializer, PlainValidator
from pydantic.alias_generators import to_camel

from driftwarden.core.formatting.timestamps import (
    format_optional_timestamp,
    format_timestamp,
    normalize_time,
    parse_timestamp,
)

_EXPECTED_TIMESTAMP: Final = "expected a timestamp such as 2025-01-31T08:15:00Z"


@lru_cache(maxsize=256)  # The findings of a stack have only a few different times.
def _parse_exactly(text: str) -> datetime:
    time = parse_timestamp(text)
    # The offset is checked first, because converting the year 1 or 9999 to UTC can overflow.
    if time.utcoffset() or format_timestamp(time) != text:
        raise ValueError(_EXPECTED_TIMESTAMP)
    return time


def _validate_timestamp(text: str) -> str:
    _parse_exactly(text)
    return text


def _load_time(value: object) -> datetime:
    if isinstance(value, str):
        return _parse_exactly(value)
    if isinstance(value, datetime) and value.tzinfo:
        return normalize_time(value)
    raise ValueError(_EXPECTED_TIMESTAMP)


def _load_optional_time(value: object) -> datetime | None:
    if value in (None, ""):
        return None
    return _load_time(value)


Timestamp = Annotated[str, AfterValidator(_validate_timestamp)]
"""The text of a time, as `format_timestamp` writes it. Two of them can be compared as strings."""
Time = Annotated[
    datetime, PlainValidator(_load_time, json_schema_input_type=str), PlainSerializer(format_timestamp)
]
"""A time in UTC and in whole seconds. JSON has it as a `Timestamp`."""
OptionalTime = Annotated[
    datetime | None,
    PlainValidator(_load_optional_time, json_schema_input_type=str),
    PlainSerializer(format_optional_timestamp),
    Field(json_schema_extra={"default": ""}),
]
"""A `Time` or None, which is "" in JSON."""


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
