"""An emulated stack for lifecycle tests: record a baseline, cause drift, and remediate it."""

from __future__ import annotations

import json
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import Any

import boto3
import pytest
from botocore.client import BaseClient
from botocore.exceptions import ClientError
from moto import mock_aws

from driftwarden.choice import EVERYTHING
from driftwarden.clients import Clients
from driftwarden.model import Live, Outcome, Record, StackRef, StackReport, StackState
from driftwarden.read.api import read_record
from driftwarden.read.limits import Limits
from driftwarden.read.reading import Access
from driftwarden.remedy.accept import AcceptPlan, accept, plan_accept
from driftwarden.remedy.plan import plan_stack
from driftwarden.remedy.revert import Result, Reverter
from driftwarden.remedy.steps import PlanContent, Status
from driftwarden.remedy.update import Patience
from driftwarden.scan import ScanSettings, StackExamination, examine_all, scan
from driftwarden.secrets import Redactor
from driftwarden.state import StateStore
from driftwarden.wording.paths import dotted
from tests.caller import from_nowhere

REGION = "us-east-1"
ACCOUNT = "123456789012"
BUCKET = f"cdkd-state-{ACCOUNT}"
REF = StackRef("Shop", REGION)
KEY = f"cdkd/{REF.name}/{REF.region}/state.json"
HASTY = Patience(retries=(0, 0), polls=(0,) * 50, settling=(0, 0))

READS = ("Get", "Describe", "List", "Head", "Batch", "Search")
CLIENTS = Clients(region=REGION)
"""Shared by all tests, which use the same credentials."""


class Life:
    """One recorded stack and its live resources."""

    def __init__(self) -> None:
        self.clients = CLIENTS
        self.store = StateStore(self.clients)
        self.redactor = Redactor()
        self.settings = ScanSettings()
        self.calls: list[tuple[str, dict[str, Any]]] = []
        self._rows: dict[str, dict[str, Any]] = {}
        boto3.client("s3", region_name=REGION).create_bucket(Bucket=BUCKET)

    def client(self, service: str) -> Any:
        """Return a client for creating resources and changing them out of band."""
        return boto3.client(service, region_name=REGION)

    def record(
        self,
        logical_id: str,
        resource_type: str,
        physical_id: str,
        properties: Mapping[str, Any] | None = None,
        *,
        observed: bool = True,
        uncaptured: Collection[str] = (),
        **fields: Any,
    ) -> None:
        """Add an existing resource to the state and, if `observed`, capture its live properties.

        `uncaptured` names derived properties that readers return but cdkd does not capture.
        """
        row: dict[str, Any] = {
            "physicalId": physical_id,
            "resourceType": resource_type,
            "properties": dict(properties or {}),
            **fields,
        }
        self._rows[logical_id] = row
        capturing = observed and "observedProperties" not in fields
        if capturing:
            row["observedProperties"] = {}  # makes the reader return the capture format
        self._save()
        if capturing:
            live = self.read(logical_id)
            row["observedProperties"] = {key: live[key] for key in live if key not in uncaptured}
            self._save()

    def _save(self) -> None:
        document = {"version": 8, "stackName": REF.name, "region": REGION, "resources": self._rows}
        boto3.client("s3", region_name=REGION).put_object(
            Bucket=BUCKET, Key=KEY, Body=json.dumps(document, default=str).encode()
        )

    @property
    def state(self) -> StackState:
        return self.store.load(REF)

    @property
    def document(self) -> dict[str, Any]:
        """The raw state document in the bucket."""
        body = boto3.client("s3", region_name=REGION).get_object(Bucket=BUCKET, Key=KEY)["Body"].read()
        document: dict[str, Any] = json.loads(body)
        return document

    def read(self, logical_id: str) -> dict[str, Any]:
        """Return all live properties of a recorded resource."""
        state = self.state
        record: Record = state.records[logical_id]
        access = Access(region=REGION, clients=self.clients, limits=Limits())
        result = read_record(record, access, state.records)
        assert isinstance(result, Live), result
        return dict(result.properties)

    def scan(self) -> StackReport:
        (report,) = scan([self.state], self.clients, settings=self.settings)
        return report

    def drift(self) -> dict[str, list[str]]:
        """Scan and return the drifted paths by logical id."""
        return drifted(self.scan())

    def examine(self, state: StackState | None = None) -> StackExamination:
        """Scan and return the report together with the live properties."""
        (examined,) = examine_all(
            [state or self.state], self.clients, settings=self.settings, redactor=self.redactor
        )
        return examined

    def plan(self) -> PlanContent:
        return plan_stack(self.examine())

    def withheld(self) -> list[str]:
        """Return the plan's reasons for refused properties and unremovable values."""
        plan = self.plan()
        stays = [item.cannot for removal in plan.removals for item in removal.items if item.cannot]
        return [refusal.reason for refusal in plan.refused] + stays

    def reverter(self, **changes: Any) -> Reverter:
        return Reverter(
            **{
                "store": self.store,
                "clients": self.clients,
                "redactor": self.redactor,
                "settings": self.settings,
                "patience": HASTY,
                **changes,
            }
        )

    def revert(self, plan: PlanContent | None = None) -> list[Result]:
        """Execute a plan. If undeclared values count as drift, also approve their removal."""
        consent = EVERYTHING if self.settings.undeclared == "drift" else None
        return self.reverter().revert(plan or self.plan(), removals=consent)

    def plan_accept(self) -> AcceptPlan:
        return plan_accept(self.examine())

    def accept(self) -> None:
        accept(self.store, self.plan_accept(), self.redactor)

    def forget_calls(self) -> None:
        self.calls.clear()

    def written(self) -> list[str]:
        """Return the write operations since `clear_calls`, excluding those on the state bucket."""
        return [operation for operation, _ in self.calls]

    def goes_round(
        self, logical_id: str, edit: Callable[[], object], *, expect: Sequence[str], side_effects: str = ""
    ) -> list[tuple[str, dict[str, Any]]]:
        """Assert that `edit` causes exactly the expected drift and that a revert restores every property.

        Returns:
            The revert's write requests.
        """
        state = self.state
        before = self.examine(state)
        assert drifted(before.report) == {}, "clean before the edit"
        edit()
        edited = self.examine(state)
        found = {name: sorted(paths) for name, paths in drifted(edited.report).items()}
        assert found == {logical_id: sorted(expect)}, "exactly the edit is reported"
        plan = plan_stack(edited)
        assert [r.reason for r in plan.refused] == []
        self.forget_calls()
        results = self.revert(plan)
        sent = list(self.calls)
        reason = side_effects and f"also changed during the update, outside the plan: {side_effects}"
        assert [(r.status, r.reason, r.remaining) for r in results] == [(Status.REVERTED, reason, ())]
        assert self.state == state, "a revert leaves the record alone"
        after = self.examine(state)
        assert drifted(after.report) == {}, "clean after the revert"
        whole = read_back(after, logical_id)
        assert whole == read_back(before, logical_id), "the whole read-back is what it was before the edit"
        return sent


def drifted(report: StackReport) -> dict[str, list[str]]:
    found = [finding for finding in report.findings if finding.outcome is Outcome.DRIFTED]
    return {finding.logical_id: [dotted(change.path) for change in finding.changes] for finding in found}


def read_back(examined: StackExamination, logical_id: str) -> dict[str, Any]:
    """Return the live properties that a scan read for one resource."""
    (live,) = (one.live for one in examined.examinations if one.record.logical_id == logical_id)
    assert live is not None, "it was read"
    return dict(live)


@pytest.fixture
def life(monkeypatch: pytest.MonkeyPatch) -> Iterator[Life]:
    """Yield an empty stack on moto that records resource writes in `calls`."""
    from_nowhere(monkeypatch, REGION)
    original = BaseClient._make_api_call
    with mock_aws():
        life = Life()

        def call(client: Any, operation: str, params: Any) -> Any:
            ours = params.get("Bucket") == BUCKET
            if not ours and not operation.startswith(READS):
                life.calls.append((operation, params))
            try:
                return original(client, operation, params)
            except NotImplementedError as missing:
                unknown = {"Error": {"Code": "UnknownOperation", "Message": str(missing)}}
                raise ClientError(unknown, operation) from missing

        monkeypatch.setattr(BaseClient, "_make_api_call", call)
        yield life
