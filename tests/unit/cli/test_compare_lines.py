"""Offline comparison returns one result per input line."""

from __future__ import annotations

import json
from typing import Any

import pytest

from driftwarden.cli.compare_lines import compare_lines


def case(**fields: Any) -> Any:
    return {
        "id": "case-1",
        "resourceType": "AWS::SQS::Queue",
        "logicalId": "Queue",
        "physicalId": "https://queue",
        "region": "eu-west-1",
        "accountId": "111122223333",
        "properties": {"VisibilityTimeout": 30},
        "aws": {"VisibilityTimeout": 30},
        **fields,
    }


def answer(**fields: Any) -> Any:
    (found,) = compare_lines([json.dumps(case(**fields)).encode()])
    return found


def test_a_clean_resource() -> None:
    assert answer() == {"id": "case-1", "outcome": "clean", "changes": []}


def test_drift_has_dotted_paths_and_omits_absent_values() -> None:
    found = answer(
        resourceType="AWS::S3::Bucket",
        properties={
            "VersioningConfiguration": {"Status": "Enabled"},
            "CorsConfiguration": {"CorsRules": [{}]},
        },
        aws={"VersioningConfiguration": {"Status": "Suspended"}},
    )
    assert found["outcome"] == "drifted"
    assert found["changes"] == [
        {"path": "VersioningConfiguration.Status", "stateValue": "Enabled", "awsValue": "Suspended"},
        {"path": "CorsConfiguration", "stateValue": {"CorsRules": [{}]}},
    ]


def test_undeclared_values_keep_outcome_clean() -> None:
    admin = ["arn:aws:iam::aws:policy/AdministratorAccess"]
    found = answer(
        resourceType="AWS::IAM::Role",
        properties={},
        observedProperties={"ManagedPolicyArns": []},
        aws={"ManagedPolicyArns": admin},
    )
    assert found["outcome"] == "clean"
    assert found["appeared"] == [{"path": "ManagedPolicyArns", "stateValue": [], "awsValue": admin}]


def test_sibling_resources_explain_live_values() -> None:
    policy = {"resourceType": "AWS::IAM::Policy", "physicalId": "p", "attributes": {}}
    policy["properties"] = {"PolicyName": "p", "Roles": ["https://queue"]}
    found = answer(
        resourceType="AWS::IAM::Role",
        properties={},
        observedProperties={"Policies": []},
        aws={"Policies": [{"PolicyName": "p", "PolicyDocument": {}}]},
        siblings={"Policy": policy},
        stack="Shop",
    )
    assert found == {"id": "case-1", "outcome": "clean", "changes": []}


@pytest.mark.parametrize(
    ("fields", "outcome"),
    [
        ({"aws": None}, "deleted"),
        ({"resourceType": "Custom::Thing"}, "skipped"),
        ({"resourceType": "AWS::CloudFormation::CustomResource"}, "skipped"),
        ({"resourceType": "AWS::CloudFormation::Stack"}, "unsupported"),
    ],
)
def test_outcomes_of_uncompared_resources(fields: Any, outcome: str) -> None:
    assert answer(**fields)["outcome"] == outcome


REFERENCE = "{{resolve:secretsmanager:prod/db:SecretString:password}}"


def test_an_unresolvable_reference_is_not_compared_and_not_shown() -> None:
    found = answer(
        resourceType="AWS::RDS::DBInstance",
        properties={"MasterUsername": REFERENCE},
        aws={"MasterUsername": "hunter2"},
    )
    assert found == {"id": "case-1", "outcome": "notCompared", "changes": [], "cause": "unresolvedToken"}


def test_a_reference_does_not_hide_another_edit() -> None:
    found = answer(
        resourceType="AWS::RDS::DBInstance",
        properties={"MasterUsername": REFERENCE, "DBInstanceClass": "db.t4g.micro"},
        aws={"MasterUsername": "hunter2", "DBInstanceClass": "db.r6g.xlarge"},
    )
    assert found["outcome"] == "drifted"
    assert [change["path"] for change in found["changes"]] == ["DBInstanceClass"]
    assert "hunter2" not in json.dumps(found)


def test_no_echo_paths_are_ignored() -> None:
    masked = {"MasterUsername": "***"}
    found = answer(
        resourceType="AWS::RDS::DBInstance",
        properties=masked,
        noEchoLeaves=[["MasterUsername"]],
        aws={"MasterUsername": "hunter2"},
    )
    assert found == {"id": "case-1", "outcome": "clean", "changes": []}


def test_other_masks_are_masked_drift() -> None:
    found = answer(
        resourceType="AWS::SSM::Parameter", properties={"Value": "***"}, aws={"Value": "hunter2-live"}
    )
    assert found["changes"] == [{"path": "Value", "stateValue": "***", "awsValue": "***"}]


@pytest.mark.parametrize(
    ("line", "identity"),
    [
        (b"{not json", None),
        (b'"text"', None),
        (b"[]", None),
        (b"\xff\xfe", None),
        (json.dumps(case(properties=[])), "case-1"),
        (json.dumps(case(observedProperties="x")), "case-1"),
        (json.dumps(case(siblings={"A": "x"})), "case-1"),
        (json.dumps(case(resourceType=5)), "case-1"),
        (json.dumps(case(aws="gone")), "case-1"),
        (json.dumps({"id": "case-1"}), "case-1"),
    ],
)
def test_invalid_line_does_not_stop_processing(line: Any, identity: Any) -> None:
    first, second = compare_lines([line, "\n", json.dumps(case())])
    assert first["id"] == identity
    assert first["outcome"] == "error"
    assert first["error"]
    assert second["outcome"] == "clean"


@pytest.mark.parametrize(
    ("line", "said"),
    [
        ([], "the line is not an object with an id"),
        ({"resourceType": "AWS::SQS::Queue", "aws": {}}, "the line is not an object with an id"),
        ({"id": 1, "resourceType": "AWS::SQS::Queue"}, "aws must be an object"),
        (case(aws=[]), "aws must be an object"),
    ],
)
def test_error_names_missing_field(line: Any, said: str) -> None:
    (found,) = compare_lines([json.dumps(line)])
    assert said in found["error"]


def test_metadata_is_skipped() -> None:
    assert answer(resourceType="AWS::CDK::Metadata", aws={})["outcome"] == "skipped"


def test_error_does_not_quote_input() -> None:
    (found,) = compare_lines([json.dumps(case(aws="hunter2-live"))])
    assert "hunter2" not in json.dumps(found)


LIVE, CAPTURED = "zanary-live-value-2", "canary-captured-value-1"


def definition(password: str) -> dict[str, Any]:
    return {"StartAt": "A", "States": {"A": {"Type": "Pass", "Result": f"x {password}"}}}


def function(password: str, key: str = "Variables") -> dict[str, Any]:
    return {"Environment": {key: {"K": password}}}


def policy(sid: str) -> dict[str, Any]:
    statement = {"Sid": sid, "Effect": "Allow", "Action": "kms:*", "Principal": "*", "Resource": "*"}
    return {"Version": "2012-10-17", "Statement": [statement]}


@pytest.mark.parametrize("hidden", ["***", "{{resolve:secretsmanager:db}}"])
@pytest.mark.parametrize("captured", [True, False])
@pytest.mark.parametrize(
    ("kind", "template", "answered", "leaf"),
    [
        (
            "AWS::StepFunctions::StateMachine",
            lambda h: {
                "DefinitionString": json.dumps(definition("${P}")),
                "DefinitionSubstitutions": {"P": h},
            },
            lambda p: {"Definition": {**definition(p), "StartAt": "B"}},
            ["DefinitionSubstitutions", "P"],
        ),
        (
            "AWS::StepFunctions::StateMachine",
            lambda h: {"Definition": definition("${P}"), "DefinitionSubstitutions": {"P": h}},
            lambda p: {"DefinitionString": json.dumps({**definition(p), "StartAt": "B"})},
            ["DefinitionSubstitutions", "P"],
        ),
        (
            "AWS::Lambda::Function",
            lambda h: function(h, "variables"),
            lambda p: {**function(p), "MemorySize": 512},
            ["Environment", "variables", "K"],
        ),
        (
            "AWS::KMS::Key",
            lambda h: {"KeyPolicy": json.dumps(policy(h))},
            lambda p: {"KeyPolicy": policy(p), "Description": "by hand"},
            ["KeyPolicy", "Statement", 0, "Sid"],
        ),
    ],
)
def test_property_aliases_do_not_leak_secrets(
    kind: str, template: Any, answered: Any, leaf: list[Any], hidden: str, captured: bool
) -> None:
    found = answer(
        resourceType=kind,
        properties=template(hidden),
        aws=answered(LIVE),
        **({"observedProperties": answered(CAPTURED)} if captured else {}),
        **({"noEchoLeaves": [leaf]} if hidden == "***" else {}),
    )
    assert found["outcome"] != "error"
    assert LIVE not in json.dumps(found)
    assert CAPTURED not in json.dumps(found)
