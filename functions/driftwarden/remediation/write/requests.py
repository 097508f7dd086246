"""Assemble the parameters of an update request from the resource's identifier and the values to write.

Resource types declare request fields as dotted paths, but boto3 needs nested dicts. For example, the
parameters `{"QueueUrl": url}` and the values `{"Attributes.DelaySeconds": "1"}` become
`{"QueueUrl": url, "Attributes": {"DelaySeconds": "1"}}`.
"""

from collections.abc import Callable, Mapping
from typing import Any

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ABSENT
from driftwarden.core.property_paths import replace_value
from driftwarden.remediation.write.update import UpdateContext
from driftwarden.resources.spec.converters import Converter


def build_request(
    update: UpdateContext, operation: str, params: Any, values: Mapping[str, Any]
) -> dict[str, Any]:
    """Merge `values`, keyed by dotted path, into the `params` that identify the resource.

    Raises:
        UpdateFailed: `params` is ABSENT because the state lacks an identifier.
    """
    if params is ABSENT:
        raise UpdateFailed(
            f"the stack's definition of {update.record.logical_id} lacks a value that {operation} needs as "
            "a parameter"
        )
    request = dict(params)
    for path, value in values.items():
        request = replace_value(request, tuple(path.split(".")), value)
    return request


def serialize_value(convert: Callable[[Any], Any], value: Any) -> Any:
    """Convert a property value to its request form, using a function or a two-way converter."""
    if isinstance(convert, Converter):
        return convert.write(value)
    return convert(value)
