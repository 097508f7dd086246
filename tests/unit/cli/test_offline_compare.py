"""Offline comparison returns one result per input line."""

import io
import json
from typing import Any

import pytest

from driftwarden.cli.commands.compare.run import compare_lines
from tests.support.cli.runner import invoke_cli


def build_case(**fields: Any) -> Any:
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


def compare_case(**fields: Any) -> Any:
    (actual,) = compare_lines([json.dumps(build_case(**fields)).encode()])
    return actual


def test_a_clean_resource() -> None:
    assert compare_case() == {"id": "case-1", "outcome": "clean", "changes": []}


def test_drift_has_dotted_paths_and_omits_absent_values() -> None:
    actual = compare_case(
        resourceType="AWS::S3::Bucket",
        properties={
            "VersioningConfiguration": {"Status": "Enabled"},
            "CorsConfiguration": {"CorsRules": [{}]},
        },
        aws={"VersioningConfiguration": {"Status": "Suspended"}},
    )
    assert actual["outcome"] == "drifted"
    assert actual["changes"] == [
        {"path": "VersioningConfiguration.Status", "stateValue": "Enabled", "awsValue": "Suspended"},
        {"path": "CorsConfiguration", "stateValue": {"CorsRules": [{}]}},
    ]


def test_undeclared_values_keep_outcome_clean() -> None:
    admin = ["arn:aws:iam::aws:policy/AdministratorAccess"]
    actual = compare_case(
        resourceType="AWS::IAM::Role",
        properties={},
        observedProperties={"ManagedPolicyArns": []},
        aws={"ManagedPolicyArns": admin},
    )
    assert actual["outcome"] == "clean"
    assert actual["appeared"] == [{"path": "ManagedPolicyArns", "stateValue": [], "awsValue": admin}]


def test_sibling_resources_explain_live_values() -> None:
    policy = {"resourceType": "AWS::IAM::Policy", "physicalId": "p", "attributes": {}}
    policy["properties"] = {"PolicyName": "p", "Roles": ["https://queue"]}
    actual = compare_case(
        resourceType="AWS::IAM::Role",
        properties={},
        observedProperties={"Policies": []},
        aws={"Policies": [{"PolicyName": "p", "PolicyDocument": {}}]},
        siblings={"Policy": policy},
        stack="Shop",
    )
    assert actual == {"id": "case-1", "outcome": "clean", "changes": []}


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
    assert compare_case(**fields)["outcome"] == outcome


REFERENCE = "{{resolve:secretsmanager:prod/db:SecretString:password}}"


def test_an_unresolvable_reference_is_not_compared_and_not_shown() -> None:
    actual = compare_case(
        resourceType="AWS::RDS::DBInstance",
        properties={"DBParameterGroupName": REFERENCE},
        aws={"DBParameterGroupName": "hunter2"},
    )
    assert "hunter2" not in str(actual)
    assert [gap["path"] for gap in actual.pop("gaps")] == ["DBParameterGroupName"]
    assert actual == {"id": "case-1", "outcome": "notCompared", "changes": [], "cause": "unresolvedToken"}


def test_a_reference_does_not_hide_another_edit() -> None:
    actual = compare_case(
        resourceType="AWS::RDS::DBInstance",
        properties={"MasterUsername": REFERENCE, "DBInstanceClass": "db.t4g.micro"},
        aws={"MasterUsername": "hunter2", "DBInstanceClass": "db.r6g.xlarge"},
    )
    assert actual["outcome"] == "drifted"
    assert [change["path"] for change in actual["changes"]] == ["DBInstanceClass"]
    assert "hunter2" not in json.dumps(actual)


def test_no_echo_paths_are_named_as_not_compared() -> None:
    masked = {"MasterUsername": "***"}
    actual = compare_case(
        resourceType="AWS::RDS::DBInstance",
        properties=masked,
        noEchoLeaves=[["MasterUsername"]],
        aws={"MasterUsername": "hunter2"},
    )
    gap = {"path": "MasterUsername", "cause": "masked", "potentialSeverity": "medium"}
    assert actual == {"id": "case-1", "outcome": "clean", "changes": [], "gaps": [gap]}


def test_other_masks_are_named_as_not_compared() -> None:
    actual = compare_case(
        resourceType="AWS::SSM::Parameter", properties={"Value": "***"}, aws={"Value": "hunter2-live"}
    )
    assert (actual["changes"], [(gap["path"], gap["cause"]) for gap in actual["gaps"]]) == (
        [],
        [("Value", "masked")],
    )
    assert "hunter2" not in str(actual)


@pytest.mark.parametrize(
    ("line", "identity"),
    [
        (b"{not json", None),
        (b'"text"', None),
        (b"[]", None),
        (b"\xff\xfe", None),
        (json.dumps(build_case(properties=[])), "case-1"),
        (json.dumps(build_case(observedProperties="x")), "case-1"),
        (json.dumps(build_case(siblings={"A": "x"})), "case-1"),
        (json.dumps(build_case(resourceType=5)), "case-1"),
        (json.dumps(build_case(aws="gone")), "case-1"),
        (json.dumps({"id": "case-1"}), "case-1"),
    ],
)
def test_invalid_line_does_not_stop_processing(line: Any, identity: Any) -> None:
    first, second = compare_lines([line, "\n", json.dumps(build_case())])
    assert first["id"] == identity
    assert first["outcome"] == "error"
    assert first["error"]
    assert second["outcome"] == "clean"


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ([], "the line is not an object with an id"),
        ({"resourceType": "AWS::SQS::Queue", "aws": {}}, "the line is not an object with an id"),
        ({"id": 1, "resourceType": "AWS::SQS::Queue"}, "aws must be an object"),
        (build_case(aws=[]), "aws must be an object"),
    ],
)
def test_error_names_missing_field(line: Any, message: str) -> None:
    (actual,) = compare_lines([json.dumps(line)])
    assert message in actual["error"]


def test_metadata_is_skipped() -> None:
    assert compare_case(resourceType="AWS::CDK::Metadata", aws={})["outcome"] == "skipped"


def test_error_does_not_quote_input() -> None:
    (actual,) = compare_lines([json.dumps(build_case(aws="hunter2-live"))])
    assert "hunter2" not in json.dumps(actual)


LIVE, CAPTURED = "zanary-live-value-2", "canary-captured-value-1"


def build_definition(password: str) -> dict[str, Any]:
    return {"StartAt": "A", "States": {"A": {"Type": "Pass", "Result": f"x {password}"}}}


def build_function(password: str, key: str = "Variables") -> dict[str, Any]:
    return {"Environment": {key: {"K": password}}}


def build_policy(sid: str) -> dict[str, Any]:
    statement = {"Sid": sid, "Effect": "Allow", "Action": "kms:*", "Principal": "*", "Resource": "*"}
    return {"Version": "2012-10-17", "Statement": [statement]}


@pytest.mark.parametrize("hidden", ["***", "{{resolve:secretsmanager:db}}"])
@pytest.mark.parametrize("captured", [True, False])
@pytest.mark.parametrize(
    ("kind", "template", "build_live", "leaf"),
    [
        (
            "AWS::StepFunctions::StateMachine",
            lambda h: {
                "DefinitionString": json.dumps(build_definition("${P}")),
                "DefinitionSubstitutions": {"P": h},
            },
            lambda p: {"Definition": {**build_definition(p), "StartAt": "B"}},
            ["DefinitionSubstitutions", "P"],
        ),
        (
            "AWS::StepFunctions::StateMachine",
            lambda h: {"Definition": build_definition("${P}"), "DefinitionSubstitutions": {"P": h}},
            lambda p: {"DefinitionString": json.dumps({**build_definition(p), "StartAt": "B"})},
            ["DefinitionSubstitutions", "P"],
        ),
        (
            "AWS::Lambda::Function",
            lambda h: build_function(h, "variables"),
            lambda p: {**build_function(p), "MemorySize": 512},
            ["Environment", "variables", "K"],
        ),
        (
            "AWS::KMS::Key",
            lambda h: {"KeyPolicy": json.dumps(build_policy(h))},
            lambda p: {"KeyPolicy": build_policy(p), "Description": "by hand"},
            ["KeyPolicy", "Statement", 0, "Sid"],
        ),
    ],
)
def test_property_aliases_do_not_leak_secrets(
    kind: str, template: Any, build_live: Any, leaf: list[Any], hidden: str, captured: bool
) -> None:
    actual = compare_case(
        resourceType=kind,
        properties=template(hidden),
        aws=build_live(LIVE),
        **({"observedProperties": build_live(CAPTURED)} if captured else {}),
        **({"noEchoLeaves": [leaf]} if hidden == "***" else {}),
    )
    assert actual["outcome"] != "error"
    assert LIVE not in json.dumps(actual)
    assert CAPTURED not in json.dumps(actual)


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_input_from_powershell_is_read(
    encoding: str, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    body = (f"{json.dumps(build_case())}\r\n" * 2).encode(encoding)
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(body)))
    lines = invoke_cli(capsys, "compare", "--jsonl").out.splitlines()
    assert [json.loads(line)["outcome"] for line in lines] == ["clean"] * 2
