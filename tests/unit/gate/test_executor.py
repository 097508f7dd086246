"""What the executor writes, given the approved plan and a new plan of the stack."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from itertools import chain
from typing import Any
from unittest.mock import Mock, patch

import pytest

from driftwarden.core.errors import GateError
from driftwarden.core.findings import Finding
from driftwarden.core.model import Properties
from driftwarden.core.redacted import RedactedPath, mark_redacted
from driftwarden.gate.audit_store import AuditStore
from driftwarden.gate.documents import ResourceRevertResult
from driftwarden.gate.executor import PlanExecutor
from driftwarden.gate.expiry import EndedFindings
from driftwarden.remediation.model.hashes import compute_redacted_hash
from driftwarden.remediation.model.jobs import build_jobs
from driftwarden.remediation.model.plan import PlanContent, PlanEntry, PlannedResource, PlanScope
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.scan.resource.result import EvaluatedResource
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.stack import StackScanDetails
from driftwarden.secrets.by_value.redact import Redactor
from tests.support.gate.builders import (
    STATE,
    make_change,
    make_decision,
    make_document,
    make_plan,
    make_removal,
    make_result,
    make_step,
)
from tests.support.gate.plans import make_refusal
from tests.support.reports.memory_bucket import MemoryBucket
from tests.support.scanners import make_record, make_scanner, rescan_offline
from tests.support.tables import table

DRIFT_HASH = compute_redacted_hash(RedactedPath(("DelaySeconds",)), mark_redacted(9))
STEP = make_step() | {"driftHashes": [DRIFT_HASH]}
EDITED_STEP = STEP | {"liveHash": "other", "driftHashes": ["other"]}
REMOVAL = make_removal()
NEW_STATE = {"state": STATE | {"etag": "second"}}
END_TIMES = {("Orders", "DelaySeconds"): "09:00"}
DECLARED = {"DelaySeconds": 1}
MODULE = "driftwarden.gate.executor"


@dataclass
class FakeReverter:
    """Records the selected paths, and reports that `remaining` still differs."""

    remaining: tuple[Finding, ...]
    written: list[str] = field(default_factory=list)
    settings: ScanSettings = field(default_factory=lambda: ScanSettings(strict=False))
    put_backs: object = None
    concurrency: int = 1
    plan_id: str = ""

    def revert(
        self, plan: PlanContent, *, only: Any, removals: Any, split: Any, before_write: Any, store_result: Any
    ) -> None:
        for job in chain.from_iterable(split(build_jobs(plan, only, removals))):
            before_write(job.logical_id)
            self.written += [item.path for item in job.items]
            store_result(replace(job.build_result(RevertStatus.REVERTED, "sent"), remaining=self.remaining))


def scan_queue(name: str, live: Properties) -> EvaluatedResource:
    record = make_record("SQS::Queue", DECLARED, logical_id=name)
    return rescan_offline(make_scanner(record, (), "drift"), record, live, ScanSettings(strict=False))


@dataclass
class Case:
    """A run for the queue `Orders`.

    Attributes:
        approved: The entries of the approved plan.
        current: The entries of the executor's own plan, whose other fields are `current_fields`.
        live: What the executor reads. It matters only for items that its plan lacks.
        earlier: The status that an earlier attempt stored.
        after_write: What the reverter reads after its write.
    """

    approved: list[dict[str, Any]]
    current: list[dict[str, Any]]
    current_fields: Mapping[str, Any] = field(default_factory=dict)
    decision: Mapping[str, Any] = field(default_factory=dict)
    scope: PlanScope | None = field(default_factory=lambda: PlanScope(removals=True))
    live: Properties = field(default_factory=DECLARED.copy)
    after_write: Properties = field(default_factory=DECLARED.copy)
    ended: EndedFindings = field(default_factory=lambda: EndedFindings({}, False))
    earlier: str = ""
    has_requested_values: Callable[[PlanEntry], bool] = lambda entry: entry.logical_id == "Orders"
    lock_error: Exception | None = None

    def execute(self) -> tuple[ResourceRevertResult, list[str]]:
        """Return the stored result, and the written paths."""
        plan = make_document(*self.approved, scope=self.scope)
        store = AuditStore(MemoryBucket())
        if self.earlier:
            store.put_final_result(make_result(self.earlier, plan_id=plan.plan_id, reason="earlier"))
        reverter = FakeReverter(scan_queue("Orders", self.after_write).findings)
        executor = PlanExecutor(
            plan=plan,
            decision=make_decision(**{"plan_id": plan.plan_id, **self.decision}),
            audit_store=store,
            stack=self._stub_stack(reverter),
            execution="run",
            has_requested_values=self.has_requested_values,
            before_batch=lambda: None,
        )
        with patch.object(store, "get_ended_findings", return_value=self.ended):
            (result,) = executor.execute()
        return result, reverter.written

    def _stub_stack(self, reverter: FakeReverter) -> Mock:
        other = scan_queue("Other", {"DelaySeconds": 9})
        orders = scan_queue("Orders", self.live)
        scanner = make_scanner(orders.record, [other.record], "drift")
        stack = Mock(redactor=Redactor())
        stack.scan_for_revert.return_value = StackScanDetails(
            scanner=scanner,
            results=(other, orders),
            report=Mock(findings=()),
            settings=ScanSettings(strict=False),
        )
        stack.create_plan.return_value = make_plan(*self.current, **self.current_fields)
        stack.create_reverter.return_value = reverter
        stack.check_unlocked.side_effect = self.lock_error
        return stack


def is_step(entry: PlanEntry) -> bool:
    return isinstance(entry, PlannedResource)


@table(
    "case, paths",
    {
        "change": (Case([STEP], [STEP], live={"DelaySeconds": 9}), ["DelaySeconds"]),
        "removal": (Case([REMOVAL], [REMOVAL]), ["Tags.by"]),
        "both": (Case([STEP, REMOVAL], [STEP, REMOVAL]), ["DelaySeconds", "Tags.by"]),
        "plan without a scope": (Case([STEP], [STEP], scope=None), ["DelaySeconds"]),
        "new undeclared value": (
            Case([STEP], [STEP, REMOVAL], has_requested_values=is_step),
            ["DelaySeconds"],
        ),
        "new change": (
            Case([REMOVAL], [STEP, REMOVAL], has_requested_values=lambda entry: not is_step(entry)),
            ["Tags.by"],
        ),
        "change undone by hand": (Case([STEP, REMOVAL], [REMOVAL]), ["Tags.by"]),
        "value removed by hand": (Case([STEP, REMOVAL], [STEP]), ["DelaySeconds"]),
        "state written for another resource": (Case([STEP], [STEP], NEW_STATE), ["DelaySeconds"]),
        "interrupted before the write": (Case([STEP], [STEP], earlier="started"), ["DelaySeconds"]),
        "ended item is no longer planned": (
            Case([STEP, REMOVAL], [REMOVAL], ended=EndedFindings(END_TIMES, False)),
            ["Tags.by"],
        ),
    },
)
def test_writes_only_what_is_approved_and_still_needed(case: Case, paths: list[str]) -> None:
    result, written = case.execute()
    assert written == paths
    assert (result.status, result.reason) == ("reverted", "sent")


@table(
    "case",
    {
        "undone by hand": Case([STEP], []),
        "another resource drifted": Case(
            [STEP, REMOVAL], [make_step("Other"), make_removal("Other"), make_refusal("Other")]
        ),
        "another path is refused": Case([STEP], [make_refusal("Orders", changes=[make_change("Policy")])]),
        "a change is refused after a removal": Case([REMOVAL], [make_refusal("Orders", kind="refused")]),
        "an earlier attempt ended the finding": Case(
            [STEP], [], earlier="started", ended=EndedFindings(END_TIMES, True)
        ),
    },
)
def test_resource_with_its_expected_values_is_not_written(case: Case) -> None:
    result, written = case.execute()
    assert (result.status, written) == ("reverted", [])
    assert "no update was sent" in result.reason


@table(
    "case, reason",
    {
        "edited again": (
            Case([STEP], [EDITED_STEP]),
            "changed since the plan: the resource's live values changed",
        ),
        "new finding": (Case([STEP], [STEP], live={"DelaySeconds": 8}), "has a new finding"),
        "another undeclared value": (
            Case([REMOVAL], [make_removal(path="Tags.x")]),
            "the resource's undeclared values changed",
        ),
        "now refused": (Case([STEP], [make_refusal("Orders", kind="refused", reason="unsafe")]), "unsafe"),
        "deleted before a removal": (Case([REMOVAL], [make_refusal("Orders")]), "was deleted"),
        "masked value changed": (
            Case([STEP], [STEP], has_requested_values=lambda _: False),
            "a masked value",
        ),
        "masked undeclared value changed": (
            Case([REMOVAL], [REMOVAL], has_requested_values=is_step),
            "a masked value",
        ),
        "visible and masked values changed": (
            Case([STEP], [EDITED_STEP], has_requested_values=lambda _: False),
            "the resource's live values changed",
        ),
        "same edit made again": (
            Case([STEP], [STEP], ended=EndedFindings(END_TIMES, False)),
            "DelaySeconds closed at 09:00",
        ),
        "another edit after the end": (
            Case([STEP], [EDITED_STEP], ended=EndedFindings(END_TIMES, False)),
            "the resource's live values changed",
        ),
        "request expired": (
            Case([STEP], [], ended=EndedFindings(END_TIMES, True)),
            "DelaySeconds closed at 09:00",
        ),
        "deletion ended": (
            Case([make_step(path="")], [], ended=EndedFindings({("Orders", ""): "09:00"}, True)),
            "on Orders closed",
        ),
        "unplanned but still drifted": (Case([STEP], [], live={"DelaySeconds": 9}), "was not reverted"),
        "matches a newer state": (Case([STEP], [], NEW_STATE), "the state was written since"),
    },
)
def test_resource_that_changed_is_not_written(case: Case, reason: str) -> None:
    result, written = case.execute()
    assert (result.status, written) == ("changedSincePlanned", [])
    assert reason in result.reason


@table(
    "case, reason",
    {
        "finished": (Case([STEP], [STEP], earlier="failed", lock_error=GateError("locked")), "earlier"),
        "half written": (Case([STEP], [EDITED_STEP], earlier="started"), "was interrupted"),
    },
)
def test_retry_does_not_write_again(case: Case, reason: str) -> None:
    result, written = case.execute()
    assert (result.status, written) == ("failed", [])
    assert reason in result.reason


@table(
    "case, message",
    {
        "rejected": (Case([STEP], [STEP], decision={"decision": "reject"}), "was not approved"),
        "another plan": (Case([STEP], [STEP], decision={"plan_id": "b" * 64}), "was not approved"),
        "another stack": (Case([STEP], [STEP], decision={"stack": "Other"}), "was not approved"),
        "another account": (Case([STEP], [STEP], {"account": "999999999999"}), "the credentials are for"),
        "earlier attempt still runs": (
            Case([STEP], [STEP], earlier="started", lock_error=GateError("locked")),
            "locked",
        ),
    },
)
def test_run_is_refused(case: Case, message: str) -> None:
    with pytest.raises(GateError, match=message):
        case.execute()


@table(
    "entries, delay, is_partial",
    {
        "all reverted": ([STEP, REMOVAL], 1, False),
        "one of two": ([STEP, REMOVAL], 9, True),
        "none": ([STEP], 9, False),
    },
)
def test_partial_result(entries: list[dict[str, Any]], delay: int, is_partial: bool) -> None:
    result, _ = Case(entries, entries, after_write={"DelaySeconds": delay}).execute()
    assert result.is_partial is is_partial


@table(
    "case, statuses",
    {
        "conflict": (Case([STEP], [EDITED_STEP]), ["changedSincePlanned"]),
        "only started": (Case([STEP], [STEP], earlier="started"), []),
    },
)
def test_removals_learn_of_final_results(case: Case, statuses: list[str]) -> None:
    with patch(f"{MODULE}.PutBackTracker.record") as record:
        case.execute()
    assert [call.args[1] for call in record.call_args_list] == statuses
