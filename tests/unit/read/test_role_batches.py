"""Batch reads of IAM roles join ListRoles with GetAccountAuthorizationDetails."""

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Any

import pytest
from botocore.client import BaseClient

from driftwarden.aws.clients import Clients
from driftwarden.core.model import Outcome, ResourceState, StackState
from driftwarden.core.stacks import SourceKind, StackRef, StateOrigin
from tests.support.memory.memory_aws import build_client_error
from tests.support.scan.states import scan_states

REGION = "eu-west-1"
NAMES = (*(f"reader{number}" for number in range(19)), "writer")
TRUST = {"Version": "2012-10-17", "Statement": []}
BOUNDARY = {"PermissionsBoundaryArn": "arn:aws:iam::aws:policy/ReadOnlyAccess"}


class FakeIam:
    """Twenty roles. `bounded` names the one with a permissions boundary; `denied` lists operations."""

    def __init__(self) -> None:
        self.calls: Counter[str] = Counter()
        self.bounded: str = ""
        self.denied: frozenset[str] = frozenset()

    def respond(self, operation: str, params: Mapping[str, Any]) -> Any:
        self.calls[operation] += 1
        if operation in self.denied:
            raise build_client_error("AccessDenied", operation, message="no")
        name = params.get("RoleName", "")
        return {
            "ListRoles": {"Roles": [self.role(name) for name in NAMES]},
            "GetAccountAuthorizationDetails": {"RoleDetailList": [self.detail(name) for name in NAMES]},
            "GetRole": {"Role": self.role(name) | {"Tags": []} | self.boundary(name)},
            "ListAttachedRolePolicies": {"AttachedPolicies": []},
            "ListRolePolicies": {"PolicyNames": []},
            "ListRoleTags": {"Tags": []},
        }[operation]

    def role(self, name: str) -> dict[str, Any]:
        return {"RoleName": name, "Path": "/", "AssumeRolePolicyDocument": TRUST, "MaxSessionDuration": 3600}

    def detail(self, name: str) -> dict[str, Any]:
        detail = {"RoleName": name, "RolePolicyList": [], "AttachedManagedPolicies": [], "Tags": []}
        return detail | self.boundary(name)

    def boundary(self, name: str) -> dict[str, Any]:
        return {"PermissionsBoundary": BOUNDARY} if name == self.bounded else {}


@pytest.fixture
def iam(monkeypatch: pytest.MonkeyPatch) -> FakeIam:
    service = FakeIam()
    monkeypatch.setattr(BaseClient, "_make_api_call", lambda _, *requested: service.respond(*requested))
    return service


def _scan_outcomes(names: Sequence[str] = NAMES) -> list[Outcome]:
    records = {
        name: ResourceState(
            logical_id=name,
            resource_type="AWS::IAM::Role",
            physical_id=name,
            properties={"AssumeRolePolicyDocument": TRUST},
        )
        for name in names
    }
    origin = StateOrigin(bucket="state", key="state.json", etag="1")
    state = StackState(
        ref=StackRef("Shop", REGION, SourceKind.CDKD), version=8, records=records, origin=origin
    )
    clients = Clients(region=REGION)
    clients.__dict__["account_id"] = "123456789012"
    (report,) = scan_states([state], clients)
    differing = {finding.logical_id for finding in report.findings}
    return [Outcome.DRIFTED if item.logical_id in differing else item.outcome for item in report.resources]


def test_two_listings_cover_all_roles(iam: FakeIam) -> None:
    assert _scan_outcomes() == [Outcome.CLEAN] * 20
    assert iam.calls == {"ListRoles": 1, "GetAccountAuthorizationDetails": 1}


def test_few_roles_are_read_without_listing_the_account(iam: FakeIam) -> None:
    assert _scan_outcomes(NAMES[:19]) == [Outcome.CLEAN] * 19
    assert iam.calls.keys().isdisjoint({"ListRoles", "GetAccountAuthorizationDetails"})


def test_added_permissions_boundary_is_detected(iam: FakeIam) -> None:
    iam.bounded = "writer"
    assert _scan_outcomes() == [Outcome.CLEAN] * 19 + [Outcome.DRIFTED]
    assert iam.calls["GetRole"] == 1


@pytest.mark.parametrize("operation", ["ListRoles", "GetAccountAuthorizationDetails"])
def test_denied_listing_falls_back_to_direct_reads(iam: FakeIam, operation: str) -> None:
    iam.denied, iam.bounded = frozenset({operation}), "writer"
    assert _scan_outcomes() == [Outcome.CLEAN] * 19 + [Outcome.DRIFTED]
    assert iam.calls["GetRole"] >= 20
