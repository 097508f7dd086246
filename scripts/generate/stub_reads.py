"""Read any declared resource type against a stub client."""

import re
from collections.abc import Callable
from functools import cache
from io import BytesIO
from typing import Any

import pytest
from botocore.client import BaseClient
from botocore.exceptions import ClientError

from driftwarden.aws.clients import Clients
from driftwarden.core.model import ReadResult, ResourceState
from driftwarden.read.access import ReadAccess
from driftwarden.read.api import create_read_context, run_read
from driftwarden.read.quotas import RateLimiter
from driftwarden.resources.spec.types import ResourceType
from scripts.generate.service_models import build_full_response

PHYSICAL_IDS = {
    "AWS::AppSync::ApiKey": "x|x",
    "AWS::DynamoDB::GlobalTable": "eu-west-1",
    "AWS::EC2::NetworkAclEntry": "x|1|true",
    "AWS::EC2::Route": "x|x",
    "AWS::EC2::SecurityGroupIngress": "x|x|1|1",
    "AWS::EC2::VPCGatewayAttachment": "x|x",
    "AWS::Lambda::Permission": "x",
    "AWS::S3Tables::Namespace": "arn:aws:s3tables:eu-central-1:123456789012:bucket/b|two",
    "AWS::S3Tables::Table": "arn:aws:s3tables:eu-central-1:123456789012:bucket/b|two|3",
    "AWS::S3Tables::TableBucket": "arn:aws:s3tables:eu-central-1:123456789012:bucket/b",
    "AWS::WAFv2::WebACL": "arn:aws:wafv2:eu-central-1:123456789012:regional/webacl/name/id",
}

PROPERTIES = {"AWS::Route53::RecordSetGroup": {"RecordSets": [{"Name": "x", "Type": "A"}]}}
"""Lists without whose elements a reader sends no request."""

NESTED_TYPES = {
    "AWS::AppSync::ApiKey": "it must be among the API's keys",
    "AWS::EC2::Route": "its destination must be among the table's routes",
    "AWS::EC2::SecurityGroupEgress": "its ports must be among the group's permissions",
    "AWS::EC2::SecurityGroupIngress": "its ports must be among the group's permissions",
    "AWS::EC2::VPCGatewayAttachment": "its VPC must be among the gateway's attachments",
    "AWS::Lambda::Permission": "its statement must be in the policy document",
    "AWS::Route53::RecordSet": "its name and type must be among the zone's records",
    "AWS::SQS::QueuePolicy": "the policy must be among the attributes",
}
"""Types that a generated response does not contain, with reasons."""

TOKEN_FIELD = re.compile("(?i)token|marker|truncated")
_ARN = "arn:aws:example:eu-west-1:123456789012:one"
_clients = Clients(region="eu-central-1")
ApiStub = Callable[[Any, str, dict[str, Any]], dict[str, Any]]


@cache
def build_properties(type_name: str) -> dict[str, Any]:
    """Build a value for every property, so that readers can always identify the resource."""
    from cfnlint.schema.manager import PROVIDER_SCHEMA_MANAGER  # slow to import

    properties = PROVIDER_SCHEMA_MANAGER.get_resource_schema("us-east-1", type_name).schema["properties"]
    return {name: build_sample(shape) for name, shape in properties.items()} | PROPERTIES.get(type_name, {})


def build_physical_id(spec: ResourceType) -> str:
    if spec.name in PHYSICAL_IDS:
        return PHYSICAL_IDS[spec.name]
    parts = [_ARN, "two", "3", "4"]
    count = spec.id_part_count or len(parts)
    return "|".join(parts[:count])


def build_sample(shape: dict[str, Any]) -> Any:
    """Return a value of the first type that a property's JSON Schema allows."""
    kind = shape.get("type", "string")
    if not isinstance(kind, str):
        kind = kind[0]
    if kind == "array" and shape.get("items", {}).get("type") == "string":
        return ["x"]
    samples = {"array": [], "object": {}, "integer": 1, "number": 1, "boolean": True}
    return samples.get(kind, "x")


def deny_only(denied: str, text: str, requested: list[str]) -> ApiStub:
    """Build a stub that denies one operation and returns a full, single-page response for the rest."""

    def respond(client: Any, operation: str, params: dict[str, Any]) -> dict[str, Any]:
        requested.append(operation)
        if operation == denied:
            raise ClientError({"Error": {"Code": "AccessDenied", "Message": "no"}}, operation)
        model = client.meta.service_model.operation_model(operation)
        full = build_full_response(model.output_shape, text)
        if model.has_streaming_output:
            full[model.output_shape.serialization["payload"]] = BytesIO(text.encode())
        return {name: value for name, value in full.items() if not TOKEN_FIELD.search(name)}

    return respond


def read_with_stub(
    spec: ResourceType,
    monkeypatch: pytest.MonkeyPatch,
    stub: ApiStub,
    properties: dict[str, Any] | None = None,
    *,
    allows_partial_read: bool = False,
) -> ReadResult:
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "test")
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "test")
    monkeypatch.setattr(BaseClient, "_make_api_call", stub)
    monkeypatch.setitem(vars(_clients), "account_id", "123456789012")  # A scan knows it before any read.

    if properties is None:
        properties = build_properties(spec.name)
    record = ResourceState(
        logical_id="Subject",
        resource_type=spec.name,
        physical_id=build_physical_id(spec),
        properties=properties,
    )
    access = ReadAccess(region="eu-central-1", clients=_clients, rate_limiter=RateLimiter())
    context = create_read_context(record, access, {"Subject": record})
    context.allows_partial_read = allows_partial_read
    return run_read(context)
