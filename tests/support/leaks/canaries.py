"""Plant canary secrets in a test stack. Each starts and ends with a marker, to detect partial leaks."""

import base64
import json
from typing import Any, Final
from urllib.parse import quote

from tests.support.leaks.harness import LeakHarness
from tests.support.leaks.pattern_canaries import CANARY_MARKER, format_canary, plant_pattern_canaries
from tests.support.memory.memory_aws import build_client_error


def make_canary(name: str) -> str:
    """Return a value that must not appear in any output."""
    return format_canary(name)


WHOLE: Final = f'{CANARY_MARKER} "whole" a/b+c&d=<e> é {CANARY_MARKER}'
"""A secret with characters that each encoding escapes differently."""

MEMBER, OTHER, SECURE, NAME = (make_canary(name) for name in ("member", "other", "secure", "name"))
PEM: Final = "\n".join(
    (
        "-----BEGIN PRIVATE KEY-----",
        *(f"{CANARY_MARKER}Line{n}OfAPrivateKey{CANARY_MARKER}" for n in range(3)),
        "-----END PRIVATE KEY-----",
    )
)

REF_WHOLE, REF_NAME, REF_PEM, REF_MISSING = (
    f"{{{{resolve:secretsmanager:{name}}}}}" for name in ("prod/whole", "prod/name", "prod/pem", "prod/gone")
)
REF_MEMBER: Final = "{{resolve:secretsmanager:prod/db:SecretString:password}}"
REF_SECURE: Final = "{{resolve:ssm:/prod/token}}"
REF_UNKNOWN: Final = "{{resolve:ssm-secure:/prod/other:1}}"

ENCODINGS: Final = {
    "plain": WHOLE,
    "json": json.dumps({"p": WHOLE}),
    "json in json": json.dumps({"p": json.dumps({"p": WHOLE})}),
    "url": quote(WHOLE),
    "url of json": quote(json.dumps({"p": WHOLE})),
    "base64": base64.b64encode(f"#!/bin/sh\necho {WHOLE}".encode()).decode(),
    "base64 of json": base64.b64encode(json.dumps({"p": WHOLE}).encode()).decode(),
    "html": WHOLE.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;"),
    "python": repr({"p": WHOLE}),
    "upper": SECURE.upper(),
}


def plant_secrets(harness: LeakHarness) -> None:
    harness.secrets |= {
        "prod/whole": WHOLE,
        "prod/name": NAME,
        "prod/pem": PEM,
        "prod/db": json.dumps({"username": "ann", "password": MEMBER, "apiKey": OTHER}),
        "/prod/token": SECURE,
    }


def plant_canaries(harness: LeakHarness) -> None:
    """Save a stack with canaries in drifted, deleted, unreadable and partly compared resources."""
    plant_secrets(harness)
    _plant_references(harness)
    _plant_masks(harness)
    _plant_plaintext(harness)
    _plant_write_only_values(harness)
    _plant_secret_names(harness)
    _plant_failures(harness)
    plant_pattern_canaries(harness)
    harness.resources["NotARow"] = make_canary("row")
    harness.resources["NoProperties"] = {
        "physicalId": make_canary("row-id"),
        "resourceType": "AWS::SQS::Queue",
        "x": 1,
    }
    harness.stack_fields = {
        "outputs": {"Url": make_canary("output"), "Password": make_canary("output-2")},
        "imports": [
            {"exportName": make_canary("import"), "sourceStack": "Base", "sourceRegion": "us-east-1"}
        ],
        "pendingOutputs": {"x": make_canary("unknown-field")},
    }
    harness.save()


def _plant_write_only_values(harness: LeakHarness) -> None:
    """Add secrets that only the template has, and that a Cloud Control update sends again."""
    for name, password in (("Referenced", REF_MEMBER), ("Plain", make_canary("write-only"))):
        template, live = (
            {"Description": text, "AuthParameters": {"BasicAuthParameters": {"Username": "shop", **secret}}}
            for text, secret in (("partner", {"Password": password}), ("edited", {}))
        )
        harness.add(f"{name}Connection", "AWS::Events::Connection", template, live)


def _plant_references(harness: LeakHarness) -> None:
    harness.add(
        "Database",
        "AWS::RDS::DBInstance",
        {"MasterUserPassword": REF_MEMBER, "StorageType": "gp2"},
        {"MasterUserPassword": make_canary("rotated"), "StorageType": "gp3"},
    )
    variables = {
        "URL": f"postgres://ann:{REF_MEMBER}@db/x",
        "TOKEN": REF_SECURE,
        "DOC": f'{{"a":"{REF_WHOLE}"}}',
    }
    live = {
        "URL": f"postgres://ann:{make_canary('rotated-url')}@db/x",
        "TOKEN": make_canary("rotated-token"),
        "DOC": json.dumps({"a": make_canary("rotated-doc")}),
        "ADDED": WHOLE,
    }
    harness.add(
        "Function",
        "AWS::Lambda::Function",
        {"Environment": {"Variables": variables}, "Description": "ours"},
        {"Environment": {"Variables": live}, "Description": f"theirs, {SECURE}"},
    )
    harness.add(
        "Keys",
        "AWS::Lambda::Function",
        {"Environment": {"Variables": {REF_MEMBER: "1", "B": "1"}}},
        {"Environment": {"Variables": {MEMBER: "2", "B": "2", WHOLE: "3"}}},
    )
    harness.add(
        "UnknownKeys",
        "AWS::Lambda::Function",
        {"Environment": {"Variables": {REF_UNKNOWN: "1"}}, "Timeout": 3},
        {"Environment": {"Variables": {make_canary("unknown-key"): "2"}}, "Timeout": 4},
    )
    harness.add(
        "Partly",
        "AWS::CodeBuild::Project",
        {"Source": {"Auth": REF_MISSING}, "Name": "p", "Cache": {"Location": REF_UNKNOWN}},
        {
            "Source": {"Auth": make_canary("uncompared")},
            "Name": "q",
            "Cache": {"Location": make_canary("uncompared-2")},
        },
    )
    harness.add(
        "Lists",
        "AWS::ECS::TaskDefinition",
        {
            "ContainerDefinitions": [
                {"Name": "a", "Command": ["--token", REF_SECURE, "--x"]},
                {"Name": "b", "Environment": [{"Name": "N", "Value": REF_WHOLE}]},
            ]
        },
        {
            "ContainerDefinitions": [
                {"Name": "b", "Environment": [{"Name": "N", "Value": make_canary("in-list")}]},
                {"Name": "a", "Command": ["--token", make_canary("in-command"), "--y"]},
            ]
        },
    )
    harness.add(
        "Pem",
        "AWS::IoT::Certificate",
        {"Status": "A", "CertificatePem": REF_PEM},
        {"Status": f"B {PEM.splitlines()[2]}", "CertificatePem": PEM.replace("\n", "\r\n")},
    )
    for number, (encoding, text) in enumerate(ENCODINGS.items()):
        harness.add(
            f"Encoded{number}",
            "AWS::SNS::Topic",
            {"DisplayName": encoding, "Tags": [{"Key": "a", "Value": "b"}]},
            {"DisplayName": f"{encoding}: {text}", "Tags": [{"Key": text, "Value": text}]},
        )
    harness.add(
        "Observed",
        "AWS::Events::Connection",
        {"Description": REF_WHOLE, "Name": "c"},
        {"Description": make_canary("observed-live"), "Name": "d"},
        observedProperties={"Description": make_canary("observed"), "Name": "c"},
    )


def _plant_masks(harness: LeakHarness) -> None:
    harness.add(
        "NoEcho",
        "AWS::SSM::Parameter",
        {"Value": "***", "Description": "a"},
        {"Value": make_canary("noecho"), "Description": "b"},
        noEchoLeaves=[["Value"]],
    )
    harness.add(
        "Echo", "AWS::SNS::Topic", {"DisplayName": "a"}, {"DisplayName": f"x {make_canary('noecho')} y"}
    )
    harness.add(
        "Custom",
        "AWS::SSM::Parameter",
        {"Value": "***", "Description": "a"},
        {"Value": make_canary("custom"), "Description": f"{make_canary('custom')} too"},
    )
    harness.add(
        "UserData",
        "AWS::EC2::Instance",
        {"UserData": "***", "Monitoring": False},
        {"UserData": ENCODINGS["base64"], "Monitoring": True},
    )
    harness.add(
        "DeepMask",
        "AWS::Batch::JobDefinition",
        {"Parameters": {"a": ["x", "***"]}},
        {"Parameters": {"a": ["y", make_canary("deep")]}},
    )


def _plant_plaintext(harness: LeakHarness) -> None:
    harness.add(
        "Clear",
        "AWS::Lambda::Function",
        {
            "Environment": {
                "Variables": {
                    "DB_PASSWORD": make_canary("env"),
                    "STRIPE_KEY": make_canary("env-key"),
                    "A": "1",
                }
            }
        },
        {
            "Environment": {
                "Variables": {
                    "DB_PASSWORD": make_canary("env-2"),
                    "STRIPE_KEY": make_canary("env-key-2"),
                    "A": "2",
                    "NEW_SECRET": make_canary("env-new"),
                }
            }
        },
        attributes={"SecretAccessKey": make_canary("attribute"), "Arn": make_canary("attribute-arn")},
    )
    harness.add(
        "ClearList",
        "AWS::ECS::TaskDefinition",
        {
            "ContainerDefinitions": [
                {"Name": "a", "Environment": [{"Name": "API_TOKEN", "Value": make_canary("pair")}]}
            ]
        },
        {
            "ContainerDefinitions": [
                {"Name": "a", "Environment": [{"Name": "API_TOKEN", "Value": make_canary("pair-2")}]}
            ]
        },
    )
    harness.add(
        "Tagged",
        "AWS::SQS::Queue",
        {"Tags": [{"Key": "api-token", "Value": make_canary("tag")}], "DelaySeconds": 1},
        {"Tags": [{"Key": "api-token", "Value": make_canary("tag-2")}], "DelaySeconds": 2},
    )
    harness.add(
        "Document",
        "AWS::StepFunctions::StateMachine",
        {"DefinitionString": json.dumps({"A": {"Parameters": {"Password": make_canary("json"), "n": 1}}})},
        {"DefinitionString": json.dumps({"A": {"Parameters": {"Password": make_canary("json-2"), "n": 2}}})},
    )
    harness.add(
        "Issued",
        "AWS::Glue::Job",
        {"Description": "a", "DefaultArguments": {"--x": "1"}},
        {
            "Description": f"Server=db;Password={make_canary('assigned')};",
            "DefaultArguments": {
                "--x": f"https://u:{make_canary('in-url')}@h/",
                "--y": f"ghp_{CANARY_MARKER * 6}",
            },
        },
    )
    # Repeat the values in properties that are not recognizable as credentials.
    for number, name in enumerate(("env", "attribute", "pair", "json", "tag", "env-2", "pair-2", "json-2")):
        harness.add(
            f"Elsewhere{number}",
            "AWS::SNS::Topic",
            {"DisplayName": "a"},
            {"DisplayName": f"is {make_canary(name)} known"},
        )
    harness.add(
        "Typed",
        "AWS::ApiGateway::ApiKey",
        {"Value": make_canary("api-key"), "Enabled": True},
        {"Value": make_canary("api-key-2"), "Enabled": False},
    )


def _plant_secret_names(harness: LeakHarness) -> None:
    arn = f"arn:aws:sqs:us-east-1:123456789012:{NAME}"
    harness.add(
        "Named",
        "AWS::SQS::Queue",
        {"QueueName": REF_NAME, "DelaySeconds": 1},
        {"QueueName": NAME, "DelaySeconds": 2, "Arn": arn},
        physicalId=f"https://sqs.us-east-1.amazonaws.com/123456789012/{NAME}",
    )
    harness.add(
        "Policy",
        "AWS::IAM::Policy",
        {"PolicyDocument": {"Statement": [{"Effect": "Allow", "Action": "sqs:*", "Resource": arn}]}},
        {"PolicyDocument": {"Statement": [{"Effect": "Allow", "Action": "*", "Resource": arn + "*"}]}},
    )
    harness.add("NamedGone", "AWS::SQS::Queue", {"QueueName": REF_NAME}, None, physicalId=f"{NAME}-gone")
    harness.add(
        "NoEchoName",
        "AWS::SNS::Topic",
        {"TopicName": "***", "DisplayName": "a"},
        {"TopicName": make_canary("noecho-name"), "DisplayName": "b"},
        physicalId=f"arn:aws:sns:us-east-1:123456789012:{make_canary('noecho-name')}",
        noEchoLeaves=[["TopicName"]],
    )
    harness.add(
        "NoEchoNameUnread",
        "AWS::S3::Bucket",
        {"BucketName": "***"},
        build_client_error("Throttling", message=f"bucket {make_canary('noecho-bucket')} is busy"),
        physicalId=make_canary("noecho-bucket"),
        noEchoLeaves=[["BucketName"]],
    )
    harness.add(
        "UnresolvedName",
        "AWS::S3::Bucket",
        {"BucketName": REF_MISSING, "Tags": []},
        build_client_error("AccessDenied", message=f"not {make_canary('unresolved-name')}"),
        physicalId=make_canary("unresolved-name"),
    )


def _plant_failures(harness: LeakHarness) -> None:
    harness.add(
        "Denied",
        "AWS::SNS::Topic",
        {"DisplayName": REF_WHOLE},
        build_client_error("AccessDeniedException", message=f"not with {WHOLE} or {quote(WHOLE)}"),
    )
    harness.add(
        "Throttled",
        "AWS::SNS::Topic",
        {"DisplayName": "a"},
        build_client_error(
            "ThrottlingException", message=f"slower with {SECURE}, {MEMBER}, {make_canary('env')}"
        ),
    )
    harness.add("Broken", "AWS::SNS::Topic", {"DisplayName": "a"}, ValueError(make_canary("exception")))
    harness.add("Crashed", "AWS::SNS::Topic", {"DisplayName": "a"}, RuntimeError(make_canary("exception-2")))
    harness.add("Gone", "AWS::SNS::Topic", {"DisplayName": REF_WHOLE, "Password": make_canary("gone")}, None)
    harness.add("Skipped", "Custom::Thing", {"Password": make_canary("custom-resource")}, None)


def build_offline_cases(harness: LeakHarness) -> list[dict[str, Any]]:
    """Return the stack's resources as inputs for `driftwarden compare --jsonl`."""
    return [
        {
            "id": name,
            "logicalId": name,
            "region": "us-east-1",
            **row,
            "siblings": {
                other: row
                for other, row in harness.resources.items()
                if isinstance(row, dict) and other != name
            },
            "aws": None if isinstance(live := harness.live.get(row["physicalId"]), Exception) else live,
        }
        for name, row in harness.resources.items()
        if isinstance(row, dict) and "properties" in row
    ]
