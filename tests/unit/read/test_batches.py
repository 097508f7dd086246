"""Batch responses may only confirm that a resource is unchanged."""

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from typing import Any

import pytest
from botocore.client import BaseClient

from driftwarden.aws.clients import Clients
from driftwarden.core.findings import StackReport
from driftwarden.core.model import Outcome, ResourceState, StackState
from driftwarden.core.stacks import SourceKind, StackRef, StateOrigin
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.snapshots.diff import SnapshotDiffer
from driftwarden.scan.snapshots.live import LiveLookups
from driftwarden.scan.snapshots.open_findings.checker import OpenFindingChecker
from tests.support.memory.memory_aws import build_client_error
from tests.support.scan.states import scan_states

REGION = "eu-west-1"
NAMES = ("/a", "/b", "/c")


class FakeSsm:
    """Serves `batch` (values or an error code) to batch calls and `values` to direct reads."""

    def __init__(self) -> None:
        self.values = dict.fromkeys(NAMES, "v")
        self.batch: dict[str, str] | str = dict(self.values)
        self.calls: Counter[str] = Counter()

    def respond(self, operation: str, params: Mapping[str, Any]) -> Any:
        self.calls[operation] += 1
        return getattr(self, operation)(params)

    def GetParameters(self, params: Mapping[str, Any]) -> Any:
        if isinstance(self.batch, str):
            raise build_client_error(self.batch, "GetParameters", message="no")
        return {"Parameters": [_make_parameter(n, self.batch[n]) for n in params["Names"] if n in self.batch]}

    def GetParameter(self, params: Mapping[str, Any]) -> Any:
        if params["Name"] not in self.values:
            raise build_client_error("ParameterNotFound", "GetParameter", message="no")
        return {"Parameter": _make_parameter(params["Name"], self.values[params["Name"]])}

    def DescribeParameters(self, params: Mapping[str, Any]) -> Any:
        return {"Parameters": [{"Name": name} for name in params["ParameterFilters"][0]["Values"]]}

    def GetResources(self, params: Mapping[str, Any]) -> Any:
        tagged = [{"ResourceARN": arn, "Tags": []} for arn in params["ResourceARNList"]]
        return {"ResourceTagMappingList": tagged}

    def ListTagsForResource(self, _: Mapping[str, Any]) -> Any:
        return {"TagList": []}


def _make_parameter(name: str, value: str) -> dict[str, Any]:
    return {"Name": name, "Type": "String", "Value": value, "DataType": "text"}


@pytest.fixture
def aws(monkeypatch: pytest.MonkeyPatch) -> FakeSsm:
    service = FakeSsm()
    monkeypatch.setattr(BaseClient, "_make_api_call", lambda _, *requested: service.respond(*requested))
    return service


@pytest.fixture
def run_scan(aws: FakeSsm) -> Callable[..., StackReport]:
    def run(compare_snapshot: Any = None) -> StackReport:
        clients = Clients(region=REGION)
        clients.__dict__["account_id"] = "123456789012"
        (report,) = scan_states(
            [_make_state()], clients, settings=ScanSettings(select_differences=compare_snapshot, strict=False)
        )
        return report

    return run


def _make_state() -> StackState:
    records = {
        name: ResourceState(
            logical_id=name,
            resource_type="AWS::SSM::Parameter",
            physical_id=name,
            properties={"Name": name, "Type": "String", "Value": "v"},
        )
        for name in NAMES
    }
    origin = StateOrigin(bucket="state", key="state.json", etag="1")
    return StackState(
        ref=StackRef("Shop", REGION, SourceKind.CDKD), version=8, records=records, origin=origin
    )


def _get_outcomes(report: StackReport) -> list[Outcome]:
    return [resource.outcome for resource in report.resources]


def test_unchanged_resources_need_no_direct_read(aws: FakeSsm, run_scan: Any) -> None:
    assert _get_outcomes(run_scan()) == [Outcome.CLEAN] * 3
    assert aws.calls == {"GetParameters": 1, "DescribeParameters": 1, "GetResources": 1}


def test_batch_difference_is_confirmed_by_direct_read(aws: FakeSsm, run_scan: Any) -> None:
    assert isinstance(aws.batch, dict)
    aws.batch["/b"], aws.values["/b"] = "older", "by hand"
    report = run_scan()
    assert _get_outcomes(report) == [Outcome.CLEAN, Outcome.DRIFTED, Outcome.CLEAN]
    assert [change.live for change in report.findings] == ["by hand"]
    assert aws.calls["GetParameter"] == 1


def test_stale_batch_causes_no_false_drift(aws: FakeSsm, run_scan: Any) -> None:
    assert isinstance(aws.batch, dict)
    aws.batch["/b"] = "of yesterday"
    assert _get_outcomes(run_scan()) == [Outcome.CLEAN] * 3


def test_deletion_is_confirmed_by_direct_read(aws: FakeSsm, run_scan: Any) -> None:
    aws.batch = {"/a": "v"}
    del aws.values["/c"]
    assert _get_outcomes(run_scan()) == [Outcome.CLEAN, Outcome.CLEAN, Outcome.DELETED]


@pytest.mark.parametrize(
    "code", ["AccessDeniedException", "ValidationException", "UnknownOperationException"]
)
def test_rejected_batch_falls_back_to_direct_reads(aws: FakeSsm, run_scan: Any, code: str) -> None:
    aws.batch = code
    assert _get_outcomes(run_scan()) == [Outcome.CLEAN] * 3
    assert aws.calls["GetParameter"] == 3


@pytest.mark.parametrize(
    "response", [None, {}, {"Parameters": None}, {"Parameters": [{}, "?"]}, {"Parameters": 7}]
)
def test_malformed_batch_falls_back_to_direct_reads(
    aws: FakeSsm, run_scan: Any, monkeypatch: pytest.MonkeyPatch, response: Any
) -> None:
    monkeypatch.setattr(aws, "GetParameters", lambda _: response)
    assert _get_outcomes(run_scan()) == [Outcome.CLEAN] * 3
    assert aws.calls["GetParameter"] == 3


def test_snapshot_change_is_confirmed_by_direct_read(aws: FakeSsm, run_scan: Any) -> None:
    def compare_snapshot(
        scanner: ResourceScanner, results: Sequence[ComparedResource]
    ) -> list[ComparedResource]:
        findings = OpenFindingChecker(scanner, LiveLookups(scanner), (), lambda _: None, "")
        differ = SnapshotDiffer(
            scope=scanner,
            lookups=LiveLookups(scanner),
            hasher=lambda _: None,
            findings=findings,
            now="2025-01-31T08:15:00Z",
        )
        snapshots = [differ.diff(result, None)[1] for result in results]
        deployed = snapshots[1] and snapshots[1].deployment
        assert deployed
        assert deployed.undeclared_values is not None
        deployed.undeclared_values["Description"] = "earlier"
        compared = [diff.result for diff in map(differ.diff, results, snapshots)]
        assert [result.used_prefetch for result in compared] == [True, False, True]
        return compared

    assert _get_outcomes(run_scan(compare_snapshot)) == [Outcome.CLEAN] * 3
    assert aws.calls["GetParameter"] == 1
