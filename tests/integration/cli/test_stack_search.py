"""The CLI finds stacks in both sources, in several regions, and by construct path or finding id."""

import json
from collections.abc import Callable
from contextlib import suppress
from typing import Any
from unittest.mock import Mock

import boto3
import pytest
from botocore.exceptions import ConnectTimeoutError

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import DriftwardenError, StateBucketError, StateError
from driftwarden.core.finding_ids import compute_finding_id
from driftwarden.core.stacks import StackId
from driftwarden.findings.model.scan_problems import FAILED_SCAN
from driftwarden.gate.client import ApprovalClient
from driftwarden.storage.keys import HISTORIES
from driftwarden.storage.s3 import ReportBucket
from tests.support.cli.runner import CliResult
from tests.support.cloudformation.account import QUEUE, REGION, SHOP, Account
from tests.support.cloudformation.fake import NESTED, FakeCloudFormation, FakeStack
from tests.support.memory.memory_aws import build_client_error

BUCKET = "cdkd-state-123456789012"


def deploy_with_cdkd(account: Account, name: str = "Trial", region: str = REGION) -> None:
    account.client("s3").create_bucket(Bucket=BUCKET)
    state = {"version": 8, "stackName": name, "region": region, "resources": {}}
    account.client("s3").put_object(
        Bucket=BUCKET, Key=f"cdkd/{name}/{region}/state.json", Body=json.dumps(state)
    )


def deny_state_bucket(monkeypatch: pytest.MonkeyPatch) -> None:
    def deny(*_: Any) -> None:
        raise StateBucketError("The bucket denies access.")

    monkeypatch.setattr("driftwarden.state.bucket.StateBucket.locate", deny)


def list_stacks(result: CliResult) -> list[str]:
    return [report["stack"] for report in result.reports]


class TestBothSources:
    @pytest.fixture(autouse=True)
    def stacks(self, account: Account) -> None:
        account.deploy_queue()
        deploy_with_cdkd(account)

    def test_clean_cdkd_stack_does_not_hide_cloudformation_drift(self, account: Account) -> None:
        account.sqs.tag_queue(QueueUrl=account.url, Tags={"added": "manually"})
        result = account.run("drift", "--all", "--json")
        assert (result.status, list_stacks(result)) == (1, ["Trial", "Shop"])
        assert (
            f"Searched cdkd: 1 stack (state bucket {BUCKET}), CloudFormation: 1 stack ({REGION})"
            in result.err
        )

    @pytest.mark.parametrize(
        ("arguments", "expected"),
        [
            ("--source cdkd", "Trial"),
            (f"--state-bucket {BUCKET}", "Trial"),
            ("--source cloudformation", "Shop"),
        ],
    )
    def test_flag_selects_one_source(self, account: Account, arguments: str, expected: str) -> None:
        result = account.run("drift", "--all", "--json", "--verbose", *arguments.split())
        assert (list_stacks(result), "not searched" in result.err) == ([expected], True)

    def test_bucket_in_the_environment_selects_cdkd(
        self, account: Account, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setenv("CDKD_STATE_BUCKET", BUCKET)
        assert (list_stacks(account.run("drift", "--all", "--json")), account.cfn.calls) == (["Trial"], [])
        assert "use --source cloudformation" in account.run("drift", "Shop").err

    def test_named_bucket_that_is_missing_is_an_unreadable_source(self, account: Account) -> None:
        result = account.run("drift", "--all", "--state-bucket", "missing")
        assert (result.status, "There is no state bucket" in result.out) == (2, True)

    def test_names_need_no_source(self, account: Account) -> None:
        assert list_stacks(account.run("drift", "Trial", "Shop", "--json")) == ["Trial", "Shop"]
        assert "Did you mean: Shop?" in account.run("drift", "Shp").err
        assert "several stacks: Shop (us-east-1), Trial (us-east-1)" in account.run("drift").err

    def test_name_in_several_regions_needs_one_of_them(self, account: Account) -> None:
        deploy_with_cdkd(account, region="eu-west-1")
        choices = "Trial --stack-region eu-west-1, Trial --stack-region us-east-1"
        assert f"Use one of: {choices}" in account.run("drift", "Trial").err
        assert f"Did you mean: {choices}?" in account.run("drift", "Trial", "--stack-region=ap-south-1").err

    def test_all_ends_with_totals(self, account: Account, monkeypatch: pytest.MonkeyPatch) -> None:
        account.set_timeout(90)
        totals = "Total: 1 finding (1 medium) in 1 of 2 stacks"
        assert account.run("drift", "--all").out.splitlines()[-1] == totals
        result = account.run("drift", "--all", "--json")
        assert (len(result.reports), result.err.splitlines()[-2]) == (2, totals)
        assert "Total:" not in account.run("drift", "Shop").output
        deny_state_bucket(monkeypatch)
        assert account.run("drift", "--all").out.endswith("of 1 stack; not readable: cdkd\n")

    def test_name_in_both_sources_is_ambiguous(self, account: Account) -> None:
        deploy_with_cdkd(account, "Shop")
        assert "Shop --stack-region us-east-1 --source cdkd" in account.run("drift", "Shop").err
        assert "Shop (us-east-1) is reported twice" in account.run("drift", "--all").err

    def test_unreadable_cloudformation_is_incomplete(self, account: Account) -> None:
        account.cfn.errors |= dict.fromkeys(("ListStacks", "DescribeStacks"), "AccessDenied")
        result = account.run("drift", "--all", "--json")
        assert (result.status, [bool(report["notCompared"]) for report in result.reports]) == (
            2,
            [False, True],
        )
        assert "Allow the caller cloudformation:ListStacks" in result.err
        assert account.run("drift", "--all", "--source", "cloudformation").status == 2

    def test_named_cdkd_stack_needs_no_access_to_cloudformation(self, account: Account) -> None:
        expected = account.run("drift", "Trial").status
        account.cfn.errors["DescribeStacks"] = "AccessDenied"
        result = account.run("drift", "Trial")
        assert (result.status, "CloudFormation was not fully searched" in result.err) == (expected, True)

    def test_unreadable_bucket_is_incomplete_unless_there_is_drift(
        self, account: Account, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        deny_state_bucket(monkeypatch)
        result = account.run("drift", "--all")
        assert (result.status, "The bucket denies access." in result.out) == (2, True)
        account.set_timeout(90)
        assert account.run("drift", "--all").status == 1

    @pytest.mark.parametrize("flag", ["--revert", "--accept"])
    @pytest.mark.parametrize("is_denied", [False, True])
    def test_writing_to_all_requires_a_source(
        self, account: Account, monkeypatch: pytest.MonkeyPatch, flag: str, is_denied: bool
    ) -> None:
        account.set_timeout(90)
        if is_denied:
            deny_state_bucket(monkeypatch)
        result = account.run("drift", "--all", flag, "--yes")
        assert (result.status, "--source cdkd or" in result.err, account.get_timeout()) == (1, True, 90)

    def test_empty_state_bucket_does_not_block_a_revert(self, account: Account) -> None:
        account.client("s3").delete_object(Bucket=BUCKET, Key=f"cdkd/Trial/{REGION}/state.json")
        account.set_timeout(90)
        assert (account.run("drift", "--all", "--revert", "--yes").status, account.get_timeout()) == (0, 30)


class TestRegions:
    @pytest.fixture(autouse=True)
    def ireland(self, account: Account, monkeypatch: pytest.MonkeyPatch) -> FakeCloudFormation:
        account.deploy_queue()
        deploy_with_cdkd(account, region="ap-south-1")
        url = boto3.client("sqs", region_name="eu-west-1").create_queue(QueueName="far")["QueueUrl"]
        fake = FakeCloudFormation(monkeypatch, "eu-west-1", is_regional=True)
        fake.deploy("Shop", {"Jobs": (QUEUE, url, {"VisibilityTimeout": 5})})
        return fake

    @pytest.mark.parametrize(
        ("regions", "expected"),
        [
            ([], ["ap-south-1", REGION]),
            (["eu-west-1", REGION], ["eu-west-1", REGION]),
            (["all"], ["ap-south-1", "eu-west-1", REGION]),
            (["*"], ["ap-south-1", "eu-west-1", REGION]),
        ],
    )
    def test_selects_regions(self, account: Account, regions: list[str], expected: list[str]) -> None:
        result = account.run("drift", "--all", "--json", *(f"--stack-region={name}" for name in regions))
        assert [report["region"] for report in result.reports] == expected

    @pytest.mark.parametrize(("region", "is_advised"), [("eu-west-1", True), ("all", False)])
    def test_unknown_name_advises_the_other_regions(
        self, account: Account, region: str, is_advised: bool
    ) -> None:
        error = account.run("drift", "Missing", "--stack-region", region).err
        assert ("With --stack-region all" in error) is is_advised

    def test_denied_region_is_incomplete(self, account: Account, ireland: FakeCloudFormation) -> None:
        ireland.errors["ListStacks"] = "AccessDenied"
        result = account.run("drift", "--all", "--stack-region", "all", "--source", "cloudformation")
        assert (result.status, "Shop (us-east-1): no drift" in result.out) == (2, True)

    @pytest.mark.parametrize("selection", ["--all", "Shop"])
    def test_region_that_is_down_is_incomplete_and_not_searched(
        self, account: Account, ireland: FakeCloudFormation, selection: str, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        respond = Mock(side_effect=ConnectTimeoutError(endpoint_url="url"))
        monkeypatch.setattr(ireland, "_respond", respond)
        result = account.run("drift", selection, "--stack-region", "all", "--source", "cloudformation")
        assert (result.status, "Shop (us-east-1): no drift" in result.out) == (2, True)
        assert "in eu-west-1 failed (ConnectTimeoutError" in result.output
        # The search for a deployment has short timeouts of its own.
        sent = [
            call.args for call in respond.call_args_list if call.args[1].get("StackName") != "Driftwarden"
        ]
        assert [operation for operation, *_ in sent] == ["ListStacks"] * 2

    @pytest.mark.parametrize("arguments", ["drift --stack-region eu-*", "predeploy x --stack-region *"])
    def test_malformed_region_is_a_usage_error(self, account: Account, arguments: str) -> None:
        assert "use the name of a region" in account.run(*arguments.split()).err

    def test_id_is_found_in_another_region(self, account: Account, monkeypatch: pytest.MonkeyPatch) -> None:
        rows = account.run("drift", "Shop", "--stack-region", "eu-west-1", "--format", "jsonl").out
        monkeypatch.setenv("CDKD_STATE_BUCKET", BUCKET)
        assert "in Shop (eu-west-1)" in account.run("explain", json.loads(rows)["id"]).out


class TestConstructPaths:
    @pytest.fixture(autouse=True)
    def stacks(self, account: Account) -> None:
        def add_paths(stack: FakeStack, **paths: str) -> FakeStack:
            for name, path in paths.items():
                stack.template["Resources"][name]["Metadata"] = {"aws:cdk:path": path}
            return stack

        child = account.deploy_queue(name="custom-Data-1A")
        add_paths(child, Jobs="Prod/Shop/Data/Jobs:1/Resource", Lookup="Prod/Shop/Data/Lookup")
        parent = account.cfn.deploy("custom", {"Data": (NESTED, child.arn, {})})
        add_paths(parent, Data="Prod/Shop/Data.NestedStack/Data.NestedStackResource")
        add_paths(account.deploy_queue(name="Dev-Shop"), Jobs="Dev/Shop/Jobs", Lookup="Dev/Shop/Lookup")
        account.set_timeout(90)

    @pytest.mark.parametrize(
        ("path", "expected"),
        [
            ("Prod/Shop", ["custom", "custom~Data"]),
            ("Prod/Shop/Data", ["custom~Data"]),
            ("*/Shop", ["Dev-Shop", "custom", "custom~Data"]),
        ],
    )
    def test_path_selects_stacks(self, account: Account, path: str, expected: list[str]) -> None:
        assert list_stacks(account.run("drift", path, "--json")) == expected

    def test_path_of_a_resource_does_not_select_its_stack(self, account: Account) -> None:
        result = account.run("drift", "Dev/Shop/Jobs", "--revert", "--yes")
        assert (result.status, "use --only" in result.err, account.get_timeout()) == (1, True, 90)

    def test_only_needs_no_stack(self, account: Account) -> None:
        only = "Prod/Shop/Data/Jobs:1:VisibilityTimeout"
        result = account.run("drift", "--only", only, "--revert", "--yes", "--json")
        assert (list_stacks(result), account.get_timeout()) == (["custom~Data"], 30)

    @pytest.mark.parametrize("stack", [(), ("custom",), ("Prod/Shop",)])
    def test_explain_accepts_the_printed_path(self, account: Account, stack: tuple[str, ...]) -> None:
        result = account.run("explain", *stack, "Prod/Shop/Data/Jobs:1/Resource")
        assert "Shop/Data/Jobs:1 (AWS::SQS::Queue jobs) in custom~Data" in result.out


def test_request_for_a_construct_names_its_stack_and_no_findings(
    account: Account, run_scanner: Callable[[], list[Any]], monkeypatch: pytest.MonkeyPatch
) -> None:
    account.deploy_queue().template["Resources"]["Jobs"]["Metadata"] = {"aws:cdk:path": "App/Jobs/Resource"}
    account.set_timeout(90)
    account.sqs.tag_queue(QueueUrl=account.url, Tags={"added": "manually"})
    run_scanner()
    client = Mock(clients=Clients(), gate_resources=Mock(reports="reports"))
    client.request.return_value = {"outcome": "alreadyOpen", "planId": "1"}
    monkeypatch.setattr(ApprovalClient, "from_deployment", lambda *_: client)

    account.run("revert", "request", "App/Jobs", "--reason", "undo")
    stack = {
        "account": "123456789012",
        "stack": "Shop",
        "region": Clients().region,
        "source": "cloudformation",
    }
    client.request.assert_called_once_with({**stack, "constructPath": "App/Jobs", "removals": False}, "undo")
    account.run("revert", "request", "123456789012/App/Jobs", "--remove-undeclared", "--reason", "undo")
    assert client.request.call_args.args[0]["removals"]
    assert "no open finding" in account.run("revert", "request", "App/Other", "--reason", "undo").err


def test_revert_request_finds_the_region_of_a_stack(
    account: Account, run_scanner: Callable[[], list[Any]], monkeypatch: pytest.MonkeyPatch
) -> None:
    account.deploy_queue()
    run_scanner()
    clients = Clients()
    client = Mock(clients=clients, gate_resources=Mock(reports="reports"))
    client.request.return_value = {"outcome": "alreadyOpen", "planId": "1"}
    monkeypatch.setattr(ApprovalClient, "from_deployment", lambda *_: client)
    monkeypatch.setattr(
        "driftwarden.cli.invocation.Invocation.get_clients", lambda *_: Mock(region="sa-east-1")
    )

    def request(*arguments: str) -> CliResult:
        return account.run("revert", "request", *arguments, "--reason", "undo")

    request("Shop")
    request("Unscanned")
    assert "copy the complete id" in request("917c6b5d6a1e4d0f8f1d92b7").err
    bucket = ReportBucket(clients, "reports")
    key = next(bucket.list_objects(HISTORIES))["Key"]
    bucket.put(key.replace(clients.region, "eu-west-3"), b"{}")
    assert "Shop --stack-region eu-west-3" in request("Shop").err
    request("Shop", "--stack-region", "eu-west-3")
    regions = [call.args[0]["region"] for call in client.request.call_args_list]
    assert regions == [clients.region, "sa-east-1", "eu-west-3"]


class TestExplainStoredFinding:
    @pytest.fixture
    def finding(self, account: Account, run_scanner: Callable[[], list[Any]]) -> str:
        account.deploy_queue()
        account.set_timeout(90)
        run_scanner()
        return str(json.loads(account.run("drift", "Shop", "--format", "jsonl").out)["id"])

    def test_denied_stack_is_explained_with_a_short_note(
        self, account: Account, finding: str, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        error = StateError("Allow the caller cloudformation:DescribeStacks.")
        error.__cause__ = build_client_error("AccessDenied", "DescribeStacks")
        monkeypatch.setattr("driftwarden.cli.commands.explain.run._scan", Mock(side_effect=error))
        result = account.run("explain", finding, "--reports-bucket", "reports")
        assert result.err.endswith("not live values. Your credentials cannot read the live values.\n")
        assert "VisibilityTimeout: 30 -> 90" in result.out

    def test_other_account_is_explained_from_the_report(
        self, account: Account, finding: str, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setattr(Clients, "account_id", "999999999999")
        result = account.run("explain", finding, "--verbose", "--reports-bucket", "reports")
        assert (result.status, "not live values" in result.err, "--role-arn" in result.err) == (0, True, True)
        for text in (
            "account 123456789012",
            "VisibilityTimeout: 30 -> 90",
            "console: ",
            "[[ignore]]",
            "driftwarden accept",
        ):
            assert text in result.out

    def test_failed_scan_is_explained_by_its_id(
        self, account: Account, finding: str, run_scanner: Callable[[], list[Any]]
    ) -> None:
        account.cfn.errors["GetTemplate"] = "AccessDenied"
        with suppress(Exception):
            run_scanner()
        failure = compute_finding_id(StackId.from_ref(SHOP, "123456789012"), FAILED_SCAN.logical_id, "")
        result = account.run("explain", failure)
        assert (result.status, "Allow the caller cloudformation:GetTemplate" in result.out) == (0, True)
        assert "no difference" not in result.out

    def test_ended_finding_shows_its_history(
        self, account: Account, finding: str, run_scanner: Callable[[], list[Any]]
    ) -> None:
        account.set_timeout(30)
        run_scanner()
        result = account.run("explain", finding)
        assert (result.status, "VisibilityTimeout: resolved since" in result.out) == (0, True)


def test_scanner_without_cdkd_state_names_the_other_source(
    account: Account, run_scanner: Callable[..., list[Any]]
) -> None:
    account.deploy_queue()
    with pytest.raises(DriftwardenError):
        run_scanner(source="cdkd")
    assert 'set `source = "cloudformation"`' in account.run("status").out


def test_plan_does_not_attribute_an_added_variable_to_aws(account: Account) -> None:
    account.deploy_function({"MODE": "a"}, {"MODE": "b", "DB_PASSWORD": "added-by-hand"})
    plan = account.run("drift", "Shop", "--revert", "--dry-run").out
    assert "LEAVES 1 undeclared value untouched: Environment.Variables.DB_PASSWORD" in plan
