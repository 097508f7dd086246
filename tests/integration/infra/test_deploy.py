"""What `driftwarden deploy` asks, and which CDK commands it then runs."""

import json
from collections.abc import Sequence
from pathlib import Path

import boto3
import pytest
from botocore.exceptions import EndpointConnectionError
from click.testing import CliRunner, Result
from moto.cloudformation.models import cloudformation_backends

from driftwarden.aws.clients import Clients
from driftwarden.cli.program import program
from driftwarden.core.errors import ConfigurationError
from driftwarden_cdk.manage import cdk_cli
from driftwarden_cdk.manage.bootstrap import NewBootstrapStack
from driftwarden_cdk.manage.cdk_cli import CdkCli, CdkFailed
from tests.support.cli.deployment_lookup import Requests, deny
from tests.support.infra.deploy_command import ACCOUNT, REGION, SHOP, Deploy, create_stack, put_version

QUALIFIER = "@aws-cdk/core:bootstrapQualifier"
FLEET = '[[fleets]]\nname = "previews"\n'
TARGET = {"arn": "arn", "manual_arn": "arn", "interval_minutes": 60}


def create_toolkit(**parameters: str) -> None:
    declared = {name: {"Type": "String", "Default": value} for name, value in parameters.items()}
    create_stack("CDKToolkit", Parameters=declared)


class TestBootstrap:
    @pytest.mark.parametrize("answers", ["n\n", "\n", ""])
    def test_nothing_runs_without_consent(self, deploy: Deploy, answers: str) -> None:
        result = deploy.run(answers=answers)
        assert (result.exit_code, deploy.commands) == (1, {})
        assert f"cdk-hnb659fds-cfn-exec-role-{ACCOUNT}-{REGION}" in result.output

    @pytest.mark.sampled(1)
    @pytest.mark.parametrize(("arguments", "answers"), [([], "y\n"), (["--yes"], "")])
    def test_runs_after_the_review(self, deploy: Deploy, arguments: list[str], answers: str) -> None:
        assert deploy.run(*arguments, answers=answers).exit_code == 0
        assert list(deploy.commands) == ["synth", "bootstrap", "deploy"]

    def test_all_roles_get_the_boundary(self, deploy: Deploy) -> None:
        boundary = f"arn:aws:iam::{ACCOUNT}:policy/company/limit"
        deploy.run("--yes", config=f'{SHOP}[defaults]\npermissions_boundary = "{boundary}"')
        expected = {
            "--custom-permissions-boundary=company/limit",
            "--apply-permissions-boundary-to-all-roles",
        }
        assert expected <= set(deploy.commands["bootstrap"])

    def test_stack_gets_the_tags(self, deploy: Deploy) -> None:
        deploy.run("--yes", config=f'{SHOP}[defaults]\ntags = {{ "Cost center" = "42" }}')
        assert "--tags=Cost center=42" in deploy.commands["bootstrap"]

    def test_boundary_that_the_cdk_cannot_name_is_refused(self, deploy: Deploy) -> None:
        boundary = "arn:aws:iam::aws:policy/PowerUserAccess"
        with pytest.raises(ConfigurationError, match="cannot bootstrap with"):
            deploy.run("--yes", config=f'{SHOP}[defaults]\npermissions_boundary = "{boundary}"')

    @pytest.mark.parametrize("preview", ["--no-execute", "--execute false", "--method=prepare-change-set"])
    def test_preview_never_bootstraps(self, deploy: Deploy, preview: str) -> None:
        with pytest.raises(ConfigurationError, match="a preview does not create one"):
            deploy.run("--yes", *preview.split())
        assert deploy.commands == {}

    def test_existing_stack_gives_its_qualifier(self, deploy: Deploy) -> None:
        create_toolkit(Qualifier="acme")
        put_version("6", "acme")
        deploy.run()
        assert list(deploy.commands) == ["synth", "deploy"]
        assert f"--context={QUALIFIER}=acme" in deploy.commands["synth"]

    def test_stack_with_another_name_is_found_by_its_parameter(self, deploy: Deploy) -> None:
        put_version("21")
        deploy.run()
        assert list(deploy.commands) == ["synth", "deploy"]

    def test_passed_qualifier_is_used_without_a_lookup(self, deploy: Deploy) -> None:
        create_toolkit(Qualifier="broken")
        deploy.run("-c", f"{QUALIFIER}=mine")
        assert list(deploy.commands) == ["synth", "deploy"]
        assert f"--context={QUALIFIER}=mine" in deploy.commands["synth"]

    def test_qualifier_in_the_users_settings_skips_it(self, deploy: Deploy) -> None:
        (Path.home() / ".cdk.json").write_text(json.dumps({"context": {QUALIFIER: "mine"}}))
        deploy.run("--yes")
        assert list(deploy.commands) == ["synth", "deploy"]

    @pytest.mark.parametrize("version", ["", "5", "new"])
    def test_old_stack_is_not_upgraded(self, deploy: Deploy, version: str) -> None:
        create_toolkit()
        if version:
            put_version(version)
        with pytest.raises(ConfigurationError, match="too old"):
            deploy.run("--yes")
        assert deploy.commands == {}

    def test_renamed_bucket_is_explained(self, deploy: Deploy) -> None:
        create_toolkit(FileAssetsBucketName="acme-assets")
        with pytest.raises(ConfigurationError, match="has the bucket acme-assets"):
            deploy.run("--yes")

    def test_unfinished_stack_is_left_alone(self, deploy: Deploy) -> None:
        boto3.client("cloudformation").create_change_set(
            StackName="CDKToolkit",
            ChangeSetName="new",
            ChangeSetType="CREATE",
            TemplateBody='{"Resources": {}}',
        )
        with pytest.raises(ConfigurationError, match="is REVIEW_IN_PROGRESS"):
            deploy.run("--yes")

    @pytest.mark.parametrize("denied", ["DescribeStacks", "GetParameter"])
    def test_denied_read_is_not_taken_for_absence(
        self, deploy: Deploy, monkeypatch: pytest.MonkeyPatch, denied: str
    ) -> None:
        Requests(monkeypatch).fail = lambda operation, *_: operation == denied and deny(operation, "denied")
        with pytest.raises(ConfigurationError, match=f"Could not read the CDK bootstrap .* call {denied}"):
            NewBootstrapStack(Clients()).create(CdkCli(Clients()))
        assert deploy.commands == {}

    def test_stack_that_appears_after_the_question_is_left_alone(self, deploy: Deploy) -> None:
        planned = NewBootstrapStack(Clients())
        put_version("30")
        with pytest.raises(ConfigurationError, match="has just bootstrapped"):
            planned.create(CdkCli(Clients()))
        assert deploy.commands == {}


class TestLambdaQuotas:
    @pytest.mark.parametrize(
        ("concurrency", "quotas"), [(10, "reduced"), (400, "reduced"), (1000, "standard")]
    )
    def test_follow_the_concurrency(self, deploy: Deploy, concurrency: int, quotas: str) -> None:
        deploy.lambda_concurrency = concurrency
        result = deploy.run("--yes")
        assert f"--context=lambda-quotas={quotas}" in deploy.commands["synth"]
        assert ("again with: -c lambda-quotas=standard" in result.output) == (quotas == "reduced")

    def test_count_as_reduced_if_unreadable(self, deploy: Deploy, monkeypatch: pytest.MonkeyPatch) -> None:
        Requests(monkeypatch).fail = lambda name, *_: name == "GetAccountSettings" and deny(name)
        result = deploy.run("--yes")
        assert "--context=lambda-quotas=reduced" in deploy.commands["synth"]
        assert "Check that your credentials can call GetAccountSettings." in result.output

    def test_are_not_checked_on_the_emulator(self, deploy: Deploy, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setenv("AWS_ENDPOINT_URL", "http://127.0.0.1:4566")
        monkeypatch.setenv("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "true")  # moto answers instead.
        deploy.lambda_concurrency = 10
        result = deploy.run("--yes", "-c", "target=local")
        assert (result.exit_code, "lambda-quotas" in result.output) == (0, False)

    def test_can_be_overridden(self, deploy: Deploy) -> None:
        deploy.lambda_concurrency = 10
        deploy.run("--yes", "-c", "lambda-quotas=standard")
        assert "--context=lambda-quotas=standard" in deploy.commands["synth"]


class TestFailedStacks:
    """A failed stack has no outputs, and may have lost its description."""

    @pytest.fixture(autouse=True)
    def deleted(self, deploy: Deploy, monkeypatch: pytest.MonkeyPatch) -> list[str]:
        """Record the deletions, because moto cannot turn off termination protection."""
        put_version("30")
        deleted: list[str] = []

        def delete(_: Clients, names: Sequence[str]) -> None:
            assert not (names and deploy.commands), "a failed stack must not count as deployed"
            deleted.extend(names)

        monkeypatch.setattr("driftwarden_cdk.manage.commands.delete_stacks", delete)
        return deleted

    def fail(self, name: str, status: str, deployment: str = "") -> None:
        """Replace a stack with a failed one. `deployment` is the name in its template."""
        boto3.client("cloudformation").delete_stack(StackName=name)
        create_stack(name)
        stack = cloudformation_backends[ACCOUNT][REGION].get_stack(name)
        stack.status = status
        if deployment:
            stack.template = json.dumps({"Outputs": {"DriftwardenDeployment": {"Value": deployment}}})

    def run(self, deploy: Deploy, command: str, answers: str) -> Result:
        if command == "deploy":
            return deploy.run(answers=f"{answers}yes\n", config=FLEET)
        arguments = ["destroy", "--deployment=Driftwarden"]
        return CliRunner().invoke(program, arguments, answers, catch_exceptions=False)

    @pytest.mark.sampled(2)
    @pytest.mark.parametrize("command", ["deploy", "destroy"])
    @pytest.mark.parametrize("name", ["Driftwarden", "Driftwarden-fleets"])
    @pytest.mark.parametrize(
        ("status", "owner"), [("ROLLBACK_COMPLETE", ""), ("ROLLBACK_FAILED", "Driftwarden")]
    )
    def test_is_named_and_deleted_after_consent(
        self, deploy: Deploy, deleted: list[str], *, command: str, name: str, status: str, owner: str
    ) -> None:
        self.fail(name, status, owner)

        declined = self.run(deploy, command, "n\n")
        assert (declined.exit_code, deleted, deploy.commands) == (1, [], {})
        assert f"Stack {name} is {status}." in declined.output

        assert self.run(deploy, command, "y\n").exit_code == 0
        assert deleted[0] == name

    @pytest.mark.parametrize("command", ["deploy", "destroy"])
    @pytest.mark.parametrize("owner", ["", "Other"])
    def test_foreign_stack_that_can_have_resources_is_kept(
        self, deploy: Deploy, deleted: list[str], command: str, owner: str
    ) -> None:
        self.fail("Driftwarden", "ROLLBACK_FAILED", owner)
        with pytest.raises(ConfigurationError, match="Stack Driftwarden is ROLLBACK_FAILED"):
            self.run(deploy, command, "y\n")
        assert (deleted, deploy.commands) == ([], {})

    @pytest.mark.parametrize(("command", "expected"), [("deploy", []), ("destroy", ["Driftwarden"])])
    def test_foreign_stack_with_an_unused_name_is_no_obstacle(
        self, deploy: Deploy, deleted: list[str], command: str, expected: list[str]
    ) -> None:
        self.fail("Driftwarden-scanners-1", "ROLLBACK_FAILED")
        assert (self.run(deploy, command, "y\n").exit_code, deleted) == (0, expected)

    def test_preview_deletes_nothing(self, deploy: Deploy, deleted: list[str]) -> None:
        self.fail("Driftwarden", "ROLLBACK_COMPLETE")
        with pytest.raises(ConfigurationError, match="a preview deletes nothing"):
            deploy.run("--yes", "--no-execute")
        assert (deleted, deploy.commands) == ([], {})


class TestRemovedTables:
    @pytest.fixture(autouse=True)
    def deployed(self, deploy: Deploy) -> None:
        put_version("30")
        self.templates = deploy.templates  # The templates stay, so that only the tables need an answer.
        location = {"account": ACCOUNT, "region": REGION, "state_bucket": "", "state_prefix": ""}
        self.publish("scanners-1", "StackScanTarget", name="Shop", source="cloudformation", **location)
        self.publish("fleets", "FleetScanTarget", name="previews", scanner_arn="arn")

    @pytest.fixture(autouse=True)
    def keep_stacks(self, monkeypatch: pytest.MonkeyPatch) -> None:
        """Moto cannot turn off termination protection."""
        monkeypatch.setattr("driftwarden_cdk.manage.commands.delete_stacks", lambda *_: None)

    def publish(self, suffix: str, key: str, **fields: str) -> None:
        outputs = {key: {"Value": json.dumps(TARGET | fields)}}
        name = f"Driftwarden-{suffix}"
        self.templates[name] = create_stack(name, Description="Driftwarden: scanners", Outputs=outputs)

    @pytest.mark.sampled(1)
    @pytest.mark.parametrize(
        ("config", "removed"),
        [
            (SHOP, "fleet previews"),
            (FLEET, "stack Shop"),
            (FLEET + SHOP.replace(REGION, "us-east-1"), "stack Shop"),
            (FLEET + SHOP.replace("cloudformation", "cdkd"), "stack Shop"),
            (f'{FLEET}{SHOP}role_arn = "arn:aws:iam::555555555555:role/reader"', "stack Shop"),
        ],
    )
    def test_are_named_and_need_consent(self, deploy: Deploy, config: str, removed: str) -> None:
        result = deploy.run(config=config, answers="n\n")
        assert (result.exit_code, deploy.commands) == (1, {})
        (line,) = (line for line in result.output.splitlines() if line.startswith("  "))
        assert removed in line

    @pytest.mark.sampled(1)
    @pytest.mark.parametrize(("arguments", "answers"), [([], "y\n"), (["--yes"], ""), (["--no-execute"], "")])
    def test_are_named_when_it_goes_on(self, deploy: Deploy, arguments: list[str], answers: str) -> None:
        assert "fleet previews" in deploy.run(*arguments, answers=answers).output
        assert "deploy" in deploy.commands

    def test_complete_file_needs_no_answer(self, deploy: Deploy) -> None:
        assert deploy.run(config=SHOP + FLEET).exit_code == 0

    def test_narrower_pattern_needs_no_answer(self, deploy: Deploy) -> None:
        assert deploy.run(config=f'{SHOP}{FLEET}include = ["pr-*"]').exit_code == 0

    @pytest.mark.parametrize(("answers", "status"), [("y\n", 0), ("n\n", 1)])
    def test_outputs_of_another_version_need_consent(self, deploy: Deploy, answers: str, status: int) -> None:
        self.publish("scanners-2", "StackScanTarget")
        result = deploy.run(config=SHOP + FLEET, answers=answers)
        assert (result.exit_code, "Could not check" in result.output) == (status, True)


@pytest.mark.parametrize(
    ("setting", "expected"),
    [("", "diff --profile ann, testing"), ("mfa_serial = device", "diff, key-of-ann")],
)
def test_cdk_gets_the_profile_unless_that_needs_another_mfa_code(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, setting: str, expected: str
) -> None:
    tool = tmp_path / "bin" / "cdk"
    tool.parent.mkdir()
    tool.write_text('echo "$*, $AWS_ACCESS_KEY_ID" >&2\nexit 1\n')
    profiles = tmp_path / "config"
    profiles.write_text(
        f"[profile ann]\naws_access_key_id = key-of-ann\naws_secret_access_key = x\n{setting}"
    )
    monkeypatch.setattr(cdk_cli, "NODE", "/bin/sh")
    monkeypatch.setattr(cdk_cli, "find_cdk", lambda: tmp_path)
    monkeypatch.setenv("AWS_CONFIG_FILE", str(profiles))
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "testing")

    lines: list[str] = []
    with pytest.raises(CdkFailed):
        CdkCli(Clients(profile="ann"), "ann", lines.append).run(["diff"])
    assert lines == [f"{expected}\n"]


class TestOtherRegions:
    @pytest.fixture(autouse=True)
    def bootstrapped(self, deploy: Deploy) -> None:
        put_version("30")

    def create_main_stack(self, region: str, status: str = "CREATE_COMPLETE") -> None:
        create_stack("Driftwarden", region=region, Description="Driftwarden: main")
        cloudformation_backends[ACCOUNT][region].get_stack("Driftwarden").status = status

    def remove_from_own_region(self) -> None:
        boto3.client("cloudformation").delete_stack(StackName="Driftwarden")

    def accept_deploy(self, deploy: Deploy) -> Result:
        deploy.after_deploy = lambda: self.create_main_stack(REGION)
        result = deploy.run("--yes")
        assert (result.exit_code, "deploy" in deploy.commands) == (0, True)
        return result

    @pytest.mark.parametrize("status", ["CREATE_COMPLETE", "CREATE_IN_PROGRESS", "UPDATE_ROLLBACK_COMPLETE"])
    def test_second_deployment_is_refused_even_with_yes(self, deploy: Deploy, status: str) -> None:
        self.remove_from_own_region()
        self.create_main_stack("us-west-2", status)
        with pytest.raises(ConfigurationError, match=f"is in us-west-2 .* your region is {REGION}") as raised:
            deploy.run("--yes")
        assert "`--region us-west-2`" in raised.value.lines[-1]
        assert deploy.commands == {}

    @pytest.mark.parametrize("status", ["ROLLBACK_COMPLETE", "REVIEW_IN_PROGRESS"])
    def test_failed_attempt_or_preview_does_not_allow_a_second_deployment(
        self, deploy: Deploy, status: str
    ) -> None:
        cloudformation_backends[ACCOUNT][REGION].get_stack("Driftwarden").status = status
        self.create_main_stack("us-west-2")
        with pytest.raises(ConfigurationError, match="is in us-west-2"):
            deploy.run("--yes")

    @pytest.mark.parametrize("status", ["ROLLBACK_COMPLETE", "ROLLBACK_FAILED", "REVIEW_IN_PROGRESS"])
    def test_failed_attempt_elsewhere_is_no_obstacle(self, deploy: Deploy, status: str) -> None:
        self.remove_from_own_region()
        self.create_main_stack("us-west-2", status)
        self.accept_deploy(deploy)

    def test_foreign_stack_elsewhere_is_no_obstacle(self, deploy: Deploy) -> None:
        self.remove_from_own_region()
        create_stack("Driftwarden", region="us-west-2")
        self.accept_deploy(deploy)

    @pytest.mark.parametrize("error", [deny("DescribeStacks"), EndpointConnectionError(endpoint_url="url")])
    def test_region_that_is_denied_or_down_is_named_and_blocks_nothing(
        self, deploy: Deploy, monkeypatch: pytest.MonkeyPatch, error: Exception
    ) -> None:
        self.remove_from_own_region()
        Requests(monkeypatch).fail = lambda _, region, __: region == "us-west-2" and error
        assert "was denied or failed: us-west-2.\n" in self.accept_deploy(deploy).output

    def test_each_of_two_deployments_can_be_updated(
        self, deploy: Deploy, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        self.create_main_stack("us-west-2")
        requests = Requests(monkeypatch)
        assert deploy.run("--yes").exit_code == 0
        assert set(requests.pop_searched_regions()) == {REGION}
