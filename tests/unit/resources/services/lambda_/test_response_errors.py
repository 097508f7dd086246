"""A value that Lambda replaces with an error in a successful response is reported as not compared."""

from typing import Any

import pytest

from driftwarden.aws.clients import Clients
from driftwarden.core.findings import DriftPolicy
from driftwarden.core.model import ABSENT, UNKNOWN, NotComparedCause, Outcome, ResourceState, StackState
from driftwarden.core.stacks import SourceKind, StackRef, StateOrigin
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.read.access import ReadAccess
from driftwarden.read.quotas import RateLimiter
from driftwarden.remediation.plan.planner import plan_resource
from driftwarden.remediation.plan.step import ResolvedStep
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.stack import rescan_resource
from driftwarden.secrets.resolve.resolvers import OfflineResolver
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
    properties: dict[str, Any], *, observed: bool, kind: str = "Function"
) -> tuple[ComparedResource, ResourceScanner]:
    record = ResourceState(
        logical_id="Fn",
        resource_type=f"AWS::Lambda::{kind}",
        physical_id="14e0db71-5d35-4eb5-b481-8945cf9d10c2",
        properties=properties,
        cdkd_capture=properties if observed else None,
    )
    state = StackState(
        ref=StackRef("Shop", REGION, SourceKind.CDKD),
        version=11,
        records={"Fn": record},
        origin=StateOrigin(bucket="b", key="k", etag="e"),
    )
    scanner = ResourceScanner(
        state=state,
        access=ReadAccess(region=REGION, clients=Clients(region=REGION), rate_limiter=RateLimiter()),
        resolver=OfflineResolver(),
        context=ComparisonContext(region=REGION, account_id="111122223333", siblings=state.records),
        policy=DriftPolicy(undeclared="ignore", strict=False),
    )
    return rescan_resource(scanner, record, ScanSettings(strict=False)), scanner


def test_variables_are_unknown(function: StubResponses, read: ResourceReader) -> None:
    assert assert_live(read("AWS::Lambda::Function", "app"))["Environment"] == {"Variables": UNKNOWN}


@pytest.mark.parametrize("observed", [True, False])
@pytest.mark.usefixtures("config_file_deployment")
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
    planned, _ = plan_resource(scan_result, scanner, ScanSettings(strict=False))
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


DENIAL = {"ErrorCode": "AccessDeniedException", "Message": "planted-Blue7-Harbor"}
IMAGE = {"FunctionName": "app", "PackageType": "Image", "MemorySize": 128}


@pytest.mark.parametrize("observed", [True, False])
@pytest.mark.parametrize(
    ("declared", "response", "advice"),
    [
        ({"Tags": [{"Key": "a", "Value": "b"}]}, {"TagsError": DENIAL}, "Grant lambda:ListTags"),
        ({"Code": {"ImageUri": "repo:1"}}, {"Code": {"Error": DENIAL}}, "see Code.Error"),
        (
            {"ImageConfig": {"Command": ["run"]}},
            {"Configuration": IMAGE | {"ImageConfigResponse": {"Error": DENIAL}}},
            "see ImageConfigResponse.Error",
        ),
    ],
)
def test_error_is_a_gap_and_other_properties_are_reverted(
    function: StubResponses, declared: dict[str, Any], response: dict[str, Any], advice: str, observed: bool
) -> None:
    function["lambda:GetFunction"] = {"Configuration": IMAGE} | response
    result, scanner = scan_function(declared | {"MemorySize": 512}, observed=observed)

    assert [finding.path for finding in result.findings] == [("MemorySize",)]
    (gap,) = result.resource.gaps
    assert (gap.path, gap.fixable) == (tuple(declared), True)
    assert advice in gap.reason
    assert "planted" not in gap.reason
    assert result.resource.withheld_paths == ()
    planned, _ = plan_resource(result, scanner, ScanSettings(strict=False))
    assert isinstance(planned, ResolvedStep)
    assert planned.step.properties == ("MemorySize",)


def test_unreadable_tags_are_a_gap_if_none_is_declared(function: StubResponses) -> None:
    function["lambda:GetFunction"] = {"Configuration": IMAGE, "TagsError": DENIAL}
    result, _ = scan_function({}, observed=False)
    assert [gap.path for gap in result.resource.gaps] == [("Tags",)]


def test_value_that_is_returned_beside_an_error_is_compared(function: StubResponses) -> None:
    function["lambda:GetFunction"]["Configuration"]["Environment"] = ERROR | {"Variables": {"MODE": "b"}}
    result, _ = scan_function({"Environment": {"Variables": {"MODE": "a"}}}, observed=False)
    assert [finding.live for finding in result.findings] == ["b"]


def test_error_about_a_package_is_no_gap_because_its_hash_is_returned(
    function: StubResponses, read: ResourceReader
) -> None:
    function["lambda:GetFunction"]["Code"] = {"Error": DENIAL}
    assert "Code" not in assert_live(read("AWS::Lambda::Function", "app"))


@pytest.mark.parametrize("observed", [True, False])
@pytest.mark.parametrize(
    ("code", "is_withheld"), [("KMSAccessDeniedException", True), ("KMSDisabledException", False)]
)
def test_encrypted_filter_is_a_gap(
    responses: StubResponses, code: str, is_withheld: bool, observed: bool
) -> None:
    responses["lambda:GetEventSourceMapping"] = {
        "State": "Enabled",
        "FilterCriteriaError": {"ErrorCode": code},
    }
    declared = {"Enabled": True, "FilterCriteria": {"Filters": [{"Pattern": "{}"}]}}
    result, _ = scan_function(declared, observed=observed, kind="EventSourceMapping")

    assert result.findings == ()
    assert [(gap.path, gap.fixable) for gap in result.resource.gaps] == [(("FilterCriteria",), True)]
    assert bool(result.resource.withheld_paths) is is_withheld
    assert ("kms:Decrypt" in result.resource.reason) is is_withheld
