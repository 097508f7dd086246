"""`driftwarden keep`: scan a stack, patch its template and print the result."""

from __future__ import annotations

import json
import shlex
import shutil
import stat
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

from driftwarden.cli.commands.drift.run import parse_selectors
from driftwarden.cli.lookup.scanner_data import add_snapshots, find_reports_bucket
from driftwarden.cli.lookup.stacks import StackSearch
from driftwarden.cli.options import list_scan_arguments
from driftwarden.cli.session import (
    CommandSession,
    apply_selector,
    load_ignore_rules,
    load_states,
    warn_about_stack,
    warn_unmatched_paths,
)
from driftwarden.core.errors import DriftwardenError, StateError, UsageError
from driftwarden.core.exit_codes import is_fully_compared, is_incomplete
from driftwarden.core.findings import StackReport, SuppressionKind
from driftwarden.core.formatting.lines import Style, StyledLine
from driftwarden.core.formatting.names import join_names
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.model import ABSENT, StackRef, StackState
from driftwarden.core.selector import ResourceSelector
from driftwarden.core.text_files import encode_like, read_text
from driftwarden.keep.advice import is_generated, read_source_lines
from driftwarden.keep.declarations import register_no_echo
from driftwarden.keep.report import (
    KeepReport,
    KeepResult,
    Status,
    advise_program,
    format_diff,
    patch_template,
)
from driftwarden.reports.display import format_location, format_resource
from driftwarden.scan.stack import ScanSettings, StackScanDetails, scan_with_details
from driftwarden.state.cloudformation.source import CloudFormationSource
from driftwarden.state.template.parser import parse_template
from driftwarden.state.template.resolver import limit_recursion

_REFUSED: Final = 2
_MAX_NAMES: Final = 10
_LABELS: Final = {Status.PARAMETER: "needs a parameter value", Status.DECLARED: "already declared"}


def run_keep(session: CommandSession) -> int:
    """Run `keep` with its parsed arguments and options, and return the exit code."""
    options = session.options
    file: Path = options["template"] or Path("cdk.out")
    if options["template"] and not file.exists():
        raise UsageError(f"--template: {file} does not exist.")
    text = read_text(file) if file.is_file() else None
    if text is not None:
        register_no_echo(parse_template(text), {}, session.redactor)
    search = StackSearch(session, [options["stack"]])
    ref = search.select_one(options["stack"])
    session = search.open_session(ref.source)
    state = session.store.load(ref)
    if not state.is_stable:
        raise StateError(f"A deploy of {ref.name} is running or has failed. Let it finish, or repair it.")
    settings = ScanSettings(strict=True, undeclared="drift", ignore=load_ignore_rules(session))
    settings = add_snapshots(session, settings, find_reports_bucket(session))
    only, _ = apply_selector(parse_selectors(session, ref, options["only"], settings), [state])
    nested = [] if only else _load_nested(session, ref)
    states = [state, *(item for item in nested if isinstance(item, StackState))]
    scan, *scans = scan_with_details(states, session.clients, settings=settings, redactor=session.redactor)
    gaps = _check_scan(session, scan, only)
    lines, diff = {}, ""
    if is_generated(state) or not isinstance(session.store, CloudFormationSource):
        report, lines = advise_program(scan, only), read_source_lines(file if text is None else file.parent)
    elif text is None:
        raise UsageError(f"Name the template file of {ref.name} with --template.")
    else:
        with limit_recursion():
            report = patch_template(scan, only, text, session.store.open_loader(ref))
        if report.text is not None:
            diff = format_diff(str(file), text, report.text, session.redactor)
            if options["write"]:
                _write_template(file, text, report.text)
    report = replace(report, not_compared=gaps)
    for child in (*(item.report for item in scans), *(i for i in nested if isinstance(i, StackReport))):
        names = child.ref.name.removeprefix(ref.name).split("~")[1:]
        template = options["template"] if is_generated(state) else _find_nested_file(file, names)
        report = _add_nested_stack(report, child, template)
    _print_report(session, report, diff, lines, is_written=bool(report.text and options["write"]))
    return _REFUSED if any(item.status is Status.REFUSED for item in report.results) else 0


def _load_nested(session: CommandSession, ref: StackRef) -> list[StackState | StackReport]:
    try:
        return load_states(session, session.store.list_nested(ref), raise_errors=False)
    except StateError as error:
        session.out.warn(f"The nested stacks were not checked: {error}")
        return []


def _find_nested_file(file: Path, logical_ids: Sequence[str]) -> Path:
    """Follow the local paths that `aws cloudformation package` and SAM accept. Otherwise return `FILE`."""
    with suppress(DriftwardenError, LookupError, OSError, TypeError):
        for name in logical_ids:
            properties = dict(parse_template(read_text(file)).resources[name]["Properties"])
            file = file.parent / (properties.get("TemplateURL") or properties["Location"])
        if file.is_file():
            return file
    return Path("FILE")


def _add_nested_stack(report: KeepReport, child: StackReport, template: Path | None) -> KeepReport:
    """Name each edit of a nested stack with the command that keeps it."""
    ref, file = child.ref, ("--template", str(template)) if template else ()
    arguments = shlex.join((ref.name, *file, "--stack-region", ref.region, *list_scan_arguments()))
    reason = f"It is in a nested stack, which has its own template. Run `driftwarden keep {arguments}`."
    edits = [
        KeepResult(finding=item, status=Status.REFUSED, reason=reason)
        for item in child.findings
        if not item.suppression or item.suppression.kind is SuppressionKind.ACCEPTANCE
    ]
    gaps = [] if all(map(is_fully_compared, child.resources)) else [ref.name]
    return replace(report, results=[*report.results, *edits], not_compared=[*report.not_compared, *gaps])


def _check_scan(session: CommandSession, scan: StackScanDetails, only: ResourceSelector) -> list[str]:
    """Return the selected resources that were not fully compared.

    Raises:
        StateError: A gap that the user can clear would look as if there were nothing to keep.
        UsageError: `--only` selects no finding.
    """
    report = scan.report
    warn_about_stack(session, report.ref, report.warnings)
    warn_unmatched_paths(session, only, [report])
    found = {item.logical_id for item in report.findings if only.covers(item.logical_id, item.path)}
    gaps = [
        item for item in report.resources if only.includes(item.logical_id) and not is_fully_compared(item)
    ]
    for resource in (item for item in gaps if item.cause or is_incomplete(item)):
        reason = resource.reason or next((gap.reason for gap in resource.gaps if gap.fixable), "")
        message = f"{format_resource(resource)} was not fully compared: {reason}"
        if is_incomplete(resource) and (not found or (only and resource.logical_id not in found)):
            raise StateError(message)
        session.out.warn(message)
    if only and not found:
        raise UsageError("--only selects no finding. `driftwarden drift` lists them.")
    return [resource.logical_id for resource in gaps]


def _write_template(file: Path, before: str, after: str) -> None:
    """Replace the file in one step, so that an interruption cannot leave half a template."""
    file = file.resolve()
    if read_text(file) != before:
        raise UsageError(f"{file} changed during the scan. Run the command again.")
    if not file.stat().st_mode & stat.S_IWUSR:  # Replacing a file needs no permission to write it.
        raise UsageError(f"{file} is read-only.")
    with tempfile.TemporaryDirectory(dir=file.parent) as folder:
        patched = Path(folder, file.name)
        patched.write_bytes(encode_like(after, file.read_bytes()))
        shutil.copymode(file, patched)
        patched.replace(file)


def _print_report(
    session: CommandSession, report: KeepReport, diff: str, lines: Mapping[str, str], *, is_written: bool
) -> None:
    entries = [_build_entry(item, lines) for item in report.results]
    if session.out.json:
        document = {
            "findings": entries,
            "parameters": dict(report.parameters),
            "diff": diff,
            "written": is_written,
            "notes": list(report.notes),
            "notCompared": list(report.not_compared),
        }
        session.out.write_document([dumps(document, indent=True) + b"\n"], None)
        return
    session.out.write_document([f"{diff}\n".encode()] if diff else [], None)
    for item, entry in zip(report.results, entries, strict=True):
        session.out.print_lines(_format_result(item, entry))
    summary = [] if entries else ["There is no finding to keep."]
    if report.parameters:
        summary += ["Pass these parameters when you deploy. A new Default does not change an existing stack."]
        summary += (f"  {shlex.quote(f'{name}={value}')}" for name, value in report.parameters.items())
    summary += report.notes
    if report.not_compared:
        names = join_names(list(report.not_compared), _MAX_NAMES)
        summary += [f"Edits can be missing, because these were not fully compared (see `drift`): {names}."]
    if report.text:
        summary += ["The file was changed." if is_written else "To change the file, add --write."]
    session.out.print_lines(map(StyledLine, summary))


def _build_entry(item: KeepResult, lines: Mapping[str, str]) -> dict[str, Any]:
    finding, construct = item.finding, item.construct_path
    details = {
        "reason": item.reason,
        "constructPath": construct,
        "source": lines.get(construct) or lines.get(construct.rpartition("/")[0]),
        "advice": item.advice,
    }
    return {
        "id": finding.id,
        "logicalId": finding.logical_id,
        "path": format_path(finding.path),
        "severity": finding.severity.level.value,
        "status": item.status.value,
        **{name: text for name, text in details.items() if text},
        **({} if item.value is ABSENT else {"value": item.value}),
    }


def _format_result(item: KeepResult, entry: Mapping[str, Any]) -> Iterator[StyledLine]:
    style: Style = "warn" if item.status is Status.REFUSED else "good"
    yield StyledLine(
        f"{_LABELS.get(item.status, item.status)}: {format_location(item.finding)} ({item.finding.id})", style
    )
    value = "" if item.value is ABSENT else f": {json.dumps(item.value, ensure_ascii=False)}"
    details = (
        item.reason,
        item.construct_path and f"construct: {item.construct_path}",
        "source" in entry and f"source: {entry['source']}",
        item.advice and f"to keep it, {item.advice}{value}",
    )
    yield from (StyledLine(f"    {text}") for text in details if text)
