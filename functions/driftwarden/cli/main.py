"""CLI entry point: parse arguments, run commands and convert errors to a message and an exit code."""

from __future__ import annotations

import signal
import sys
import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

import click

from driftwarden.cli.commands.session import (
    FAILED,
    CommandSession,
    StackSelection,
    find_stack_of_findings,
    load_ignore_rules,
    scan_for_findings,
)
from driftwarden.cli.console import ConsoleOutput, escape_unencodable_output
from driftwarden.cli.deployment import doctor, init, scan
from driftwarden.cli.examples import add_help_examples, completion
from driftwarden.cli.help_sections import SectionedCommand, SectionedGroup, format_usage_error
from driftwarden.cli.options import (
    connection_options,
    create_session,
    deployment_option,
    detection_options,
    fleet_option,
    ignore_file_option,
    json_option,
    list_scan_arguments,
    load_fleet,
    remediation_options,
    reports_option,
    stack_region_option,
)
from driftwarden.cli.predeploy import predeploy
from driftwarden.cli.revert import revert
from driftwarden.cli.triage import explain, history, index
from driftwarden.cli.types import types
from driftwarden.core.errors import DriftwardenError, UsageError, summarize_error
from driftwarden.core.exit_codes import INCOMPLETE
from driftwarden.core.finding_ids import is_finding_id
from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.model import SeverityLevel, SourceKind
from driftwarden.core.selector import ResourceSelector
from driftwarden.reports.display import format_location
from driftwarden.scan.stack import ScanSettings
from driftwarden.secrets import Redactor
from driftwarden.version import __version__

INTERRUPTED: Final = 130


def main(arguments: Sequence[str] | None = None) -> None:
    """Run the CLI and exit. All errors, including usage errors, exit with status 1, or 2 in `predeploy`."""
    argv = list(sys.argv[1:] if arguments is None else arguments)
    # In `predeploy`, status 1 would claim that an edit is at risk.
    error_status = INCOMPLETE if argv[:1] == [predeploy.name] else FAILED
    redactor = Redactor()
    escape_unencodable_output(sys.stdout, sys.stderr)
    out = ConsoleOutput(json="--json" in argv, redactor=redactor)
    try:
        with _interrupt_on_sigterm(), out.redact_logged_warnings():
            status = program(argv, prog_name="driftwarden", standalone_mode=False, obj=redactor)
    except click.exceptions.NoArgsIsHelpError as no_args:
        click.echo(no_args.ctx.get_help() if no_args.ctx else no_args.message, err=True)
        status = error_status
    except (DriftwardenError, click.ClickException) as error:
        out.print_error(
            format_usage_error(error, argv) if isinstance(error, click.ClickException) else str(error)
        )
        status = error_status
    except (KeyboardInterrupt, click.Abort):
        out.print_error("interrupted")
        status = INTERRUPTED
    except OSError as error:
        out.print_error(f"I/O error: {error.strerror or type(error).__name__}")
        status = error_status
    except Exception as error:
        # Never print a traceback: it could contain a secret.
        out.print_error(f"Internal error ({summarize_error(error)}). Please report it.")
        status = error_status
    sys.exit(status or 0)


@contextmanager
def _interrupt_on_sigterm() -> Iterator[None]:
    """Raise KeyboardInterrupt on SIGTERM so that the stack unwinds and locks are released."""
    if threading.current_thread() is not threading.main_thread():
        yield
        return

    def interrupt(number: int, frame: object) -> None:
        raise KeyboardInterrupt

    previous_handler = signal.signal(signal.SIGTERM, interrupt)
    try:
        yield
    finally:
        signal.signal(signal.SIGTERM, previous_handler)


@click.group(cls=SectionedGroup)
@click.version_option(__version__, prog_name="driftwarden")
def program() -> None:
    """Detect and remediate drift in AWS stacks deployed by CloudFormation or cdkd."""


for command in (init, scan, doctor, predeploy, revert, history, explain, index, types, completion):
    program.add_command(command)


@program.command(cls=SectionedCommand)
@click.argument("stacks", nargs=-1)
@click.option("--all", "every", is_flag=True, help="Scan every stack of the source.")
@fleet_option
@stack_region_option
@json_option
@click.option(
    "--undeclared",
    type=click.Choice(["report", "drift", "ignore"]),
    help="How to treat undeclared and addition findings. Default: report, or drift with --strict.",
)
@click.option(
    "--strict",
    is_flag=True,
    help="Scan as a deployed scanner does: use its snapshot, and count templateMismatch, undeclared and "
    "addition findings as drift. Always on for CloudFormation.",
)
@deployment_option
@ignore_file_option
@click.option(
    "--why", metavar="RESOURCE", help="Show what was decided about each value of a resource, and why."
)
@click.option(
    "--only",
    multiple=True,
    metavar="ID|LOGICAL_ID[:PATH]",
    help="Scan, accept or revert only this finding, resource or property; may be repeated.",
)
@detection_options
@remediation_options
@connection_options
@click.pass_obj
def drift(
    redactor: Redactor,
    /,
    *,
    stacks: tuple[str, ...],
    every: bool,
    stack_region: str | None,
    as_json: bool,
    ignore_file: Path | None,
    only: tuple[str, ...],
    **options: Any,
) -> int:
    """Compare what stacks declare with AWS. Names may be patterns: 'Shop-*'.

    Findings of the kinds modified and deleted are drift, and so is every critical finding.

    Exit status: 0 no drift, 1 drift or an error, 2 comparison incomplete for a reason you can fix. With
    --accept or --revert: 0 success, 1 an error, 2 a resource could not be reverted.
    """
    _check_remediation_options(options)
    if options["why"]:
        return _run_why(redactor, stacks, stack_region, as_json=as_json, **options)
    from driftwarden.cli.commands.detect import ReportOptions, detect

    output_format, fail_on = options["output_format"], options["fail_on"]
    detection_flags = ("fail_on", "output_format", "output_file")
    if any(options[name] for name in detection_flags) and (options["accept"] or options["revert"]):
        raise UsageError("--fail-on, --format and --output cannot be combined with --accept or --revert.")
    if as_json and output_format not in (None, "json"):
        raise UsageError(f"--json and --format {output_format} are mutually exclusive.")
    as_json = as_json or output_format not in (None, "text")
    session = create_session(redactor, options, as_json=as_json, reads_stacks=not options["fleet_file"])
    settings = _build_settings(session, only, options)
    presentation = ReportOptions(
        format=output_format or "",
        file=options["output_file"],
        fail_on=SeverityLevel(fail_on) if fail_on else None,
    )
    if fleet_file := options["fleet_file"]:
        if only or stack_region or options["accept"] or options["revert"] or every == bool(stacks):
            raise UsageError(
                "--fleet requires either --all or stack names, and cannot be combined with "
                "--only, --stack-region, --accept or --revert."
            )
        from driftwarden.cli.commands.accounts import detect_fleet_drift

        return detect_fleet_drift(
            load_fleet(fleet_file, options, session),
            stacks,
            settings,
            ignore_file=ignore_file,
            presentation=presentation,
        )
    selection = StackSelection(names=stacks, all_stacks=every, region=stack_region)
    if ids := list(filter(is_finding_id, only)):
        selection = replace(selection, ref=(ref := find_stack_of_findings(session, ids, selection)))
        paths = map(format_location, scan_for_findings(session, ref, ids, settings))
        settings = replace(
            settings, only=ResourceSelector.parse([*paths, *(t for t in only if t not in ids)])
        )
    if not (options["accept"] or options["revert"]):
        return detect(session, selection, settings, presentation, ignore_file=ignore_file)
    from driftwarden.cli.commands.remediate import RemediationOptions, remediate_stacks

    settings = replace(settings, ignore=load_ignore_rules(session, ignore_file))
    remediation = RemediationOptions(
        direction="accept" if options["accept"] else "revert",
        reason=options["reason"],
        expires=options["expires"],
        dry_run=options["dry_run"],
        skip_confirmation=options["yes"],
        concurrency=options["concurrency"],
        remove_undeclared=options["remove_undeclared"],
        arguments=list_scan_arguments(),
    )
    return remediate_stacks(session, selection, settings, remediation)


def _build_settings(session: CommandSession, only: Sequence[str], options: dict[str, Any]) -> ScanSettings:
    # The lenient default exists only to agree with `cdkd drift`.
    strict = options["strict"] or session.store.kind is not SourceKind.CDKD
    settings = ScanSettings(
        undeclared=options["undeclared"] or ("drift" if strict else "report"),
        # Accepting a mismatch changes neither AWS nor the result of `cdkd drift`, so it needs no flag.
        strict=strict or options["accept"],
        removes_additions=options["remove_undeclared"],
        only=ResourceSelector.parse(only),
    )
    if not (settings.strict or options["revert"]):
        return settings
    from driftwarden.cli.commands.scanner_data import add_snapshots, find_reports_bucket

    bucket = find_reports_bucket(session, options["reports_bucket"], options["deployment"])
    return add_snapshots(session, settings, bucket)


def _check_remediation_options(options: dict[str, Any]) -> None:
    if options["accept"] and options["revert"]:
        raise UsageError("--accept and --revert are mutually exclusive.")
    if options["remove_undeclared"] and not options["revert"]:
        raise UsageError("--remove-undeclared requires --revert.")
    if (options["reason"] or options["expires"]) and not options["accept"]:
        raise UsageError("--reason and --expires require --accept.")


def _run_why(
    redactor: Redactor, stacks: tuple[str, ...], stack_region: str | None, *, as_json: bool, **options: Any
) -> int:
    if len(stacks) != 1 or options["accept"] or options["revert"]:
        raise UsageError("--why requires exactly one stack and cannot be combined with --accept or --revert.")
    from driftwarden.cli.commands.inspect import print_decisions

    session = create_session(redactor, options, as_json=as_json)
    return print_decisions(
        session,
        stacks[0],
        options["why"],
        stack_region=stack_region,
        settings=_build_settings(session, (), options),
    )


@program.command(name="stacks")
@click.argument("names", nargs=-1, metavar="[STACK]...")
@fleet_option
@stack_region_option
@json_option
@connection_options
@click.pass_obj
def list_stacks(
    redactor: Redactor,
    /,
    *,
    names: tuple[str, ...],
    fleet_file: Path | None,
    stack_region: str | None,
    as_json: bool,
    **options: Any,
) -> int:
    """List the deployed stacks. Filter by name or pattern: 'Shop-*'."""
    session = create_session(redactor, options, as_json=as_json, reads_stacks=fleet_file is None)
    if fleet_file is not None:
        from driftwarden.cli.commands.accounts import list_fleet

        return list_fleet(load_fleet(fleet_file, options, session), names)
    from driftwarden.cli.commands.listing import print_stacks

    return print_stacks(session, StackSelection(names=names, region=stack_region))


@program.command()
@click.argument("stack")
@click.argument("logical_id")
@stack_region_option
@reports_option
@deployment_option
@connection_options
@click.pass_obj
def read(
    redactor: Redactor, /, *, stack: str, logical_id: str, stack_region: str | None, **options: Any
) -> int:
    """Print the live properties of one recorded resource."""
    from driftwarden.cli.commands import inspect, scanner_data

    session = create_session(redactor, options)
    bucket = scanner_data.find_reports_bucket(session, options["reports_bucket"], options["deployment"])
    settings = scanner_data.add_snapshots(session, ScanSettings(), bucket)
    return inspect.print_live_properties(
        session, stack, logical_id, stack_region=stack_region, settings=settings
    )


@program.command()
@click.argument("stack")
@stack_region_option
@click.option("--revert", is_flag=True, help="Include the permissions needed to revert.")
@connection_options
@click.pass_obj
def permissions(
    redactor: Redactor, /, *, stack: str, stack_region: str | None, revert: bool, **options: Any
) -> int:
    """Print the least-privilege IAM policy for scanning a stack."""
    from driftwarden.cli.commands import inspect

    session = create_session(redactor, options)
    return inspect.print_permissions(session, stack, stack_region=stack_region, revert=revert)


@program.command()
@click.option("--jsonl", is_flag=True, required=True, help="One JSON object per line on stdin and stdout.")
@click.option("--why", is_flag=True, help="Include the decision about each path, and its rule.")
def compare(*, jsonl: bool, why: bool) -> int:
    """Compare recorded and live properties offline."""
    from driftwarden.cli.offline_compare import compare_lines

    for verdict in compare_lines(sys.stdin.buffer, why=why):
        sys.stdout.buffer.write(dumps(verdict) + b"\n")
    return 0


add_help_examples(program)
