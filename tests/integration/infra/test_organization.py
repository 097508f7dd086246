"""Fleets of an organization: the management account's template, role assumption and quotas."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import aws_cdk as cdk
import pytest
from aws_cdk import aws_iam as iam

from coordinate_fleet.event import FleetEnvironment, parse_event
from driftwarden.core.errors import ConfigurationError
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.deployment.lookup import has_own_name
from driftwarden.fleet.settings import ScannerSettings
from driftwarden_cdk.config.models import load_config
from driftwarden_cdk.iam.reads import READ_POLICY_NAME
from driftwarden_cdk.organization.management_account import (
    MAX_BODY_BYTES,
    MAX_PARAMETER_BYTES,
    OrganizationStack,
    fit_template_body,
)
from driftwarden_cdk.shared.quotas import MAX_POLICIES_PER_ROLE
from driftwarden_cdk.shared.stack import apply_condition
from scripts.synthesis import SynthesizedApp, synthesize
from tests.support.infra.definitions import read_definitions
from tests.support.infra.emergency import assert_emergency_steps_apply
from tests.support.infra.simulator import ALLOWED, EXPLICITLY_DENIED, REGION, Request, SimulatedRole

ConfigWriter = Callable[[str], Path]
ORGANIZATION, UNIT, HUB = "o-a1b2c3d4e5", "ou-ab12-shops111", "111122223333"
FLEET = f'[[fleets]]\nname = "all"\norganization_id = "{ORGANIZATION}"\n'
CONFIG = f"""{FLEET}
forward_events = true
revert = true
revert_units = ["{UNIT}"]
secrets = ["arn:aws:secretsmanager:*:*:secret:shop/*", "arn:aws:ssm:*:*:parameter/shop/*"]

[defaults]
alert_subscriptions = ["ops@example.com"]
permissions_boundary = "arn:aws:iam::{HUB}:policy/company/limit"
tags = {{ CostCenter = "42" }}
"""


@pytest.fixture(scope="module")
def app(tmp_path_factory: pytest.TempPathFactory) -> SynthesizedApp:
    folder = tmp_path_factory.mktemp("organization")
    (folder / "fleets.toml").write_text(CONFIG)
    return synthesize(folder / "fleets.toml", folder / "out", validated=True)


def read_template(app: SynthesizedApp, stage: str) -> str:
    (path,) = app.path.parent.glob(f"assembly-{stage}/*.template.json")
    return path.read_text()


@pytest.fixture(scope="module")
def management(app: SynthesizedApp) -> dict[str, Any]:
    """The template for the management account."""
    return dict(json.loads(read_template(app, "organization")))


def find_stack_sets(template: dict[str, Any]) -> dict[str, Any]:
    resources = template["Resources"].items()
    return {name: r["Properties"] for name, r in resources if r["Type"] == "AWS::CloudFormation::StackSet"}


def resolve_actions(value: Any, parameters: dict[str, Any]) -> Any:
    """Evaluate the functions that join actions from parameters, as CloudFormation does."""
    match value:
        case {"Fn::Split": [separator, {"Fn::Join": [joiner, references]}]}:
            return joiner.join(parameters[item["Ref"]] for item in references).split(separator)
        case dict():
            return {key: resolve_actions(item, parameters) for key, item in value.items()}
        case list():
            return [resolve_actions(item, parameters) for item in value]
    return value


class TestManagementTemplate:
    def test_stack_sets_deploy_automatically_and_reverts_only_to_their_units(
        self, management: dict[str, Any]
    ) -> None:
        targets = {}
        for name, stack_set in find_stack_sets(management).items():
            assert (stack_set["PermissionModel"], stack_set.get("CallAs")) == ("SERVICE_MANAGED", None)
            assert stack_set["AutoDeployment"] == {"Enabled": True, "RetainStacksOnAccountRemoval": False}
            assert stack_set["StackSetName"] in json.dumps(management["Outputs"][f"{name}Failures"])
            (group,) = stack_set["StackInstancesGroup"]
            targets[name] = (group["DeploymentTargets"]["OrganizationalUnitIds"], group["Regions"])
        assert targets == {
            "Reader": ([{"Ref": "RootId"}], [{"Ref": "HubRegion"}]),
            "Reverter": ([UNIT], [{"Ref": "HubRegion"}]),
            "Events": ([{"Ref": "RootId"}], {"Fn::Split": [",", {"Ref": "ForwardingRegions"}]}),
        }

    @pytest.mark.parametrize(
        ("name", "stage"), [("Reader", "reader"), ("Reverter", "reverter"), ("Events", "forwarding")]
    )
    def test_stack_set_contains_its_template_within_the_quotas(
        self, app: SynthesizedApp, management: dict[str, Any], name: str, stage: str
    ) -> None:
        stack_set = find_stack_sets(management)[name]
        body = json.loads(stack_set["TemplateBody"])
        passed = {item["ParameterKey"]: item["ParameterValue"] for item in stack_set["Parameters"]}
        required = {key for key, item in body["Parameters"].items() if "Default" not in item}
        assert required <= passed.keys() <= body["Parameters"].keys()
        assert len(stack_set["TemplateBody"].encode()) <= MAX_BODY_BYTES
        assert max(map(len, passed.values())) <= MAX_PARAMETER_BYTES
        assert (
            resolve_actions(body["Resources"], passed) == json.loads(read_template(app, stage))["Resources"]
        )
        assert (passed.get("AllowReverts") == "yes") == (name == "Reverter")

    def test_each_role_is_in_one_stack_set(self, management: dict[str, Any]) -> None:
        holders = [
            [
                name
                for name, s in find_stack_sets(management).items()
                if f'"RoleName":"{role}"' in s["TemplateBody"]
            ]
            for role in ("driftwarden-reader", "driftwarden-reverter")
        ]
        assert holders == [["Reader"], ["Reverter"]]

    def test_roles_of_member_accounts_get_the_tags_and_their_own_accounts_boundary(
        self, management: dict[str, Any]
    ) -> None:
        bodies = [stack_set["TemplateBody"] for stack_set in find_stack_sets(management).values()]
        resources = [item for body in bodies for item in json.loads(body)["Resources"].values()]
        roles = [item["Properties"] for item in resources if item["Type"] == "AWS::IAM::Role"]
        boundary = {"Fn::Join": ["", ["arn:aws:iam::", {"Ref": "AWS::AccountId"}, ":policy/company/limit"]]}
        assert [role["PermissionsBoundary"] for role in roles] == [boundary] * 3
        assert all({"Key": "CostCenter", "Value": "42"} in role["Tags"] for role in roles)
        own = [item for item in management["Resources"].values() if item["Type"] == "AWS::IAM::Role"]
        assert "PermissionsBoundary" not in json.dumps(own), "no service control policy applies there"

    def test_fleets_never_revert_its_stacks(self, management: dict[str, Any]) -> None:
        instances = (f"StackSet-{item['StackSetName']}-1a2b" for item in find_stack_sets(management).values())
        for name in ("driftwarden-organization", *instances):
            assert has_own_name(StackRef(name, REGION, SourceKind.CLOUDFORMATION), "Driftwarden")

    def test_needs_no_bootstrapping_or_other_file(self, management: dict[str, Any]) -> None:
        assert management["Parameters"].keys() == {
            *("HubAccountId", "HubRegion", "RootId", "ForwardingRegions", "CliPrincipalArns")
        }
        assert "TemplateURL" not in json.dumps(management)

    def test_management_account_gets_the_reader_role_of_the_members(
        self, app: SynthesizedApp, management: dict[str, Any]
    ) -> None:
        resources = json.loads(read_template(app, "reader"))["Resources"]
        policies = {name: item for name, item in resources.items() if name.startswith(READ_POLICY_NAME)}
        assert policies.items() <= management["Resources"].items()
        roles = [item for item in management["Resources"].values() if item["Type"] == "AWS::IAM::Role"]
        assert {role["Properties"]["RoleName"]: role.get("Condition") for role in roles} == {
            "driftwarden-reader": None,
            "driftwarden-organization-reader": None,
        }

    def test_organization_role_only_lists_and_trusts_only_the_deployment(
        self, app: SynthesizedApp, management: dict[str, Any]
    ) -> None:
        (statement,) = SimulatedRole(app.path.parent, "driftwardenorganizationreader").statements
        assert sorted(action.removeprefix("organizations:List") for action in statement["Action"]) == [
            *("Accounts", "AccountsForParent", "OrganizationalUnitsForParent", "Parents")
        ]
        role = next(r for name, r in management["Resources"].items() if name.startswith("driftwardenorg"))
        (trust,) = role["Properties"]["AssumeRolePolicyDocument"]["Statement"]
        conditions = trust["Condition"]
        assert conditions["StringEquals"] == {
            "aws:PrincipalOrgID": ORGANIZATION,
            "sts:ExternalId": "driftwarden",
        }
        assert conditions["ArnLike"]["aws:PrincipalArn"]["Fn::Join"][1][-2:] == [
            *({"Ref": "HubAccountId"}, ":role/Driftwarden-*")
        ]
        assert conditions["StringLike"] == {
            "sts:RoleSessionName": ["driftwarden-discover-*", "driftwarden-gate-*"]
        }

    def test_units_get_only_the_reader_role_by_default(
        self, write_config: ConfigWriter, tmp_path: Path
    ) -> None:
        config = load_config(write_config(f'{FLEET}units = ["{UNIT}"]\nsecurity_hub = true'))
        app = cdk.App(outdir=str(tmp_path / "out"), builtin_cloud_formation_validation=False)
        stack = OrganizationStack(app, config, None)
        (path,) = Path(app.synth().directory).rglob(stack.template_file)
        template = json.loads(path.read_text())
        assert list(find_stack_sets(template)) == ["Reader"]
        assert template["Parameters"]["ScanManagementAccount"]["Default"] == "no"
        unconditional = [name for name, item in template["Resources"].items() if "Condition" not in item]
        assert [name for name in unconditional if not name.startswith("driftwardenorganization")] == [
            "Reader"
        ]


class TestDeployment:
    def test_emergency_steps_apply_to_fleets(self, app: SynthesizedApp) -> None:
        assert_emergency_steps_apply(app)

    def test_only_the_alarms_topic_is_unencrypted_and_no_function_gets_it(self, app: SynthesizedApp) -> None:
        topics = app.find_resources("AWS::SNS::Topic")
        (name,) = (name for name, topic in topics.items() if "KmsMasterKeyId" not in topic)
        users = {item["Type"] for item in app.resources.values() if name in json.dumps(item)}
        assert users == {"AWS::CloudWatch::Alarm", "AWS::SNS::Subscription", "AWS::SNS::TopicPolicy"}

    def test_hub_administers_no_stack_sets(self, app: SynthesizedApp) -> None:
        assert app.templates.keys() == {"Driftwarden", "Driftwarden-fleets"}
        assert not app.find_resources("AWS::CloudFormation::StackSet")

    @pytest.mark.parametrize(
        ("role", "is_allowed"),
        [
            ("CoordinatorRole", True),
            ("GatePlannerRole", True),
            ("GateExecutorRole", True),
            ("ScannerRole", False),
        ],
    )
    def test_scanner_cannot_assume_the_organization_role(
        self, app: SynthesizedApp, role: str, *, is_allowed: bool
    ) -> None:
        arn = f"arn:aws:iam::{HUB}:role/driftwarden-organization-reader"
        requests = [
            Request("organizations:DescribeOrganization"),
            Request("sts:AssumeRole", arn, context={"aws:ResourceOrgID": ORGANIZATION}),
            Request("sts:AssumeRole", arn, context={"aws:ResourceOrgID": "o-f6g7h8i9j0"}),
        ]
        decisions = SimulatedRole(app.path.parent, role).decide(*requests)
        assert [decision == ALLOWED for decision in decisions] == [is_allowed, is_allowed, False]

    @pytest.mark.parametrize("role", ["ScannerRole", "CoordinatorRole"])
    def test_only_the_reader_role_of_the_organization_can_be_assumed(
        self, app: SynthesizedApp, role: str
    ) -> None:
        cases = [("reader", ORGANIZATION), ("reader", "o-f6g7h8i9j0"), ("reverter", ORGANIZATION)]
        requests = [
            Request(
                "sts:AssumeRole",
                f"arn:aws:iam::{HUB}:role/driftwarden-{name}",
                context={"aws:ResourceOrgID": owner},
            )
            for name, owner in cases
        ]
        decisions = SimulatedRole(app.path.parent, role).decide(*requests)
        assert [decision == ALLOWED for decision in decisions] == [True, False, False]

    def test_only_the_forwarders_of_the_organization_can_send_events(self, app: SynthesizedApp) -> None:
        (bus,) = app.find_resources("AWS::Events::EventBus").values()
        _, statement = bus["Policy"]["Statement"]
        assert statement["Condition"]["StringEquals"] == {"aws:PrincipalOrgID": ORGANIZATION}
        (role,) = (
            r
            for r in json.loads(read_template(app, "forwarding"))["Resources"].values()
            if "Role" in r["Type"]
        )
        prefix = role["Properties"]["RoleName"]["Fn::Join"][1][0]
        assert f":role/{prefix}*" in json.dumps(statement["Condition"]["ArnLike"])

    def test_revert_role_of_the_hub_cannot_change_the_deployment(self, app: SynthesizedApp) -> None:
        own = [resource for name, resource in app.resources.items() if name.startswith("HubReverter")]
        assert {resource["Condition"] for resource in own} == {"HasHubReverter"}
        assert '"RoleName": "driftwarden-reverter"' in json.dumps(own)
        roles, events = f"arn:aws:iam::{HUB}:role", f"arn:aws:events:{REGION}:{HUB}"
        requests = [
            Request("iam:UpdateRole", f"{roles}/Shop-Api"),
            Request("events:PutRule", f"{events}:rule/Shop-Nightly"),
            Request("iam:UpdateRole", f"{roles}/Driftwarden-GateExecutorRole"),
            Request("iam:UpdateRole", f"{roles}/driftwarden-reverter"),
            Request("iam:UpdateRole", f"{roles}/driftwarden-organization-reader"),
            Request("events:PutRule", f"arn:aws:events:us-east-1:{HUB}:rule/driftwarden-forward"),
            Request("events:UpdateEventBus", f"{events}:event-bus/Driftwarden-changes"),
        ]
        decisions = SimulatedRole(app.path.parent, "HubReverterRole").decide(*requests)
        assert decisions == [ALLOWED] * 2 + [EXPLICITLY_DENIED] * 5

    def test_reader_role_keeps_a_managed_policy_free_for_settings(self, app: SynthesizedApp) -> None:
        """A schema refresh must fail here, and not in a deployment with many `secrets`."""
        resources = json.loads(read_template(app, "reader"))["Resources"]
        assert sum(name.startswith(READ_POLICY_NAME) for name in resources) < MAX_POLICIES_PER_ROLE

    def test_cdk_nag_and_cfn_lint_find_nothing(self, app: SynthesizedApp, management: dict[str, Any]) -> None:
        from cfnlint.api import ManualArgs, lint  # Slow to import.

        assert app.validation["pluginReports"] == []
        bodies = (stack_set["TemplateBody"] for stack_set in find_stack_sets(management).values())
        for template in (*map(json.dumps, (app.templates["Driftwarden-fleets"], management)), *bodies):
            found = lint(template, config=ManualArgs(regions=["us-east-1"]))
            assert [f"{match.rule.id} {match.message}" for match in found] == []


def test_settings_that_do_not_fit_a_stack_set_are_explained() -> None:
    statement = {"Action": ["kms:Decrypt", "kms:DescribeKey"], "Resource": ["k" * 100] * 600}
    policy = {"Type": "AWS::IAM::ManagedPolicy", "Properties": {"PolicyDocument": {"Statement": [statement]}}}
    with pytest.raises(ConfigurationError, match="List fewer secrets"):
        fit_template_body({"Parameters": {}, "Resources": {"Policy": policy}})


def build_named_accounts(count: int) -> str:
    roles = [f"arn:aws:iam::{300_000_000_000 + number}:role/driftwarden-reader" for number in range(count)]
    return f'[[fleets]]\nname = "many"\nrole_arns = {json.dumps(roles)}\n'


def test_a_thousand_named_accounts_fit_the_quotas(write_config: ConfigWriter, tmp_path: Path) -> None:
    app = synthesize(write_config(build_named_accounts(1000)), tmp_path / "out")
    assert json.dumps(app.get_allow_statements("Scanner")).count(":role/driftwarden-reader") == 1000
    assert not app.find_resources("AWS::Events::EventBus"), "forwarding is opt-in"


def test_more_named_accounts_than_fit_get_the_advice_to_name_the_organization(
    write_config: ConfigWriter, tmp_path: Path
) -> None:
    with pytest.raises(ConfigurationError) as error:
        synthesize(write_config(build_named_accounts(1500) + "forward_events = true"), tmp_path / "out")
    assert "event bus policy" in str(error.value)
    assert all("set organization_id" in line for line in error.value.lines)


def test_overflow_policies_of_an_optional_role_are_optional_too(tmp_path: Path) -> None:
    app = cdk.App(outdir=str(tmp_path), builtin_cloud_formation_validation=False)
    stack = cdk.Stack(app, "Member")
    role = iam.Role(stack, "Role", assumed_by=iam.AccountRootPrincipal())
    for sid in "ABC":
        buckets = [f"arn:aws:s3:::{sid * 50}{number}" for number in range(70)]
        role.add_to_policy(iam.PolicyStatement(sid=sid, actions=["s3:ListBucket"], resources=buckets))
    apply_condition(
        cdk.CfnCondition(stack, "IsOn", expression=cdk.Fn.condition_equals(stack.region, "a")), role
    )
    resources = app.synth().get_stack_by_name("Member").template["Resources"].values()
    assert "AWS::IAM::ManagedPolicy" in {resource["Type"] for resource in resources}
    assert {resource.get("Condition") for resource in resources} == {"IsOn"}


def test_each_step_of_a_sharded_run_gets_a_valid_event(app: SynthesizedApp) -> None:
    states = read_definitions(app)["fleets-all"]["States"]
    values = {
        "run": "run-1",
        "started": "",
        "executionInput": {},
        "shard": 1,
        "shards": [0, 1],
        "retryCount": 0,
    }
    events, environment = [], FleetEnvironment.model_construct(settings={"all": ScannerSettings()})
    for task in (
        states["ListAccounts"],
        states["ListStacks"]["ItemProcessor"]["States"]["ListShard"],
        states["Discover"],
    ):
        fields = {key.removesuffix(".$"): value for key, value in task["Parameters"]["Payload"].items()}
        events.append(
            parse_event({key: values.get(key, value) for key, value in fields.items()}, environment)
        )
    assert [(event.step, event.shard, event.shards) for event in events] == [
        ("accounts", 0, None),
        ("list", 1, [0, 1]),
        ("discover", 0, [0, 1]),
    ]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (f'[[fleets]]\nname = "a"\nunits = ["{UNIT}"]', "units: not used without organization_id"),
        (f"{FLEET}watch_events = false\nforward_events = true", "not used with watch_events = false"),
        (f'{FLEET}units = ["Production"]', "ou-"),
        (f'{FLEET}state_bucket = "states"', "each account has its own bucket"),
        (f'{FLEET}[[fleets]]\nname = "b"\norganization_id = "o-f6g7h8i9j0"', "only its own organization"),
        (f'{FLEET}secrets = ["arn:aws:secretsmanager:*:*:secret:*"]', "after the start of the name"),
    ],
)
def test_invalid_settings_are_explained(write_config: ConfigWriter, text: str, message: str) -> None:
    with pytest.raises(ConfigurationError, match=message):
        load_config(write_config(text))
