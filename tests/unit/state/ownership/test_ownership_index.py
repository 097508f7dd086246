"""Ownership across both sources, and the index that scanners share."""

import json
import time
from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Any

import pytest
from botocore.client import BaseClient
from moto import mock_aws

from driftwarden.aws.clients import Clients
from driftwarden.core.model import OtherStacks
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.scan.sources import open_source
from driftwarden.state.ownership import cloudformation, summaries
from driftwarden.state.ownership.lookup import OwnershipOptions
from driftwarden.state.ownership.storage import IndexStorage
from tests.support.cloudformation.fake import NESTED, FakeCloudFormation

pytestmark = pytest.mark.slow

ACCOUNT, REGION = "123456789012", "us-east-1"
STATE_BUCKET = f"cdkd-state-{ACCOUNT}"
SUBSCRIPTION, QUEUE = "AWS::SNS::Subscription", "AWS::SQS::Queue"
FEED = {"Feed": (SUBSCRIPTION, "feed", {"TopicArn": "topic"})}
SECRET = "plain words 4711"


class Account:
    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.clients = Clients(region=REGION)
        self.s3 = self.clients.retrying_client("s3")
        self.s3.create_bucket(Bucket="reports")
        self.cloudformation = FakeCloudFormation(monkeypatch)
        self.calls: list[str] = []
        original = BaseClient._make_api_call

        def record(client: Any, operation: str, params: Any) -> Any:
            self.calls.append(operation)
            return original(client, operation, params)

        monkeypatch.setattr(BaseClient, "_make_api_call", record)

    def put(self, name: str, file: str, document: Any) -> None:
        self.s3.create_bucket(Bucket=STATE_BUCKET)
        self.s3.put_object(Bucket=STATE_BUCKET, Key=f"cdkd/{name}/{REGION}/{file}", Body=json.dumps(document))

    def deploy_both(self, name: str, resources: dict[str, Any]) -> None:
        fields = ("resourceType", "physicalId", "properties")
        rows = {key: dict(zip(fields, row, strict=True)) for key, row in resources.items()}
        self.put(name, "state.json", {"resources": rows})
        self.cloudformation.deploy(name, resources)

    def check(
        self, kind: SourceKind = SourceKind.CLOUDFORMATION, *, warm: bool = False, **options: Any
    ) -> OtherStacks:
        if not warm:
            summaries._cache.clear()
        self.calls.clear()
        defaults = OwnershipOptions(storage=IndexStorage(self.clients, "reports", ACCOUNT))
        source = open_source(kind, self.clients, ownership=replace(defaults, **options))
        return source.get_other_stacks(StackRef("Shop", REGION, kind))

    def read_indexes(self) -> dict[str, str]:
        keys = [item["Key"] for item in self.s3.list_objects_v2(Bucket="reports")["Contents"]]
        return {key: self.s3.get_object(Bucket="reports", Key=key)["Body"].read().decode() for key in keys}

    def edit_indexes(self, old: str, new: str) -> None:
        for key, text in self.read_indexes().items():
            assert old in text
            self.s3.put_object(Bucket="reports", Key=key, Body=text.replace(old, new))


@pytest.fixture
def account(monkeypatch: pytest.MonkeyPatch) -> Iterator[Account]:
    with mock_aws():
        yield Account(monkeypatch)


def list_owners(stacks: OtherStacks, type_name: str = SUBSCRIPTION) -> list[str]:
    return sorted(resource.stack.qualified_name for resource in stacks.find_by_type(type_name))


def test_stack_of_the_same_name_in_the_other_source_is_an_owner(account: Account) -> None:
    account.deploy_both("Shop", FEED)
    assert list_owners(account.check(SourceKind.CDKD)) == ["cfn.Shop"]
    assert list_owners(account.check(SourceKind.CLOUDFORMATION)) == ["Shop"]


@pytest.mark.release
def test_cold_check_of_a_thousand_unchanged_stacks_loads_none(account: Account) -> None:
    for number in range(470):
        child = account.cloudformation.deploy(f"Child{number}", FEED if number < 60 else {})
        account.cloudformation.deploy(f"Parent{number}", {"Inner": (NESTED, child.arn, {})})
    for number in range(60):
        account.deploy_both(f"Team{number}", FEED)
    owners = list_owners(account.check())
    assert len(owners) == 180 and "cfn.Parent0~Inner" in owners

    cold = account.check()
    assert (list_owners(cold), cold.check_unread().reason) == (owners, "")
    assert len(account.calls) <= 15

    account.deploy_both("Team0", {})
    assert set(owners) - set(list_owners(account.check())) == {"Team0", "cfn.Team0"}
    assert len(account.calls) <= 21


def test_templates_are_fetched_only_for_requested_types(account: Account) -> None:
    account.deploy_both("Jobs", {"Queue": (QUEUE, "url", {})})
    assert list_owners(account.check()) == []
    assert "GetTemplate" not in account.calls
    for fetched in (1, 0):
        assert list_owners(account.check(), QUEUE) == ["Jobs", "cfn.Jobs"]
        assert account.calls.count("GetTemplate") == fetched


def test_forged_index_does_not_reach_a_check_without_storage(account: Account) -> None:
    account.deploy_both("Team", FEED)
    list_owners(account.check())
    account.edit_indexes(SUBSCRIPTION, QUEUE)
    assert list_owners(account.check()) == []
    assert list_owners(account.check(warm=True, storage=None)) == ["Team", "cfn.Team"]


@pytest.mark.parametrize(("old", "new"), [("{", ""), ('"feed"', "5"), ('"release":"', '"release":"9')])
def test_unusable_index_is_rebuilt(account: Account, old: str, new: str) -> None:
    account.deploy_both("Team", FEED)
    owners, stored = list_owners(account.check()), account.read_indexes()
    account.edit_indexes(old, new)
    assert (list_owners(account.check()), account.read_indexes()) == (owners, stored)


def test_inaccessible_index_only_costs_requests(account: Account) -> None:
    account.cloudformation.deploy("Team", FEED)
    account.s3.delete_bucket(Bucket="reports")
    stacks = account.check()
    assert (list_owners(stacks), stacks.check_unread().reason) == (["cfn.Team"], "")


def test_index_holds_no_secret(account: Account, leaks: Callable[[str, str], bool]) -> None:
    call = {"service": "SSM", "action": "putParameter", "parameters": {"Name": "n", "Value": SECRET}}
    account.deploy_both(
        "Team",
        {
            "Feed": (SUBSCRIPTION, "feed", {"Endpoint": "https://app:tr0ub4dor-and-3@host/hook"}),
            "Call": ("Custom::Put", "call", {"Create": json.dumps(call), "Note": SECRET}),
            "Other": ("Custom::PasswordPolicy", "other", {"Note": SECRET}),
            "Rule": ("AWS::Events::Rule", "rule", {"Targets": [{"Id": "a", "Input": SECRET}]}),
            "Queue": (QUEUE, "url", {"Note": SECRET}),
        },
    )
    named = {"Named": ("AWS::IAM::ManagedPolicy", SECRET, {"ManagedPolicyName": {"Ref": "Name"}})}
    account.cloudformation.deploy("Hidden", FEED | named, parameters={"Name": "****"}, outputs={"A": SECRET})
    assert len(list(account.check().find_by_type(SUBSCRIPTION, "Custom::AWS", "AWS::Events::Rule"))) == 7
    stored = str(account.read_indexes())
    assert "putParameter" in stored and "Named" in stored
    assert not leaks(stored, SECRET) and not leaks(stored, "tr0ub4dor")


def test_index_holds_no_url_of_a_subscription_and_no_random_key(account: Account) -> None:
    url, key = "https://maple-orbit.example.com/in/velvet", "7c1e9b40d2a85f36e0b4c7d91a3f5e28"
    call = {"service": "SNS", "action": "subscribe", "parameters": {"TopicArn": "topic", "Endpoint": url}}
    account.deploy_both(
        "Team",
        {
            "Feed": (SUBSCRIPTION, "feed", {"Endpoint": url, "FilterPolicy": {"salt": [key]}}),
            "Login": (
                SUBSCRIPTION,
                "login",
                {"Endpoint": url.replace("//", "//ann:{{resolve:ssm-secure:a}}@")},
            ),
            "Call": ("Custom::AWS", "call", {"Create": json.dumps(call)}),
            "Topic": ("AWS::SNS::Topic", "topic", {"Subscription": [{"Protocol": "https", "Endpoint": url}]}),
        },
    )
    assert len(list(account.check().find_by_type(SUBSCRIPTION, "Custom::AWS", "AWS::SNS::Topic"))) == 8
    stored = str(account.read_indexes())
    assert [text for text in ("maple-orbit", "velvet", key) if text in stored] == []


@pytest.mark.parametrize("operation", ["ListStacks", "ListStackResources", "GetTemplate"])
def test_denied_request_is_reported_and_not_cached(account: Account, operation: str) -> None:
    account.deploy_both("Team", FEED)
    account.cloudformation.errors = {operation: "AccessDenied"}
    stacks = account.check()
    assert list_owners(stacks) == ["Team"]
    assert f"cloudformation:{operation}" in stacks.check_unread().reason
    account.cloudformation.errors = {}
    assert list_owners(account.check(warm=True)) == ["Team", "cfn.Team"]


def test_value_that_was_denied_is_read_again_later(account: Account, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(cloudformation, "_RETRY_SECONDS", -1)
    account.cloudformation.deploy(
        "Team", {"Feed": (SUBSCRIPTION, "feed", {"TopicArn": {"Fn::ImportValue": "a"}})}
    )
    account.cloudformation.exports = {"a": "topic"}
    account.cloudformation.errors = {"ListExports": "AccessDenied"}
    list_owners(account.check())
    account.cloudformation.errors = {}
    assert next(account.check().find_by_type(SUBSCRIPTION)).properties == {"TopicArn": "topic"}


def test_check_that_runs_out_of_time_is_incomplete(account: Account) -> None:
    account.cloudformation.deploy("Team", FEED)
    assert "time limit" in account.check(timeout=0).check_unread().reason


def test_running_deploys_are_listed_and_not_cached(account: Account) -> None:
    stack = account.cloudformation.deploy("Team", FEED)
    stack.set_status("CREATE_IN_PROGRESS")
    later = (time.time() + 3600) * 1000
    for name, operation, expiry in (
        ("New", "deploy", later),
        ("Old", "deploy", 1),
        ("Fix", "drift-revert", later),
    ):
        account.put(name, "lock.json", {"operation": operation, "expiresAt": expiry})
    rows, stack.rows = stack.rows, {}
    stacks = account.check()
    (pending,) = stacks.find_by_type(SUBSCRIPTION)
    assert pending.is_deployed.awaits_deployment
    assert "Stack New " in stacks.check_unread().reason
    assert [
        stacks.check_changing(StackRef(name, REGION, SourceKind.CDKD)).is_no for name in ("New", "Old", "Fix")
    ] == [
        False,
        True,
        True,
    ]
    stack.rows = rows
    stack.set_status("CREATE_COMPLETE")
    assert next(account.check(warm=True).find_by_type(SUBSCRIPTION)).is_deployed.is_yes


def test_failed_resource_stays_unknown_in_the_shared_index(account: Account) -> None:
    account.cloudformation.deploy("Team", FEED).rows["Feed"]["ResourceStatus"] = "CREATE_FAILED"
    for fetched in (1, 0):
        (failed,) = account.check().find_by_type(SUBSCRIPTION)
        assert failed.is_deployed.reason == "Feed of stack Team is CREATE_FAILED."
        assert account.calls.count("GetTemplate") == fetched


def test_empty_listings_are_unknown(account: Account) -> None:
    assert "listing of stacks is empty" in account.check().check_unread().reason
    account.cloudformation.deploy("Team", FEED).rows.clear()
    stacks = account.check()
    assert list_owners(stacks) == []
    assert "listed none of the resources of Team" in stacks.check_unread().reason


def test_stack_whose_conditions_create_nothing_is_readable(account: Account) -> None:
    stack = account.cloudformation.deploy("Team", FEED, Conditions={"Never": {"Fn::Equals": [1, 2]}})
    stack.template["Resources"]["Feed"]["Condition"] = "Never"
    stack.rows.clear()
    stacks = account.check()
    assert (list_owners(stacks), stacks.check_unread().is_no) == ([], True)


@pytest.mark.parametrize(
    ("code", "expected", "requests"),
    [
        ("", "no", 1),
        ("AccessDenied", "no", 1),
        ("InvalidClientTokenId", "no", 1),
        ("Throttling", "unknown", 2),
    ],
)
def test_other_regions_count_for_global_types_if_they_can_be_read(
    account: Account, monkeypatch: pytest.MonkeyPatch, code: str, expected: str, requests: int
) -> None:
    account.cloudformation.deploy("Shop", {})
    remote = FakeCloudFormation(monkeypatch, "eu-west-1", is_regional=True)
    remote.deploy("Team", FEED | {"Queue": (QUEUE, "url", {})})
    remote.errors = {"ListStacks": code}
    stacks = account.check()
    assert (list_owners(stacks, QUEUE), stacks.check_unread(QUEUE).is_no, remote.calls) == ([], True, [])
    assert list_owners(stacks) == ([] if code else ["cfn.Team"])
    assert stacks.check_unread(SUBSCRIPTION).value == expected
    assert remote.calls.count("ListStacks") == requests
