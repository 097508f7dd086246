"""Plan the revert of one resource without AWS."""

from collections.abc import Sequence
from typing import Any
from unittest.mock import patch

from driftwarden.core.findings import UndeclaredMode
from driftwarden.core.model import Properties, PropertyPath, ResourceState
from driftwarden.core.rules.rule_file import parse_rules
from driftwarden.remediation.model.items import PlannedRemoval
from driftwarden.remediation.model.plan import PlannedResource, RefusedResource
from driftwarden.remediation.plan.planner import plan_resource
from driftwarden.remediation.plan.removal import ResolvedRemoval, plan_removal
from driftwarden.remediation.plan.step import ResolvedStep, ResourcePlan
from driftwarden.scan.settings import ScanSettings
from tests.support.scanners import make_scanner, rescan_offline


def plan_subject(
    resource_type: str,
    live: Properties,
    *,
    observed: Properties | None = None,
    template: Properties | None = None,
    siblings: Sequence[ResourceState] = (),
    leaves: tuple[PropertyPath, ...] = (),
    undeclared: UndeclaredMode = "report",
    ignored: Sequence[str] = (),
    **fields: Any,
) -> ResourcePlan:
    record = ResourceState(
        logical_id="Subject",
        resource_type=resource_type,
        physical_id="subject",
        properties=template if template is not None else observed or {},
        cdkd_capture=observed,
        no_echo_leaves=leaves,
        **fields,
    )
    scanner = make_scanner(record, siblings, undeclared)
    rules = "".join(f'[[ignore]]\nlogical_id = "*"\npath = "{path}"\nreason = "known"\n' for path in ignored)
    settings = ScanSettings(undeclared=undeclared, ignore=parse_rules(rules), strict=False)
    return plan_resource(rescan_offline(scanner, record, live, settings), scanner, settings)


def expect_resolved(planned: ResourcePlan) -> ResolvedStep:
    assert planned[0], planned
    return planned[0]


def expect_step(planned: ResourcePlan) -> PlannedResource:
    return expect_resolved(planned).step


def expect_refusal(planned: ResourcePlan) -> RefusedResource:
    step, (refusal,) = planned
    assert step is None
    return refusal


def plan_subject_removal(
    resource_type: str,
    live: dict[str, Any],
    *,
    observed: dict[str, Any] | None = None,
    template: dict[str, Any] | None = None,
    siblings: Sequence[ResourceState] = (),
) -> ResolvedRemoval | None:
    record = ResourceState(
        logical_id="Subject",
        resource_type=resource_type,
        physical_id="subject",
        properties=template or {},
        cdkd_capture=observed,
    )
    scanner = make_scanner(record, siblings, "report")
    with patch(
        "driftwarden.remediation.plan.checks.SafeguardFinder.find", return_value=None
    ):  # It reads from AWS.
        return plan_removal(rescan_offline(scanner, record, live, ScanSettings(strict=False)), scanner)


def list_removals(resource_type: str, live: dict[str, Any], **state: Any) -> dict[str, PlannedRemoval]:
    """Return the planned removals by dotted path."""
    planned = plan_subject_removal(resource_type, live, **state)
    return {item.path: item for item in planned.removal.items} if planned else {}
