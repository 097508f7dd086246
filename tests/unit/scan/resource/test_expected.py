"""The three-way comparison of template, capture and live value."""

import json
from typing import Any

import pytest

from driftwarden.cli.commands.compare.run import compare_lines

SECRET = "correct-horse/battery+staple"
REFERENCE = "{{resolve:secretsmanager:db:SecretString:password}}"


def compare(kind: str, template: Any, captured: Any, live: Any, **fields: Any) -> dict[str, Any]:
    case = {"id": 1, "resourceType": f"AWS::{kind}", "properties": template, "observedProperties": captured}
    (verdict,) = compare_lines([json.dumps({**case, "aws": live, **fields})], why=True)
    assert verdict["outcome"] != "error", verdict
    return verdict


def list_paths(verdict: dict[str, Any]) -> list[list[str]]:
    """Return the drifted paths and the mismatched paths."""
    return [[c["path"] for c in verdict.get(group, [])] for group in ("changes", "templateMismatches")]


def variables(**values: str) -> dict[str, Any]:
    return {"Environment": {"Variables": values}}


def ingress(**source: str) -> dict[str, Any]:
    return {"SecurityGroupIngress": [{"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, **source}]}


def lifecycle(**conditions: Any) -> dict[str, Any]:
    return {"LifecycleConfiguration": {"Rules": [{"Status": "Enabled", "ExpirationInDays": 3, **conditions}]}}


def policies(**fields: Any) -> dict[str, Any]:
    statement = {"Effect": "Allow", "Action": "s3:*", "Resource": "*", **fields}
    return {"Policies": [{"PolicyName": "own", "PolicyDocument": {"Statement": [statement]}}]}


def method(uri: str) -> dict[str, Any]:
    response = {"statusCode": "200", "responseTemplates": {"application/json": None}}
    integration = {"type": "HTTP", "httpMethod": "GET", "uri": uri, "timeoutInMillis": 29000}
    return {
        "Integration": {**integration, "integrationResponses": {"200": response}},
        "MethodResponses": {"200": {"statusCode": "200"}},
    }


METHOD = {
    "Integration": {
        "Type": "HTTP",
        "IntegrationHttpMethod": "GET",
        "Uri": "https://a.example",
        "IntegrationResponses": [{"StatusCode": "200", "ResponseTemplates": {"application/json": ""}}],
    },
    "MethodResponses": [{"StatusCode": "200"}],
}
TLS_ONLY = policies(Condition={"Bool": {"aws:SecureTransport": "true"}})

# Type, template, read-back when untouched, read-back when edited, path of the finding.
EDITS = {
    "scalar": ("SQS::Queue", {"DelaySeconds": "1"}, {"DelaySeconds": 1}, {"DelaySeconds": 2}, "DelaySeconds"),
    "added entry": (
        "Lambda::Function",
        variables(A="1"),
        variables(A="1"),
        variables(A="1", B="2"),
        "Environment.Variables.B",
    ),
    "removed entry": (
        "Lambda::Function",
        variables(A="1", B="2"),
        variables(A="1", B="2"),
        variables(A="1"),
        "Environment.Variables.B",
    ),
    "replaced field": (
        "EC2::SecurityGroup",
        ingress(SourceSecurityGroupId="sg-1"),
        ingress(SourceSecurityGroupId="sg-1", SourceSecurityGroupOwnerId="111122223333"),
        ingress(CidrIp="0.0.0.0/0"),
        "SecurityGroupIngress",
    ),
    "removed condition": ("IAM::Role", TLS_ONLY, TLS_ONLY, policies(), "Policies"),
    "implied value": ("Lambda::EventSourceMapping", {}, {"Enabled": True}, {"Enabled": False}, "Enabled"),
    "API format": (
        "ApiGateway::Method",
        METHOD,
        method("https://a.example"),
        method("https://b.example"),
        "Integration.uri",
    ),
    "nested conditions": (
        "S3::Bucket",
        lifecycle(Prefix="a/", ObjectSizeLessThan="5"),
        lifecycle(Filter={"Prefix": "a/", "ObjectSizeLessThan": 5}),
        lifecycle(Filter={"ObjectSizeLessThan": 5}),
        "LifecycleConfiguration.Rules",
    ),
    "renamed document": (
        "StepFunctions::StateMachine",
        {"DefinitionString": '{"StartAt": "${first}"}', "DefinitionSubstitutions": {"first": "A"}},
        {"Definition": {"StartAt": "A"}},
        {"Definition": {"StartAt": "B"}},
        "Definition.StartAt",
    ),
}


@pytest.mark.parametrize("name", EDITS)
def test_edit_stays_a_finding_at_one_path_until_it_is_undone(name: str) -> None:
    kind, template, untouched, edited, path = EDITS[name]
    assert list_paths(compare(kind, template, untouched, untouched)) == [[], []]
    assert list_paths(compare(kind, template, untouched, edited)) == [[path], []]
    assert list_paths(compare(kind, template, edited, edited)) == [[], [path]]
    assert list_paths(compare(kind, template, edited, untouched)) == [[], []]


def test_drift_from_both_expects_the_template_value() -> None:
    verdict = compare("SQS::Queue", *({"DelaySeconds": n} for n in (1, 2, 3)))
    assert verdict["changes"] == [{"path": "DelaySeconds", "stateValue": 1, "awsValue": 3}]


def test_why_explains_a_stale_capture() -> None:
    (trace,) = compare("SQS::Queue", *({"DelaySeconds": n} for n in (1, 2, 1)))["why"]
    assert trace["accepted"]
    assert "equals the template" in trace["rule"]


@pytest.mark.parametrize(
    ("kind", "template", "captured"),
    [
        ("Lambda::Function", {"Role": {"Fn::GetAtt": ["Role", "Arn"]}}, {"Role": "arn:aws:iam::1:role/r"}),
        ("Lambda::Function", variables(A="***"), variables(A="value")),
        (
            "Lambda::Function",
            {"TracingConfig": {"Mode": "Active", "NewField": 1}},
            {"TracingConfig": {"Mode": "Active"}},
        ),
        (
            "Glue::Table",
            {"TableInput": {"Name": "t", "ViewDefinition": {"Definer": "d"}}},
            {"TableInput": {"Name": "t"}},
        ),
        (
            "DynamoDB::GlobalTable",
            {"Replicas": [{"Region": "a"}, {"Region": "b"}]},
            {"Replicas": [{"Region": "b"}]},
        ),
        (
            "Route53::HostedZone",
            {"HostedZoneFeatures": {"EnableAcceleratedRecovery": True}},
            {"HostedZoneFeatures": {"AcceleratedRecoveryStatus": "ENABLED"}},
        ),
    ],
)
def test_limits_of_the_state_are_not_mismatches(kind: str, template: Any, captured: Any) -> None:
    assert list_paths(compare(kind, template, captured, captured)) == [[], []]


def test_setting_omitted_by_cloud_control_is_not_a_mismatch() -> None:
    template, read = {"Parameters": {"a": "1", "b": "1"}}, {"Parameters": {"a": "2"}}
    verdict = compare("RDS::DBParameterGroup", template, read, read, provisionedBy="cc-api")
    assert list_paths(verdict) == [[], ["Parameters.a"]]


def test_mismatch_masks_secrets() -> None:
    read = {"Tags": [{"Key": "login", "Value": SECRET}, {"Key": "extra", "Value": "1"}]}
    verdict = compare("SQS::Queue", {"Tags": [{"Key": "login", "Value": REFERENCE}]}, read, read)
    assert list_paths(verdict) == [[], ["Tags"]]
    assert "battery" not in json.dumps(verdict)
