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
from driftwarden.cli.commands.keep.nested_stacks import add_nested_stack, find_nested_file
from driftwarden.cli.commands.keep.output import print_keep_report
from driftwarden.cli.commands.keep.scan import scan_selected
from driftwarden.cli.exit_codes import SUCCESS
from driftwarden.cli.lookup.stacks import StackSearch
from driftwarden.cli.session import CommandSession, create_session
from driftwarden.core.errors import UsageError
from driftwarden.core.text_files import encode_like, read_text
from driftwarden.keep.advice import is_generated
from driftwarden.keep.diff import format_diff
from driftwarden.keep.no_echo import register_no_echo
from driftwarden.keep.report import Status, advise_program, patch_template
from driftwarden.keep.source_lines import read_source_lines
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
    scanned = scan_selected(session, ref, options.selectors)
    is_from_app = is_generated(scanned.details.scanner.state)

    source_lines = {}
    diff = ""
    if is_from_app or not isinstance(session.store, CloudFormationSource):
        report = advise_program(scanned.details, scanned.only)
        source_lines = read_source_lines(_get_assembly_folder(file))
    elif text is None:
        raise UsageError(f"Name the template file of {ref.name} with --template.")
    else:
        with limit_recursion():
            report = patch_template(scanned.details, scanned.only, text, session.store.open_loader(ref))
        if report.text is not None:
            diff = format_diff(str(file), text, report.text, session.redactor)
            if options.write:
                _write_template(file, text, report.text)

    report = replace(report, not_compared=scanned.not_compared)
    for child in scanned.nested_reports:
        template = options.template
        if not is_from_app:
            template = find_nested_file(file, ref, child.ref)
        report = add_nested_stack(report, child, template)

    is_written = options.write and bool(report.text)
    print_keep_report(session.out, report, diff, source_lines, is_written=is_written)
    if text and report.text and not (options.write or options.as_json):
        _offer_write(session, options, file, text, report.text)
    if any(item.status is Status.REFUSED for item in report.results):
        return _REFUSED
    return SUCCESS


def _offer_write(session: CommandSession, options: KeepOptions, file: Path, before: str, after: str) -> None:
    if not options.confirm:
        session.out.print_line("To change the file, add --write.")
    elif session.confirm(f"Change {file}?", assume_yes=False):
        _write_template(file, before, after)
        session.out.print_line("The file was changed.")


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
