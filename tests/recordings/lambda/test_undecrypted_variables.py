"""Environment variables that Lambda cannot decrypt for the caller are reported as not compared."""

from __future__ import annotations

from typing import Any

import pytest

from driftwarden.clients import Clients
from driftwarden.compare import Context
from driftwarden.examine import Examination, Examiner
from driftwarden.model import (
    ABSENT,
    UNKNOWN,
    Cause,
    Finding,
    Outcome,
    Record,
    StackRef,
    StackState,
    StateOrigin,
)
from driftwarden.read.limits import Limits
from driftwarden.read.reading import Access
from driftwarden.remedy.plan import Wanted, plan_resource
from driftwarden.secrets import Offline
from tests.recordings.conftest import REGION, Answers, Read, live

ERROR = {"Error": {"ErrorCode": "AccessDeniedException", "Message": "not authorized to perform kms:Decrypt"}}
DECLARED = {"Environment": {"Variables": {"KEY": "***", "MODE": "a"}}, "MemorySize": 128}


@pytest.fixture
def function(answers: Answers) -> Answers:
    configuration = {"FunctionName": "app", "PackageType": "Zip", "MemorySize": 128, "Environment": ERROR}
    answers["lambda:GetFunction"] = {"Configuration": configuration}
    for name in ("FunctionRecursionConfig", "FunctionConcurrency", "FunctionCodeSigningConfig"):
        answers[f"lambda:Get{name}"] = {}
    answers["lambda:GetRuntimeManagementConfig"] = {}
    return answers


def examined(properties: dict[str, Any], *, observed: bool) -> tuple[Examination, Examiner]:
    record = Record(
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
    examiner = Examiner(
        state=state,
        access=Access(region=REGION, clients=Clients(region=REGION), limits=Limits()),
        resolver=Offline(),
        context=Context(region=REGION, account_id="111122223333", siblings=state.records),
        undeclared="report",
    )
    return examiner.look_into(record), examiner


def verdict(properties: dict[str, Any], *, observed: bool) -> Finding:
    return examined(properties, observed=observed)[0].finding


def test_variables_are_unknown(function: Answers, read: Read) -> None:
    assert live(read("AWS::Lambda::Function", "app"))["Environment"] == {"Variables": UNKNOWN}


@pytest.mark.parametrize("observed", [True, False])
def test_finding_names_missing_permission(function: Answers, observed: bool) -> None:
    finding = verdict(DECLARED, observed=observed)
    assert (finding.outcome, finding.cause, finding.changes) == (Outcome.NOT_COMPARED, Cause.REFUSED, ())
    assert "Environment.Variables" in finding.reason
    assert "kms:Decrypt" in finding.reason


@pytest.mark.parametrize("observed", [True, False])
def test_other_properties_are_compared_and_reverted(function: Answers, observed: bool) -> None:
    one, examiner = examined({**DECLARED, "MemorySize": 512}, observed=observed)
    assert one.finding.outcome is Outcome.DRIFTED
    assert [change.path for change in one.finding.changes] == [("MemorySize",)]
    decided = plan_resource(one, examiner, one.finding)
    assert isinstance(decided, Wanted)
    assert decided.step.properties == ("MemorySize",)


def test_unknown_variables_are_not_undeclared(function: Answers) -> None:
    finding = verdict({"MemorySize": 128}, observed=True)
    assert (finding.changes, finding.appeared) == ((), ())


@pytest.mark.parametrize("observed", [True, False])
def test_deleted_secret_variables_are_drift(function: Answers, observed: bool) -> None:
    function["lambda:GetFunction"]["Configuration"].pop("Environment")
    reference = "{{resolve:secretsmanager:db}}"
    finding = verdict({"Environment": {"Variables": {"A": reference, "B": "***"}}}, observed=observed)
    assert finding.outcome is Outcome.DRIFTED
    assert [(change.path[-1], change.state, change.aws) for change in finding.changes] == [
        ("A", reference, ABSENT),
        ("B", "***", ABSENT),
    ]
