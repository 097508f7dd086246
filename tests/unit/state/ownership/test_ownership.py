"""Tests for the index of what other stacks declare."""

import json
import uuid
from types import SimpleNamespace
from typing import Any, cast

import pytest

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import StateError
from driftwarden.core.model import OtherStacks
from driftwarden.core.stacks import SourceKind, StackRef, StateOrigin
from driftwarden.state.bucket import FetchedObject, StateBucket
from driftwarden.state.cloudformation.api import StackApi
from driftwarden.state.keys import StateKeys
from driftwarden.state.ownership.lookup import OwnershipLookup, OwnershipOptions

RULE, POLICY = "AWS::EC2::SecurityGroupIngress", "AWS::IAM::Policy"
SECRET = "tr0ub4dor-and-3"


@pytest.fixture(autouse=True)
def no_cloudformation_stacks(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(StackApi, "list_stacks", lambda _: [])


class CountingBucket:
    """An in-memory bucket that records downloads and fails for the keys and prefixes in `denied`."""

    def __init__(self) -> None:
        self.name = str(uuid.uuid4())
        self.objects: dict[str, FetchedObject] = {}
        self.downloads: list[str] = []
        self.denied: set[str] = set()

    def put(self, folder: str, type_name: str = RULE, **fields: Any) -> None:
        row = {"resourceType": type_name, "physicalId": folder, "properties": {}, **fields}
        body = json.dumps({"region": "us-east-1", "resources": {"Item": row}}).encode()
        key = f"cdkd/{folder}/state.json"
        self.objects[key] = FetchedObject(
            body=body, origin=StateOrigin(bucket=self.name, key=key, etag=str(hash(body)))
        )

    def list_etags(self, prefix: str) -> dict[str, str]:
        if prefix in self.denied:
            raise StateError("listing denied")
        return {key: stored.etag for key, stored in self.objects.items()}

    def get(self, key: str) -> FetchedObject:
        if key in self.denied:
            raise StateError("download denied")
        self.downloads.append(key)
        return self.objects[key]

    def check(self) -> OtherStacks:
        clients = cast(Clients, SimpleNamespace(account_id="123456789012"))
        lookup = OwnershipLookup(clients, lambda: cast(StateBucket, self), StateKeys(), OwnershipOptions())
        return lookup.exclude(StackRef("Shop", "us-east-1", SourceKind.CDKD))


def test_only_changed_state_is_downloaded_again() -> None:
    bucket = CountingBucket()
    for number in range(1000):
        bucket.put(f"S{number}/us-east-1")
    assert len(list(bucket.check().find_by_type(RULE))) == len(bucket.downloads) == 1000
    bucket.put("S1/us-east-1", POLICY)
    del bucket.objects["cdkd/S2/us-east-1/state.json"]
    assert len(list(bucket.check().find_by_type(RULE))) == 998
    assert bucket.downloads[1000:] == ["cdkd/S1/us-east-1/state.json"]


def test_other_regions_count_only_for_global_types() -> None:
    bucket = CountingBucket()
    for folder in ("Shop/us-east-1", "Shop", "Legacy", "Far/eu-west-1"):
        bucket.put(folder)
    bucket.put("Shop/eu-west-1", POLICY)
    assert [found.physical_id for found in bucket.check().find_by_type(RULE, POLICY)] == [
        "Legacy",
        "Shop/eu-west-1",
    ]


def test_failures_are_reported_and_retried() -> None:
    bucket = CountingBucket()
    bucket.put("Billing/us-east-1")
    for denied in ("cdkd/", *bucket.objects):
        bucket.denied = {denied}
        assert "denied" in bucket.check().check_unread().reason
    bucket.denied = set()
    assert bucket.check().check_unread().reason == ""
    bucket.put("Billing/us-east-1", resourceType=None)
    assert "Billing" in bucket.check().check_unread().reason


def test_cache_holds_no_secret() -> None:
    bucket = CountingBucket()
    bucket.put(
        "Billing/us-east-1",
        physicalId=f"db|{SECRET}",
        properties={
            "Password": SECRET,
            "Endpoint": f"https://app:{SECRET}@host",
            "Environment": {"X": "hidden"},
        },
        observedProperties={"Description": "hidden"},
        attributes={"Output": "hidden"},
    )
    (resource,) = bucket.check().find_by_type(RULE)
    assert SECRET not in repr(resource)
    assert "hidden" not in repr(resource)


def test_unreadable_files_are_named_and_readable_owners_still_count() -> None:
    bucket = CountingBucket()
    for number in range(13):
        bucket.put(f"S{number}/us-east-1", resourceType=None)
    bucket.put("Billing/us-east-1")
    bucket.denied = {"cdkd/S1/us-east-1/state.json"}
    failure = bucket.check().check_unread().reason
    assert all(f"s3://{bucket.name}/cdkd/S{number}/us-east-1/state.json" in failure for number in range(11))
    assert failure.endswith("and 2 more.")
    assert [found.stack.name for found in bucket.check().find_by_type(RULE)] == ["Billing"]
