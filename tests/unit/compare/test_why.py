"""`--why` explains each difference with the deciding rule and its source file."""

from __future__ import annotations

import json
from typing import Any

import pytest
from click.testing import CliRunner

from driftwarden.cli.compare_lines import compare_lines
from driftwarden.cli.main import program

SECRET = "tr0ub4dor-and-3"


def whys(
    kind: str, properties: dict[str, Any], aws: dict[str, Any], **more: Any
) -> dict[str, dict[str, Any]]:
    case = {
        "id": 1,
        "resourceType": kind,
        "region": "eu-west-1",
        "accountId": "111122223333",
        "properties": properties,
        "aws": aws,
        **more,
    }
    (answer,) = compare_lines([json.dumps(case)], why=True)
    return {one["path"]: one for one in answer["why"]}


@pytest.mark.parametrize(
    ("kind", "name", "state", "aws", "said", "declared"),
    [
        ("SQS::Queue", "DelaySeconds", "5", 5, "its string form", "compare/values.py"),
        ("SQS::Queue", "RedrivePolicy", {"a": 1}, '{"a":1}', "JSON document", "resources/sqs.py"),
        ("SQS::Queue", "Tags", [{"Key": "a", "Value": ""}], [{"Key": "a"}], "tags", "compare/values.py"),
        ("SQS::Queue", "DelaySeconds", 0, None, "unset property", "resources/sqs.py"),
        ("ECS::Service", "Cluster", "c", "arn:aws:ecs:eu-west-1:111122223333:cluster/c", "ARN", "schema"),
        ("ECS::Service", "PlatformVersion", "LATEST", "1.4.0", "LATEST", "resources/ecs/service.py"),
        ("ECS::TaskDefinition", "Memory", "1 GB", "1024", "with its unit", "ecs/task_definition.py"),
        ("EC2::SecurityGroup", "SecurityGroupIngress", [{"IpProtocol": "6"}], [{"IpProtocol": "tcp"}],
         "no meaning", "resources/ec2/security_group.py"),
        ("AutoScaling::AutoScalingGroup", "AutoScalingGroupName", "n", None, "may omit", "schema"),
    ],
)  # fmt: skip
def test_accepted_difference_names_rule_and_file(
    kind: str, name: str, state: object, aws: object, said: str, declared: str
) -> None:
    one = whys(f"AWS::{kind}", {name: state}, {} if aws is None else {name: aws})[name]
    assert one["accepted"]
    assert said in one["rule"]
    assert declared in one["declared"]


def test_drift_names_comparison_kind() -> None:
    one = whys("AWS::ECS::TaskDefinition", {"Memory": "1 GB"}, {"Memory": "2 GB"})["Memory"]
    assert not one["accepted"]
    assert "with its unit" in one["rule"]
    assert one["declared"] == "resources/ecs/task_definition.py"


def test_unmatched_difference_names_type_module() -> None:
    one = whys("AWS::AppSync::ApiKey", {"Description": "a"}, {"Description": "b"})["Description"]
    assert (one["accepted"], one["declared"]) == (False, "resources/appsync.py")


def test_declaration_cites_its_evidence() -> None:
    one = whys("AWS::ECS::TaskDefinition", {"Memory": "1 GB"}, {"Memory": "1024"})["Memory"]
    assert one["evidence"] == "RegisterTaskDefinition reference"
    schema_says_it = whys("AWS::ECS::Service", {"Cluster": "c"}, {"Cluster": "d"})["Cluster"]
    assert "evidence" not in schema_says_it


def test_aws_default_is_explained_as_undeclared() -> None:
    one = whys("AWS::SQS::Queue", {}, {"VisibilityTimeout": 30})["VisibilityTimeout"]
    assert one["accepted"]
    assert one["rule"].startswith("The value is undeclared")


def test_user_added_value_is_explained_as_undeclared() -> None:
    boundary = "arn:aws:iam::111122223333:policy/limit"
    one = whys("AWS::IAM::User", {}, {"PermissionsBoundary": boundary})["PermissionsBoundary"]
    assert not one["accepted"]
    assert one["rule"].startswith("The value is undeclared")


def test_sibling_element_is_attributed_to_sibling() -> None:
    rule = {"IpProtocol": "tcp", "FromPort": 1, "ToPort": 2, "CidrIp": "10.0.0.0/8"}
    sibling = {"resourceType": "AWS::EC2::SecurityGroupIngress", "properties": {**rule, "GroupId": "sg-1"}}
    found = whys(
        "AWS::EC2::SecurityGroup",
        {"SecurityGroupIngress": []},
        {"SecurityGroupIngress": [rule]},
        physicalId="sg-1",
        siblings={"Rule": sibling},
    )
    assert "Other resources of the stack" in found["SecurityGroupIngress"]["rule"]


def test_equal_values_need_no_rule() -> None:
    assert whys("AWS::SQS::Queue", {"DelaySeconds": 5}, {"DelaySeconds": 5}) == {}


def test_explanations_contain_no_values() -> None:
    found = whys(
        "AWS::Lambda::Function",
        {"Environment": {"Variables": {"PASSWORD": SECRET, "OTHER": 1}}, "Description": SECRET},
        {
            "Environment": {"Variables": {"PASSWORD": f"{SECRET}!", "OTHER": "1"}},
            "Description": f" {SECRET} ",
        },
    )
    assert found
    assert SECRET not in json.dumps(found)


def test_explanations_are_opt_in() -> None:
    line = json.dumps({"id": 1, "resourceType": "AWS::SQS::Queue", "aws": {"DelaySeconds": 5}})
    (answer,) = compare_lines([line])
    assert "why" not in answer
    done = CliRunner().invoke(program, ["compare", "--jsonl", "--why"], input=line)
    assert done.exit_code == 0


def test_why_requires_one_stack_and_no_remediation() -> None:
    for arguments in (["drift", "--why", "Q"], ["drift", "A", "--why", "Q", "--revert"]):
        done = CliRunner().invoke(program, arguments, obj=None)
        assert "one stack" in str(done.exception)
