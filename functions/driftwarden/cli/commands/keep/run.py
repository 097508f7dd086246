"""`driftwarden keep`: scan a stack, patch its template and print the result.

To keep an edit is to write its live value into the template. A handwritten template gets a diff, which
`--write` applies. A generated one, such as a CDK app's, gets advice on what to set in the app. A nested stack
has its own template, so each of its edits is refused with the command that keeps it.
"""

from __future__ import annotations

import shutil
import stat
import tempfile
from dataclasses import replace
from pathlib import Path
from typing import Final

from driftwarden.cli.commands.keep import KeepOptions
from driftwarden.cli.commands.keep.nested_stacks import add_nested_stack, find_nested_file, load_nested_stacks
from driftwarden.cli.commands.keep.output import print_keep_report
from driftwarden.cli.exit_codes import SUCCESS
from driftwarden.cli.lookup.rule_file import load_ignore_rules
from driftwarden.cli.lookup.scanner_data import add_snapshots, find_reports_bucket
from driftwarden.cli.lookup.selectors import apply_selector, parse_selectors, warn_unmatched_paths
from driftwarden.cli.lookup.stacks import StackSearch
from driftwarden.cli.session import CommandSession, create_session, warn_about_stack
from driftwarden.core.errors import StateError, UsageError
from driftwarden.core.exit_codes import is_fully_compared, is_incomplete
from driftwarden.core.findings import StackReport
from driftwarden.core.model import StackState
from driftwarden.core.selector import ResourceSelector
from driftwarden.core.text_files import encode_like, read_text
from driftwarden.keep.advice import is_generated
from driftwarden.keep.diff import format_diff
from driftwarden.keep.no_echo import register_no_echo
from driftwarden.keep.report import Status, advise_program, patch_template
from driftwarden.keep.source_lines import read_source_lines
from driftwarden.reports.display import format_resource
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.stack import StackScanDetails, scan_with_details
from driftwarden.state.cloudformation.source import CloudFormationSource
from driftwarden.state.template.parser import parse_template
from driftwarden.state.template.resolver import limit_recursion

_REFUSED: Final = 2


def run_keep(options: KeepOptions) -> int:
    """Run `keep`, and return the exit code."""
    session = create_session(
        options, prints_document=options.as_json, regions=options.regions, ignore_file=options.ignore_file
    )
    file = options.template or Path("cdk.out")
    if options.template and not file.exists():
        raise UsageError(f"--template: {file} does not exist.")
    text = _read_template(session, file)

    search = StackSearch(session, [options.stack])
    ref = search.select_one(options.stack)
    session = search.open_session(ref.source)
    state = session.store.load(ref)
    if not state.is_stable:
        raise StateError(f"A deploy of {ref.name} is running or has failed. Let it finish, or repair it.")

    settings = ScanSettings(strict=True, undeclared="drift", ignore=load_ignore_rules(session))
    settings = add_snapshots(session, settings, find_reports_bucket(session))
    only, _ = apply_selector(parse_selectors(session, ref, options.selectors, settings), [state])
    scan, nested_reports = _scan(session, state, settings, with_nested=not only)
    gaps = _check_scan(session, scan, only)

    source_lines = {}
    diff = ""
    if is_generated(state) or not isinstance(session.store, CloudFormationSource):
        report = advise_program(scan, only)
        source_lines = read_source_lines(_get_assembly_folder(file))
    elif text is None:
        raise UsageError(f"Name the template file of {ref.name} with --template.")
    else:
        with limit_recursion():
            report = patch_template(scan, only, text, session.store.open_loader(ref))
        if report.text is not None:
            diff = format_diff(str(file), text, report.text, session.redactor)
            if options.write:
                _write_template(file, text, report.text)

    report = replace(report, not_compared=gaps)
    for child in nested_reports:
        template = options.template
        if not is_generated(state):
            template = find_nested_file(file, ref, child.ref)
        report = add_nested_stack(report, child, template)

    is_written = options.write and bool(report.text)
    print_keep_report(session.out, report, diff, source_lines, is_written=is_written)
    if any(item.status is Status.REFUSED for item in report.results):
        return _REFUSED
    return SUCCESS


def _read_template(session: CommandSession, file: Path) -> str | None:
    """Return the file's text, and register its secrets. Return None for a folder, such as cdk.out."""
    if not file.is_file():
        return None
    text = read_text(file)
    register_no_echo(parse_template(text), {}, session.redactor)
    return text


def _get_assembly_folder(path: Path) -> Path:
    if path.is_file():
        return path.parent
    return path


def _scan(
    session: CommandSession, state: StackState, settings: ScanSettings, *, with_nested: bool
) -> tuple[StackScanDetails, list[StackReport]]:
    """Return the scan of a stack, and the reports of its nested stacks."""
    nested = []
    if with_nested:
        nested = load_nested_stacks(session, state.ref)
    readable = [item for item in nested if isinstance(item, StackState)]
    unreadable = [item for item in nested if isinstance(item, StackReport)]
    scan, *nested_scans = scan_with_details(
        [state, *readable], session.clients, settings=settings, redactor=session.redactor
    )
    return scan, [item.report for item in nested_scans] + unreadable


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
    for resource in gaps:
        if not (resource.cause or is_incomplete(resource)):
            continue
        reason = resource.reason or next((gap.reason for gap in resource.gaps if gap.fixable), "")
        message = f"{format_resource(resource)} was not fully compared: {reason}"
        if only:
            looks_clean = resource.logical_id not in found
        else:
            looks_clean = not found
        if is_incomplete(resource) and looks_clean:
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
