"""Check declared calls against service models and the list of IAM actions."""

from collections.abc import Iterator, Mapping
from functools import cache
from typing import Any

from botocore.model import ListShape, Shape, StructureShape
from policy_sentry.querying.all import get_all_actions

from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.types import ResourceType
from scripts.generate.service_models import find_shape, get_operation_model

UNLISTED_IAM_ACTIONS: Mapping[str, str] = {
    "s3:GetBucketDefaultStorageClass": "in the API reference; policy-sentry's list is older",
    "s3:PutBucketDefaultStorageClass": "in the API reference; policy-sentry's list is older",
    "s3express:GetInventoryConfiguration": "in the schema's read handler; policy-sentry's list is older",
    "s3express:GetMetricsConfiguration": "in the schema's read handler; policy-sentry's list is older",
    "lambda:GetMicrovmImage": "the service signs as lambda; policy-sentry's list predates it",
}
"""The real IAM actions that policy-sentry does not list, each with the evidence that it exists."""


def get_service(spec: ResourceType, call: Call) -> str:
    return call.service or spec.service


def iter_strings(template: Any) -> Iterator[str]:
    if isinstance(template, Mapping):
        for value in template.values():
            yield from iter_strings(value)
    elif isinstance(template, list | tuple):
        for value in template:
            yield from iter_strings(value)
    elif isinstance(template, str):
        yield template


@cache
def load_schema_properties(type_name: str) -> frozenset[str]:
    from cfnlint.schema.manager import PROVIDER_SCHEMA_MANAGER  # slow to import

    return frozenset(PROVIDER_SCHEMA_MANAGER.get_resource_schema("us-east-1", type_name).schema["properties"])


@cache
def load_iam_actions() -> frozenset[str]:
    return frozenset(action.lower() for action in get_all_actions())


def get_result_shape(spec: ResourceType, call: Call) -> Shape | None:
    """Return the shape at a call's `result_path`, or None if that is a function or does not exist."""
    if callable(call.result_path):
        return None
    shape = find_shape(
        get_operation_model(get_service(spec, call), call.operation).output_shape, call.result_path
    )
    return shape.member if call.match and isinstance(shape, ListShape) else shape


def find_unknown_fields(shape: Shape | None, params: Any) -> list[str]:
    if isinstance(params, Mapping) and isinstance(shape, StructureShape):
        unknown = [name for name in params if name not in shape.members]
        known = [name for name in params if name in shape.members]
        return unknown + [
            bad for name in known for bad in find_unknown_fields(shape.members[name], params[name])
        ]
    if isinstance(params, list | tuple) and isinstance(shape, ListShape):
        return [bad for value in params for bad in find_unknown_fields(shape.member, value)]
    return [str(params)] if isinstance(params, Mapping | list | tuple) and params else []


def resolves(spec: ResourceType, path: str, *, before: int | None = None) -> bool:
    head, _, rest = path.partition(".")
    if head == "id":
        return not rest or rest.isdigit()
    if head == "props":
        return rest.partition(".")[0] in load_schema_properties(spec.name)
    if head in {"region", "account", "owner_id", "partition"}:
        return not rest
    by_name = {call.result_key or "main": call for call in spec.calls[:before]}
    call = by_name.get(head)
    if call is None:
        call, rest = by_name.get("main"), path
    if call is None:
        return False
    return callable(call.result_path) or find_shape(get_result_shape(spec, call), rest) is not None


def assert_iam_action_exists(action: str) -> None:
    """Fail unless policy-sentry or `UNLISTED_IAM_ACTIONS` knows an action. A pattern is no action."""
    assert action.lower() in load_iam_actions() or action in UNLISTED_IAM_ACTIONS, (
        f"There is no IAM action {action}. If it is newer than policy-sentry's list, add it to "
        "UNLISTED_IAM_ACTIONS in tests/support/resources/declarations.py."
    )
