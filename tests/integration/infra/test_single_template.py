"""The single CloudFormation template."""

from __future__ import annotations

import json
import re
from typing import Any

import pytest

from driftwarden.core.deployment_outputs import TEMPLATE_PARAMETERS
from driftwarden.secrets.resolve.fetch import GET_PARAMETER, GET_PARAMETERS
from driftwarden.state.template.inputs import StackInputs
from driftwarden.state.template.parser import parse_template
from driftwarden.state.template.resolver import TemplateResolver
from infra.assets.bundling import LAMBDA_TARGET
from infra.iam.reads import list_default_actions
from infra.shared.quotas import (
    MAX_INLINE_POLICY_CHARS,
    MAX_MANAGED_POLICY_CHARS,
    MAX_POLICIES_PER_ROLE,
    render_with_placeholders,
)
from infra.template.build import DEPENDENCIES_ARCHIVE, FUNCTIONS_ARCHIVE, REVERTS_CONDITION, build_template
from infra.template.merge import merge_templates
from tests.support.infra.simulator import ACCOUNT, ALLOWED, EXPLICITLY_DENIED, REGION, Request, simulate
from tests.support.infra.templates import to_list


@pytest.fixture(scope="module")
def template() -> dict[str, Any]:
    return build_template(LAMBDA_TARGET)


def find_resources(template: dict[str, Any], *types: str) -> list[dict[str, Any]]:
    return [resource for resource in template["Resources"].values() if resource["Type"] in types]


class TestTemplate:
    def test_functions_give_advice_for_the_template(self, template: dict[str, Any]) -> None:
        functions = find_resources(template, "AWS::Lambda::Function")
        variables = (function["Properties"]["Environment"]["Variables"] for function in functions)
        assert {item["DRIFTWARDEN_INSTALLATION"] for item in variables} == {"template"}

    def test_one_parameter_sets_the_memory_of_all_functions(self, template: dict[str, Any]) -> None:
        sizes = [
            item["Properties"]["MemorySize"] for item in find_resources(template, "AWS::Lambda::Function")
        ]
        assert sizes == [{"Ref": "MemorySize"}] * len(sizes)
        # Some new accounts refuse more.
        assert template["Parameters"]["MemorySize"]["Default"] == 512

    def test_cfn_lint_finds_nothing(self, template: dict[str, Any]) -> None:
        from cfnlint.api import ManualArgs, lint  # Slow to import.

        matches = lint(json.dumps(template), config=ManualArgs(regions=["us-east-1"]))
        assert [f"{match.rule.id} {match.message}" for match in matches] == []

    def test_needs_only_an_email_address_and_its_archives(self, template: dict[str, Any]) -> None:
        assert list(template["Parameters"]) == list(TEMPLATE_PARAMETERS.values())
        assert [name for name, item in template["Parameters"].items() if "Default" not in item] == ["Email"]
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

    def test_reverts_need_a_second_person_unless_switched_off(self, template: dict[str, Any]) -> None:
        assert template["Parameters"]["FourEyes"]["Default"] == "yes"
        assert template["Conditions"]["FourEyesEnabled"] == {"Fn::Equals": [{"Ref": "FourEyes"}, "yes"]}
        recorder, executor, machine = (
            item["Properties"] for item in template["Resources"].values() if "FourEyes" in json.dumps(item)
        )
        for function in (recorder, executor):
            value = function["Environment"]["Variables"]["FOUR_EYES"]
            assert value == {"Fn::If": ["FourEyesEnabled", "true", "false"]}
        _, enabled, disabled = machine["DefinitionString"]["Fn::If"]
        assert "Identify" in json.dumps(enabled)
        assert "Identify" not in json.dumps(disabled)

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


SECRET = f"arn:aws:secretsmanager:{REGION}:{ACCOUNT}:secret:"
PARAMETER = f"arn:aws:ssm:{REGION}:{ACCOUNT}:parameter/"
KEY = f"arn:aws:kms:{REGION}:{ACCOUNT}:key/"
GRANTS = {
    "CodeBuckets": "shop-code,billing-code",
    "Secrets": f"{SECRET}shop,{PARAMETER}shop/*,{SECRET}billing",
    "SecretKeys": f"{KEY}a,{KEY}b",
    "ExtraReadActions": "cognito-idp:AdminGetUser,s3express:CreateSession",
}


def resolve_reader_policies(
    template: dict[str, Any], parameters: dict[str, str]
) -> tuple[list[dict[str, Any]], dict[str, Any]]:
    """Return the inline policies of the fleet's and the gate's reader roles, and their policy for secrets."""
    defaults = {name: item.get("Default", "") for name, item in template["Parameters"].items()}
    inputs = StackInputs(
        stack_id=f"arn:aws:cloudformation:{REGION}:{ACCOUNT}:stack/Driftwarden/1",
        physical_ids={name: name for name in template["Resources"]},
        parameters=defaults | {"AllowReverts": "yes"} | parameters,
    )
    resolver = TemplateResolver(parse_template(json.dumps(template)), inputs)
    names = [name for name in template["Resources"] if "ReaderDefaultPolicy" in name]
    assert len(names) == 2
    *inline, secrets = (dict(resolver.resolve_resource(name).properties) for name in [*names, "ReadSecrets"])
    assert sorted(secrets["Roles"]) == sorted(policy["Roles"][0] for policy in inline)
    return inline, secrets


def resolve_reader_statements(template: dict[str, Any], parameters: dict[str, str]) -> list[list[Any]]:
    """Return the statements that the parameters affect for each reader role, as CloudFormation would."""
    inline, secrets = resolve_reader_policies(template, parameters)
    assert template["Resources"]["ReadSecrets"]["Condition"] == "HasSecrets"
    shared = secrets["PolicyDocument"]["Statement"] if "Secrets" in parameters else []
    return [policy["PolicyDocument"]["Statement"] + shared for policy in inline]


def decrypt(key: str, parameter: str = "") -> Request:
    context = {"kms:EncryptionContext:PARAMETER_ARN": PARAMETER + parameter} if parameter else {}
    return Request("kms:Decrypt", KEY + key, context=context | {"kms:ViaService": "ssm.amazonaws.com"})


def read_object(bucket: str, owner: str = ACCOUNT) -> Request:
    return Request("s3:GetObject", f"arn:aws:s3:::{bucket}/code", context={"s3:ResourceAccount": owner})


def create_session(mode: str) -> Request:
    bucket = f"arn:aws:s3express:{REGION}:{ACCOUNT}:bucket/fast"
    return Request("s3express:CreateSession", bucket, context={"s3express:SessionMode": mode})


class TestGrants:
    @pytest.mark.parametrize("parameters", [{}, GRANTS], ids=["empty", "set"])
    def test_readers_get_exactly_what_the_parameters_name(
        self, template: dict[str, Any], parameters: dict[str, str]
    ) -> None:
        named = [
            *map(read_object, ("shop-code", "billing-code")),
            *(
                Request("secretsmanager:GetSecretValue", f"{SECRET}{name}-Ab12Cd")
                for name in ("shop", "billing")
            ),
            decrypt("a"),
            decrypt("b"),
            Request("cognito-idp:AdminGetUser", f"arn:aws:cognito-idp:{REGION}:{ACCOUNT}:userpool/users"),
            create_session("ReadOnly"),
        ]
        others = [
            read_object("shop-code-old"),
            read_object("driftwarden-code-1", owner="444455556666"),
            Request("secretsmanager:GetSecretValue", f"{SECRET}shop-admin-Ab12Cd"),
            decrypt("c"),
            create_session("ReadWrite"),
        ]
        requests = [read_object("driftwarden-code-1"), *named, *others]
        for statements in resolve_reader_statements(template, parameters):
            allowed = [decision == ALLOWED for decision in simulate(statements, requests, ACCOUNT)]
            assert allowed == [True, *[bool(parameters)] * len(named), *[False] * len(others)]

    @pytest.mark.parametrize("parameters", [{}, GRANTS], ids=["empty", "set"])
    def test_only_named_secure_strings_are_exempt_from_the_denial(
        self, template: dict[str, Any], parameters: dict[str, str]
    ) -> None:
        requests = [decrypt("default", name) for name in ("shop/password", "billing/password")]
        for statements in resolve_reader_statements(template, parameters):
            denied = [decision == EXPLICITLY_DENIED for decision in simulate(statements, requests, ACCOUNT)]
            assert denied == [not parameters, True]

    @pytest.mark.parametrize("name", ["", *GRANTS])
    def test_empty_parameter_leaves_no_empty_value(self, template: dict[str, Any], name: str) -> None:
        text = json.dumps(resolve_reader_statements(template, {name: GRANTS[name]} if name else {}))
        assert not re.search(r'""|\[\]|:::/|"-\?', text)

    def test_longest_parameters_fit_into_the_policies(self, template: dict[str, Any]) -> None:
        # Each item adds a fixed number of characters, so short items are the worst case.
        items = {
            "CodeBuckets": "shop-code1",
            "Secrets": "arn:aws:ssm:*:*:parameter/db",
            "SecretKeys": f"{KEY}a",
            "ExtraReadActions": "glue:GetJob",
        }
        parameters = {
            name: ",".join([item] * ((template["Parameters"][name]["MaxLength"] + 1) // (len(item) + 1)))
            for name, item in items.items()
        }
        inline, secrets = resolve_reader_policies(template, parameters)
        assert len(render_with_placeholders(secrets["PolicyDocument"])) <= MAX_MANAGED_POLICY_CHARS
        for policy in inline:
            # The reserve is for longer names of the region, the partition and the key.
            assert len(render_with_placeholders(policy["PolicyDocument"])) <= MAX_INLINE_POLICY_CHARS - 300

    def test_readers_have_room_for_the_policy_for_secrets(self, template: dict[str, Any]) -> None:
        for role in find_resources(template, "AWS::IAM::Role"):
            assert len(role["Properties"].get("ManagedPolicyArns", ())) < MAX_POLICIES_PER_ROLE

    def test_default_policies_read_the_named_parameters(self) -> None:
        assert {GET_PARAMETER, GET_PARAMETERS} <= list_default_actions()

    @pytest.mark.parametrize(
        ("name", "value"),
        [
            ("CodeBuckets", "*"),
            ("CodeBuckets", "shop-code,"),
            ("Secrets", f"{SECRET}*"),
            ("SecretKeys", f"{KEY}a, {KEY}b"),
            ("ExtraReadActions", "s3:PutObject"),
            ("ExtraReadActions", "glue:GetDatabase,secretsmanager:Getsecretvalue"),
        ],
    )
    def test_parameters_refuse_what_the_settings_refuse(
        self, template: dict[str, Any], name: str, value: str
    ) -> None:
        pattern = template["Parameters"][name]["AllowedPattern"]
        assert [bool(re.fullmatch(pattern, text)) for text in ("", GRANTS[name], value)] == [
            True,
            True,
            False,
        ]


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
