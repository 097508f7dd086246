"""CLI entry point: parse arguments, run commands and convert errors to a message and an exit code."""

from __future__ import annotations

import signal
import sys
import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any, Final

import click

from driftwarden.aws.error_codes import describe_credential_error
from driftwarden.aws.file_limit import raise_file_limit
from driftwarden.cli.accept import accept
from driftwarden.cli.deployment import doctor, init, scan
from driftwarden.cli.examples import add_epilogs, completion
from driftwarden.cli.help import SectionedCommand, SectionedGroup
from driftwarden.cli.keep import keep
from driftwarden.cli.lookup.stacks import StackSearch
from driftwarden.cli.options import (
    account_option,
    connection_options,
    create_session,
    deployment_option,
    detection_options,
    ignore_file_option,
    json_option,
    remediation_options,
    reports_option,
    stack_regions_option,
)
from driftwarden.cli.output.console import ConsoleOutput, escape_unencodable_output
from driftwarden.cli.predeploy import predeploy
from driftwarden.cli.revert import revert
from driftwarden.cli.rules import ignore, rules
from driftwarden.cli.session import FAILED
from driftwarden.cli.triage import history, status
from driftwarden.core.errors import DriftwardenError, UsageError, summarize_error
from driftwarden.core.exit_codes import INCOMPLETE
from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.text_files import convert_to_utf8
from driftwarden.secrets import Redactor
from driftwarden.version import __version__

INTERRUPTED: Final = 130


def main(arguments: Sequence[str] | None = None) -> None:
    """Run the CLI and exit. All errors, including usage errors, exit with status 1, or 2 in `predeploy`."""
    argv = list(sys.argv[1:] if arguments is None else arguments)
    # An error leaves this status. In `predeploy`, status 1 would claim that an edit is at risk.
    status = INCOMPLETE if argv[:1] == [predeploy.name] else FAILED
    raise_file_limit()
    redactor = Redactor()
    escape_unencodable_output(sys.stdout, sys.stderr)
    out = ConsoleOutput(json="--json" in argv, redactor=redactor)
    try:
        with _interrupt_on_sigterm(), out.redact_logged_warnings():
            status = program(argv, prog_name="driftwarden", standalone_mode=False, obj=redactor)
    except click.exceptions.NoArgsIsHelpError as no_args:
        click.echo(no_args.ctx.get_help() if no_args.ctx else no_args.message, err=True)
    except click.ClickException as error:
        out.print_error(*map(str.strip, error.format_message().splitlines()))
    except DriftwardenError as error:
        out.print_error(*error.lines)
    except (KeyboardInterrupt, click.Abort):
        out.print_error("interrupted")
        status = INTERRUPTED
    except OSError as error:
        out.print_error(f"I/O error: {error.strerror or type(error).__name__}")
    except Exception as error:
        # Never print a traceback: it could contain a secret.
        problem = describe_credential_error(error)
        out.print_error(f"{problem or f'Internal error ({summarize_error(error)}). Please report it'}.")
    sys.exit(status or 0)


@contextmanager
def _interrupt_on_sigterm() -> Iterator[None]:
    """Raise KeyboardInterrupt on SIGTERM so that the stack unwinds and locks are released."""
    if threading.current_thread() is not threading.main_thread():
        yield
        return

    previous_handler = signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        yield
    finally:
        signal.signal(signal.SIGTERM, previous_handler)


@click.group(cls=SectionedGroup, context_settings={"help_option_names": ["-h", "--help"]})
@click.version_option(__version__, prog_name="driftwarden")
def program() -> None:
    """Find and revert drift: changes to AWS resources that no deploy made.

    Driftwarden compares CloudFormation stacks, including those of the CDK and SAM, with their live resources.
    It also supports cdkd, a tool that deploys CDK apps without CloudFormation.

    `drift`, `predeploy`, `keep`, `explain` and `permissions` need only AWS credentials. To scan on a schedule
    and get alerts, install Driftwarden in your account. That installation is called a deployment.
    """


for command in (
    init,
    scan,
    doctor,
    predeploy,
    keep,
    revert,
    rules,
    accept,
    ignore,
    history,
    status,
    completion,
):
    program.add_command(command)


@program.command(cls=SectionedCommand)
@click.argument("stacks", nargs=-1, metavar="[STACK|ID]...")
@click.option("--all", "every", is_flag=True, help="Scan all stacks.")
@stack_regions_option
@json_option
@click.option(
    "--undeclared",
    type=click.Choice(["report", "drift", "ignore"]),
    help="Whether undeclared values and additions are only reported, count as drift, or are left out. "
    "Default: drift. For cdkd without --strict: report.",
)
@click.option(
    "--strict",
    is_flag=True,
    help="Scan cdkd stacks like CloudFormation stacks: use the snapshot, and count every finding as drift.",
)
@deployment_option
@ignore_file_option
@click.option(
    "--only",
    multiple=True,
    metavar="ID|RESOURCE[:PATH]",
    help="Scan, accept or revert only this finding, resource or property; may be repeated. RESOURCE is a "
    "logical id or a construct path.",
)
@detection_options
@remediation_options
@connection_options
def drift(**options: Any) -> int:
    """Scan stacks from this computer, and print their drift.

    Name stacks, patterns such as 'Shop-*', CDK construct paths or finding ids. You can omit the name if there
    is only one stack. Nothing is changed unless you add --revert or --accept. Both print a plan and ask
    first.

    In a CloudFormation stack, any finding that is not accepted or ignored causes exit status 1. In a cdkd
    stack, only changed values, deleted resources and critical findings do, unless you add --strict.
    """
    from driftwarden.cli.commands.drift.run import run_drift

    _check_drift_options(options)
    is_read_only = not (options["accept"] or options["revert"])
    return run_drift(create_session(options, trusts_absence=is_read_only))


def _check_drift_options(options: dict[str, Any]) -> None:
    writes = options["accept"] or options["revert"]
    if options["accept"] and options["revert"]:
        raise UsageError("--accept and --revert are mutually exclusive.")
    if options["remove_undeclared"] and not options["revert"]:
        raise UsageError("--remove-undeclared requires --revert.")
    if (options["reason"] or options["expires"]) and not options["accept"]:
        raise UsageError("--reason and --expires require --accept.")
    if writes and (options["fail_on"] or options["output_format"] or options["output_file"]):
        raise UsageError("--fail-on, --format and --output cannot be combined with --accept or --revert.")


@program.command()
@click.argument("target", metavar="ID|CONSTRUCT_PATH|STACK")
@click.argument("resource", default="", metavar="[LOGICAL_ID]")
@account_option
@stack_regions_option
@reports_option
@deployment_option
@click.option(
    "--json", "as_json", is_flag=True, help="Print only the live values, as JSON with secrets masked."
)
@connection_options
def explain(**options: Any) -> int:
    """Show a finding's values, who made the edit, and how to respond.

    Name a finding's id, a stack and a logical id, or a CDK construct path. An id is enough for any account
    and region that the deployment watches. --verbose adds why each value is or is not a finding.

    If you name only a stack, it shows whether the stack is watched, its last scan, and why each finding did
    or did not alert.
    """
    from driftwarden.cli.commands.explain.run import run_explain

    return run_explain(create_session(options))


@program.command()
@click.argument("stack")
@stack_regions_option
@click.option("--revert", is_flag=True, help="Include the permissions needed to revert.")
@connection_options
def permissions(*, stack: str, revert: bool, **options: Any) -> int:
    """Print the least-privilege IAM policy for scanning a stack."""
    from driftwarden.cli.commands.permissions.run import print_permissions

    search = StackSearch(create_session(options), [stack])
    ref = search.select_one(stack)
    return print_permissions(search.open_session(ref.source), ref, revert=revert)


@program.command()
@click.argument("names", nargs=-1, metavar="[TYPE]...")
def types(*, names: tuple[str, ...]) -> int:
    """Show whether a resource type is supported.

    It also lists the API operations and IAM actions that read and revert the type, and the properties that
    are not read. It needs no credentials. Without a name, it lists the types that have special handling.
    """
    from driftwarden.cli.commands.types.support import format_type_support
    from driftwarden.resources.registry import list_types

    for name in names or (spec.name for spec in list_types()):
        click.echo("\n  ".join([name, *format_type_support(name)]))
    return 0


@program.command(hidden=True)
@click.option("--jsonl", is_flag=True, required=True, help="One JSON object per line on stdin and stdout.")
@click.option("--why", is_flag=True, help="Include the decision about each path, and its rule.")
def compare(*, jsonl: bool, why: bool) -> int:
    """Compare expected and live values offline."""
    from driftwarden.cli.offline_compare import compare_lines

    for verdict in compare_lines(convert_to_utf8(sys.stdin.buffer.read()).split(b"\n"), why=why):
        sys.stdout.buffer.write(dumps(verdict) + b"\n")
    return 0


add_epilogs(program)
