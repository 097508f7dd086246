"""What `driftwarden deploy` shows before it asks. The templates are those of the real app."""

import json
import re
import tomllib
from collections.abc import Mapping
from copy import deepcopy
from typing import Any

import boto3
import click
import pytest
from click.testing import Result
from moto.cloudformation.models import cloudformation_backends

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import ConfigurationError
from driftwarden.version import __version__
from driftwarden_cdk.config.models import DeploymentConfig
from driftwarden_cdk.manage.cdk_cli import CdkCli
from driftwarden_cdk.manage.commands import DeployOptions, run_deploy
from driftwarden_cdk.manage.notable_changes import describe_confirmations, list_notable_changes
from driftwarden_cdk.manage.template_changes import StackChange
from driftwarden_cdk.manage.url_tokens import TokenMask
from scripts.synthesis import SynthesizedApp, synthesize
from tests.support.cli.deployment_lookup import Requests, deny
from tests.support.infra.deploy_command import ACCOUNT, REGION, SHOP, Deploy, create_stack, put_version
from tests.support.workers import build_once

BOUNDARY = f"arn:aws:iam::{ACCOUNT}:policy/Limit"
LEADS = f"arn:aws:sts::{ACCOUNT}:assumed-role/Leads/*"
LONG_TOKEN = "Planted" * 45
NARROW = 'resource_types = ["AWS::SQS::Queue"]\n'
WIDER = 'resource_types = ["AWS::SQS::Queue", "AWS::IAM::Role"]\n'
BILLING = SHOP.replace("Shop", "Billing") + NARROW
CURRENT = f"""
[defaults]
permissions_boundary = "{BOUNDARY}"
report_retention_days = 2555
log_retention_days = 365
object_lock = "governance"
approvals = 2
approvers = ["{LEADS}"]
alert_subscriptions = ["ops@acme.io"]
urgent_subscriptions = [
  "https://events.pager.io/integration/Planted-old_1/enqueue",
  "https://ann:Planted2@planted3x.hooks.acme.io/?key={LONG_TOKEN}",
]
heartbeat_url = "https://ping.monitor.io/Planted-4"
alert_owners = {{ shop = ["shop@acme.io"] }}
{SHOP}{NARROW}revert = true
{BILLING}"""
OLD_COPY = f"""
[defaults]
four_eyes = false
approval_timeout = "3d"
alert_subscriptions = ["former@acme.io"]
urgent_subscriptions = ["https://events.pager.io/integration/Planted-new_5/enqueue"]
{SHOP}{NARROW}revert = true
{BILLING.replace(NARROW, WIDER)}revert = true
"""
QUESTION = "Deploy, or show the diff"
Templates = dict[str, Any]


def build_templates(factory: pytest.TempPathFactory, name: str, config: str) -> Templates:
    def make(folder: Any) -> None:
        folder.with_suffix(".toml").write_text(config)
        synthesize(folder.with_suffix(".toml"), folder, path_metadata=True)

    return SynthesizedApp(build_once(factory, name, make)).templates


@pytest.fixture(scope="module")
def current(tmp_path_factory: pytest.TempPathFactory) -> Templates:
    return build_templates(tmp_path_factory, "current", CURRENT)


@pytest.fixture(scope="module")
def old_copy(tmp_path_factory: pytest.TempPathFactory) -> Templates:
    return build_templates(tmp_path_factory, "old-copy", OLD_COPY)


@pytest.fixture
def installed(deploy: Deploy, current: Templates, monkeypatch: pytest.MonkeyPatch) -> Deploy:
    """`CURRENT` is deployed, and is also what the next run builds."""
    put_version("30")
    monkeypatch.setattr("driftwarden_cdk.manage.commands.delete_stacks", lambda *_: None)
    for name, template in current.items():
        if name != "Driftwarden":
            create_stack(name, Description="Driftwarden: scanners")
        get_stack(name).template = json.dumps(template)  # moto cannot create these resources.
    deploy.templates = deepcopy(current)
    return deploy


def get_stack(name: str) -> Any:
    return cloudformation_backends[ACCOUNT][REGION].get_stack(name)


def list_warnings(result: Result) -> list[str]:
    text = result.output.partition("There can be others")[2].partition("\nThe diff of the templates")[0]
    return [" ".join(item.split()) for item in text.split("\n  - ")[1:]]


def compare(before: Mapping[str, Any], after: Mapping[str, Any]) -> list[str]:
    names = dict.fromkeys([*after, *before])
    return list_notable_changes(
        [StackChange(name=name, deployed=before.get(name, {}), new=after.get(name, {})) for name in names]
    )


def edit(templates: Templates, old: str, new: str) -> Templates:
    text = json.dumps(templates)
    assert old in text
    edited: Templates = json.loads(text.replace(old, new))
    return edited


class TestQuestion:
    def test_unchanged_deployment_needs_no_answer(self, installed: Deploy) -> None:
        result = installed.run(config=CURRENT)
        assert (result.exit_code, "deploy" in installed.commands) == (0, True)
        assert f"Driftwarden in {REGION} of account {ACCOUNT} already has these templates." in result.output

    @pytest.mark.sampled(1)
    @pytest.mark.parametrize(
        ("answers", "status"), [("yes\n", 0), ("no\n", 1), ("\nno\n", 1), ("show\nno\n", 1)]
    )
    def test_change_without_new_permissions_needs_a_yes(
        self, installed: Deploy, answers: str, status: int
    ) -> None:
        installed.templates = edit(installed.templates, "rate(1 hour)", "rate(30 days)")
        result = installed.run(config=CURRENT, answers=answers)
        assert (result.exit_code, "deploy" in installed.commands) == (status, status == 0)
        lines = '-    "ScheduleExpression": "rate(1 hour)",\n+    "ScheduleExpression": "rate(30 days)",\n'
        assert (lines in result.output) == ("show" in answers)
        assert lines in (installed.folder / "changes.diff").read_text()
        assert "--yes" not in result.output

    def test_missing_input_fails_and_names_yes(self, installed: Deploy, old_copy: Templates) -> None:
        installed.templates = old_copy
        result = installed.run(config=OLD_COPY)
        assert (result.exit_code, list(installed.commands)) == (1, ["synth"])
        assert result.output.endswith("add --yes.\n")

    def test_missing_input_to_an_earlier_question_names_yes_too(self, deploy: Deploy) -> None:
        result = deploy.run()
        assert (result.exit_code, deploy.commands) == (1, {})
        assert "add --yes" in result.output.partition("Create CDKToolkit")[2]

    @pytest.mark.parametrize(
        ("argument", "approval"),
        [("--yes", "never"), ("--require-approval=broadening", "broadening"), ("-ctarget=local", "never")],
    )
    def test_is_skipped_but_the_changes_are_named(
        self,
        installed: Deploy,
        old_copy: Templates,
        monkeypatch: pytest.MonkeyPatch,
        *,
        argument: str,
        approval: str,
    ) -> None:
        monkeypatch.setenv("AWS_ENDPOINT_URL", "http://127.0.0.1:4566")
        monkeypatch.setenv("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "true")  # moto answers instead.
        installed.templates = old_copy
        result = installed.run(argument, config=OLD_COPY)
        assert (result.exit_code, QUESTION in result.output) == (0, False)
        assert any(BOUNDARY in warning for warning in list_warnings(result))
        expected = {f"--app={installed.folder}", f"--require-approval={approval}"}
        assert expected <= set(installed.commands["deploy"])

    def test_unreadable_template_is_named_and_needs_an_answer(
        self, installed: Deploy, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        Requests(monkeypatch).fail = lambda name, *_: name == "GetTemplate" and deny(name)
        result = installed.run(config=CURRENT, answers="show\nno\n")
        assert (result.exit_code, "deploy" in installed.commands) == (1, False)
        text = " ".join(result.output.split())
        assert "Driftwarden: its deployed template could not be read, so its changes are unknown (Acc" in text
        assert ("This creates" in text, list_warnings(result)) == (False, [])

    def test_template_that_someone_replaced_with_yaml_needs_an_answer(self, installed: Deploy) -> None:
        get_stack("Driftwarden").template = "Resources: {}"
        assert "it is not JSON" in " ".join(installed.run(config=CURRENT, answers="no\n").output.split())
        assert "deploy" not in installed.commands

    @pytest.mark.sampled(1)
    @pytest.mark.parametrize(
        ("status", "asks"),
        [("UPDATE_FAILED", True), ("UPDATE_IN_PROGRESS", True), ("UPDATE_ROLLBACK_COMPLETE", False)],
    )
    def test_unfinished_update_needs_an_answer(self, installed: Deploy, status: str, *, asks: bool) -> None:
        get_stack("Driftwarden").status = status
        output = installed.run(config=CURRENT, answers="no\n").output
        assert (QUESTION in output, f"Driftwarden: it is {status}" in output) == (asks, asks)

    def test_stack_that_will_be_deleted_needs_an_answer(self, installed: Deploy, current: Templates) -> None:
        name = list(current)[-1]
        (installed.folder / f"{name}.template.json").write_text(json.dumps(installed.templates.pop(name)))
        output = installed.run(config=CURRENT, answers="no\n").output
        assert f"  {name}: deleted, with {len(current[name]['Resources'])} resources\n" in output
        assert "deploy" not in installed.commands

    @pytest.mark.parametrize(("deployed", "asks"), [("no", True), ("yes", False)])
    def test_parameter_that_turns_reverts_on_needs_an_answer(
        self, deploy: Deploy, deployed: str, *, asks: bool
    ) -> None:
        put_version("30")
        template = {**deploy.templates["Driftwarden"], "Parameters": {"HubReverts": {"Type": "String"}}}
        deploy.templates["Driftwarden"] = template
        boto3.client("cloudformation").update_stack(
            StackName="Driftwarden",
            TemplateBody=json.dumps(template),
            Parameters=[{"ParameterKey": "HubReverts", "ParameterValue": deployed}],
        )
        fleet = 'name = "all"\norganization_id = "o-a1b2c3d4e5"\nrevert = true\nrevert_units = ["r-ab12"]'
        result = deploy.run(config=f"[[fleets]]\n{fleet}", answers="yes\n")
        assert (QUESTION in result.output, "turned on for this account" in result.output) == (asks, asks)
        assert "--parameters=Driftwarden:HubReverts=yes" in deploy.commands["deploy"]

    @pytest.mark.parametrize("arguments", [["--tags", "team=shop"], ["--role-arn=arn"]])
    def test_option_that_changes_stacks_needs_an_answer(
        self, installed: Deploy, arguments: list[str]
    ) -> None:
        output = installed.run(*arguments, config=CURRENT, answers="no\n").output
        assert f"The option {arguments[0].partition('=')[0]} can change the stacks too" in output
        assert "deploy" not in installed.commands

    def test_characters_that_aws_does_not_return_are_no_change_but_need_an_answer(
        self, installed: Deploy, current: Templates
    ) -> None:
        tag = '"Key": "application", "Value": '
        installed.templates = edit(current, f'{tag}"driftwarden"', f'{tag}"München"')
        for name, template in edit(current, f'{tag}"driftwarden"', f'{tag}"M?nchen"').items():
            get_stack(name).template = json.dumps(template)
        output = installed.run(config=CURRENT, answers="no\n").output
        assert "Driftwarden: AWS does not return its non-ASCII characters" in output
        assert (QUESTION in output, (installed.folder / "changes.diff").read_text()) == (True, "")

    def test_closed_stdin_names_yes(
        self, installed: Deploy, old_copy: Templates, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        installed.templates = old_copy
        monkeypatch.setattr("sys.stdin", None)
        options = DeployOptions(context={}, assembly=installed.folder)
        with pytest.raises(click.ClickException, match="add --yes"):
            run_deploy(CdkCli(Clients()), DeploymentConfig.model_validate(tomllib.loads(OLD_COPY)), options)

    def test_first_deploy_is_not_called_an_update(self, deploy: Deploy, current: Templates) -> None:
        put_version("30")
        boto3.client("cloudformation").delete_stack(StackName="Driftwarden")
        deploy.templates = current
        result = deploy.run(config=CURRENT, answers="no\n")
        assert f"This creates the deployment Driftwarden in {REGION} of account {ACCOUNT}:" in result.output
        assert list_warnings(result)[:2] == [
            f"Reverts are turned on for stack Shop ({REGION}).",
            "ops@acme.io will get alarms, alerts, approval requests.",
        ]


class TestConfirmations:
    def test_deploy_counts_the_emails_of_each_new_address(
        self, installed: Deploy, old_copy: Templates
    ) -> None:
        installed.templates = old_copy
        output = installed.run("--yes", config=OLD_COPY).output
        assert [line for line in output.splitlines() if "must confirm" in line] == [
            "former@acme.io must confirm 3 emails from AWS Notifications within 48 hours, to get alarms, "
            "alerts, approval requests. Paste the link of each confirmation email into the SNS console "
            "instead of clicking it, so that a mail scanner cannot unsubscribe the address. "
            "In the console, open Subscriptions, select the pending one, and choose Confirm subscription."
        ]

    def test_existing_subscriptions_need_no_confirmation(self, current: Templates) -> None:
        main = current["Driftwarden"]
        for change in (
            StackChange(name="unchanged", deployed=main, new=main),
            StackChange(name="unreadable", error="AccessDenied", new=main),
        ):
            assert list(describe_confirmations([change])) == []


class TestNotableChanges:
    def test_old_copy_of_the_configuration(self, installed: Deploy, old_copy: Templates) -> None:
        installed.templates = old_copy
        roles = json.dumps(old_copy).count('"Type": "AWS::IAM::Role"')
        warnings = list_warnings(installed.run(config=OLD_COPY, answers="no\n"))
        assert [re.sub(r"\d+ permissions", "N permissions", text) for text in warnings] == [
            "`report_retention_days` drops from 2555 to 400, so AWS deletes the reports and events that are "
            "older. That cannot be undone.",
            "`log_retention_days` drops from 365 to 90, so AWS deletes the logs that are older. That cannot "
            "be undone.",
            "`object_lock` is removed, so an administrator can delete new reports and events.",
            f"The permissions boundary {BOUNDARY} is removed, so {roles} roles will have no boundary.",
            f"Reverts are turned on for stack Billing ({REGION}).",
            "The revert role gains N permissions, for iam. Unless an upgrade adds them, check "
            "`resource_types` and `extra_write_actions`.",
            "The revert role will be able to modify IAM policies, so anyone who compromises it can escalate "
            "to administrator access.",
            "The two-person check (`four_eyes`) is turned off, so a person can approve their own revert.",
            "A revert needs 1 approval instead of 2.",
            "The list of `approvers` is removed, so anyone whom IAM allows can approve.",
            "The `approval_timeout` grows from 24 to 72 hours.",
            "ops@acme.io will no longer get alarms, alerts, approval requests.",
            "https://events.pager.io/<token 1> will no longer get urgent alerts.",
            "https://***.hooks.acme.io/<token 2> will no longer get urgent alerts.",
            "shop@acme.io will no longer get the messages of Driftwarden-alerts-shop.",
            "https://ping.monitor.io/<token 3> will no longer get heartbeats.",
            "former@acme.io will get alarms, alerts, approval requests.",
            "https://events.pager.io/<token 4> will get urgent alerts.",
        ]

    @pytest.mark.parametrize(
        ("deployed", "new", "expected"),
        [
            ("0.9.0", "0.13.0", "Driftwarden is upgraded from 0.9.0 to 0.13.0. Read the upgrade notes"),
            ("0.13.1", "0.13.0", "Driftwarden is downgraded from 0.13.1 to 0.13.0, which may be unable"),
        ],
    )
    def test_another_version(self, current: Templates, deployed: str, new: str, expected: str) -> None:
        before, after = (edit(current, f"version {__version__}", f"version {v}") for v in (deployed, new))
        (warning,) = compare(before, after)
        assert warning.startswith(expected)

    def test_stricter_settings_are_no_warning(self, current: Templates, old_copy: Templates) -> None:
        assert [text for text in compare(old_copy, current) if " get " not in text] == []

    def test_removing_the_gate_is_no_weaker_approval(self, current: Templates) -> None:
        main = deepcopy(current["Driftwarden"])
        main["Resources"] = {k: r for k, r in main["Resources"].items() if not k.startswith("Gate")}
        expected = ["ops@acme.io will no longer get approval requests."]
        assert compare(current, current | {"Driftwarden": main}) == expected

    @pytest.mark.parametrize(
        ("old", "new", "expected"),
        [
            ("policy/Limit", "policy/Wide", r"/Limit is replaced by \S+/Wide on \d+ roles"),
            ("assumed-role/Leads/*", "assumed-role/*", r"New `approvers`: \S+:assumed-role/\*\.$"),
            (
                '"PERSONAL_IDENTITIES": "[]"',
                '"PERSONAL_IDENTITIES": "[\\"role-of-ci\\"]"',
                "New `personal_identities`, .*: role-of-ci",
            ),
        ],
    )
    def test_single_setting(self, current: Templates, old: str, new: str, expected: str) -> None:
        (sentence,) = compare(current, edit(current, old, new))
        assert re.search(expected, sentence)

    def test_mode_of_the_object_lock(self, current: Templates) -> None:
        strict = edit(current, "GOVERNANCE", "COMPLIANCE")
        assert compare(strict, strict) == []
        assert compare(strict, current) == [
            "`object_lock` drops from compliance to governance, so an administrator can delete new reports "
            "and events."
        ]
        for before in (current, edit(strict, ": 2555", ": 30")):
            assert compare(before, strict) == [
                "With `object_lock` in compliance mode, nobody can delete a new report or event for 2,555 "
                "days. That cannot be undone."
            ]

    def test_reverts_of_one_of_many_stacks(self, large_deployment: SynthesizedApp) -> None:
        """The gate's own list of stacks is then in a layer."""
        after = large_deployment.templates
        text = json.dumps(after).replace('\\"hasGate\\":true,', "", 1)
        (sentence,) = compare(json.loads(text), after)
        assert re.fullmatch(r"Reverts are turned on for stack Stackx+\d+ \(us-east-1\)\.", sentence)

    def test_reverts_in_another_unit_of_a_fleet(self, tmp_path_factory: pytest.TempPathFactory) -> None:
        fleet = 'name = "all"\norganization_id = "o-a1b2c3d4e5"\nrevert = true\n'
        fleet += 'revert_units = ["ou-ab12-testing1"]'
        before = build_templates(tmp_path_factory, "one-unit", f"[[fleets]]\n{fleet}")
        assert compare(before, edit(before, "ou-ab12-testing1", "r-ab12")) == [
            "Reverts may cover more stacks of fleet all, because its `revert_units` changes from "
            "['ou-ab12-testing1'] to ['r-ab12']."
        ]

    def test_settings_that_are_too_large_to_compare_are_named(
        self, tmp_path_factory: pytest.TempPathFactory, current: Templates
    ) -> None:
        fleets = "".join(f'[[fleets]]\nname = "team-{n}"\ninclude = ["team-{n}-*"]\n' for n in range(8))
        after = build_templates(tmp_path_factory, "many-fleets", f"{CURRENT}{fleets}revert = true\n")
        assert compare(after, after) == []
        (sentence,) = compare(current, after)
        assert sentence.startswith("Reverts may be turned on for more stacks.")


class TestTokens:
    @pytest.mark.parametrize("is_first", [True, False])
    def test_are_neither_printed_nor_saved(
        self, installed: Deploy, old_copy: Templates, *, is_first: bool
    ) -> None:
        if is_first:
            for name in installed.templates:
                boto3.client("cloudformation").delete_stack(StackName=name)
        else:
            installed.templates = old_copy
        output = installed.run(config=CURRENT, answers="show\nno\n").output
        saved = (installed.folder / "changes.diff").read_text()
        assert saved in output
        assert "planted" not in output.lower()
        assert re.search(r"Resources/UrgentTopicWebhook\w{16}\n", saved)
        assert "<token 2>" in saved

    def test_are_in_no_logical_id(self, installed: Deploy) -> None:
        logical_ids = [name for template in installed.templates.values() for name in template["Resources"]]
        assert any("Webhook" in name for name in logical_ids)
        assert "planted" not in str(logical_ids).lower()

    def test_deploy_that_would_unsubscribe_a_webhook_is_refused(self, installed: Deploy) -> None:
        old = edit(installed.templates, "UrgentTopicWebhook", "UrgentTopichttpshooksacmeio")
        installed.templates = old
        with pytest.raises(ConfigurationError, match="would unsubscribe 2 webhooks") as raised:
            installed.run("--yes", config=CURRENT)
        assert "planted" not in str(raised.value).lower()
        assert "deploy" not in installed.commands

    def test_replaced_token_is_a_change(self, installed: Deploy) -> None:
        installed.templates = edit(installed.templates, "Planted-4", "Planted-6")
        output = installed.run(config=CURRENT, answers="show\nno\n").output
        assert re.search(
            r'\n- +"HEARTBEAT_URL": "https://ping.monitor.io/<token 3>",\n\+ .*<token 4>', output
        )
        assert "planted" not in output.lower()

    def test_are_masked_in_the_output_of_the_cdk(self, installed: Deploy, current: Templates) -> None:
        resources = current["Driftwarden"]["Resources"]
        installed.progress = [
            f"CREATE_FAILED | {item['Metadata']['aws:cdk:path']} ({key}) {item['Properties']['Endpoint']}\n"
            for key, item in resources.items()
            if key.startswith("UrgentTopicWebhook")
        ]
        installed.progress.append(f"Unreachable: https://ann:****@acme.io/?key={LONG_TOKEN}\n")
        output = installed.run(config=CURRENT).output
        assert (output.count("CREATE_FAILED"), "planted" in output.lower()) == (2, False)
        assert {"--no-ci", "--progress=errors-only"} <= set(installed.commands["deploy"])

    def test_of_an_unreadable_template_are_masked_in_the_output_of_the_cdk(
        self, installed: Deploy, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        Requests(monkeypatch).fail = lambda name, *_: name == "GetTemplate" and deny(name)
        installed.templates = {"Driftwarden": {"Resources": {}}}
        # As the CDK names a `UrlSubscription`, which earlier versions deployed.
        installed.progress = [
            f"DELETE_FAILED | Driftwarden/UrgentTopic/Topic/https:----acme.io--Planted-{number}/Resource "
            f"(UrgentTopichttpsacmeioPlanted{number}1A2B3C4D)\n"
            for number in range(2)
        ]
        output = installed.run("--yes").output
        assert (output.count("DELETE_FAILED"), "planted" in output.lower()) == (2, False)

    def test_in_a_host_name(self) -> None:
        subscription = {
            "Type": "AWS::SNS::Subscription",
            "Properties": {"Endpoint": "https://planted.acme.io/"},
        }
        mask = TokenMask([StackChange(name="Driftwarden", new={"Resources": {"Hook": subscription}})])
        assert mask.apply("https://planted.acme.io/") == "https://***.acme.io/<token 1>"

    def test_path_that_is_also_in_a_name_leaves_the_name(self) -> None:
        url = "https://ann:Planted@alerts.example/driftwarden"
        subscription = {"Type": "AWS::SNS::Subscription", "Properties": {"Endpoint": url}}
        mask = TokenMask([StackChange(name="Driftwarden", new={"Resources": {"Hook": subscription}})])
        names = 'role/driftwarden-reader role/driftwarden /aws/lambda/driftwarden "/driftwarden/rules"'
        assert mask.apply(names) == names
        for quoted in (url, url.replace("Planted", "****")):
            assert mask.apply(f"Unreachable: {quoted}.") == "Unreachable: https://alerts.example/<token 1>."
        assert mask.apply("POST /driftwarden failed") == "POST /<token 1> failed"

    @pytest.mark.parametrize("tokens", [["Planted", "Planted-more"], ['Plan"ted\\é']])
    def test_unusual_urls(self, tokens: list[str]) -> None:
        urls = [f"https://acme.io/{token}" for token in tokens]
        resources = {url: {"Type": "AWS::SNS::Subscription", "Properties": {"Endpoint": url}} for url in urls}
        mask = TokenMask([StackChange(name="Driftwarden", new={"Resources": resources})])
        masked = json.loads(mask.apply(json.dumps(urls, ensure_ascii=False)))
        assert masked == ["https://acme.io/<token 1>", "https://acme.io/<token 2>"][: len(urls)]
