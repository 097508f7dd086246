"""The API calls that a stack makes with CDK's `AwsCustomResource`."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final

from driftwarden.core.model import ForeignResource, ResourceState
from driftwarden.resources.spec.converters import json_document
from driftwarden.resources.spec.siblings import SiblingLookup

SDK_CALL_TYPE: Final = "Custom::AWS"
"""The construct's default type. Its `Create` and `Update` properties each hold one API call."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SdkCall:
    """One call of the custom resource `record`.

    Attributes:
        service: The name of the JavaScript SDK's client or package.
        operation: The API operation, in lower case.
        region: Empty for the region of the scanned stack.
    """

    record: ResourceState
    service: str
    operation: str
    request: Mapping[str, Any]
    region: str


def get_lookup_type(record: ResourceState) -> str:
    """Return the type to index a resource under. An `AwsCustomResource` can have any `Custom::` type."""
    is_sdk_call = record.resource_type.startswith("Custom::") and any(_parse_calls(record))
    if is_sdk_call:
        return SDK_CALL_TYPE
    return record.resource_type


def find_sdk_calls(stack: SiblingLookup, operation: str) -> Iterator[SdkCall]:
    """Yield the calls of one API operation, such as `PutRolePolicy`, in the stack's own account."""
    return (call for call in list_sdk_calls(stack) if call.operation == operation.lower())


def list_sdk_calls(stack: SiblingLookup) -> Iterator[SdkCall]:
    """Yield all calls in the stack's own account."""
    for record in stack.find_by_type(SDK_CALL_TYPE):
        stack_region = ""
        if isinstance(record, ForeignResource):
            stack_region = record.stack.region
        for call in _parse_calls(record):
            if not _calls_other_account(record, call):
                yield SdkCall(
                    record=record,
                    service=str(call.get("service")),
                    operation=str(call["action"]).removesuffix("Command").lower(),
                    request=call["parameters"],
                    region=call.get("region") or stack_region,
                )


def _calls_other_account(record: ResourceState, call: Mapping[str, Any]) -> bool:
    """Return whether the call assumes a role in another account than that of the resource's handler."""
    arns = f"{record.properties.get('ServiceToken')} {call.get('assumedRoleArn')}"
    return len(set(re.findall(r":(\d{12}):", arns))) > 1


def _parse_calls(record: ResourceState) -> Iterator[Mapping[str, Any]]:
    for event in ("Create", "Update"):
        call = json_document(record.properties.get(event))
        if isinstance(call, Mapping) and "action" in call and isinstance(call.get("parameters"), Mapping):
            yield call
