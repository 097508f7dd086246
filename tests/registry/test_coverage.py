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

from driftwarden.model import Live
from driftwarden.resources import registry
from driftwarden.resources.spec import ResourceType
from driftwarden.schema import SchemaPath, Shape, schema_of
from tests.registry.service_models import some_answer
from tests.registry.test_failures import physical_id_for, properties_for, read_when

READ = tuple(spec for spec in registry.all_types() if spec.has_reader and schema_of(spec.name) is not None)

OTHERWISE: Mapping[str, Mapping[str, str]] = {
    "AWS::ApiGateway::Method": {"AuthorizerId": "only with the kinds of authorization that have one"},
    "AWS::ApiGateway::Stage": {"MethodSettings": "by keys that hold a path and a method"},
    "AWS::AutoScaling::AutoScalingGroup": {
        "NotificationConfiguration.TopicARN": "one topic, where the schema allows a list as well",
        "NotificationConfigurations.*.TopicARN": "one topic, where the schema allows a list as well",
    },
    "AWS::CloudFront::Distribution": {
        "DistributionConfig.CNAMEs": "the former way to declare Aliases",
        "DistributionConfig.CustomOrigin": "the former way to declare Origins",
        "DistributionConfig.S3Origin": "the former way to declare Origins",
    },
    "AWS::DynamoDB::GlobalTable": {
        "KeySchema": "a list, where the schema allows an object as well",
        "LocalSecondaryIndexes.*.KeySchema": "a list, where the schema allows an object as well",
        "Replicas.*.Tags": "by the table's ARN, which generated responses lack",
    },
    "AWS::DynamoDB::Table": {
        "KeySchema": "a list, where the schema allows an object as well",
        "LocalSecondaryIndexes.*.KeySchema": "a list, where the schema allows an object as well",
    },
    "AWS::ECS::Service": {"VpcLatticeConfigurations": "of the deployment that is the primary one"},
    "AWS::ElastiCache::CacheCluster": {"TransitEncryptionEnabled": "of the engines that can"},
    "AWS::Lambda::LayerVersion": {"LayerName": "a part of its ARN"},
    "AWS::Lambda::Url": {"Qualifier": "a part of its ARN"},
    "AWS::Route53::RecordSet": {"ResourceRecords": "of records that are no aliases"},
    "AWS::S3::Bucket": {
        f"NotificationConfiguration.{kind}Configurations.*.Event": "where there is one event alone"
        for kind in ("Lambda", "Queue", "Topic")
    },
    "AWS::S3Express::DirectoryBucket": {
        "DataRedundancy": "a part of the bucket's name",
        "LocationName": "a part of the bucket's name",
    },
    "AWS::SNS::Topic": {"DeliveryStatusLogging": "by attributes that are named after protocols"},
    "AWS::SNS::TopicPolicy": {"PolicyDocument": "of an attribute that is a document"},
    "AWS::SQS::Queue": {"RedrivePolicy": "of an attribute that is a document"},
    "AWS::StepFunctions::StateMachine": {"DefinitionString": "compared with the whole Definition"},
}
"""Fields that generated responses cannot reach, and how they are read. Service tests cover them."""

NO_CALL_READS = "AWS::IAM::UserToGroupAddition"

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

ANSWERS = 10_000
"""Limit on generated responses per type. Most types need only a few."""

TEXTS = ("x", "1", "true", "a/GET", '{"a": {"b": "c"}}', "2030-01-01T00:00:00Z", "Allow")
_TOKEN = re.compile("(?i)token|marker|truncated")


def readable(spec: ResourceType, root: Shape) -> set[SchemaPath]:
    """Return the schema's leaf paths, except read-only, write-only and exempt ones."""
    schema = schema_of(spec.name)
    assert schema is not None
    unread = [path for path, prop in spec.properties.items() if prop.unread]
    explained = {tuple(path.split(".")) for path in (*unread, *OTHERWISE.get(spec.name, ()))}
    hidden = explained | {*schema.read_only} | {*schema.write_only}
    return {path for path in innermost(root) if not any(path[: len(one)] == one for one in hidden)}


def innermost(shape: Shape, path: SchemaPath = (), around: tuple[int, ...] = ()) -> Iterator[SchemaPath]:
    """Yield every leaf path, visiting recursive shapes once."""
    members = shape.properties
    if id(members) in around:
        return
    if members:
        for name in members:
            yield from innermost(shape.member(name), (*path, name), (*around, id(members)))
    elif "array" in shape.kinds and shape.element.known:
        yield from innermost(shape.element, (*path, "*"), around)
    elif shape.free_map:
        yield from innermost(shape.member("*"), (*path, "*"), around)
    else:
        yield path


def held(value: Any, shape: Shape, path: SchemaPath = ()) -> Iterator[SchemaPath]:
    if value is not None:
        yield path
    if isinstance(value, Mapping):
        for name, inner in value.items():
            step = "*" if shape.free_map and name not in shape.properties else name
            yield from held(inner, shape.member(name), (*path, step))
    elif isinstance(value, list):
        for inner in value:
            yield from held(inner, shape.element, (*path, "*"))


def declaring_all(shape: Shape, text: str, around: tuple[int, ...] = ()) -> Any:
    """Build a template with every field, since some are read only if declared."""
    members = shape.properties
    if id(members) in around:
        return {}
    if members:
        return {name: declaring_all(shape.member(name), text, (*around, id(members))) for name in members}
    if "array" in shape.kinds:
        return [declaring_all(shape.element, text, around) if shape.element.known else text]
    simple = {"boolean": True, "integer": 1, "number": 1, "object": {text: text}}
    return next((simple[kind] for kind in shape.kinds if kind in simple), text)


@pytest.mark.parametrize("spec", [s for s in READ if s.name != NO_CALL_READS], ids=lambda spec: spec.name)
def test_every_readable_field_is_read_or_exempt(spec: ResourceType, monkeypatch: pytest.MonkeyPatch) -> None:
    schema = schema_of(spec.name)
    assert schema is not None
    pick = Random(spec.name)  # noqa: S311 - seeded for repeatability
    first = (physical_id_for(spec), *TEXTS, *SPECIAL_TEXTS.get(spec.name, ()))
    texts = (*first, *schema.root.properties)

    def answer(client: Any, operation: str, params: dict[str, Any]) -> Any:
        model = client.meta.service_model.operation_model(operation)
        made = some_answer(model.output_shape, pick, texts) or {}
        if model.has_streaming_output:
            made[model.output_shape.serialization["payload"]] = BytesIO(texts[0].encode())
        return {name: value for name, value in made.items() if not _TOKEN.search(name)}

    declaring = cache(partial(declaring_all, schema.root))
    missing = readable(spec, schema.root)
    for _ in range(ANSWERS):
        if not missing:
            break
        texts = (pick.choice(first), *texts[1:])
        template = pick.choice((properties_for(spec.name), {}, declaring(texts[0])))
        result = read_when(spec, monkeypatch, answer, template)
        if isinstance(result, Live):
            missing -= set(held(result.properties, schema.root))
    assert missing == set()


def test_every_exempt_field_exists() -> None:
    for name, members in OTHERWISE.items():
        schema = schema_of(name)
        assert schema is not None
        places = {path[:depth] for path in innermost(schema.root) for depth in range(1, len(path) + 1)}
        assert {tuple(member.split(".")) for member in members} <= places
