"""Argument parsing for the `rules` and `ignore` commands."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from driftwarden.cli.options import connection_options, create_session, deployment_option, reports_option
from driftwarden.core.errors import UsageError

if TYPE_CHECKING:
    from driftwarden.secrets import Redactor

_file_argument = click.argument("file", type=click.Path(dir_okay=False, path_type=Path))


@click.group()
def rules() -> None:
    """Show, validate and store the file of ignore rules, excluded stacks and reminder intervals.

    The file is in the deployment's control bucket. With --source cdkd, it is the one in cdkd's state bucket,
    which has the ignore rules of cdkd stacks.
    """


@rules.command()
@deployment_option
@connection_options
@click.pass_obj
def show(redactor: Redactor, /, **options: Any) -> int:
    """Print the stored file. Its last line names the version, which `rules store` needs."""
    from driftwarden.cli.commands.rules import show_rules

    return show_rules(create_session(redactor, options), options)


@rules.command()
@_file_argument
@deployment_option
@connection_options
@click.pass_obj
def validate(redactor: Redactor, /, *, file: Path, **options: Any) -> int:
    """Check a file without a request to AWS. Errors have the line number."""
    from driftwarden.cli.commands.rules import validate_rules

    return validate_rules(create_session(redactor, options), file, options)


@rules.command()
@_file_argument
@deployment_option
@connection_options
@click.pass_obj
def store(redactor: Redactor, /, *, file: Path, **options: Any) -> int:
    """Validate and store a file, unless the stored one has changed since `rules show`."""
    from driftwarden.cli.commands.rules import store_rules

    return store_rules(create_session(redactor, options), file, options)


@click.command()
@click.argument("finding_id", metavar="ID")
@click.option("--reason", default="", help="Why the change is expected. Reports and alerts show it.")
@click.option("--all-stacks", is_flag=True, help="Ignore the same change in every stack.")
@click.option("--withdraw", is_flag=True, help="Remove the rules that hide the finding.")
@click.option("-y", "--yes", is_flag=True, help="Skip confirmation.")
@deployment_option
@reports_option
@connection_options
@click.pass_obj
def ignore(redactor: Redactor, /, **options: Any) -> int:
    """Add a rule that ignores a finding, after showing what it would hide.

    The rule matches this resource, value and severity. With --all-stacks, it matches every resource of the
    type. For a tag below high severity, it then matches any resource and value.
    """
    from driftwarden.cli.commands.ignore import run_ignore

    if options["withdraw"] and (options["reason"] or options["all_stacks"]):
        raise UsageError("--withdraw cannot be combined with --reason or --all-stacks.")
    if not (options["withdraw"] or options["reason"].strip()):
        raise UsageError("Say why the change is expected, with --reason.")
    return run_ignore(create_session(redactor, options), options)
