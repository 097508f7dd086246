"""Every command resolves the name of a stack, and the id of a finding, in the same way."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.core.finding_ids import compute_finding_id
from driftwarden.core.stacks import StackId
from driftwarden.deployment.lookup import FleetScanTarget, StackScanTarget
from driftwarden.gate.client import ApprovalClient
from tests.support.cli.runner import CliResult, invoke_cli_without_capsys
from tests.support.cloudformation.account import CUSTOM, REGION, SHOP, Account

STACK = StackId.from_ref(SHOP, "123456789012")
ID = compute_finding_id(STACK, "Jobs", "VisibilityTimeout")
OTHER_ID = compute_finding_id(STACK, "Jobs", "Tags.added")
READING = ("explain {}", "status {}", "history {}", "scan {}")
"""The commands that take a stack or the start of an id."""
CHANGING = ("drift {}", "drift {} --revert --yes", "drift {} --accept --yes", "keep {} --template shop.json")
"""The commands that take a stack or a complete id."""
ID_ONLY = ("accept {} --reason fix --yes", "ignore {} --reason fix --yes", "drift --only {} --revert --yes")
EXISTING_ONLY = ("explain {} Jobs", "permissions {}")
STACK_ONLY = (*EXISTING_ONLY, "init {}")
REQUEST = "revert request {} --reason undo"
"""The gate looks up its names and complete ids. See tests/integration/gate/."""

Run = Callable[[str, str], CliResult]


@pytest.fixture
def run(
    account: Account, run_scanner: Callable[[], list[Any]], monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> Run:
    """Watch the stack Shop, which has two findings. The function runs a command with one argument."""
    monkeypatch.chdir(tmp_path)
    Path("shop.json").write_text(json.dumps(account.deploy_queue().template, indent=2))
    target = StackScanTarget(
        name="Shop",
        arn="scanner",
        manual_arn="scanner",
        interval_minutes=60,
        account=STACK.account,
        region=REGION,
        source=STACK.source,
        state_bucket="",
        state_prefix="",
    )
    outputs = {
        "DriftwardenDeployment": "Driftwarden",
        "ControlBucket": "control",
        "ReportsBucket": "reports",
        "StackScanTarget": target.model_dump_json(),
    }
    account.cfn.deploy("Driftwarden", {"Lookup": CUSTOM}, outputs=outputs)
    account.set_timeout(90)
    account.sqs.tag_queue(QueueUrl=account.url, Tags={"added": "manually"})
    run_scanner()
    monkeypatch.setattr(ApprovalClient, "from_deployment", Mock())
    monkeypatch.setattr(
        "driftwarden.cli.commands.scan.run.invoke_scanner", lambda _, s: s.event | {"skipped": "busy"}
    )
    return lambda command, argument: account.run(*command.format(argument).split())


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("commands", "argument", "messages"),
    [
        (READING + CHANGING + STACK_ONLY, "Shpo", ("No stack matches Shpo.", "Did you mean: Shop?")),
        (READING + CHANGING + EXISTING_ONLY, "shop*", ("No stack matches shop*.", "Did you mean: Shop?")),
        (READING + CHANGING + STACK_ONLY, "123456789012/Shpo", ("No stack matches", "Did you mean: Shop?")),
        (READING + CHANGING + STACK_ONLY, "Prod/Cart", ("No stack", "Prod/Cart")),
        (READING + CHANGING + STACK_ONLY, ID[:12], ("No stack matches", "copy the complete id")),
        (READING + CHANGING + ID_ONLY, f"{ID[:-1]}{'01'[ID[-1] == '0']}", ("No finding has", f"mean: {ID}?")),
        (READING + CHANGING + ID_ONLY, f"{'a' * 12}{ID[12:]}", ("No finding has the id",)),
        (READING, ID[:13], ("is cut off", ID, OTHER_ID)),
        ((*CHANGING, *ID_ONLY, REQUEST), ID[:17], ("is cut off", "Copy the complete id")),
    ],
    ids=["name", "pattern", "account", "path", "half an id", "id", "id of no stack", "ambiguous", "cut off"],
)
def test_every_command_fails_for_an_unknown_argument(
    run: Run, account: Account, commands: tuple[str, ...], argument: str, messages: tuple[str, ...]
) -> None:
    for command in commands:
        result = run(command, argument)
        assert (result.status, result.out) == (1, ""), command
        assert all(message in result.err for message in messages), (command, result.err)
    assert (account.get_timeout(), account.read_bucket("control")) == (90, "")


def test_init_warns_of_a_mistyped_pattern(run: Run) -> None:
    result = run("init {}", "shop*")
    assert (result.status, "Did you mean: Shop?" in result.err) == (0, True)


def test_start_of_an_id_selects_its_finding(run: Run) -> None:
    for command in ("status {}", "history {}"):
        text = run(command, ID[:17]).out
        assert (ID in text, OTHER_ID in text) == (True, False), command
    assert run("explain {}", ID[:17]).out == run("explain {}", ID).out != ""
    assert run("scan {}", ID[:17]).out == "Shop: Skipped: busy.\n"


def test_account_can_precede_a_name(run: Run) -> None:
    for command in (*READING, "drift {}", "explain {} Jobs"):
        assert "Shop" in run(command, "123456789012/Shop").out, command
        assert run(command, "999999999999/Shop").status == 1, command


def test_id_in_place_of_a_stack_selects_only_its_finding(run: Run, account: Account) -> None:
    kept = run("keep {} --template shop.json --json", ID).reports["findings"]
    assert [finding["id"] for finding in kept] == [ID]
    assert run("drift {} --accept --yes", ID).status == 0
    assert account.find_drift() == ["Jobs:Tags.added"]


def test_stack_that_is_not_watched_is_not_taken_for_a_typo(
    run: Run, account: Account, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("REPORTS_BUCKET")
    account.cfn.deploy("Webshop", {"Lookup": CUSTOM})
    for command in ("scan", "explain"):
        result = invoke_cli_without_capsys(command, "Webshop")
        assert (result.status, "Did you mean" in result.err) == (1, False), result.err
        assert "exists, but is not watched" in result.err
        assert "driftwarden init Webshop" in result.err


def test_new_file_is_not_offered_for_a_deploy_that_deletes_scanners(run: Run, account: Account) -> None:
    account.cfn.deploy("Webshop", {"Lookup": CUSTOM})
    text = run("init {}", "Webshop").out
    assert ("would stop the scans of Shop." in text, "driftwarden deploy" in text) == (True, False)
    assert "driftwarden deploy" in run("init Shop {} -o both.toml", "Webshop").out


def test_new_file_warns_of_a_deployed_fleet_with_its_name(run: Run, account: Account) -> None:
    fleet = FleetScanTarget(name="shop", arn="a", manual_arn="a", scanner_arn="a", interval_minutes=60)
    outputs = account.cfn.stacks["Driftwarden"].description["Outputs"]
    outputs[-1] = {"OutputKey": "FleetScanTarget", "OutputValue": fleet.model_dump_json()}
    assert "replaces the settings of the deployed fleet shop" in run("init {}", "Shop*").err


def test_new_file_does_not_cover_a_stack_of_its_name_in_another_account(run: Run, account: Account) -> None:
    output = account.cfn.stacks["Driftwarden"].description["Outputs"][-1]
    output["OutputValue"] = output["OutputValue"].replace(STACK.account, "999999999999")
    assert "would stop the scans of Shop." in run("init {}", "Shop").out


@pytest.mark.release
def test_resource_is_found_by_its_physical_name_or_arn(run: Run, account: Account) -> None:
    name = account.url.rpartition("/")[2]
    expected = run("explain {} Jobs", "Shop").out
    assert "VisibilityTimeout" in expected
    for argument in (name, account.url, f"arn:aws:sqs:{REGION}:123456789012:{name}", f"Shop {name}"):
        assert run("explain {}", argument).out == expected, argument
    assert run("explain {} --json", name).reports["VisibilityTimeout"] == 90
    for argument in (
        f"sns:{REGION}:123456789012",
        "sqs:eu-west-1:123456789012",
        f"sqs:{REGION}:999999999999",
    ):
        result = run("explain {}", f"arn:aws:{argument}:{name}")
        assert (result.status, result.out, "was not found" in result.err) == (1, "", True), argument


def test_physical_name_needs_no_access_to_the_stack(run: Run, account: Account) -> None:
    account.cfn.errors |= dict.fromkeys(("ListStackResources", "GetTemplate"), "AccessDenied")
    result = run("explain {}", account.url.rpartition("/")[2])
    assert ("VisibilityTimeout" in result.out, "not live values" in result.err) == (True, True)


def test_arn_of_a_stack_means_the_stack(run: Run) -> None:
    arn = f"arn:aws:cloudformation:{REGION}:123456789012:stack/Shop/1"
    assert run("explain {}", arn).out.startswith("Shop in us-east-1 of account")


def test_physical_name_needs_no_deployment(account: Account) -> None:
    account.deploy_queue()
    account.set_timeout(90)
    assert "VisibilityTimeout" in account.run("explain", account.url.rpartition("/")[2]).out
    assert "No scheduled scan of Shop" in account.run("explain", "Shop").err


def test_resources_that_share_a_name_are_all_explained(account: Account) -> None:
    properties: dict[str, Any] = {}
    role = ("AWS::IAM::Role", "worker", properties)
    profile = ("AWS::IAM::InstanceProfile", "worker", properties)
    group = ("AWS::Logs::LogGroup", "/aws/lambda/worker", properties)
    account.cfn.deploy("Shop", {"Role": role, "Profile": profile, "Logs": group})

    def list_types(name: str) -> list[str]:
        text = account.run("explain", name).out
        return [kind for kind, _, _ in (role, profile, group) if kind in text]

    assert list_types("worker") == [role[0], profile[0]]
    assert list_types("arn:aws:iam::123456789012:role/team/worker") == [role[0]]
    assert list_types("/aws/lambda/worker") == [group[0]]
    assert "Use one of: Shop Profile" in account.run("explain", "worker", "--json").err
