"""The `doctor` command: checks of a deployment."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, replace
from datetime import UTC, datetime, timedelta
from typing import Final

from driftwarden.aws.clients import Clients
from driftwarden.aws.error_codes import ACCESS_DENIED_CODES
from driftwarden.cli.commands.doctor.check import Check, build_failure, catch_errors
from driftwarden.cli.commands.doctor.delivery import send_test_messages
from driftwarden.cli.commands.doctor.monitoring import check_monitoring
from driftwarden.cli.output.console import ConsoleOutput
from driftwarden.cli.session import FAILED
from driftwarden.core.advice import format_stack_command
from driftwarden.core.deployment_outputs import TEMPLATE_PARAMETERS
from driftwarden.core.errors import ConfigurationError, CredentialsError, StateBucketNotFound
from driftwarden.core.exit_codes import INCOMPLETE
from driftwarden.core.formatting.lines import StyledLine
from driftwarden.core.formatting.names import format_count, format_stack_name
from driftwarden.core.formatting.timestamps import parse_timestamp
from driftwarden.core.model import SourceKind, StackId, StackRef
from driftwarden.findings.schedule import FULL_SCAN_INTERVAL
from driftwarden.fleet.deployment import (
    Deployment,
    FleetScanTarget,
    ScanTarget,
    StackScanTarget,
    find_deployment,
)
from driftwarden.reports.document import ScanReport
from driftwarden.reports.storage.keys import LATEST
from driftwarden.reports.storage.latest import load_latest_reports
from driftwarden.resources.schema import get_schema_date
from driftwarden.scan.sources import open_source
from driftwarden.state.keys import DEFAULT_PREFIX

_DENIAL: Final = re.compile(
    rf"\b({'|'.join(map(re.escape, sorted(ACCESS_DENIED_CODES)))}|denied|kms:Decrypt)\b"
)
_STABLE_STATUSES: Final = frozenset({"CREATE_COMPLETE", "UPDATE_COMPLETE", "IMPORT_COMPLETE"})
_EVENT_HISTORY_FIX: Final = "If it lasts, see docs/explanation/scans.md#busy-accounts."
_TEMPLATE_SCOPE_FIX: Final = f"check the stack parameter {TEMPLATE_PARAMETERS['regions']} and the exclusions"
_UNWATCHED: Final = "stacks not watched"
_MAX_LISTED_DENIALS: Final = 3
_MAX_SCHEMA_AGE_DAYS: Final = 90


def print_checks(checks: Iterable[Check], out: ConsoleOutput) -> int:
    """Print one line per check, or `{ok, checks}` as JSON. Return 1 if any check failed, otherwise 0."""
    results = list(checks)
    passed = all(result.status != "fail" for result in results)
    if out.json:
        out.print_json({"ok": passed, "checks": [asdict(result) for result in results]})
    else:
        out.print_lines(map(_format_check, results))
    return 0 if passed else FAILED


def _format_check(result: Check) -> StyledLine:
    text = f"{result.status.upper():4}  {result.check}: {result.message}"
    if result.status == "ok":
        return StyledLine(text)
    return StyledLine(f"{text} Fix: {result.fix}", "bad" if result.status == "fail" else "warn")


def run_checks(clients: Clients, name: str, *, send_test: bool = False) -> Iterator[Check]:
    """Check the deployment `name`. A check that cannot run fails without stopping independent ones.

    The checks only read, unless `send_test` asks for a test message on each topic.
    """
    try:
        yield Check("ok", "credentials", f"Account {clients.account_id}, region {clients.region}.")
    except (ConfigurationError, CredentialsError) as error:
        yield build_failure("credentials", str(error))
        return
    yield from catch_errors("deployment", _check_deployment(clients, name, send_test=send_test))
    yield _check_schema_age()


def _check_schema_age() -> Check:
    taken = get_schema_date()
    days = (datetime.now(UTC).date() - taken).days
    message = f"This CLI has AWS's resource schemas of {taken}, {days} day(s) old."
    if days <= _MAX_SCHEMA_AGE_DAYS:
        return Check("ok", "schemas", message)
    fix = "Upgrade the CLI and the deployment."
    return Check("warn", "schemas", f"{message} Newer properties may not be compared.", fix)


def _check_deployment(clients: Clients, name: str, *, send_test: bool) -> Iterator[Check]:
    deployment = find_deployment(clients, name)
    clients, installation = deployment.clients, deployment.main.installation
    scanners, fleets = deployment.list_targets(StackScanTarget), deployment.list_targets(FleetScanTarget)
    if unstable := [stack for stack in deployment.stacks if stack.status not in _STABLE_STATUSES]:
        statuses = " ".join(f"{stack.name} is {stack.status}." for stack in unstable)
        yield Check("fail", "deployment", statuses, f"Check its events, then {installation.deploy_advice}.")
    elif not scanners and not fleets:
        fix = installation.advise("add a stack or a fleet") or installation.deploy_advice
        yield Check("fail", "deployment", f"{name} has no scanners.", f"To add one, {fix}.")
    else:
        counts = {"listed stack": len(scanners), "fleet": len(fleets)}
        watched = " and ".join(format_count(count, noun) for noun, count in counts.items() if count)
        yield Check("ok", "deployment", f"{name} in {clients.region} has {watched}.")
    fix = f"To correct that, {installation.advise('check the name and `source` of the listed stack')}."
    yield from _check_sources(clients, scanners, fix)
    yield from catch_errors("last scan", _check_scanners(deployment, scanners))
    for fleet in fleets:
        yield from catch_errors(f"fleet {fleet.name}", _check_fleet(deployment, fleet))
    for result in catch_errors(_UNWATCHED, _check_unwatched(deployment, scanners, fleets)):
        yield replace(result, status="warn") if result.status == "fail" else result
    yield from catch_errors("monitoring", check_monitoring(deployment))
    if any(target.uses_event_history for target in (*scanners, *fleets)):
        yield from catch_errors("CloudTrail event history", _check_event_history(clients))
    if send_test:
        yield from catch_errors("test messages", send_test_messages(deployment))


def _check_sources(clients: Clients, scanners: Sequence[StackScanTarget], fix: str) -> Iterator[Check]:
    # Other accounts admit only the scanner, so its last scan is the check for those.
    local = [scanner for scanner in scanners if scanner.account == clients.account_id]
    cdkd = [scanner for scanner in local if scanner.source == SourceKind.CDKD]
    for location in sorted({(scanner.state_bucket, scanner.state_prefix) for scanner in cdkd}):
        stacks = [scanner for scanner in cdkd if (scanner.state_bucket, scanner.state_prefix) == location]
        yield from catch_errors("state bucket", _check_state_bucket(clients, *location, stacks, fix))
    if refs := {scanner.stack_id.ref for scanner in local if scanner.source == SourceKind.CLOUDFORMATION}:
        yield from catch_errors("CloudFormation stacks", _check_cloudformation(clients, refs, fix))


def _check_cloudformation(clients: Clients, refs: set[StackRef], fix: str) -> Iterator[Check]:
    source = open_source(SourceKind.CLOUDFORMATION, clients, regions=sorted({ref.region for ref in refs}))
    if missing := ", ".join(f"{ref.name} ({ref.region})" for ref in sorted(refs - set(source.list_stacks()))):
        message = " ".join([f"Not found: {missing}.", *source.warnings])
        yield Check("fail", "CloudFormation stacks", message, fix)
    else:
        yield Check("ok", "CloudFormation stacks", "Each watched stack is deployed.")


def _check_state_bucket(
    clients: Clients, bucket: str, prefix: str, scanners: Sequence[StackScanTarget], fix: str
) -> Iterator[Check]:
    recorded = set(
        open_source(SourceKind.CDKD, clients, state_bucket=bucket, state_prefix=prefix).list_stacks()
    )
    missing = ", ".join(
        f"{scanner.name} ({scanner.region})"
        for scanner in scanners
        if not recorded & {StackRef(scanner.name, scanner.region), StackRef(scanner.name, "")}
    )
    if missing:
        yield Check("fail", "state bucket", f"s3://{bucket}/{prefix} has no state for {missing}.", fix)
    else:
        yield Check("ok", "state bucket", f"s3://{bucket}/{prefix} has the state of each watched stack.")


def _check_unwatched(
    deployment: Deployment, scanners: Sequence[StackScanTarget], fleets: Sequence[FleetScanTarget]
) -> Iterator[Check]:
    """List this account's stacks that nothing scans, except for its own and the excluded ones."""
    clients = deployment.clients
    stacks = [scanner.stack_id for scanner in scanners]
    for inventory in filter(None, (fleet.load_inventory(deployment.reports) for fleet in fleets)):
        stacks += (member.stack_id for member in (*inventory.members, *inventory.excluded))
    watched = {stack.ref for stack in stacks if stack.account == clients.account_id}
    watched |= {
        StackRef(stack.name, clients.region, SourceKind.CLOUDFORMATION) for stack in deployment.stacks
    }
    regions = sorted({ref.region for ref in watched})
    existing = set(open_source(SourceKind.CLOUDFORMATION, clients, regions=regions).list_stacks())
    cdkd = [s for s in scanners if s.source == SourceKind.CDKD and s.account == clients.account_id]
    for bucket, prefix in {(s.state_bucket, s.state_prefix) for s in cdkd} or {("", DEFAULT_PREFIX)}:
        with suppress(StateBucketNotFound):
            existing.update(
                open_source(SourceKind.CDKD, clients, state_bucket=bucket, state_prefix=prefix).list_stacks()
            )
    names = [
        f"{format_stack_name(ref)} in {ref.source}"
        for ref in sorted(existing)
        if watched.isdisjoint(replace(ref, name=name) for name in ref.lineage)
    ]
    if names:
        fix = deployment.main.installation.advise("list them or add them to a fleet", _TEMPLATE_SCOPE_FIX)
        yield Check("warn", _UNWATCHED, f"{', '.join(names)}.", f"To detect their drift, {fix}.")
    else:
        yield Check("ok", _UNWATCHED, f"None in {', '.join(regions)}, apart from any that are excluded.")


def _check_fleet(deployment: Deployment, fleet: FleetScanTarget) -> Iterator[Check]:
    name, inventory = f"fleet {fleet.name}", fleet.load_inventory(deployment.reports)
    if inventory is None:
        yield Check(
            "fail", name, "No run was found.", f"Run `{deployment.format_command('scan', fleet.name)}`."
        )
        return
    if inventory.gaps:
        yield from (build_failure(name, f"{gap.source}: {gap.reason}") for gap in inventory.gaps)
    elif inventory.members:
        yield Check("ok", name, f"It has {len(inventory.members)} stack(s).")
    else:
        settings = "check `source`, `include`, `regions` and `state_prefix`"
        fix = deployment.main.installation.advise(settings, _TEMPLATE_SCOPE_FIX)
        yield Check("warn", name, "It has no stacks.", f"To add some, {fix}.")
    for marks in (marks for marks in inventory.marks if marks.problem):
        yield Check("warn", f"event history of {name}", marks.warning, _EVENT_HISTORY_FIX)
    minutes = max(fleet.interval_minutes, FULL_SCAN_INTERVAL // timedelta(minutes=1))
    daily = fleet.model_copy(update={"interval_minutes": minutes})
    yield from _check_scans(
        f"last scans of {name}", deployment, {m.stack_id: daily for m in inventory.members}
    )


def _check_scanners(deployment: Deployment, scanners: Sequence[StackScanTarget]) -> Iterator[Check]:
    """Check the last scan of each listed stack and its nested stacks.

    A nested stack without a recent report is assumed to have been removed.
    """
    listed = {scanner.stack_id: scanner for scanner in scanners}
    nested = {
        stack: scanner
        for stack, modified in deployment.reports.list_stacks(LATEST).items()
        for ancestor in stack.with_ancestors
        if (scanner := listed.get(ancestor)) and not _is_overdue(modified, scanner.interval_minutes)
    }
    yield from _check_scans("last scans of listed stacks", deployment, nested | listed)


def _is_overdue(scanned: datetime, interval_minutes: int) -> bool:
    return datetime.now(UTC) - scanned > 2 * timedelta(minutes=interval_minutes)


def _check_scans(name: str, deployment: Deployment, targets: Mapping[StackId, ScanTarget]) -> Iterator[Check]:
    """Yield a check for each problem, and one called `name` for all stacks without any."""
    healthy = 0
    for stack, report in zip(targets, load_latest_reports(deployment.reports, targets), strict=True):
        account = "" if stack.account == deployment.clients.account_id else f", {stack.account}"
        source = "" if stack.source == SourceKind.CDKD else ", CloudFormation"
        label = f"{stack.name} ({stack.region}{account}{source})"
        command = format_stack_command(deployment.main.name, "scan", stack)
        checks = [_check_last_scan(f"last scan of {label}", report, targets[stack].interval_minutes, command)]
        if report and not report.error:
            checks.append(_check_permissions(f"permissions for {label}", report, command))
        healthy += not any(checks)
        yield from filter(None, checks)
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
            "If it is a listed stack, deploy it again or remove its entry.",
        )
    if report.error:
        return build_failure(name, f"Failed at {report.finished_at}: {report.error.message}")
    if _is_overdue(parse_timestamp(report.finished_at), interval_minutes):
        fix = f"Check that its schedule is enabled, then run `{command}`."
        return Check("fail", name, f"{report.finished_at}, more than two schedule intervals ago.", fix)
    summary = report.summary
    message = f"{report.finished_at}, {summary.checked} of {summary.resources} resources fully checked."
    if report.exit_status == INCOMPLETE:
        return Check("warn", name, message, f"Run `{command}` to see the reasons.")
    return None


def _check_permissions(name: str, report: ScanReport, command: str) -> Check | None:
    """Check the last scan for denied reads, which reflect SCPs, boundaries and resource policies too."""
    denied = [entry for entry in report.uncompared if _DENIAL.search(entry.reason)]
    if not denied:
        return None
    advice = " ".join(f"{entry.logical_id}: {entry.reason}" for entry in denied[:_MAX_LISTED_DENIALS])
    more = f" `{command}` lists the others." if len(denied) > _MAX_LISTED_DENIALS else ""
    return Check("fail", name, f"Reads of {len(denied)} resource(s) were denied.", advice + more)


def _check_event_history(clients: Clients) -> Iterator[Check]:
    clients.retrying_client("cloudtrail").lookup_events(MaxResults=1)
    yield Check(
        "ok",
        "CloudTrail event history",
        "Available. It shows who made an edit or an approval, even without a trail.",
    )
