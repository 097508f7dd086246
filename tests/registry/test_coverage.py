"""Check that every declarable field is read, or has a documented reason why it is not."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from functools import cache, partial
from io import BytesIO
from random import Random
from typing import Any

import pytest

from driftwarden.core.model import LiveResource
from driftwarden.resources import registry
from driftwarden.resources.schema import SchemaPath, Shape, get_schema
from driftwarden.resources.spec.types import ResourceType
from tests.registry.service_models import build_random_response
from tests.registry.stub_reads import build_physical_id, build_properties, read_with_stub

READABLE_TYPES = tuple(
    spec for spec in registry.list_types() if spec.has_reader and get_schema(spec.name) is not None
)

EXEMPT_FIELDS: Mapping[str, Mapping[str, str]] = {
    "AWS::ApiGateway::Method": {
        "AuthorizerId": "returned only for authorization types that use an authorizer"
    },
    "AWS::ApiGateway::Stage": {"MethodSettings": "response keys must encode a path and a method"},
    "AWS::AutoScaling::AutoScalingGroup": {
        "NotificationConfiguration.TopicARN": "one topic, where the schema allows a list as well",
        "NotificationConfigurations.*.TopicARN": "one topic, where the schema allows a list as well",
    },
    "AWS::CloudFront::Distribution": {
        "DistributionConfig.CNAMEs": "legacy form of Aliases",
        "DistributionConfig.CustomOrigin": "legacy form of Origins",
        "DistributionConfig.S3Origin": "legacy form of Origins",
    },
    "AWS::DynamoDB::GlobalTable": {
        "KeySchema": "a list, where the schema allows an object as well",
        "LocalSecondaryIndexes.*.KeySchema": "a list, where the schema allows an object as well",
        "Replicas.*.Tags": "needs the table's ARN, which generated responses lack",
    },
    "AWS::DynamoDB::Table": {
        "KeySchema": "a list, where the schema allows an object as well",
        "LocalSecondaryIndexes.*.KeySchema": "a list, where the schema allows an object as well",
    },
    "AWS::ECS::Service": {"VpcLatticeConfigurations": "read from the primary deployment"},
    "AWS::ElastiCache::CacheCluster": {
        "TransitEncryptionEnabled": "returned only for engines that support it"
    },
    "AWS::Lambda::LayerVersion": {"LayerName": "parsed from the ARN"},
    "AWS::Lambda::Url": {"Qualifier": "parsed from the ARN"},
    "AWS::Route53::RecordSet": {"ResourceRecords": "absent from alias records"},
    "AWS::S3::Bucket": {
        f"NotificationConfiguration.{kind}Configurations.*.Event": "set only for a single event"
        for kind in ("Lambda", "Queue", "Topic")
    },
    "AWS::S3Express::DirectoryBucket": {
        "DataRedundancy": "parsed from the bucket name",
        "LocationName": "parsed from the bucket name",
    },
    "AWS::SNS::Topic": {"DeliveryStatusLogging": "built from per-protocol attributes"},
    "AWS::SNS::TopicPolicy": {"PolicyDocument": "parsed from a JSON attribute"},
    "AWS::SQS::Queue": {"RedrivePolicy": "parsed from a JSON attribute"},
    "AWS::StepFunctions::StateMachine": {"DefinitionString": "compared with the whole Definition"},
}
"""Fields that generated responses cannot reach, and how they are read. Service tests cover them."""

TYPE_WITHOUT_READ_CALLS = "AWS::IAM::UserToGroupAddition"

_STATEMENT = {
    "Sid": "x",
    "Action": "x",
    "Principal": "x",
    "Condition": {
        "ArnLike": {"AWS:SourceArn": "x"},
        "Bool": {"lambda:InvokedViaFunctionUrl": "true"},
        "StringEquals": {
            "AWS:SourceAccount": "x",
            "aws:PrincipalOrgID": "x",
            "lambda:EventSourceToken": "x",
            "lambda:FunctionUrlAuthType": "x",
        },
    },
}
SPECIAL_TEXTS = {
    "AWS::EC2::Route": ("vpce-1",),
    "AWS::Lambda::Permission": (json.dumps({"Statement": [_STATEMENT]}),),
}
"""Extra strings for types whose properties are parsed from a string."""

MAX_RESPONSES = 10_000
"""Limit on generated responses per type. Most types need only a few."""

TEXTS = ("x", "1", "true", "a/GET", '{"a": {"b": "c"}}', "2030-01-01T00:00:00Z", "Allow")
_TOKEN = re.compile("(?i)token|marker|truncated")


def list_readable_paths(spec: ResourceType, root: Shape) -> set[SchemaPath]:
    """Return the schema's leaf paths, except read-only, write-only and exempt ones."""
    schema = get_schema(spec.name)
    assert schema is not None
    unread = [path for path, prop in spec.properties.items() if prop.unreadable_reason]
    explained = {tuple(path.split(".")) for path in (*unread, *EXEMPT_FIELDS.get(spec.name, ()))}
    hidden = explained | {*schema.read_only} | {*schema.write_only}
    return {
        path for path in iter_leaf_paths(root) if not any(path[: len(prefix)] == prefix for prefix in hidden)
    }


def iter_leaf_paths(
    shape: Shape, path: SchemaPath = (), ancestors: tuple[int, ...] = ()
) -> Iterator[SchemaPath]:
    """Yield every leaf path, visiting recursive shapes once."""
    fields = shape.properties
    if id(fields) in ancestors:
        return
    if fields:
        for name in fields:
            yield from iter_leaf_paths(shape.get_field(name), (*path, name), (*ancestors, id(fields)))
    elif "array" in shape.json_types and shape.element.known:
        yield from iter_leaf_paths(shape.element, (*path, "*"), ancestors)
    elif shape.is_map:
        yield from iter_leaf_paths(shape.get_field("*"), (*path, "*"), ancestors)
    else:
        yield path


def iter_present_paths(value: Any, shape: Shape, path: SchemaPath = ()) -> Iterator[SchemaPath]:
    if value is not None:
        yield path
    if isinstance(value, Mapping):
        for name, inner in value.items():
            step = "*" if shape.is_map and name not in shape.properties else name
            yield from iter_present_paths(inner, shape.get_field(name), (*path, step))
    elif isinstance(value, list):
        for inner in value:
            yield from iter_present_paths(inner, shape.element, (*path, "*"))


def build_full_template(shape: Shape, text: str, ancestors: tuple[int, ...] = ()) -> Any:
    """Build a template with every field, since some are read only if declared."""
    fields = shape.properties
    if id(fields) in ancestors:
        return {}
    if fields:
        return {
            name: build_full_template(shape.get_field(name), text, (*ancestors, id(fields)))
            for name in fields
        }
    if "array" in shape.json_types:
        return [build_full_template(shape.element, text, ancestors) if shape.element.known else text]
    simple = {"boolean": True, "integer": 1, "number": 1, "object": {text: text}}
    return next((simple[kind] for kind in shape.json_types if kind in simple), text)


@pytest.mark.parametrize(
    "spec", [s for s in READABLE_TYPES if s.name != TYPE_WITHOUT_READ_CALLS], ids=lambda spec: spec.name
)
def test_every_readable_field_is_read_or_exempt(spec: ResourceType, monkeypatch: pytest.MonkeyPatch) -> None:
    schema = get_schema(spec.name)
    assert schema is not None
    rng = Random(spec.name)  # noqa: S311 - seeded for repeatability
    first = (build_physical_id(spec), *TEXTS, *SPECIAL_TEXTS.get(spec.name, ()))
    texts = (*first, *schema.root.properties)

    def respond(client: Any, operation: str, params: dict[str, Any]) -> Any:
        model = client.meta.service_model.operation_model(operation)
        result = build_random_response(model.output_shape, rng, texts) or {}
        if model.has_streaming_output:
            result[model.output_shape.serialization["payload"]] = BytesIO(texts[0].encode())
        return {name: value for name, value in result.items() if not _TOKEN.search(name)}

    build_template = cache(partial(build_full_template, schema.root))
    missing = list_readable_paths(spec, schema.root)
    for _ in range(MAX_RESPONSES):
        if not missing:
            break
        texts = (rng.choice(first), *texts[1:])
        template = rng.choice((build_properties(spec.name), {}, build_template(texts[0])))
        result = read_with_stub(spec, monkeypatch, respond, template)
        if isinstance(result, LiveResource):
            missing -= set(iter_present_paths(result.properties, schema.root))
    assert missing == set()


def test_every_exempt_field_exists() -> None:
    for name, fields in EXEMPT_FIELDS.items():
        schema = get_schema(name)
        assert schema is not None
        paths = {path[:depth] for path in iter_leaf_paths(schema.root) for depth in range(1, len(path) + 1)}
        assert {tuple(field.split(".")) for field in fields} <= paths
