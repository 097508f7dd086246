"""Batch reads of IAM roles join ListRoles with GetAccountAuthorizationDetails."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from typing import Any

import pytest
from botocore.client import BaseClient
from botocore.exceptions import ClientError

from driftwarden.clients import Clients
from driftwarden.model import Outcome, Record, StackRef, StackState, StateOrigin
from driftwarden.scan import scan

REGION = "eu-west-1"
NAMES = ("reader", "writer")
TRUST = {"Version": "2012-10-17", "Statement": []}
BOUNDARY = {"PermissionsBoundaryArn": "arn:aws:iam::aws:policy/ReadOnlyAccess"}


class Iam:
    """Two roles. `bounded` names the one with a permissions boundary; `denied` lists operations."""

    def __init__(self) -> None:
        self.asked: Counter[str] = Counter()
        self.bounded: str = ""
        self.denied: frozenset[str] = frozenset()

    def answer(self, operation: str, params: Mapping[str, Any]) -> Any:
        self.asked[operation] += 1
        if operation in self.denied:
            raise ClientError({"Error": {"Code": "AccessDenied", "Message": "no"}}, operation)
        name = params.get("RoleName", "")
        return {
            "ListRoles": {"Roles": [self.role(one) for one in NAMES]},
            "GetAccountAuthorizationDetails": {"RoleDetailList": [self.detail(one) for one in NAMES]},
            "GetRole": {"Role": self.role(name) | {"Tags": []} | self.boundary(name)},
            "ListAttachedRolePolicies": {"AttachedPolicies": []},
            "ListRolePolicies": {"PolicyNames": []},
            "ListRoleTags": {"Tags": []},
        }[operation]

    def role(self, name: str) -> dict[str, Any]:
        return {"RoleName": name, "Path": "/", "AssumeRolePolicyDocument": TRUST, "MaxSessionDuration": 3600}

    def detail(self, name: str) -> dict[str, Any]:
        told = {"RoleName": name, "RolePolicyList": [], "AttachedManagedPolicies": [], "Tags": []}
        return told | self.boundary(name)

    def boundary(self, name: str) -> dict[str, Any]:
        return {"PermissionsBoundary": BOUNDARY} if name == self.bounded else {}


@pytest.fixture
def iam(monkeypatch: pytest.MonkeyPatch) -> Iam:
    service = Iam()
    monkeypatch.setattr(BaseClient, "_make_api_call", lambda _, *asked: service.answer(*asked))
    return service


def _outcomes() -> list[Outcome]:
    records = {
        name: Record(
            logical_id=name,
            resource_type="AWS::IAM::Role",
            physical_id=name,
            properties={"AssumeRolePolicyDocument": TRUST},
        )
        for name in NAMES
    }
    origin = StateOrigin(bucket="state", key="state.json", etag="1")
    state = StackState(ref=StackRef("Shop", REGION), version=8, records=records, origin=origin)
    clients = Clients(region=REGION)
    clients.__dict__["account_id"] = "123456789012"
    (report,) = scan([state], clients)
    return [
        Outcome.DRIFTED if finding.changes or finding.appeared else finding.outcome
        for finding in sorted(report.findings, key=lambda one: one.logical_id)
    ]


def test_two_listings_cover_all_roles(iam: Iam) -> None:
    assert _outcomes() == [Outcome.CLEAN, Outcome.CLEAN]
    assert iam.asked == {"ListRoles": 1, "GetAccountAuthorizationDetails": 1}


def test_added_permissions_boundary_is_detected(iam: Iam) -> None:
    iam.bounded = "writer"
    assert _outcomes() == [Outcome.CLEAN, Outcome.DRIFTED]
    assert iam.asked["GetRole"] == 1


@pytest.mark.parametrize("list_of_all", ["ListRoles", "GetAccountAuthorizationDetails"])
def test_denied_listing_falls_back_to_direct_reads(iam: Iam, list_of_all: str) -> None:
    iam.denied, iam.bounded = frozenset({list_of_all}), "writer"
    assert _outcomes() == [Outcome.CLEAN, Outcome.DRIFTED]
    assert iam.asked["GetRole"] >= 2
