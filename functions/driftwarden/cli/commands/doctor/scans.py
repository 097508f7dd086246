"""The `doctor` checks that the last scan of each watched stack is recent and complete."""

import re
from collections.abc import Iterator, Mapping, Sequence
from datetime import UTC, datetime, timedelta
from typing import Final

from driftwarden.aws.error_codes import ACCESS_DENIED_CODES
from driftwarden.cli.commands.doctor.check import Check, build_failure
from driftwarden.core.advice import format_stack_command
from driftwarden.core.deployment_settings import advise_change
from driftwarden.core.exit_codes import INCOMPLETE, is_incomplete
from driftwarden.core.formatting.names import format_count
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.deployment.lookup import Deployment, FleetScanTarget, ScanTarget, StackScanTarget
from driftwarden.findings.schedule import FULL_SCAN_INTERVAL
from driftwarden.reports.document import ScanReport
from driftwarden.storage.keys import LATEST
from driftwarden.storage.latest import load_latest_reports

_DENIAL: Final = re.compile(
    rf"\b({'|'.join(map(re.escape, sorted(ACCESS_DENIED_CODES)))}|denied|kms:Decrypt)\b"
)
_EVENT_HISTORY_FIX: Final = 'If this persists, see "Busy accounts" in the guide "Troubleshooting".'
_MAX_LISTED_DENIALS: Final = 3


def check_fleet(deployment: Deployment, fleet: FleetScanTarget) -> Iterator[Check]:
    """Check a fleet's last run, and the last scan of each of its stacks."""
    name = f"fleet {fleet.name}"
    inventory = fleet.load_inventory(deployment.reports)
    if inventory is None:
        yield Check(
            "fail",
            name,
            "No scan of this fleet was found.",
            f"Run `{deployment.format_command('scan', fleet.name)}`.",
        )
        return
    if inventory.gaps:
        yield from (build_failure(name, f"{gap.location}: {gap.reason}") for gap in inventory.gaps)
    elif inventory.members:
        count = sum(not member.ref.is_placeholder for member in inventory.members)
        yield Check("ok", name, f"The fleet has {format_count(count, 'stack')}.")
    else:
        fix = advise_change("check `source`, `include`, `regions` and `state_prefix`")
        yield Check("warn", name, "The fleet has discovered no stacks.", f"To add stacks, {fix}.")

    for marks in inventory.marks:
        if marks.problem:
            yield Check("warn", f"CloudTrail event history of {name}", marks.warning, _EVENT_HISTORY_FIX)

    # A fleet that runs often scans an unchanged stack only once a day.
    minutes = max(fleet.interval_minutes, FULL_SCAN_INTERVAL // timedelta(minutes=1))
    daily = fleet.model_copy(update={"interval_minutes": minutes})
    yield from _check_scans(
        f"last scans of {name}", deployment, {m.stack_id: daily for m in inventory.members}
    )


def check_scanners(deployment: Deployment, scanners: Sequence[StackScanTarget]) -> Iterator[Check]:
    """Check the last scan of each listed stack and its nested stacks.

    A nested stack without a recent report is assumed to have been removed.
    """
    listed = {scanner.stack_id: scanner for scanner in scanners}
    nested = {}
    for stack, modified in deployment.reports.list_stacks(LATEST).items():
        for ancestor in stack.with_ancestors:
            scanner = listed.get(ancestor)
            if scanner and not _is_overdue(modified, scanner.interval_minutes):
                nested[stack] = scanner
    yield from _check_scans("last scans of listed stacks", deployment, nested | listed)


def _is_overdue(scanned: datetime, interval_minutes: int) -> bool:
    return datetime.now(UTC) - scanned > 2 * timedelta(minutes=interval_minutes)


def _check_scans(name: str, deployment: Deployment, targets: Mapping[StackId, ScanTarget]) -> Iterator[Check]:
    """Yield a check for each problem, and one called `name` for all stacks without any."""
    healthy = 0
    for stack, report in zip(targets, load_latest_reports(deployment.reports, targets), strict=True):
        place = stack.region
        if stack.account != deployment.clients.account_id:
            place += f", {stack.account}"
        if stack.source != SourceKind.CDKD:
            place += ", CloudFormation"
        label = f"{stack.name} ({place})"

        command = format_stack_command(deployment.main.name, "scan", stack)
        checks = [_check_last_scan(f"last scan of {label}", report, targets[stack].interval_minutes, command)]
        if report and not report.error:
            checks.append(_check_permissions(f"permissions for {label}", report, command))
        problems = [check for check in checks if check is not None]
        yield from problems
        if not problems:
            healthy += 1
    if healthy:
        yield Check("ok", name, f"Recent and complete for {format_count(healthy, 'stack')}.")


def _check_last_scan(
    name: str, report: ScanReport | None, interval_minutes: int, command: str
) -> Check | None:
    if report is None:
        return Check("fail", name, "No readable report was found.", f"Run `{command}`.")
    if report.error and report.destroyed:
        return Check(
            "warn",
            name,
            "The stack was destroyed.",
            "If watched-stacks.toml lists the stack, deploy the stack again or remove its entry.",
        )
    time = format_timestamp(report.finished_at)
    if report.error:
        return build_failure(name, f"Failed at {time}: {report.error.message}")
    if _is_overdue(report.finished_at, interval_minutes):
        fix = f"Check that the stack's scan schedule is enabled, then run `{command}`."
        return Check("fail", name, f"The last scan was at {time}, more than two schedule intervals ago.", fix)
    summary = report.summary
    message = f"At {time}, {summary.checked} of {summary.resources} resources were fully checked."
    # Drift takes precedence in the exit status, so that alone can hide a resource that was not read.
    if report.exit_status == INCOMPLETE or any(map(is_incomplete, report.resources)):
        return Check("warn", name, message, f"Run `{command}` to see the reasons.")
    return None


def _check_permissions(name: str, report: ScanReport, command: str) -> Check | None:
    """Check the last scan for denied reads, which reflect SCPs, boundaries and resource policies too."""
    denied = [entry for entry in report.uncompared if _DENIAL.search(entry.reason)]
    if not denied:
        return None
    advice = " ".join(f"{entry.logical_id}: {entry.reason}" for entry in denied[:_MAX_LISTED_DENIALS])
    if len(denied) > _MAX_LISTED_DENIALS:
        advice += f" `{command}` lists the others."
    return Check("fail", name, f"Reads of {format_count(len(denied), 'resource')} were denied.", advice)
