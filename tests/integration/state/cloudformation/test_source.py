"""Selecting, listing and loading CloudFormation stacks."""

from collections import Counter
from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest

from driftwarden.core.errors import StateConflict, StateError, StateNotFound
from driftwarden.core.stacks import SourceKind, StackId, StackRef
from driftwarden.read.quotas import RateLimiter
from driftwarden.scan.deploy_check import DeployCheck, check_for_deploy
from driftwarden.state.cloudformation.api import StackApi
from driftwarden.storage.keys import LATEST, build_latest_key, parse_stack_key
from driftwarden.wording.next_steps import format_deletion_advice
from tests.support import clock
from tests.support.cloudformation.account import CUSTOM, QUEUE, REGION, SHOP, UNKNOWN_VALUE, Account
from tests.support.cloudformation.fake import NESTED, FakeStack

CHILD = replace(SHOP, name="Shop~Child")


def deploy_nested(account: Account) -> tuple[FakeStack, FakeStack]:
    child = account.deploy_queue(name="Shop-Child-1AB")
    return account.cfn.deploy("Shop", {"Child": (NESTED, child.arn, {})}), child


def load_queue(account: Account, ref: StackRef = SHOP) -> Any:
    return account.open_source().load(ref).records["Jobs"].properties


def test_account_without_cdkd_is_scanned_strictly_without_setup(account: Account) -> None:
    stack = account.deploy_queue()
    stack.template["Resources"]["Jobs"]["Metadata"] = {"aws:cdk:path": "Shop/Jobs/Resource"}
    clean = account.run("drift", "--all")
    assert (clean.status, clean.err.splitlines()[0]) == (
        0,
        "Searched CloudFormation: 1 stack (us-east-1)",
    )
    account.sqs.tag_queue(QueueUrl=account.url, Tags={"added": "manually"})
    result = account.run("drift", "Shop")
    assert result.status == 1
    assert "Tags.added" in result.out
    assert "Shop/Jobs/Resource" in result.out


def test_sources_have_separate_storage_keys() -> None:
    stacks = [StackId.from_ref(ref, "1") for ref in (StackRef("Shop", REGION, SourceKind.CDKD), SHOP)]
    keys = list(map(build_latest_key, stacks))
    assert keys == ["latest/1/us-east-1/Shop.json", "latest/1/us-east-1/cfn.Shop.json"]
    assert [parse_stack_key(key, LATEST) for key in keys] == stacks


@pytest.mark.parametrize(
    ("status", "exit_status", "text"),
    [
        ("UPDATE_ROLLBACK_COMPLETE", 1, "VisibilityTimeout"),
        ("IMPORT_ROLLBACK_COMPLETE", 1, "VisibilityTimeout"),
        ("REVIEW_IN_PROGRESS", 2, "nothing is deployed"),
        ("ROLLBACK_COMPLETE", 2, "nothing is deployed"),
        ("UPDATE_COMPLETE_CLEANUP_IN_PROGRESS", 1, "may be caused by a stack update"),
        ("UPDATE_ROLLBACK_FAILED", 1, "may not match its template"),
        ("DELETE_COMPLETE", 1, "No stack matches Shop"),
    ],
)
def test_status_is_explained(account: Account, status: str, exit_status: int, text: str) -> None:
    account.deploy_queue({"VisibilityTimeout": 5}).set_status(status)
    result = account.run("drift", "Shop")
    assert (result.status, text in result.output) == (exit_status, True), result.output


@pytest.mark.parametrize("status", ["CREATE_FAILED", "DELETE_COMPLETE", "CREATE_IN_PROGRESS"])
def test_resource_that_is_not_deployed_is_not_reported_as_deleted(account: Account, status: str) -> None:
    account.deploy_queue().rows["Jobs"]["ResourceStatus"] = status
    account.sqs.delete_queue(QueueUrl=account.url)
    report = account.scan()
    assert not report.findings
    assert status in report.resources[0].reason


def test_denied_stack_is_not_destroyed(account: Account) -> None:
    account.cfn.errors["DescribeStacks"] = "AccessDenied"
    with pytest.raises(StateError, match="Allow the caller cloudformation:DescribeStacks") as raised:
        account.open_source().load(SHOP)
    assert not isinstance(raised.value, StateNotFound)


def test_cdk_path_is_not_found_and_suggests_the_stack_name(account: Account) -> None:
    account.deploy_queue(name="Prod-Shop")
    assert "Did you mean: Prod-Shop?" in account.run("drift", "Prod/Shop").err


def test_resource_in_progress_is_not_compared_at_all(account: Account) -> None:
    parent, child = deploy_nested(account)
    for stack, logical_id in ((parent, "Child"), (child, "Jobs")):
        stack.set_status("UPDATE_IN_PROGRESS")
        stack.rows[logical_id]["ResourceStatus"] = "UPDATE_IN_PROGRESS"
    text = account.run("drift", "Shop").out
    assert (text.count("scan again after the stack update"), "PARTIALLY" in text) == (1, False)


def test_malformed_template_fails_only_its_stack(account: Account) -> None:
    account.deploy_queue(name="Broken").template = "Resources: [unclosed"
    account.deploy_queue()
    result = account.run("drift", "--all", "--json")
    broken, shop = result.reports
    assert (result.status, len(broken["notCompared"]), len(shop["clean"])) == (1, 1, 1)


def test_deploy_during_a_load_loads_again(account: Account, monkeypatch: pytest.MonkeyPatch) -> None:
    account.deploy_queue()
    original = StackApi.get_template

    def get_then_deploy(api: StackApi, stack: str) -> Any:
        template = original(api, stack)
        if account.cfn.calls.count("GetTemplate") == 1:
            account.deploy_queue({"VisibilityTimeout": 60})
        return template

    monkeypatch.setattr(StackApi, "get_template", get_then_deploy)
    assert load_queue(account)["VisibilityTimeout"] == 60


def test_unchanged_stack_is_described_once_after_its_reads(account: Account) -> None:
    account.deploy_queue()
    source = account.open_source()
    state = source.load(SHOP)
    account.cfn.calls.clear()
    assert check_for_deploy(source, state, can_rescan=True) == DeployCheck()
    assert account.cfn.calls == ["DescribeStacks"]


@pytest.mark.parametrize("ref", [SHOP, CHILD])
def test_stack_update_during_the_reads_is_noticed(account: Account, ref: StackRef) -> None:
    stacks = dict(zip((SHOP, CHILD), deploy_nested(account), strict=True))
    source = account.open_source()
    state = source.load(ref)
    stacks[ref].set_status("UPDATE_IN_PROGRESS")
    check = check_for_deploy(source, state, can_rescan=True)
    assert check.lock.is_deploy
    assert check.new_state is not None
    assert check.new_state.origin.etag != state.origin.etag


def test_deletion_during_the_reads_is_noticed(account: Account) -> None:
    stack = account.deploy_queue()
    source = account.open_source()
    state = source.load(SHOP)
    stack.set_status("DELETE_COMPLETE")
    assert isinstance(check_for_deploy(source, state, can_rescan=True).error, StateNotFound)


def test_large_stack_lists_its_resources_and_the_exports_once(account: Account) -> None:
    account.cfn.exports["delay"] = "7"
    properties = {"DelaySeconds": {"Fn::ImportValue": "delay"}}
    account.cfn.deploy("Shop", {f"Q{n}": (QUEUE, f"{account.url}{n}", properties) for n in range(300)})
    source = account.open_source()
    (ref,) = source.select("Shop", nested=True)
    assert source.load(ref).records["Q299"].properties == {"DelaySeconds": "7"}
    assert Counter(account.cfn.calls) == {
        "DescribeStacks": 3,
        "ListStackResources": 3,
        "GetTemplate": 1,
        "ListExports": 1,
    }


def test_denied_export_leaves_the_rest_compared(account: Account) -> None:
    account.cfn.errors["ListExports"] = "AccessDenied"
    account.deploy_queue({"DelaySeconds": {"Fn::ImportValue": "delay"}})
    result = account.run("drift", "Shop")
    assert (result.status, "cloudformation:ListExports" in result.out) == (2, True)
    account.set_timeout(5)
    assert account.find_drift() == ["Jobs:VisibilityTimeout"]


def test_gap_is_filled_from_the_last_completed_event_of_the_current_resource(account: Account) -> None:
    stack = account.deploy_queue({"DelaySeconds": UNKNOWN_VALUE})
    stack.add_event("Jobs", {"DelaySeconds": "1"})
    stack.add_event("Jobs", {"DelaySeconds": "2", "VisibilityTimeout": "99"})
    stack.add_event("Jobs", {"DelaySeconds": "3"}, PhysicalResourceId="rolled-back-replacement")
    stack.add_event("Jobs", {"DelaySeconds": "4"}, ResourceStatus="UPDATE_FAILED")
    assert load_queue(account) == {"DelaySeconds": "2", "VisibilityTimeout": 30}
    stack.add_event("Jobs", {}, ResourceProperties='{"DelaySeconds": "5", "trunc')
    assert "unknown" in load_queue(account)["DelaySeconds"]


def test_denied_events_make_the_scan_incomplete_and_keep_acceptances(account: Account) -> None:
    account.install_driftwarden()
    account.deploy_queue({"DelaySeconds": UNKNOWN_VALUE}).add_event("Jobs", {"DelaySeconds": "5"})
    account.run("drift", "Shop", "--accept", "--yes")
    account.cfn.errors["DescribeStackEvents"] = "AccessDenied"
    result = account.run("drift", "Shop")
    assert (result.status, "cloudformation:DescribeStackEvents" in result.out) == (2, True)
    assert account.open_source().load(SHOP).acceptances["Jobs"]


def test_search_for_an_event_is_bounded(account: Account) -> None:
    stack = account.deploy_queue({"DelaySeconds": UNKNOWN_VALUE})
    stack.events = [stack.rows["Lookup"]] * 5_000
    assert "unknown" in load_queue(account)["DelaySeconds"]
    assert account.cfn.calls.count("DescribeStackEvents") == 20


def test_nested_stack_has_one_name(account: Account) -> None:
    _, child = deploy_nested(account)
    source = account.open_source()
    assert source.list_stacks() == source.select("Shop", nested=True) == (SHOP, CHILD)
    assert source.select("Shop-Child-1AB") == source.select(child.arn) == source.list_nested(SHOP) == (CHILD,)
    account.set_timeout(5)
    assert [len(report["drifted"]) for report in account.run("drift", "--json").reports] == [0, 1]


def test_nested_stack_is_no_gap_for_a_revert_that_compares_it(account: Account) -> None:
    deploy_nested(account)
    result = account.run("drift", "Shop", "--revert", "--yes")
    assert "Shop (us-east-1): No drift detected" in result.out
    assert "Shop~Child (us-east-1): Comparison INCOMPLETE" in result.out, "it has a custom resource"


def test_retained_nested_stack_becomes_a_root(account: Account) -> None:
    deploy_nested(account)
    account.cfn.deploy("Shop", {"Lookup": CUSTOM})
    _, retained = account.open_source().list_stacks()
    assert (retained.name, load_queue(account, retained)) == ("Shop-Child-1AB", {"VisibilityTimeout": 30})
    with pytest.raises(StateNotFound):
        load_queue(account, CHILD)


def test_nested_stack_that_was_deleted_by_hand_is_explained(account: Account) -> None:
    deploy_nested(account)[1].set_status("DELETE_COMPLETE")
    result = account.run("drift", "Shop")
    assert (result.status, "nested stack Child of Shop was deleted" in result.out) == (1, True)


def test_deleted_nested_stack_makes_a_scan_of_all_stacks_incomplete(account: Account) -> None:
    deploy_nested(account)[1].set_status("DELETE_COMPLETE")
    result = account.run("drift", "--all")
    assert (result.status, "the nested stack was deleted" in result.out) == (2, True)


def test_nested_stack_is_deploying_while_its_root_is(account: Account) -> None:
    deploy_nested(account)[0].set_status("UPDATE_IN_PROGRESS")
    assert account.open_source().get_lock_status(CHILD).activity == "Shop is UPDATE_IN_PROGRESS"


def test_no_echo_follows_parameters_and_outputs_of_nested_stacks(account: Account) -> None:
    child = account.deploy_queue(
        {"KmsMasterKeyId": {"Ref": "Plain"}},
        name="Shop-Child-1AB",
        parameters={"Plain": "plumtree7harbour"},
        outputs={"Copy": "plumtree7harbour", "Delay": "7"},
        Outputs={"Copy": {"Value": {"Ref": "Plain"}}, "Delay": {"Value": "7"}},
    )
    queue = {
        "KmsMasterKeyId": {"Fn::GetAtt": "Child.Outputs.Copy"},
        "DelaySeconds": {"Fn::GetAtt": "Child.Outputs.Delay"},
    }
    nested = (NESTED, child.arn, {"Parameters": {"Plain": {"Ref": "Masked"}}})
    account.cfn.deploy(
        "Shop", {"Child": nested, "Jobs": (QUEUE, account.url, queue)}, parameters={"Masked": "****"}
    )
    assert load_queue(account) == {"KmsMasterKeyId": "***", "DelaySeconds": "7"}
    assert load_queue(account, CHILD)["KmsMasterKeyId"] == "***"


def test_advice_fits_the_source(account: Account) -> None:
    account.deploy_queue({"VisibilityTimeout": 5})
    drifted = account.run("explain", "Shop", "Jobs").out
    assert "--source cloudformation" in drifted
    account.sqs.delete_queue(QueueUrl=account.url)
    deleted = account.run("explain", "Shop", "Jobs").out + account.run("drift", "--revert", "--dry-run").out
    assert "REVERT_DRIFT" in deleted
    assert "whole stack" in deleted
    assert not [word for word in ("cdkd", "state") if word in drifted + deleted]


@pytest.mark.parametrize("kind", ["IAM::Policy", "SNS::TopicPolicy", "SQS::QueuePolicy"])
def test_drift_aware_change_set_is_not_advised_without_a_read_handler(kind: str) -> None:
    stack = StackRef("Shop", "us-east-1", SourceKind.CLOUDFORMATION)
    assert "REVERT_DRIFT" not in format_deletion_advice(stack, f"AWS::{kind}")


def test_status_does_not_need_the_template(account: Account) -> None:
    account.install_driftwarden()
    account.deploy_queue().template = "Resources: [unclosed"
    assert account.run("status", "Shop", "--json").reports["unwatched"][0]["source"] == "cloudformation"


def test_each_request_to_cloudformation_waits_for_its_quota(
    account: Account, monkeypatch: pytest.MonkeyPatch
) -> None:
    waited: list[tuple[str, str]] = []
    monkeypatch.setattr(
        RateLimiter, "wait", lambda _, service, name, *__, **___: waited.append((service, name))
    )
    account.cfn.deploy("Shop", {f"Queue{n}": (QUEUE, account.url, {}) for n in range(101)})
    account.open_source().load(SHOP)
    assert waited.count(("cloudformation", "ListStackResources")) > 1
    assert sorted(waited) == sorted(("cloudformation", name) for name in account.cfn.calls)


@pytest.mark.parametrize("failed", [0, 1], ids=["parent", "nested stack"])
def test_nested_stack_is_not_writable_if_it_or_its_parent_failed(account: Account, failed: int) -> None:
    stack = deploy_nested(account)[failed]
    account.open_source().check_writable(CHILD)
    stack.set_status("UPDATE_ROLLBACK_FAILED")
    with pytest.raises(
        StateConflict, match=f"while {stack.description['StackName']} is UPDATE_ROLLBACK_FAILED"
    ):
        account.open_source().check_writable(CHILD)


@pytest.mark.parametrize(
    ("mode", "minutes", "is_stabilizing"),
    [("EXPRESS", 59, True), ("EXPRESS", 61, False), ("STANDARD", 1, False)],
)
def test_express_deploy_may_still_be_applied_for_an_hour(
    account: Account, mode: str, minutes: int, is_stabilizing: bool
) -> None:
    clock.freeze(clock.START)
    parent, _ = deploy_nested(account)
    parent.description["DeploymentConfig"] = {"Mode": mode}
    clock.advance(timedelta(minutes=minutes), tick=False)
    source = account.open_source()
    assert [source.load(ref).is_stabilizing for ref in (SHOP, CHILD)] == [is_stabilizing] * 2


@pytest.mark.parametrize(("status", "is_first"), [("CREATE_COMPLETE", True), ("UPDATE_COMPLETE", False)])
def test_stack_from_a_change_set_is_a_first_deployment(
    account: Account, status: str, *, is_first: bool
) -> None:
    description = account.deploy_queue().description
    executed_at = description["CreationTime"] + timedelta(seconds=12)
    description |= {"StackStatus": status, "LastUpdatedTime": executed_at}
    assert account.open_source().load(SHOP).origin.is_first_deployment is is_first
