"""Batch responses may only confirm that a resource is unchanged."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Any

import pytest
from botocore.client import BaseClient
from botocore.exceptions import ClientError

from driftwarden.clients import Clients
from driftwarden.examine import Examination, Examiner
from driftwarden.model import Finding, Outcome, Recalled, Record, StackRef, StackState, StateOrigin
from driftwarden.scan import scan

REGION = "eu-west-1"
NAMES = ("/a", "/b", "/c")


class Aws:
    """Serves `batch` (values or an error code) to batch calls and `values` to direct reads."""

    def __init__(self) -> None:
        self.values = dict.fromkeys(NAMES, "v")
        self.batch: dict[str, str] | str = dict(self.values)
        self.asked: Counter[str] = Counter()

    def answer(self, operation: str, params: Mapping[str, Any]) -> Any:
        self.asked[operation] += 1
        return getattr(self, operation)(params)

    def GetParameters(self, params: Mapping[str, Any]) -> Any:
        if isinstance(self.batch, str):
            raise ClientError({"Error": {"Code": self.batch, "Message": "no"}}, "GetParameters")
        return {"Parameters": [_parameter(n, self.batch[n]) for n in params["Names"] if n in self.batch]}

    def GetParameter(self, params: Mapping[str, Any]) -> Any:
        if params["Name"] not in self.values:
            raise ClientError({"Error": {"Code": "ParameterNotFound", "Message": "no"}}, "GetParameter")
        return {"Parameter": _parameter(params["Name"], self.values[params["Name"]])}

    def DescribeParameters(self, params: Mapping[str, Any]) -> Any:
        return {"Parameters": [{"Name": name} for name in params["ParameterFilters"][0]["Values"]]}

    def GetResources(self, params: Mapping[str, Any]) -> Any:
        tagged = [{"ResourceARN": arn, "Tags": []} for arn in params["ResourceARNList"]]
        return {"ResourceTagMappingList": tagged}

    def ListTagsForResource(self, _: Mapping[str, Any]) -> Any:
        return {"TagList": []}


def _parameter(name: str, value: str) -> dict[str, Any]:
    return {"Name": name, "Type": "String", "Value": value, "DataType": "text"}


@pytest.fixture
def aws(monkeypatch: pytest.MonkeyPatch) -> Aws:
    service = Aws()
    monkeypatch.setattr(BaseClient, "_make_api_call", lambda _, *asked: service.answer(*asked))
    return service


@pytest.fixture
def verdicts(aws: Aws) -> Callable[..., dict[str, Finding]]:
    def look(recall: Any = None) -> dict[str, Finding]:
        clients = Clients(region=REGION)
        clients.__dict__["account_id"] = "123456789012"
        (report,) = scan([_state()], clients, recall=recall)
        return {finding.logical_id: finding for finding in report.findings}

    return look


def _state() -> StackState:
    records = {
        name: Record(
            logical_id=name,
            resource_type="AWS::SSM::Parameter",
            physical_id=name,
            properties={"Name": name, "Type": "String", "Value": "v"},
        )
        for name in NAMES
    }
    origin = StateOrigin(bucket="state", key="state.json", etag="1")
    return StackState(ref=StackRef("Shop", REGION), version=8, records=records, origin=origin)


def _outcomes(found: Mapping[str, Finding]) -> list[Outcome]:
    return [found[name].outcome for name in NAMES]


def test_unchanged_resources_need_no_direct_read(aws: Aws, verdicts: Any) -> None:
    assert _outcomes(verdicts()) == [Outcome.CLEAN] * 3
    assert aws.asked == {"GetParameters": 1, "DescribeParameters": 1, "GetResources": 1}


def test_batch_difference_is_confirmed_by_direct_read(aws: Aws, verdicts: Any) -> None:
    assert isinstance(aws.batch, dict)
    aws.batch["/b"], aws.values["/b"] = "older", "by hand"
    found = verdicts()
    assert _outcomes(found) == [Outcome.CLEAN, Outcome.DRIFTED, Outcome.CLEAN]
    assert [change.aws for change in found["/b"].changes] == ["by hand"]
    assert aws.asked["GetParameter"] == 1


def test_stale_batch_causes_no_false_drift(aws: Aws, verdicts: Any) -> None:
    assert isinstance(aws.batch, dict)
    aws.batch["/b"] = "of yesterday"
    assert _outcomes(verdicts()) == [Outcome.CLEAN] * 3


def test_deletion_is_confirmed_by_direct_read(aws: Aws, verdicts: Any) -> None:
    aws.batch = {"/a": "v"}
    del aws.values["/c"]
    assert _outcomes(verdicts()) == [Outcome.CLEAN, Outcome.CLEAN, Outcome.DELETED]


@pytest.mark.parametrize(
    "code", ["AccessDeniedException", "ValidationException", "UnknownOperationException"]
)
def test_rejected_batch_falls_back_to_direct_reads(aws: Aws, verdicts: Any, code: str) -> None:
    aws.batch = code
    assert _outcomes(verdicts()) == [Outcome.CLEAN] * 3
    assert aws.asked["GetParameter"] == 3


@pytest.mark.parametrize(
    "answer", [None, {}, {"Parameters": None}, {"Parameters": [{}, "?"]}, {"Parameters": 7}]
)
def test_malformed_batch_falls_back_to_direct_reads(
    aws: Aws, verdicts: Any, monkeypatch: pytest.MonkeyPatch, answer: Any
) -> None:
    monkeypatch.setattr(aws, "GetParameters", lambda _: answer)
    assert _outcomes(verdicts()) == [Outcome.CLEAN] * 3
    assert aws.asked["GetParameter"] == 3


def test_snapshot_change_is_confirmed_by_direct_read(aws: Aws, verdicts: Any) -> None:
    asked: list[list[bool]] = []

    def recall(_: Examiner, examinations: Sequence[Examination]) -> list[Finding]:
        asked.append([one.secondhand for one in examinations])
        moved: dict[str, Any] = {"recalled": (Recalled(path=("Tier",), since=""),)}
        return [
            replace(one.finding, **moved) if one.record.logical_id == "/b" else one.finding
            for one in examinations
        ]

    assert _outcomes(verdicts(recall)) == [Outcome.CLEAN] * 3
    assert asked == [[True, True, True], [True, False, True]]
    assert aws.asked["GetParameter"] == 1
