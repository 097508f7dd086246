"""The `explain` command: one resource's drift, author, history and next steps."""

from __future__ import annotations

from dataclasses import replace
from datetime import UTC, datetime
from typing import Final

from driftwarden.aws.error_codes import ACCESS_DENIED_CODES, get_error_code
from driftwarden.cli.commands.explain.stack import explain_stack
from driftwarden.cli.commands.explain.text import ResourceDetails, format_explanation
from driftwarden.cli.lookup import resources as inspect
from driftwarden.cli.lookup.findings import StoredFinding, find_finding
from driftwarden.cli.lookup.scanner_data import add_snapshots, find_reports_bucket, open_event_history
from driftwarden.cli.lookup.sources import switch_source
from driftwarden.cli.lookup.stacks import identifies_stack
from driftwarden.cli.options import list_scan_arguments
from driftwarden.cli.session import CommandSession, load_ignore_rules, scan_for_findings
from driftwarden.core.advice import DEFAULT_DEPLOYMENT
from driftwarden.core.errors import ConfigurationError, DriftwardenError, PublishError, ReadError, UsageError
from driftwarden.core.finding_ids import complete_id, is_finding_id
from driftwarden.core.finding_status import ChangeActor
from driftwarden.core.findings import StackReport
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.model import NotComparedCause, StackId, StackRef
from driftwarden.findings.evidence import identify_value
from driftwarden.findings.model import COVERAGE_GAP_ID, SCAN_FAILURE_ID
from driftwarden.reports.display import sort_findings
from driftwarden.reports.document import ScanReport
from driftwarden.reports.next_steps import StackCommands, list_state_options
from driftwarden.reports.storage.keys import build_report_key
from driftwarden.reports.storage.s3 import ReportBucket
from driftwarden.scan.cloudtrail.attribution.attributor import Attributor
from driftwarden.scan.decisions import explain_result
from driftwarden.scan.stack import ScanSettings, scan_single_resource
from driftwarden.secrets.physical_ids import mask_physical_id

_REPEATED_OPTIONS: Final = ("profile", "role_arn", "reports_bucket", "control_bucket")


def run_explain(session: CommandSession) -> int:
    """Explain one resource. With `--json`, print only its live properties.

    If the stack of a stored finding cannot be read, for example in another account, the scanner's report is
    shown instead of a new scan.

    The option `target` is a finding id, a resource's construct path, or a stack. With a stack, `resource` is
    a logical id, a construct path or a finding id.

    Returns:
        Exit code 0, even if the resource has drifted.
    """
    options = session.options
    target, resource = options["target"], options["resource"]
    if not resource and not identifies_stack(target):
        if session.out.json:
            raise UsageError("Name a finding id, a construct path, or a stack and a logical id.")
        return explain_stack(session)
    if options["account"]:
        raise UsageError("--account applies only to a stack. For a resource, name its finding's id.")
    name = resource or target
    bucket = find_reports_bucket(session)
    needs_history = is_finding_id(name) or not session.out.json
    try:
        stored = find_finding(session, bucket if needs_history else None, target, resource)
    except PublishError as error:
        session.out.warn(f"only this account is searched, and no history or gate is shown. {error}")
        stored = find_finding(session, None, target, resource)
    stack, name = stored.stack, stored.id or name
    settings = add_snapshots(session, ScanSettings(undeclared="drift", strict=True), bucket)
    try:
        source = _open_stack(session, stack, stored)
        settings = replace(settings, ignore=() if session.out.json else load_ignore_rules(source))
        logical_id = stored.logical_id or name
        if is_finding_id(logical_id):
            found = {item.id: item.logical_id for item in scan_for_findings(source, stack.ref, settings)}
            name = complete_id(name, found)
            logical_id = found[name]
        if session.out.json:
            return inspect.print_live_properties(source, stack.ref, logical_id, settings)
        details = _scan(source, stack.ref, logical_id, settings, stored, bucket)
    except DriftwardenError as error:
        if session.out.json or not (stored.logical_id and stored.report):
            raise
        # The viewer and responder policies read no stack, so a denial is expected and needs no fix.
        is_denied = get_error_code(error.__cause__) in ACCESS_DENIED_CODES
        reason = "Your credentials cannot read them." if is_denied else error
        session.out.warn(f"showing the scan of {stored.report.finished_at}, not live values. {reason}")
        details = _build_from_report(session, stored.report, stored.logical_id)
    commands = _build_commands(details.report, stack, stored.report, options["deployment"])
    details = replace(details, finding_id=name, history=stored.history)
    if bucket and (report := stored.report):
        key = build_report_key(stack, report.finished_at, report.scan_id)
        details = replace(details, report_url=bucket.get_url(key), scanner=report.scanner)
    session.out.print_lines(format_explanation(details, commands, verbose=options["verbose"]))
    return 0


def _open_stack(session: CommandSession, stack: StackId, stored: StoredFinding) -> CommandSession:
    """Return the session of a stack's source. For an id, cdkd's state is where the scanner read it."""
    if stored.logical_id in (SCAN_FAILURE_ID, COVERAGE_GAP_ID):
        raise UsageError("The finding is about a scan, not about a resource.")
    if stack.account != session.clients.account_id:
        raise ConfigurationError(f"For live values, add --role-arn with a role in account {stack.account}.")
    if is_finding_id(session.options["target"]):
        session = session.with_options(**stored.state_options)
    return switch_source(session, stack.source)


def _scan(
    session: CommandSession,
    ref: StackRef,
    name: str,
    settings: ScanSettings,
    stored: StoredFinding,
    bucket: ReportBucket | None,
) -> ResourceDetails:
    state = session.store.load(ref)
    record = inspect.get_readable_resource(state, name)
    scan = scan_single_resource(state, record, session.clients, settings=settings, redactor=session.redactor)
    (resource,) = scan.report.resources
    if resource.cause is NotComparedCause.READ_FAILED and stored.finding and not scan.report.findings:
        raise ReadError(resource.reason)
    events = open_event_history(bucket, session.clients)
    attributor = Attributor(state=state, findings=scan.report.findings, events=events)
    history, now = stored.history, format_timestamp(datetime.now(UTC))
    tracked = {history.get_id(item): item for item in history.open_findings} if history else {}
    authors: dict[str, tuple[ChangeActor | None, str]] = {}
    for finding in sort_findings(scan.report.findings):
        item = tracked.get(finding.id)
        is_same = item is not None and item.digest == identify_value(finding)
        since = history.get_read_time(record.logical_id) if history else ""
        window = (item.edited_after, item.since) if item and is_same else (since, now)
        authors[format_path(finding.path)] = (
            (item.who, "")
            if item and item.who and is_same
            else attributor.find_author(finding, *window, session.redactor.sanitize_text)
        )
    physical_id = session.redactor.sanitize_text(mask_physical_id(record, state.records))
    return ResourceDetails(
        report=replace(scan.report, resources=(replace(resource, physical_id=physical_id),)),
        logical_id=record.logical_id,
        decisions=explain_result(scan.results[0]),
        authors=authors,
    )


def _build_from_report(session: CommandSession, scan: ScanReport, logical_id: str) -> ResourceDetails:
    """Select a resource from a stored report. A failed or incomplete scan is a finding without one."""
    resources = [item for item in scan.resources if item.logical_id == logical_id] or scan.uncompared
    report = StackReport(
        ref=scan.stack_id.ref,
        findings=tuple(finding for finding in scan.findings if finding.logical_id == logical_id),
        resources=tuple(map(session.redactor.redact_resource, resources)),
        policy=scan.policy,
        origin=scan.state,
        warnings=(*scan.warnings, *([scan.error.message] if scan.error else ())),
        account=scan.account,
    )
    return ResourceDetails(report=report, logical_id=logical_id)


def _build_commands(
    report: StackReport, stack: StackId, scan: ScanReport | None, deployment: str
) -> StackCommands:
    commands = StackCommands.from_scan_report(scan) if scan else StackCommands(stack.ref)
    state_options = list_state_options(stack.ref, report.origin, stack.account)
    return replace(
        commands.with_origin(report.origin),
        options=(*state_options, *list_scan_arguments(_REPEATED_OPTIONS)),
        deployment=commands.deployment if deployment == DEFAULT_DEPLOYMENT else deployment,
    )
