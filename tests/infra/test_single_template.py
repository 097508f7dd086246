"""The single CloudFormation template."""

from __future__ import annotations

import json
from typing import Any

import pytest

from infra.assets.bundling import LAMBDA_TARGET
from infra.template.build import DEPENDENCIES_ARCHIVE, FUNCTIONS_ARCHIVE, REVERTS_CONDITION, build_template
from infra.template.merge import merge_templates
from tests.infra.templates import to_list


@pytest.fixture(scope="module")
def template() -> dict[str, Any]:
    return build_template(LAMBDA_TARGET)


def find_resources(template: dict[str, Any], *types: str) -> list[dict[str, Any]]:
    return [resource for resource in template["Resources"].values() if resource["Type"] in types]


@pytest.mark.slow
class TestTemplate:
    def test_cfn_lint_finds_nothing(self, template: dict[str, Any]) -> None:
        from cfnlint.api import ManualArgs, lint  # Slow to import.

        matches = lint(json.dumps(template), config=ManualArgs(regions=["us-east-1"]))
        assert [f"{match.rule.id} {match.message}" for match in matches] == []

    def test_needs_only_three_parameters_and_its_archives(self, template: dict[str, Any]) -> None:
        assert list(template["Parameters"]) == ["Email", "Regions", "AllowReverts"]
        assert "Rules" not in template
        code = find_resources(template, "AWS::Lambda::Function", "AWS::Lambda::LayerVersion")
        paths = {json.dumps(item["Properties"].get("Code") or item["Properties"]["Content"]) for item in code}
        assert paths == {f'"{FUNCTIONS_ARCHIVE}"', f'"{DEPENDENCIES_ARCHIVE}"'}

    def test_no_construct_transformed_a_parameter_or_the_stack_name(self, template: dict[str, Any]) -> None:
        assert "token[" not in json.dumps(template).lower()

    def test_roles_that_write_exist_only_with_reverts(self, template: dict[str, Any]) -> None:
        writing = [
            policy.get("Condition")
            for policy in find_resources(template, "AWS::IAM::Policy", "AWS::IAM::ManagedPolicy")
            if "sqs:SetQueueAttributes" in json.dumps(policy["Properties"]["PolicyDocument"])
        ]
        assert set(writing) == {REVERTS_CONDITION}
        roles = {key for key, item in template["Resources"].items() if item["Type"] == "AWS::IAM::Role"}
        gate = {key for key in roles if "Condition" in template["Resources"][key]}
        assert gate == {key for key in roles if key.startswith("ApprovalGate")}

    def test_cdkd_stacks_are_reverted_only_if_the_parameter_names_them(
        self, template: dict[str, Any]
    ) -> None:
        condition = {"Fn::Equals": [{"Ref": "AllowReverts"}, "yes-with-cdkd"]}
        assert template["Conditions"]["CdkdRevertsEnabled"] == condition
        choice = json.dumps({"Fn::If": ["CdkdRevertsEnabled", "cdkd", "cloudformation"]})
        users = {key for key, item in template["Resources"].items() if choice in json.dumps(item)}
        for name in ("GatePlanner", "GateExecutor", "Machine"):
            assert any(name in key for key in users), users

    def test_revert_role_is_denied_the_administrative_roles(self, template: dict[str, Any]) -> None:
        policies = find_resources(template, "AWS::IAM::Policy", "AWS::IAM::ManagedPolicy")
        (policy,) = (item for item in policies if "DenyAdminRoles" in json.dumps(item))
        assert "GateFleetsWriter" in policy["Properties"]["Roles"][0]["Ref"]

    def test_reverts_need_a_second_person(self, template: dict[str, Any]) -> None:
        functions = find_resources(template, "AWS::Lambda::Function")
        values = {item["Properties"]["Environment"]["Variables"].get("FOUR_EYES") for item in functions}
        assert values == {"true", None}

    def test_each_state_machine_is_stopped_under_its_own_condition(self, template: dict[str, Any]) -> None:
        stopped = {
            arn["Ref"]: stopper.get("Condition")
            for stopper in find_resources(template, "Custom::StopExecutions")
            for arn in to_list(stopper["Properties"]["StateMachineArns"])
        }
        assert stopped == {
            key: resource.get("Condition")
            for key, resource in template["Resources"].items()
            if resource["Type"] == "AWS::StepFunctions::StateMachine"
        }


def build_variant(**resources: Any) -> dict[str, Any]:
    return {"Resources": resources, "Outputs": {}}


def test_merge_makes_only_the_differences_conditional() -> None:
    enabled = {"Same": [1], "Nested": {"Extra": "a"}, "Name": {"Ref": "A"}}
    disabled = {"Same": [1], "Nested": {}, "Name": {"Ref": "B"}}
    merged = merge_templates(
        build_variant(Both={"Properties": enabled}, Gate={"Type": "T"}),
        build_variant(Both={"Properties": disabled}),
        "On",
    )
    properties = {
        "Same": [1],
        "Nested": {"Extra": {"Fn::If": ["On", "a", {"Ref": "AWS::NoValue"}]}},
        "Name": {"Fn::If": ["On", {"Ref": "A"}, {"Ref": "B"}]},
    }
    assert merged == build_variant(Both={"Properties": properties}, Gate={"Type": "T", "Condition": "On"})


@pytest.mark.parametrize(
    ("enabled", "disabled"),
    [({"A": {"DependsOn": ["B"]}}, {"A": {}}), ({}, {"A": {}}), ({"A": {"Condition": "Other"}}, {})],
)
def test_merge_refuses_what_a_condition_cannot_express(enabled: Any, disabled: Any) -> None:
    with pytest.raises(ValueError, match=r"^A "):
        merge_templates(build_variant(**enabled), build_variant(**disabled), "On")
