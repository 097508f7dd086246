"""Plans a revert of each writable type, and prints the plans. A test runs this in processes of its own.

If its input has the plans of another process, it also executes those, and prints the results.
"""

import json
import random
import sys
from copy import deepcopy
from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.aws.clients import Clients
from driftwarden.core.model import StackState
from driftwarden.core.stacks import StateOrigin
from driftwarden.gate.audit_store import AuditStore
from driftwarden.gate.documents import PlanDocument
from driftwarden.gate.executor import PlanExecutor
from driftwarden.gate.plan_limits import limit_plan
from driftwarden.gate.rules import build_plan_document
from driftwarden.gate.scope import build_scope, limit_scan
from driftwarden.read.access import ReadAccess
from driftwarden.remediation.apply.revert import Reverter
from driftwarden.remediation.plan.partners import CompletedRequest
from driftwarden.remediation.plan.planner import plan_stack
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.stack import StackScanDetails, scan_stacks
from driftwarden.secrets.by_value.redact import Redactor
from tests.support.gate.builders import make_decision
from tests.support.gate.plans import NOW
from tests.support.memory.memory_aws import build_client_error
from tests.support.reports.memory_bucket import MemoryBucket
from tests.support.reverts.random_drift import WRITABLE, generate_drifted_rows, use_dictionary_as_aws
from tests.support.scanners import REF, make_record

EXAMPLES = 2
SETTINGS = ScanSettings(strict=True, undeclared="drift", keeps_details=True)
CLIENTS = Clients(region=REF.region)
CLIENTS.__dict__["account_id"] = "111122223333"


class OfflineStack:
    """Stands in for the gate's `RevertibleStack`."""

    create_plan = staticmethod(plan_stack)

    def __init__(self, rows: dict[str, Any]) -> None:
        records = {
            name: make_record(
                row["resourceType"], row["properties"], row.get("observedProperties"), logical_id=name
            )
            for name, row in rows.items()
        }
        origin = StateOrigin(bucket="b", key="k", etag="e")
        self.state = StackState(ref=REF, version=8, records=records, origin=origin)
        self.redactor = Redactor()

    def scan_for_revert(self) -> StackScanDetails:
        (scan,) = scan_stacks([self.state], None, CLIENTS, settings=SETTINGS, redactor=self.redactor)
        self._other_stacks = scan.scanner.context.other_stacks
        return scan

    def create_reverter(self) -> Reverter:
        store = Mock(load=lambda _: self.state, control=Mock(has_bucket=False))
        store.get_other_stacks.return_value = self._other_stacks
        return Reverter(store=store, clients=CLIENTS, redactor=self.redactor, settings=SETTINGS)


def plan_examples(cloud: dict[str, Any], type_name: str) -> tuple[OfflineStack, PlanDocument]:
    """Return the first random stack whose plan for all findings has a write."""
    rng = random.Random(type_name)  # noqa: S311
    for _ in range(20):
        stack = OfflineStack(generate_drifted_rows(cloud, type_name, WRITABLE[type_name], rng, EXAMPLES))
        scan = stack.scan_for_revert()
        scope = build_scope(CompletedRequest(scan.report.findings))
        plan = limit_plan(plan_stack(limit_scan(scan, scope)), scope)
        if plan.list_items():
            return stack, build_plan_document(plan, now=NOW)
    raise AssertionError(f"No example of {type_name} can be reverted.")


def execute(stack: Any, plan: PlanDocument) -> list[str]:
    """Return the reason for each resource to which nothing was sent."""
    executor = PlanExecutor(
        plan=plan,
        decision=make_decision(plan_id=plan.plan_id, region=REF.region, resources=list(stack.state.records)),
        audit_store=AuditStore(MemoryBucket()),
        stack=stack,
        execution="run",
        has_requested_values=lambda _: True,
        before_batch=lambda: None,
    )
    return [result.reason for result in executor.execute() if not result.sent]


def main(monkeypatch: pytest.MonkeyPatch, approved: dict[str, str]) -> dict[str, Any]:
    monkeypatch.setattr(ReadAccess, "request", Mock(side_effect=build_client_error("AccessDenied")))
    cloud = use_dictionary_as_aws(monkeypatch)
    output: dict[str, Any] = {}
    for name in sorted(WRITABLE):
        stack, plan = plan_examples(cloud, name)
        output[name] = {"plan": plan.to_json_bytes().decode()}
        if approved:
            # The dictionary replaces the readers, which may return keys in any order.
            cloud.update(json.loads(json.dumps(cloud), object_pairs_hook=lambda pairs: dict(pairs[::-1])))
            before = deepcopy(cloud)
            output[name]["skipped"] = execute(stack, PlanDocument.model_validate_json(approved[name]))
            output[name]["isWritten"] = cloud != before
    return output


if __name__ == "__main__":
    with pytest.MonkeyPatch.context() as patch:
        json.dump(main(patch, json.load(sys.stdin)), sys.stdout)
