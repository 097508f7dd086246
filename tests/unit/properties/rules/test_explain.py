"""`--why` reports the decision about each value, with the deciding rule and its source file."""

import json
from typing import Any

import pytest
from click.testing import CliRunner

from driftwarden.cli.commands.compare.run import compare_lines
from driftwarden.cli.program import program

SECRET = "tr0ub4dor-and-3"


def get_traces(
    kind: str, properties: dict[str, Any], aws: dict[str, Any], **extra: Any
) -> dict[str, dict[str, Any]]:
    case = {
        "id": 1,
        "resourceType": kind,
        "region": "eu-west-1",
        "accountId": "111122223333",
        "properties": properties,
        "aws": aws,
        **extra,
    }
    (response,) = compare_lines([json.dumps(case)], why=True)
    return {trace["path"]: trace for trace in response["why"]}


@pytest.mark.parametrize(
    ("kind", "name", "state", "aws", "expected_text", "declared"),
    [
        ("SQS::Queue", "Other", "5", 5, "its string form", "compare/values/equivalence.py"),
        ("SQS::Queue", "RedrivePolicy", {"a": 1}, '{"a":1}', "JSON document", "resources/services/sqs.py"),
        ("SQS::Queue", "Tags", [{"Key": "a", "Value": ""}], [{"Key": "a"}],
         "tags", "compare/values/equivalence.py"),
        ("SQS::Queue", "DelaySeconds", 0, None, "is the default", "resources/services/sqs.py"),
        ("ECS::Service", "Cluster", "c", "arn:aws:ecs:eu-west-1:111122223333:cluster/c", "ARN", "schema"),
        ("ECS::Service", "PlatformVersion", "LATEST", "1.4.0", "LATEST", "resources/services/ecs/service.py"),
        ("ECS::TaskDefinition", "Memory", "1 GB", "1024", "with or without a unit", "ecs/task_definition.py"),
        ("EC2::SecurityGroup", "SecurityGroupIngress", [{"IpProtocol": "6"}], [{"IpProtocol": "tcp"}],
         "an unordered list", "resources/services/ec2/security_group.py"),
    ],
)  # fmt: skip
def test_accepted_difference_names_rule_and_file(
    kind: str, name: str, state: object, aws: object, expected_text: str, declared: str
) -> None:
    trace = get_traces(f"AWS::{kind}", {name: state}, {} if aws is None else {name: aws})[name]
    assert trace["accepted"]
    assert expected_text in trace["rule"]
    assert declared in trace["declared"]


def test_drift_names_comparison_kind() -> None:
    trace = get_traces("AWS::ECS::TaskDefinition", {"Memory": "1 GB"}, {"Memory": "2 GB"})["Memory"]
    assert not trace["accepted"]
    assert "with or without a unit" in trace["rule"]
    assert trace["declared"] == "resources/services/ecs/task_definition.py"


def test_unmatched_difference_names_type_module() -> None:
    trace = get_traces("AWS::AppSync::ApiKey", {"Description": "a"}, {"Description": "b"})["Description"]
    assert (trace["accepted"], trace["declared"]) == (False, "resources/services/appsync/api.py")


def test_declaration_cites_its_evidence() -> None:
    trace = get_traces("AWS::ECS::TaskDefinition", {"Memory": "1 GB"}, {"Memory": "1024"})["Memory"]
    assert trace["evidence"] == "RegisterTaskDefinition reference"
    schema_trace = get_traces("AWS::ECS::Service", {"Cluster": "c"}, {"Cluster": "d"})["Cluster"]
    assert "evidence" not in schema_trace


def get_decisions(kind: str, properties: dict[str, Any], aws: dict[str, Any], **extra: Any) -> dict[str, str]:
    traces = get_traces(f"AWS::{kind}", properties, aws, **extra)
    assert all(t["accepted"] == (t["decision"] in ("equal", "default", "explained")) for t in traces.values())
    return {path: trace["decision"] for path, trace in traces.items()}


def test_equal_default_and_unchecked_values_are_told_apart() -> None:
    live = {"DelaySeconds": 5, "VisibilityTimeout": 30, "Unheard": 7}
    assert get_decisions("SQS::Queue", {"DelaySeconds": 5}, live) == {
        "DelaySeconds": "equal",
        "VisibilityTimeout": "default",
        "Unheard": "not checked",
    }


def test_undeclared_field_is_unchecked_although_another_element_declares_it() -> None:
    tidy, expire = (
        {"Id": "tidy", "Status": "Enabled"},
        {"Id": "old", "Status": "Enabled", "ExpirationInDays": 9},
    )
    decisions = get_decisions(
        "S3::Bucket",
        {"LifecycleConfiguration": {"Rules": [tidy, expire]}},
        {"LifecycleConfiguration": {"Rules": [expire, tidy | {"ExpirationInDays": 1}]}},
    )
    assert decisions == {
        "LifecycleConfiguration.Rules[0]": "equal",
        "LifecycleConfiguration.Rules[1].ExpirationInDays": "not checked",
        "LifecycleConfiguration.Rules[1].Id": "equal",
        "LifecycleConfiguration.Rules[1].Status": "equal",
    }


def test_undeclared_field_of_a_json_string_is_unchecked() -> None:
    live = {"RedrivePolicy": '{"maxReceiveCount": 1, "other": 2}'}
    assert get_decisions("SQS::Queue", {"RedrivePolicy": {"maxReceiveCount": 1}}, live) == {
        "RedrivePolicy.maxReceiveCount": "equal",
        "RedrivePolicy.other": "not checked",
    }


def test_rules_of_a_failed_list_match_are_not_reported() -> None:
    declared, live = (
        [{"Id": "a", "ExpirationInDays": n, "Status": s}] for n, s in (("1", "Enabled"), (1, "Disabled"))
    )
    decisions = get_decisions(
        "S3::Bucket",
        {"LifecycleConfiguration": {"Rules": declared}},
        {"LifecycleConfiguration": {"Rules": live}},
    )
    assert decisions == {"LifecycleConfiguration.Rules": "drift"}


@pytest.mark.parametrize(
    ("kind", "name", "state", "aws"),
    [
        ("SSM::Parameter", "Value", "{{resolve:ssm:name}}", "edited"),
        (
            "SQS::Queue",
            "Tags",
            [{"Key": "a", "Value": "{{resolve:ssm:name}}"}],
            [{"Key": "a", "Value": "edited"}],
        ),
        ("DAX::Cluster", "SubnetGroupName", "omitted", None),
    ],
)
def test_value_that_cannot_be_compared_is_unchecked(kind: str, name: str, state: object, aws: object) -> None:
    decisions = get_decisions(kind, {name: state}, {} if aws is None else {name: aws})
    assert "not checked" in decisions.values()
    assert decisions.get(name, "not checked") == "not checked"


def test_user_added_value_is_explained_as_undeclared() -> None:
    boundary = "arn:aws:iam::111122223333:policy/limit"
    trace = get_traces("AWS::IAM::User", {}, {"PermissionsBoundary": boundary})["PermissionsBoundary"]
    assert not trace["accepted"]
    assert trace["rule"].startswith("The value is undeclared")


def test_sibling_element_is_attributed_to_sibling() -> None:
    rule = {"IpProtocol": "tcp", "FromPort": 1, "ToPort": 2, "CidrIp": "10.0.0.0/8"}
    sibling = {"resourceType": "AWS::EC2::SecurityGroupIngress", "properties": {**rule, "GroupId": "sg-1"}}
    traces = get_traces(
        "AWS::EC2::SecurityGroup",
        {"SecurityGroupIngress": []},
        {"SecurityGroupIngress": [rule]},
        physicalId="sg-1",
        siblings={"Rule": sibling},
    )
    assert "Other resources of the stack" in traces["SecurityGroupIngress"]["rule"]


def test_explanations_contain_no_values() -> None:
    traces = get_traces(
        "AWS::Lambda::Function",
        {"Environment": {"Variables": {"PASSWORD": SECRET, "OTHER": 1}}, "Description": SECRET},
        {
            "Environment": {"Variables": {"PASSWORD": f"{SECRET}!", "OTHER": "1"}},
            "Description": f" {SECRET} ",
        },
    )
    assert traces
    assert SECRET not in json.dumps(traces)


def test_explanations_are_opt_in() -> None:
    line = json.dumps({"id": 1, "resourceType": "AWS::SQS::Queue", "aws": {"DelaySeconds": 5}})
    (response,) = compare_lines([line])
    assert "why" not in response
    result = CliRunner().invoke(program, ["compare", "--jsonl", "--why"], input=line)
    assert result.exit_code == 0
