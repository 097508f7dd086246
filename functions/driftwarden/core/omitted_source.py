"""Reads stored objects and requests that omit `source`, which means cdkd.

Release 0.9.0 left out that value in several places, and the published schemas allow it. In the code, a
stack's source is required.
"""

from typing import Any, Final, Self

from pydantic import (
    BaseModel,
    ConfigDict,
    GetJsonSchemaHandler,
    ModelWrapValidatorHandler,
    ValidationInfo,
    model_validator,
)
from pydantic.json_schema import JsonSchemaValue
from pydantic_core import CoreSchema

from driftwarden.core.stacks import SourceKind

STORED: Final = "stored"
"""The Pydantic validation context for JSON that was read from storage."""


def add_omitted_source(content: Any) -> Any:
    """Return a parsed JSON object with its `source`. Any other value is left for validation to reject."""
    if not isinstance(content, dict):
        return content
    return {"source": SourceKind.CDKD.value, **content}


class StoredStackModel(BaseModel):
    """A model whose field `source` is required, except in the context `STORED` and in its JSON schema."""

    model_config = ConfigDict(defer_build=True)

    @model_validator(mode="wrap")
    @classmethod
    def _read_omitted_source(
        cls, content: Any, validate: ModelWrapValidatorHandler[Self], info: ValidationInfo
    ) -> Self:
        is_omitted = info.context == STORED and isinstance(content, dict) and "source" not in content
        if not is_omitted:
            return validate(content)
        model = validate(add_omitted_source(content))
        # The hash of a plan or a decision covers the fields that are set, and must not change.
        model.model_fields_set.remove("source")
        return model

    @classmethod
    def __get_pydantic_json_schema__(
        cls, schema: CoreSchema, handler: GetJsonSchemaHandler
    ) -> JsonSchemaValue:
        result = handler(schema)
        definition = handler.resolve_ref_schema(result)
        definition["required"] = [name for name in definition["required"] if name != "source"]
        definition["properties"]["source"]["default"] = SourceKind.CDKD.value
        return result
