"""Strings are compared exactly unless a rule defines the property's kind."""

import re
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.compare.values.string_rules import get_value_kind
from driftwarden.properties.rules.context import ComparisonResult
from driftwarden.properties.rules.properties import get_root_context
from tests.support.compare.string_properties import (
    ACCOUNT,
    EQUIVALENT_BY_KIND,
    KEY,
    REGION,
    iter_string_properties,
)

Diff = Callable[..., ComparisonResult]


USER_TEXT_NAME = re.compile(
    r"(Value|Values|Variables|Command|Commands|Input|Content|Description|Comment|Message|UserData|SecretString"
    r"|Args|Arguments|EntryPoint|Text|Script)$"
)


def test_user_text_has_no_inferred_kind() -> None:
    for name in ("AWS::RDS::DBParameterGroup", "AWS::SSM::Parameter", "AWS::ECS::TaskDefinition",
                 "AWS::CloudWatch::Alarm", "AWS::Lambda::Function", "AWS::KinesisFirehose::DeliveryStream",
                 "AWS::Events::Rule", "AWS::Scheduler::Schedule", "AWS::Batch::JobDefinition"):  # fmt: skip
        for path, prop in iter_string_properties(get_root_context(name)):
            if USER_TEXT_NAME.search(prop.name) and prop.spec.kind is None:
                assert get_value_kind(prop) is None, (name, path)


TARGET = {"Id": "T", "Arn": "arn:aws:lambda:eu-west-1:111122223333:function:consume"}
CONTAINER = {"Name": "api", "Image": "shop/api:1"}


def _build_task(**settings: Any) -> dict[str, Any]:
    return {"Family": "api", "ContainerDefinitions": [{**CONTAINER, **settings}]}


USER_TEXT_CASES: dict[str, tuple[str, Callable[[str], Any]]] = {
    "a parameter's value": ("AWS::SSM::Parameter", lambda text: {"Value": text}),
    "a container's variable": (
        "AWS::ECS::TaskDefinition",
        lambda text: _build_task(Environment=[{"Name": "TARGET", "Value": text}]),
    ),
    "a container's command": ("AWS::ECS::TaskDefinition", lambda text: _build_task(Command=["run", text])),
    "a container's entry point": ("AWS::ECS::TaskDefinition", lambda text: _build_task(EntryPoint=[text])),
    "a container's health check": (
        "AWS::ECS::TaskDefinition",
        lambda text: _build_task(HealthCheck={"Command": ["CMD", text]}),
    ),
    "a container's log option": (
        "AWS::ECS::TaskDefinition",
        lambda text: _build_task(LogConfiguration={"Options": {"awslogs-group": text}}),
    ),
    "a job's command": (
        "AWS::Batch::JobDefinition",
        lambda text: {"ContainerProperties": {"Command": [text], "Image": "busybox"}},
    ),
    "a job's argument": ("AWS::Glue::Job", lambda text: {"DefaultArguments": {"--source": text}}),
    "a function's variable": (
        "AWS::Lambda::Function",
        lambda text: {"Environment": {"Variables": {"TARGET": text}}},
    ),
    "a build's variable": (
        "AWS::CodeBuild::Project",
        lambda text: {"Environment": {"EnvironmentVariables": [{"Name": "TARGET", "Value": text}]}},
    ),
    "a metric's dimension": (
        "AWS::CloudWatch::Alarm",
        lambda text: {"Dimensions": [{"Name": "FunctionName", "Value": text}]},
    ),
    "a hosted configuration": ("AWS::AppConfig::HostedConfigurationVersion", lambda text: {"Content": text}),
    "a rule's input": ("AWS::Events::Rule", lambda text: {"Targets": [{**TARGET, "Input": text}]}),
    "a rule's input template": (
        "AWS::Events::Rule",
        lambda text: {"Targets": [{**TARGET, "InputTransformer": {"InputTemplate": text}}]},
    ),
    "a schedule's input": ("AWS::Scheduler::Schedule", lambda text: {"Target": {"Input": text}}),
    "a schedule's detail type": (
        "AWS::Scheduler::Schedule",
        lambda text: {"Target": {"EventBridgeParameters": {"DetailType": text, "Source": "shop"}}},
    ),
    "the format of an access log": (
        "AWS::ApiGateway::Stage",
        lambda text: {"AccessLogSetting": {"Format": text}},
    ),
    "the format of an access log of an HTTP API": (
        "AWS::ApiGatewayV2::Stage",
        lambda text: {"AccessLogSettings": {"Format": text}},
    ),
    "a table's input format": (
        "AWS::Glue::Table",
        lambda text: {"TableInput": {"Name": "t", "StorageDescriptor": {"InputFormat": text}}},
    ),
    "a description": ("AWS::CloudWatch::Alarm", lambda text: {"AlarmDescription": text}),
    "a tag": ("AWS::SQS::Queue", lambda text: {"Tags": [{"Key": "source", "Value": text}]}),
    "a boot script": ("AWS::EC2::Instance", lambda text: {"UserData": text}),
    "a fixed response": (
        "AWS::ElasticLoadBalancingV2::Listener",
        lambda text: {"DefaultActions": [{"FixedResponseConfig": {"MessageBody": text}}]},
    ),
    "a searched string": (
        "AWS::WAFv2::WebACL",
        lambda text: {"Rules": [{"Name": "r", "Priority": 1, "Statement": {"ByteMatchStatement": {
            "SearchString": text}}}]},
    ),
    "a database parameter": ("AWS::RDS::DBParameterGroup", lambda text: {"Parameters": {"timezone": text}}),
    "a text record": ("AWS::Route53::RecordSet", lambda text: {"Type": "TXT", "ResourceRecords": [text]}),
    "a step's parameter": (
        "AWS::StepFunctions::StateMachine",
        lambda text: {"Definition": {"States": {"Pay": {"Parameters": {"Target": text}}}}},
    ),
    "a value in a pattern": (
        "AWS::Events::Rule",
        lambda text: {"EventPattern": {"detail": {"bucket": [text]}}},
    ),
}  # fmt: skip

EDITS = [pair for string_kind, pairs in EQUIVALENT_BY_KIND.items() if string_kind != "json" for pair in pairs]


@pytest.mark.parametrize("kind", USER_TEXT_CASES)
def test_user_text_is_compared_exactly(diff: Diff, kind: str) -> None:
    resource_type, build = USER_TEXT_CASES[kind]
    missed = [
        (before, after)
        for before, after in EDITS
        for observed in (None, build(before))
        if not diff(resource_type, build(before), build(after), observed=observed).changes
    ]
    assert missed == []


VERBATIM_JSON_CASES = {
    name: entry
    for name, entry in USER_TEXT_CASES.items()
    if name not in ("a step's parameter", "a searched string", "a text record", "a schedule's detail type")
}


@pytest.mark.parametrize("kind", VERBATIM_JSON_CASES)
def test_json_in_user_text_is_compared_verbatim(diff: Diff, kind: str) -> None:
    resource_type, build = VERBATIM_JSON_CASES[kind]
    before, after = EQUIVALENT_BY_KIND["json"][0]
    for observed in (None, build(before)):
        assert diff(resource_type, build(before), build(after), observed=observed).changes


def test_template_normalization_does_not_apply_to_capture(diff: Diff) -> None:
    for kind, name, before, after in (
        ("AWS::Glue::Crawler", "Role", f"arn:aws:iam::{ACCOUNT}:role/crawler", "crawler"),
        ("AWS::Lambda::Alias", "FunctionName", f"arn:aws:lambda:{REGION}:{ACCOUNT}:function:f", "f"),
        ("AWS::Scheduler::Schedule", "ScheduleExpression", "rate(60 minutes)", "rate(1 hour)"),
        ("AWS::CloudTrail::Trail", "KMSKeyId", "alias/audit", KEY),
        ("AWS::ECS::Service", "PlatformVersion", "LATEST", "1.4.0"),
        ("AWS::Lambda::Permission", "Principal", ACCOUNT, f"arn:aws:iam::{ACCOUNT}:root"),
    ):
        assert diff(kind, {name: before}, {name: after}).changes == ()
        assert diff(kind, {name: before}, {name: after}, observed={name: before}).changes
