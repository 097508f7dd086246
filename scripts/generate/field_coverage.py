"""Find the schema fields that a reader never returns, by reading generated responses.

`make schemas` runs this module to remove the fields that are read from `unread.json`.
"""

import json
from collections.abc import Iterator, Mapping
from functools import cache, partial
from io import BytesIO
from pathlib import Path
from random import Random
from typing import Any

import pytest

from driftwarden.core.model import LiveResource
from driftwarden.resources import registry
from driftwarden.resources.schema.store import get_schema, list_unread_paths
from driftwarden.resources.schema.types import SchemaPath, Shape
from driftwarden.resources.spec.types import ResourceType
from scripts.generate.schema_history import UNREAD_FILE, is_below, list_returned_paths, render_unread_fields
from scripts.generate.service_models import build_random_response
from scripts.generate.stub_reads import TOKEN_FIELD, build_physical_id, build_properties, read_with_stub

TYPE_WITHOUT_READ_CALLS = "AWS::IAM::UserToGroupAddition"


def _is_readable(spec: ResourceType) -> bool:
    return spec.has_reader and get_schema(spec.name) is not None and spec.name != TYPE_WITHOUT_READ_CALLS


READABLE_TYPES = tuple(spec for spec in registry.list_types() if _is_readable(spec))

EXEMPT_FIELDS: Mapping[str, Mapping[str, str]] = {
    "AWS::ApiGateway::Method": {
        "AuthorizerId": "returned only for authorization types that use an authorizer"
    },
    "AWS::ApiGateway::Stage": {"MethodSettings": "response keys must encode a path and a method"},
    "AWS::AutoScaling::AutoScalingGroup": {
        "NotificationConfiguration.TopicARN": "one topic, where the schema allows a list as well",
        "NotificationConfigurations.*.TopicARN": "one topic, where the schema allows a list as well",
    },
    "AWS::CloudFront::Distribution": {"DistributionConfig.CNAMEs": "legacy form of Aliases"},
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
    "AWS::Route53::RecordSetGroup": {
        f"RecordSets.*.{name}": "absent from alias records" for name in ("ResourceRecords", "TTL")
    },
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

EXTRA_RESPONSES = 50
"""Responses in which to look for the fields listed as unread, after all other fields were found."""

TEXTS = ("x", "1", "true", "a/GET", '{"a": {"b": "c"}}', "2030-01-01T00:00:00Z", "Allow")


def list_readable_paths(spec: ResourceType) -> set[SchemaPath]:
    """Return the schema's leaf paths, except read-only, write-only and exempt ones."""
    schema = get_schema(spec.name)
    assert schema is not None
    unreadable = [path for path, prop in spec.properties.items() if prop.unreadable_reason]
    explained = {
        tuple(path.split("."))
        for path in (*unreadable, *spec.deploy_inputs, *EXEMPT_FIELDS.get(spec.name, ()))
    }
    return {path for path in list_returned_paths(schema) if not is_below(path, explained)}


def iter_present_paths(value: Any, shape: Shape, path: SchemaPath = ()) -> Iterator[SchemaPath]:
    if value is not None:
        yield path
    if isinstance(value, Mapping):
        for name, inner in value.items():
            step = name
            if shape.is_map and name not in shape.properties:
                step = "*"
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
        if not shape.element.known:
            return [text]
        return [build_full_template(shape.element, text, ancestors)]
    simple = {"boolean": True, "integer": 1, "number": 1, "object": {text: text}}
    for kind in shape.json_types:
        if kind in simple:
            return simple[kind]
    return text


def find_unread_paths(spec: ResourceType, monkeypatch: pytest.MonkeyPatch) -> set[SchemaPath]:
    """Return the readable leaf paths that no generated response made the reader return."""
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
        return {name: value for name, value in result.items() if not TOKEN_FIELD.search(name)}

    build_template = cache(partial(build_full_template, schema.root))
    missing = list_readable_paths(spec)
    listed = {path for path in missing if is_below(path, list_unread_paths(spec.name))}
    extra = EXTRA_RESPONSES
    for _ in range(MAX_RESPONSES):
        if missing <= listed:
            extra -= 1
        if not missing or extra < 0:
            break
        texts = (rng.choice(first), *texts[1:])
        template = rng.choice((build_properties(spec.name), {}, build_template(texts[0])))
        result = read_with_stub(spec, monkeypatch, respond, template)
        if isinstance(result, LiveResource):
            missing -= set(iter_present_paths(result.properties, schema.root))
    return missing


def select_listed_paths(spec: ResourceType, unread: set[SchemaPath]) -> set[SchemaPath]:
    """Return those of `unread` that `unread.json` lists, shortened to the first step that is not read."""
    schema = get_schema(spec.name)
    assert schema is not None
    listed = {path for path in unread if is_below(path, list_unread_paths(spec.name))}
    others = list_returned_paths(schema) - listed
    in_use = {prefix for path in others for prefix in _list_prefixes(path)}

    shortened = set()
    for path in listed:
        unused = [prefix for prefix in _list_prefixes(path) if prefix not in in_use]
        shortened.add(unused[0])
    return shortened


def _list_prefixes(path: SchemaPath) -> list[SchemaPath]:
    return [path[:depth] for depth in range(1, len(path) + 1)]


def generate() -> dict[Path, bytes]:
    unread = {}
    with pytest.MonkeyPatch.context() as monkeypatch:
        for spec in READABLE_TYPES:
            if list_unread_paths(spec.name):
                unread[spec.name] = select_listed_paths(spec, find_unread_paths(spec, monkeypatch))
    return {UNREAD_FILE: render_unread_fields(unread)}
