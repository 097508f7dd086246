"""Environment variables that Lambda cannot decrypt for the caller are reported as not compared."""

from __future__ import annotations

from typing import Any

import pytest

from driftwarden.aws.clients import Clients
from driftwarden.compare import ComparisonContext
from driftwarden.core.model import (
    ABSENT,
    UNKNOWN,
    Finding,
    NotComparedCause,
    Outcome,
    ResourceState,
    StackRef,
    StackState,
    StateOrigin,
)
from driftwarden.remediation.planner import ResolvedStep, plan_resource
from driftwarden.scan.read.context import ReadAccess
from driftwarden.scan.read.quotas import RateLimiter
from driftwarden.scan.resource import ResourceScanner, ResourceScanResult
from driftwarden.secrets import OfflineResolver
from tests.recordings.conftest import REGION, ResourceReader, StubResponses, assert_live

ERROR = {"Error": {"ErrorCode": "AccessDeniedException", "Message": "not authorized to perform kms:Decrypt"}}
DECLARED = {"Environment": {"Variables": {"KEY": "***", "MODE": "a"}}, "MemorySize": 128}


@pytest.fixture
def function(responses: StubResponses) -> StubResponses:
    configuration = {"FunctionName": "app", "PackageType": "Zip", "MemorySize": 128, "Environment": ERROR}
    responses["lambda:GetFunction"] = {"Configuration": configuration}
    for name in ("FunctionRecursionConfig", "FunctionConcurrency", "FunctionCodeSigningConfig"):
        responses[f"lambda:Get{name}"] = {}
    responses["lambda:GetRuntimeManagementConfig"] = {}
    return responses


def scan_function(
    properties: dict[str, Any], *, observed: bool
) -> tuple[ResourceScanResult, ResourceScanner]:
    record = ResourceState(
        logical_id="Fn",
        resource_type="AWS::Lambda::Function",
        physical_id="app",
        properties=properties,
        observed=properties if observed else None,
    )
    state = StackState(
        ref=StackRef("Shop", REGION),
        version=11,
        records={"Fn": record},
        origin=StateOrigin(bucket="b", key="k", etag="e"),
    )
    scanner = ResourceScanner(
        state=state,
        access=ReadAccess(region=REGION, clients=Clients(region=REGION), rate_limiter=RateLimiter()),
        resolver=OfflineResolver(),
        context=ComparisonContext(region=REGION, account_id="111122223333", siblings=state.records),
        undeclared="ignore",
    )
    return scanner.scan_resource(record), scanner


def get_finding(properties: dict[str, Any], *, observed: bool) -> Finding:
    return scan_function(properties, observed=observed)[0].finding


def test_variables_are_unknown(function: StubResponses, read: ResourceReader) -> None:
    assert assert_live(read("AWS::Lambda::Function", "app"))["Environment"] == {"Variables": UNKNOWN}


@pytest.mark.parametrize("observed", [True, False])
def test_finding_names_missing_permission(function: StubResponses, observed: bool) -> None:
    finding = get_finding(DECLARED, observed=observed)
    assert (finding.outcome, finding.cause, finding.changes) == (
        Outcome.NOT_COMPARED,
        NotComparedCause.REFUSED,
        (),
    )
    assert "Environment.Variables" in finding.reason
    assert "kms:Decrypt" in finding.reason
    assert "`secret_kms_key_arns = [" in finding.reason


@pytest.mark.parametrize("observed", [True, False])
def test_other_properties_are_compared_and_reverted(function: StubResponses, observed: bool) -> None:
    scan_result, scanner = scan_function({**DECLARED, "MemorySize": 512}, observed=observed)
    assert scan_result.finding.outcome is Outcome.DRIFTED
    assert [change.path for change in scan_result.finding.changes] == [("MemorySize",)]
    planned = plan_resource(scan_result, scanner, scan_result.finding)
    assert isinstance(planned, ResolvedStep)
    assert planned.step.properties == ("MemorySize",)


def test_unknown_variables_are_not_undeclared(function: StubResponses) -> None:
    finding = get_finding({"MemorySize": 128}, observed=True)
    assert (finding.changes, finding.appeared) == ((), ())


@pytest.mark.parametrize("observed", [True, False])
def test_deleted_secret_variables_are_drift(function: StubResponses, observed: bool) -> None:
    function["lambda:GetFunction"]["Configuration"].pop("Environment")
    reference = "{{resolve:secretsmanager:db}}"
    finding = get_finding({"Environment": {"Variables": {"A": reference, "B": "***"}}}, observed=observed)
    assert finding.outcome is Outcome.DRIFTED
    assert [(change.path[-1], change.state, change.aws) for change in finding.changes] == [
        ("A", reference, ABSENT),
        ("B", "***", ABSENT),
    ]
