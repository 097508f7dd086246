"""Fleets of an organization: stack sets, role assumption and quotas."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import aws_cdk as cdk
import pytest
from aws_cdk import aws_iam as iam
from botocore.client import BaseClient
from botocore.exceptions import ClientError

from coordinate_fleet.event import parse_event
from driftwarden.aws.clients import Clients
from driftwarden.core.errors import ConfigurationError
from driftwarden.core.model import SourceKind, StackRef
from driftwarden.fleet.deployment import has_own_name
from infra.config.models import load_config
from infra.iam.reads import READ_POLICY_NAME
from infra.manage import describe_stack_set_changes, review_permissions
from infra.stack_set_parameters import resolve_parameters
from infra.stacks.fleet_definition import FleetMachineProps, build_fleet_definition
from infra.stacks.member_account import apply_condition
from infra.stacks.quotas import MAX_POLICIES_PER_ROLE
from tests.infra.conftest import SynthesizedApp, synthesize
from tests.infra.simulator import ALLOWED, EXPLICITLY_DENIED, REGION, Request, SimulatedRole
from tests.support.cli import use_fake_credentials

ConfigWriter = Callable[[str], Path]
ORGANIZATION, UNIT, HUB = "o-a1b2c3d4e5", "ou-ab12-shops111", "111122223333"
FLEET = f'[[fleets]]\nname = "all"\norganization_id = "{ORGANIZATION}"\n'
CONFIG = f"""{FLEET}
revert = true
revert_units = ["{UNIT}"]
secrets = ["arn:aws:secretsmanager:*:*:secret:shop/*", "arn:aws:ssm:*:*:parameter/shop/*"]

[defaults]
alert_subscriptions = ["ops@example.com"]
"""


@pytest.fixture(scope="module")
def app(tmp_path_factory: pytest.TempPathFactory) -> SynthesizedApp:
    folder = tmp_path_factory.mktemp("organization")
    (folder / "fleets.toml").write_text(CONFIG)
    return synthesize(folder / "fleets.toml", folder / "out", validated=True)


def read_template(app: SynthesizedApp, stage: str) -> str:
    (path,) = app.path.parent.glob(f"assembly-{stage}/*.template.json")
    return path.read_text()


@pytest.mark.slow
class TestDeployment:
    def test_stack_sets_deploy_automatically_and_reverts_only_to_their_units(
        self, app: SynthesizedApp
    ) -> None:
        stack_sets = app.find_resources("AWS::CloudFormation::StackSet")
        assert stack_sets.pop("HubEvents")["PermissionModel"] == "SELF_MANAGED"
        targets = {}
        for name, stack_set in stack_sets.items():
            assert (stack_set["PermissionModel"], stack_set["CallAs"]) == (
                "SERVICE_MANAGED",
                {"Ref": "CallAs"},
            )
            assert stack_set["AutoDeployment"] == {"Enabled": True, "RetainStacksOnAccountRemoval": False}
            (group,) = stack_set["StackInstancesGroup"]
            targets[name] = (group["DeploymentTargets"]["OrganizationalUnitIds"], group["Regions"])
        assert targets == {
            "Reader": ([{"Ref": "RootId"}], [{"Ref": "AWS::Region"}]),
            "Reverter": ([UNIT], [{"Ref": "AWS::Region"}]),
            "Events": ([{"Ref": "RootId"}], {"Fn::Split": [",", {"Ref": "MemberRegions"}]}),
        }

    @pytest.mark.parametrize(
        ("name", "stage"), [("Reader", "member"), ("Reverter", "reverter"), ("Events", "forwarding")]
    )
    def test_stack_set_passes_the_parameters_of_its_template(
        self, app: SynthesizedApp, name: str, stage: str
    ) -> None:
        stack_set = app.resources[name]["Properties"]
        declared = json.loads(read_template(app, stage))["Parameters"]
        passed = {item["ParameterKey"]: item["ParameterValue"] for item in stack_set["Parameters"]}
        assert (
            {key for key, item in declared.items() if "Default" not in item}
            <= passed.keys()
            <= declared.keys()
        )
        assert (passed.get("AllowReverts") == "yes") == (name == "Reverter")
        instance = StackRef(
            f"StackSet-{stack_set['StackSetName']}-1a2b", "us-east-1", SourceKind.CLOUDFORMATION
        )
        assert has_own_name(instance, "Driftwarden")

    def test_the_two_role_stack_sets_do_not_create_the_same_role(self, app: SynthesizedApp) -> None:
        assert '"RoleName":"driftwarden-reader"' in read_template(app, "member")
        assert '"RoleName":"driftwarden-reader"' not in read_template(app, "reverter")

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
            Request("events:PutRule", f"arn:aws:events:us-east-1:{HUB}:rule/driftwarden-forward"),
            Request("events:UpdateEventBus", f"{events}:event-bus/Driftwarden-changes"),
        ]
        decisions = SimulatedRole(app.path.parent, "HubReverterRole").decide(*requests)
        assert decisions == [ALLOWED] * 2 + [EXPLICITLY_DENIED] * 4

    def test_reader_role_keeps_a_managed_policy_free_for_settings(self, app: SynthesizedApp) -> None:
        """A schema refresh must fail here, and not in a deployment with many `secrets`."""
        resources = json.loads(read_template(app, "member"))["Resources"]
        assert sum(name.startswith(READ_POLICY_NAME) for name in resources) < MAX_POLICIES_PER_ROLE

    def test_cdk_nag_and_cfn_lint_find_nothing(self, app: SynthesizedApp) -> None:
        from cfnlint.api import ManualArgs, lint  # Slow to import.

        assert app.validation["pluginReports"] == []
        own = (json.dumps(app.templates[f"Driftwarden-{name}"]) for name in ("members", "fleets"))
        for template in (*own, read_template(app, "forwarding"), read_template(app, "reverter")):
            found = lint(template, config=ManualArgs(regions=["us-east-1"]))
            assert [f"{match.rule.id} {match.message}" for match in found] == []


def build_named_accounts(count: int) -> str:
    roles = [f"arn:aws:iam::{300_000_000_000 + number}:role/driftwarden-reader" for number in range(count)]
    return f'[[fleets]]\nname = "many"\nrole_arns = {json.dumps(roles)}\n'


@pytest.mark.slow
def test_a_thousand_named_accounts_fit_the_quotas(write_config: ConfigWriter, tmp_path: Path) -> None:
    statements = synthesize(write_config(build_named_accounts(1000)), tmp_path / "out").get_allow_statements(
        "Scanner"
    )
    assert json.dumps(statements).count(":role/driftwarden-reader") == 1000


@pytest.mark.slow
def test_more_named_accounts_than_fit_get_the_advice_to_name_the_organization(
    write_config: ConfigWriter, tmp_path: Path
) -> None:
    with pytest.raises(ConfigurationError) as error:
        synthesize(write_config(build_named_accounts(1500) + "watch_events = true"), tmp_path / "out")
    assert "event bus policy" in str(error.value)
    assert all("set organization_id" in line for line in str(error.value).splitlines())


@pytest.mark.slow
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


def test_each_step_of_a_sharded_run_gets_a_valid_event() -> None:
    props = FleetMachineProps(
        partition="aws",
        coordinator_arn="coordinator",
        scanner_arn="scanner",
        coordinator_input={"fleet": {"name": "all"}, "undeclared": "drift"},
        fleet="all",
        max_concurrency=20,
        is_sharded=True,
    )
    states = build_fleet_definition(props)["States"]
    values = {"run": "run-1", "started": "", "executionInput": {}, "shard": 1, "shards": [0, 1]}
    events = []
    for task in (
        states["ListAccounts"],
        states["ListStacks"]["ItemProcessor"]["States"]["ListShard"],
        states["Discover"],
    ):
        fields = {key.removesuffix(".$"): value for key, value in task["Parameters"]["Payload"].items()}
        events.append(parse_event({key: values.get(key, value) for key, value in fields.items()}))
    assert [(event.step, event.shard, event.shards) for event in events] == [
        ("accounts", 0, None),
        ("list", 1, [0, 1]),
        ("discover", 0, [0, 1]),
    ]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (f'[[fleets]]\nname = "a"\nunits = ["{UNIT}"]', "units: not used without organization_id"),
        (f'{FLEET}units = ["Production"]', "ou-"),
        (f'{FLEET}state_bucket = "states"', "each account has its own bucket"),
        (f'{FLEET}[[fleets]]\nname = "b"\norganization_id = "o-f6g7h8i9j0"', "only its own organization"),
        (f'{FLEET}secrets = ["arn:aws:secretsmanager:*:*:secret:*"]', "after the start of the name"),
    ],
)
def test_invalid_settings_are_explained(write_config: ConfigWriter, text: str, message: str) -> None:
    with pytest.raises(ConfigurationError, match=message):
        load_config(write_config(text))


class TestMakeDeploy:
    @pytest.fixture(autouse=True)
    def responses(self, monkeypatch: pytest.MonkeyPatch) -> dict[str, Any]:
        """The response to each operation of a delegated administrator. Other operations fail."""
        regions = dict.fromkeys(("eu-west-1", "eu-west-2", "us-east-1", "us-west-2"), "opt-in-not-required")
        regions |= dict.fromkeys(("eu-south-1", "eu-south-2"), "opted-in")
        responses: dict[str, Any] = {
            "GetCallerIdentity": {"Account": HUB},
            "DescribeOrganization": {"Organization": {"Id": ORGANIZATION, "MasterAccountId": "999999999999"}},
            "DescribeOrganizationsAccess": {"Status": "ENABLED"},
            "ListRoots": {"Roots": [{"Id": "r-ab12"}]},
            "DescribeRegions": {"Regions": [{"RegionName": k, "OptInStatus": v} for k, v in regions.items()]},
        }

        def call(client: Any, operation: str, params: Any) -> Any:
            if (operation, client.meta.region_name) in responses.get("denied", ()):
                message = "User is not authorized with an explicit deny in a service control policy"
                raise ClientError({"Error": {"Code": "AccessDenied", "Message": message}}, operation)
            if operation == "ListParents":
                return {"Parents": [{"Id": UNIT if params["ChildId"] == HUB else "r-ab12"}]}
            if not responses.get(operation):
                raise ClientError({"Error": {"Code": "ValidationError", "Message": "no"}}, operation)
            return responses[operation]

        use_fake_credentials(monkeypatch, "eu-west-1")
        monkeypatch.setattr(BaseClient, "_make_api_call", call)
        return responses

    def test_patterns_select_default_regions_and_the_region_of_iam(self, write_config: ConfigWriter) -> None:
        config = load_config(write_config(f'{FLEET}regions = ["eu-*", "eu-south-2", "af-south-1"]'))
        assert resolve_parameters(Clients(), config) == {
            "CallAs": "DELEGATED_ADMIN",
            "RootId": "r-ab12",
            "MemberRegions": "us-east-1,eu-south-2,eu-west-1,eu-west-2",
            "HubRegions": "us-east-1,eu-west-2",
        }

    def test_management_account_calls_as_itself(
        self, write_config: ConfigWriter, responses: dict[str, Any]
    ) -> None:
        responses["DescribeOrganization"]["Organization"]["MasterAccountId"] = HUB
        config = load_config(write_config(f'{FLEET}units = ["{UNIT}"]\nwatch_events = false'))
        assert resolve_parameters(Clients(), config) == {"CallAs": "SELF"}

    def test_a_fleet_of_one_account_needs_no_organization(
        self, write_config: ConfigWriter, responses: dict[str, Any]
    ) -> None:
        del responses["DescribeOrganization"]
        config = load_config(write_config('[[fleets]]\nname = "here"\nregions = ["eu-west-1"]'))
        assert resolve_parameters(Clients(), config) == {"HubRegions": "us-east-1"}

    def test_regions_that_a_service_control_policy_denies_are_skipped_unless_members_name_them(
        self, write_config: ConfigWriter, responses: dict[str, Any], capsys: pytest.CaptureFixture[str]
    ) -> None:
        responses["denied"] = [("ListStacks", "eu-west-2"), ("ListStacks", "us-west-2")]
        config = load_config(write_config(f'{FLEET}regions = ["*", "us-west-2"]'))
        values = resolve_parameters(Clients(), config)
        assert values["HubRegions"] == "us-east-1"
        assert values["MemberRegions"] == "us-east-1,eu-west-1,us-west-2"
        assert "denies eu-west-2, us-west-2" in capsys.readouterr().err

    @pytest.mark.parametrize(
        ("region", "changes", "expected"),
        [
            ("eu-west-1", {"denied": [("ListStackSets", "eu-west-1")]}, {"HubRegions": ""}),
            ("eu-west-1", {"DescribeRegions": None}, {}),
            ("eu-south-1", {}, {"HubRegions": ""}),
        ],
    )
    def test_a_fleet_of_one_account_deploys_where_forwarding_is_impossible(
        self,
        write_config: ConfigWriter,
        responses: dict[str, Any],
        region: str,
        changes: dict[str, Any],
        expected: dict[str, str],
    ) -> None:
        responses.update(changes)
        config = load_config(write_config('[[fleets]]\nname = "here"'))
        assert resolve_parameters(Clients(region=region), config) == expected

    @pytest.mark.parametrize(
        ("units", "expected"),
        [
            (f'revert_units = ["{UNIT}"]', "yes"),
            ('revert_units = ["r-ab12"]', "yes"),
            ('revert_units = ["ou-ab12-others11"]', "no"),
            ('revert_units = ["r-ab12"]\nunits = ["ou-ab12-others11"]', "no"),
        ],
    )
    def test_hub_gets_a_revert_role_only_if_its_unit_opted_in(
        self, write_config: ConfigWriter, units: str, expected: str
    ) -> None:
        config = load_config(write_config(f"{FLEET}revert = true\n{units}"))
        assert resolve_parameters(Clients(), config)["HubReverts"] == expected

    @pytest.mark.parametrize(
        ("changes", "message"),
        [
            ({"DescribeOrganizationsAccess": None}, "or a delegated administrator"),
            ({"DescribeOrganizationsAccess": {"Status": "DISABLED"}}, "no trusted access"),
            ({"DescribeOrganization": {"Organization": {"Id": "o-f6g7h8i9j0"}}}, "belongs to o-f6g7h8i9j0"),
        ],
    )
    def test_missing_prerequisites_are_explained(
        self, write_config: ConfigWriter, responses: dict[str, Any], changes: dict[str, Any], message: str
    ) -> None:
        responses.update(changes)
        with pytest.raises(ConfigurationError, match=message):
            resolve_parameters(Clients(), load_config(write_config(FLEET)))

    @pytest.mark.parametrize(("deployed", "is_changed"), [(None, True), ({"a": 0}, True), ({"a": 1}, False)])
    def test_changed_member_roles_count_as_new_permissions(
        self,
        responses: dict[str, Any],
        tmp_path: Path,
        capsys: pytest.CaptureFixture[str],
        deployed: Any,
        *,
        is_changed: bool,
    ) -> None:
        responses["GetTemplate"] = deployed and {"TemplateBody": deployed}
        (tmp_path / "Members.template.json").write_text('{"a": 1}')
        changes = "Number of stacks with differences: 0\n" + describe_stack_set_changes(
            Clients(), "Members", tmp_path
        )
        review_permissions(changes, tmp_path / "changes.txt", Clients(), ask=False)
        assert ("adds no permissions" not in capsys.readouterr().out) == is_changed
