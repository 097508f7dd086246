"""Accepting and reverting drift of a stack that cannot be locked."""

from typing import Any

import pytest
from botocore.client import BaseClient

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import StateConflict
from driftwarden.scan.sources import open_source
from tests.support.cloudformation.account import SHOP, Account

REVERT = ("drift", "Shop", "--revert", "--yes")
ACCEPT = ("drift", "Shop", "--accept", "--yes")
DRIFT = ["Jobs:VisibilityTimeout"]


@pytest.fixture
def drifted(account: Account) -> Account:
    account.install_driftwarden()
    account.deploy_queue()
    account.set_timeout(120)
    return account


def test_revert_needs_no_bucket_but_accept_does(account: Account) -> None:
    account.deploy_queue()
    account.set_timeout(120)
    refused = account.run(*ACCEPT)
    assert (refused.status, "--control-bucket" in refused.err) == (1, True)
    reverted = account.run(*REVERT)
    assert (reverted.status, account.get_timeout()) == (0, 30)
    assert "can undo accepted" in reverted.err
    assert all(call.startswith(("Describe", "Get", "List")) for call in account.cfn.calls)


def test_acceptance_ends_when_the_declaration_changes(drifted: Account) -> None:
    assert "CloudFormation does not know" in drifted.run(*ACCEPT).out
    drifted.deploy_queue({"DelaySeconds": 0})
    assert drifted.find_drift() == []
    assert (drifted.run(*REVERT).status, drifted.get_timeout()) == (0, 120)
    drifted.deploy_queue({"VisibilityTimeout": 60})
    assert drifted.find_drift() == DRIFT


def test_new_stack_of_the_same_name_has_no_acceptances(drifted: Account) -> None:
    assert drifted.run(*ACCEPT).status == 0
    del drifted.cfn.stacks["Shop"]
    drifted.deploy_queue()
    assert drifted.find_drift() == DRIFT


def test_acceptances_without_their_stack_arn_are_corrupt(drifted: Account) -> None:
    drifted.run(*ACCEPT)
    s3, key = drifted.client("s3"), "acceptances/123456789012/us-east-1/Shop.json"
    body = s3.get_object(Bucket="control", Key=key)["Body"].read()
    s3.put_object(Bucket="control", Key=key, Body=body.replace(b"stackArn", b"stackAr"))
    assert "is corrupt" in drifted.open_source().load(SHOP).acceptances_error


def test_failed_lookup_does_not_end_an_acceptance(drifted: Account) -> None:
    drifted.cfn.exports["timeout"] = "30"
    drifted.deploy_queue({"VisibilityTimeout": {"Fn::ImportValue": "timeout"}})
    drifted.run(*ACCEPT)
    drifted.cfn.errors["ListExports"] = "Throttling"
    drifted.sqs.tag_queue(QueueUrl=drifted.url, Tags={"added": "manually"})
    drifted.run(*ACCEPT)
    drifted.cfn.errors.clear()
    assert drifted.find_drift() == []


def test_new_value_of_a_stack_tag_ends_its_acceptance(drifted: Account) -> None:
    drifted.deploy_queue(tags={"team": "one"})
    drifted.sqs.tag_queue(QueueUrl=drifted.url, Tags={"team": "edited"})
    drifted.run(*ACCEPT)
    assert drifted.find_drift() == []
    drifted.deploy_queue(tags={"team": "two"})
    drifted.sqs.tag_queue(QueueUrl=drifted.url, Tags={"team": "two"})
    assert drifted.find_drift() == []


def test_ignore_rules_come_from_the_control_bucket(drifted: Account) -> None:
    rule = '[[ignore]]\nlogical_id = "Jobs"\npath = "VisibilityTimeout"\nreason = "tuned"\n'
    drifted.client("s3").put_object(Bucket="control", Key="ignore.toml", Body=rule)
    assert drifted.run("drift", "Shop").status == 0


def test_revert_stops_if_the_named_deployment_is_missing(drifted: Account) -> None:
    assert (drifted.run(*REVERT, "--deployment", "Typo").status, drifted.get_timeout()) == (1, 120)


@pytest.mark.parametrize("status", ["UPDATE_IN_PROGRESS", "UPDATE_ROLLBACK_FAILED"])
@pytest.mark.parametrize("command", [ACCEPT, REVERT])
def test_unsettled_stack_is_not_written(drifted: Account, status: str, command: tuple[str, ...]) -> None:
    drifted.cfn.stacks["Shop"].set_status(status)
    result = drifted.run(*command)
    assert (result.status, status in result.err) == (1, True)
    assert (drifted.get_timeout(), drifted.read_bucket("control")) == (120, "")


@pytest.mark.parametrize("tag", ["edited", "declared"], ids=["between writes", "after the last write"])
def test_overlapping_deploy_stops_the_revert_and_is_reported(
    drifted: Account, monkeypatch: pytest.MonkeyPatch, tag: str
) -> None:
    properties = {"Tags": [{"Key": "team", "Value": "declared"}]}
    drifted.deploy_queue(properties)
    drifted.sqs.tag_queue(QueueUrl=drifted.url, Tags={"team": tag})
    original, writes = BaseClient._make_api_call, []

    def deploy_on_write(client: Any, operation: str, params: Any) -> Any:
        if operation in ("SetQueueAttributes", "TagQueue"):
            writes.append(operation)
            drifted.deploy_queue(properties)
        return original(client, operation, params)

    monkeypatch.setattr(BaseClient, "_make_api_call", deploy_on_write)
    result = drifted.run(*REVERT)
    assert (result.status, len(writes)) == (2, 1)
    assert "may have overlapped" in result.out


@pytest.mark.parametrize("guard", ["is_stale", "get_lock_status", "check_writable"])
def test_pinned_descriptions_hide_no_deploy_from_a_guard(drifted: Account, guard: str) -> None:
    source = open_source(SHOP.source, Clients(region=SHOP.region))
    source.pin_stacks([SHOP.region])
    state = source.load(SHOP)
    drifted.deploy_queue({"DelaySeconds": 0})
    assert source.load(SHOP).origin.etag == state.origin.etag

    if guard == "is_stale":
        assert source.is_stale(state)
    elif guard == "get_lock_status":
        assert source.get_lock_status(SHOP).revision != state.origin.etag
    else:
        with pytest.raises(StateConflict):
            source.check_writable(SHOP, state.origin.etag)
    assert source.load(SHOP).origin.etag != state.origin.etag


def test_denied_revert_names_the_access_that_it_needs(drifted: Account) -> None:
    drifted.cfn.errors["DescribeStacks"] = "AccessDenied"
    result = drifted.run(*REVERT, "--source", "cloudformation")
    assert (result.status, "read and write access to the stack's resources" in result.err) == (1, True)
    assert "write access" not in drifted.run("drift", "Shop", "--source", "cloudformation").err


def test_own_stack_is_scanned_but_never_reverted(drifted: Account) -> None:
    drifted.deploy_queue(outputs={"DriftwardenDeployment": "Driftwarden"})
    assert drifted.find_drift() == DRIFT
    result = drifted.run(*REVERT)
    assert (result.status, drifted.get_timeout(), "never reverts its own" in result.err) == (1, 120, True)


@pytest.mark.parametrize("name", ["CDKToolkit", "StackSet-baseline-1", "eksctl-shop-cluster"])
def test_managed_stack_is_reverted_only_by_name(account: Account, name: str) -> None:
    account.deploy_queue(name=name)
    account.set_timeout(120)
    for selection in ("--all", "*"):
        assert "only if you name it" in account.run("drift", selection, "--revert", "--yes").err
    assert account.get_timeout() == 120
    named = account.run("drift", name, "--revert", "--yes")
    assert (named.status, account.get_timeout(), "is managed by" in named.err) == (0, 30, True)


@pytest.mark.parametrize("scans", ["", "before", "before between"])
def test_rollback_does_not_revive_an_acceptance(drifted: Account, scans: str) -> None:
    accepted = drifted.get_timeout()
    assert drifted.run(*ACCEPT).status == 0
    for moment, seconds in (("before", 60), ("between", 30)):
        if moment in scans:
            assert drifted.find_drift() == []
        drifted.deploy_queue({"VisibilityTimeout": seconds})
        drifted.set_timeout(seconds)
    assert (drifted.run(*REVERT).status, drifted.get_timeout(), drifted.find_drift()) == (0, 30, [])
    for seconds in (accepted, 7):
        drifted.set_timeout(seconds)
        assert drifted.find_drift() == ["Jobs:VisibilityTimeout"]
        assert (drifted.run(*REVERT, "--only", *DRIFT).status, drifted.get_timeout()) == (0, 30)


def test_later_edit_of_an_accepted_value_is_reverted_only_if_selected(drifted: Account) -> None:
    assert drifted.run(*ACCEPT).status == 0
    drifted.deploy_queue({"DelaySeconds": 0})
    assert drifted.find_drift() == []
    drifted.set_timeout(7)
    assert (drifted.run(*REVERT).status, drifted.get_timeout()) == (2, 7)
    selected = drifted.run(*REVERT, "--only", *DRIFT)
    assert (selected.status, drifted.get_timeout()) == (0, 30)
    assert "the change that was accepted earlier is undone too" in selected.out


def test_capture_of_a_failed_stack_lasts_only_until_its_next_deploy(account: Account) -> None:
    account.install_driftwarden()
    account.deploy_queue().set_status("UPDATE_ROLLBACK_FAILED")
    account.scan()
    assert '"lastDeployed":{' in account.read_bucket("reports")
    account.deploy_queue()
    account.scan()
    stored = account.read_bucket("reports")
    assert ('"lastDeployed":{' in stored, '"undeclaredValues"' in stored) == (False, True)
