"""Which items of a scan and a plan a request covers."""

from dataclasses import replace
from typing import Any
from unittest.mock import Mock

import pytest

from driftwarden.core.errors import UsageError
from driftwarden.core.findings import Suppression, SuppressionKind
from driftwarden.gate.plan_limits import limit_plan
from driftwarden.gate.scope import build_selector, limit_scan, resolve_findings
from driftwarden.remediation.model.items import ItemKey
from driftwarden.remediation.model.plan import PlanScope
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.stack import StackScanDetails
from tests.support.gate.builders import make_change, make_plan, make_removal, make_step
from tests.support.gate.plans import make_refusal, make_resource
from tests.support.scanners import make_record, make_scanner, rescan_offline
from tests.support.tables import table

STACK = PlanScope()
WITH_REMOVALS = PlanScope(removals=True)
BY_ID = PlanScope(paths={"Orders": ("DelaySeconds", "Tags.by")})
ROLE = "AWS::IAM::Role"
IGNORED = Suppression(kind=SuppressionKind.RULE, by="rule 1")


@table(
    "entry, scope, is_applied, refusals",
    {
        "change": (make_step(), STACK, True, []),
        "requested change": (make_step(), BY_ID, True, []),
        "change of another resource": (make_step("Other"), BY_ID, False, []),
        "removal that is not requested": (make_removal(), STACK, False, []),
        "all removals": (make_removal(), WITH_REMOVALS, True, []),
        "requested removal": (make_removal(), BY_ID, True, []),
        "removal of another resource": (make_removal("Other", safeguard="it denies"), BY_ID, False, []),
        "refusal": (make_refusal("Orders"), STACK, False, ["deleted"]),
        "requested refusal": (make_refusal("Orders"), BY_ID, False, ["deleted"]),
        "refusal of another resource": (make_refusal("Other"), BY_ID, False, []),
        "impossible removal": (make_removal(cannot="no API"), BY_ID, False, ["refused"]),
        "safeguard": (make_step(safeguard="it denies"), STACK, False, ["leftAlone"]),
        "concern": (make_step(concern="it opens"), STACK, False, ["leftAlone"]),
        "requested concern": (make_step(concern="it opens"), BY_ID, True, []),
        "added denial": (make_removal(safeguard="it denies"), STACK, False, ["leftAlone"]),
        "added denial among removals": (
            make_removal(safeguard="it denies"),
            WITH_REMOVALS,
            False,
            ["leftAlone"],
        ),
    },
)
def test_plan_is_limited(
    entry: dict[str, Any], scope: PlanScope, is_applied: bool, refusals: list[str]
) -> None:
    plan = limit_plan(make_plan(entry), scope)
    assert bool(plan.resources or plan.removals) is is_applied
    assert [refusal.kind for refusal in plan.refused] == refusals


@pytest.mark.parametrize("name", ["cannot", "safeguard", "concern"])
def test_refusal_gives_its_cause(name: str) -> None:
    (refusal,) = limit_plan(make_plan(make_removal(**{name: "the cause"})), WITH_REMOVALS).refused
    assert "the cause" in refusal.reason


HELD = make_step("Policy", safeguard="it grants")


@table(
    "removal, put_back, scope, is_removed",
    {
        "policy, put-back held": (make_removal("Orders", ROLE), HELD, WITH_REMOVALS, False),
        "policy, put-back refused": (
            make_removal("Orders", ROLE),
            make_refusal("Policy", changes=[make_change()]),
            WITH_REMOVALS,
            False,
        ),
        "policy, put-back written": (make_removal("Orders", ROLE), make_step("Policy"), WITH_REMOVALS, True),
        "critical policy": (make_removal("Orders", ROLE, severity="critical"), HELD, WITH_REMOVALS, True),
        "replaced value": (make_removal("Orders", ROLE, to="earlier"), HELD, WITH_REMOVALS, True),
        "setting": (make_removal(severity="medium"), HELD, WITH_REMOVALS, False),
        "both requested by id": (
            make_removal(),
            HELD,
            PlanScope(paths=BY_ID.paths | {"Policy": ("DelaySeconds",)}),
            False,
        ),
        "only the removal requested by id": (make_removal(), HELD, BY_ID, True),
    },
)
def test_replacement_waits_for_its_put_back(
    removal: dict[str, Any], put_back: dict[str, Any], scope: PlanScope, is_removed: bool
) -> None:
    plan = make_plan(removal, put_back)
    plan.put_backs[ItemKey("Orders", ("Tags", "by"))] = [ItemKey("Policy", ("DelaySeconds",))]
    assert bool(limit_plan(plan, scope).removals) is is_removed


def test_held_change_takes_its_property_warning_and_risk_along() -> None:
    changes = [
        make_change("A", warnings=["slow"]),
        make_change("B", safeguard="it denies", warnings=["lost"]),
    ]
    step = make_resource("Orders", changes=changes, properties=["A", "B"])
    risks = [
        {"logicalId": "Orders", "path": path, "removal": False, "severity": "high", "reason": ""}
        for path in "AB"
    ]
    plan = limit_plan(make_plan(step, risks=risks), STACK)
    assert plan.resources[0].properties == ("A",)
    assert [item.warnings for _, item in plan.list_items()] == [("slow",)]
    assert [risk.path for risk in plan.risks] == ["A"]


def scan_queues() -> StackScanDetails:
    """Scan two drifted queues, each in a construct of its own."""
    records = [
        make_record(
            "SQS::Queue", {"DelaySeconds": 1}, logical_id=name, construct_path=f"Shop/{name}/Resource"
        )
        for name in ("Orders", "Other")
    ]
    scanner = make_scanner(records[0], records, "drift")
    results = tuple(
        rescan_offline(scanner, record, {"DelaySeconds": 9}, ScanSettings(strict=False)) for record in records
    )
    return StackScanDetails(
        scanner=scanner, results=results, report=Mock(), settings=ScanSettings(strict=False)
    )


@table(
    "scope, names",
    {
        "stack": (STACK, ["Orders", "Other"]),
        "findings": (BY_ID, ["Orders"]),
        "construct": (PlanScope(construct_path="Shop/Other"), ["Other"]),
    },
)
def test_scan_is_limited(scope: PlanScope, names: list[str]) -> None:
    findings = [result.findings[0] for result in limit_scan(scan_queues(), scope).results]
    assert [finding.logical_id for finding in findings if not finding.suppression] == names


def test_limited_scan_keeps_the_redacted_suppression_of_a_finding() -> None:
    scan = scan_queues()
    (pair,) = scan.results[0].pairs
    result = replace(
        scan.results[0], pairs=(pair._replace(finding=replace(pair.finding, suppression=IGNORED)),)
    )
    assert limit_scan(replace(scan, results=(result,)), BY_ID).results[0].findings[0].suppression == IGNORED


def test_empty_construct_is_an_error() -> None:
    with pytest.raises(UsageError, match="no resource in the construct"):
        limit_scan(scan_queues(), PlanScope(construct_path="Shop/Typo"))


def test_suppressed_finding_cannot_be_requested() -> None:
    (finding,) = scan_queues().results[0].findings
    scan = Mock(report=Mock(findings=[finding]))
    assert resolve_findings([finding.id], scan) == [finding]
    scan.report.findings = [replace(finding, suppression=IGNORED)]
    with pytest.raises(UsageError, match="is not reverted"):
        resolve_findings([finding.id], scan)


def test_resource_without_paths_selects_nothing() -> None:
    assert build_selector({"Orders": []}) is None
