"""Environment variables that Lambda cannot decrypt for the caller are reported as not compared."""

from __future__ import annotations

from typing import Any

import pytest

from driftwarden.aws.clients import Clients
from driftwarden.compare import ComparisonContext
from driftwarden.core.findings import DriftPolicy
from driftwarden.core.model import (
    ABSENT,
    UNKNOWN,
    NotComparedCause,
    Outcome,
    ResourceState,
    StackRef,
    StackState,
    StateOrigin,
)
from driftwarden.remediation.plan.planner import plan_resource
from driftwarden.remediation.plan.step import ResolvedStep
from driftwarden.scan.read.access import ReadAccess
from driftwarden.scan.read.quotas import RateLimiter
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.stack import rescan_resource
from driftwarden.secrets import OfflineResolver
from tests.support.resources.responses import REGION, ResourceReader, StubResponses, assert_live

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
        cdkd_capture=properties if observed else None,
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
        policy=DriftPolicy(undeclared="ignore"),
    )
    return rescan_resource(scanner, record, ScanSettings()), scanner


def test_variables_are_unknown(function: StubResponses, read: ResourceReader) -> None:
    assert assert_live(read("AWS::Lambda::Function", "app"))["Environment"] == {"Variables": UNKNOWN}


@pytest.mark.parametrize("observed", [True, False])
@pytest.mark.usefixtures("config_file_installation")
def test_finding_names_missing_permission(function: StubResponses, observed: bool) -> None:
    result, _ = scan_function(DECLARED, observed=observed)
    assert (result.resource.outcome, result.resource.cause, result.findings) == (
        Outcome.NOT_COMPARED,
        NotComparedCause.REFUSED,
        (),
    )
    assert "Environment.Variables" in result.resource.reason
    assert "kms:Decrypt" in result.resource.reason
    assert "`secret_kms_key_arns = [" in result.resource.reason


@pytest.mark.parametrize("observed", [True, False])
def test_other_properties_are_compared_and_reverted(function: StubResponses, observed: bool) -> None:
    scan_result, scanner = scan_function({**DECLARED, "MemorySize": 512}, observed=observed)
    assert scan_result.resource.outcome is Outcome.DRIFTED
    assert [change.path for change in scan_result.findings] == [("MemorySize",)]
    planned, _ = plan_resource(scan_result, scanner, ScanSettings())
    assert isinstance(planned, ResolvedStep)
    assert planned.step.properties == ("MemorySize",)


def test_unknown_variables_are_not_undeclared(function: StubResponses) -> None:
    result, _ = scan_function({"MemorySize": 128}, observed=True)
    assert result.findings == ()


@pytest.mark.parametrize("observed", [True, False])
def test_deleted_secret_variables_are_drift(function: StubResponses, observed: bool) -> None:
    function["lambda:GetFunction"]["Configuration"].pop("Environment")
    reference = "{{resolve:secretsmanager:db}}"
    result, _ = scan_function({"Environment": {"Variables": {"A": reference, "B": "***"}}}, observed=observed)
    assert result.resource.outcome is Outcome.DRIFTED
    assert [(change.path[-1], change.expected, change.live) for change in result.findings] == [
        ("A", reference, ABSENT),
        ("B", "***", ABSENT),
    ]
