"""Argument parsing for the `rules` and `ignore` commands."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import click

from driftwarden.cli.options import connection_options, create_session, deployment_option, reports_option
from driftwarden.core.errors import UsageError

_file_argument = click.argument("file", type=click.Path(dir_okay=False, path_type=Path))


@click.group()
def rules() -> None:
    """Show, validate and store the rule file.

    The rule file has ignore rules, severity overrides, exclusions and reminder intervals. It is stored in the
    deployment's control bucket. To change it, save the output of `rules show`, edit it, and store it.

    The ignore rules of cdkd stacks are in a second rule file, in cdkd's state bucket. Select it with
    `--source cdkd`.
    """


@rules.command()
@deployment_option
@connection_options
def show(**options: Any) -> int:
    """Print the stored rule file.

    Do not delete its `driftwarden-version` comment. `rules store` uses it to detect someone else's change.
    """
    from driftwarden.cli.commands.rules.run import show_rules

    return show_rules(create_session(options))


@rules.command()
@_file_argument
@deployment_option
@connection_options
def validate(*, file: Path, **options: Any) -> int:
    """Check a rule file, without a request to AWS."""
    from driftwarden.cli.commands.rules.run import validate_rules

    return validate_rules(create_session(options), file)


@rules.command()
@_file_argument
@deployment_option
@connection_options
def store(*, file: Path, **options: Any) -> int:
    """Validate a rule file and store it.

    It refuses if someone has changed the stored file since you ran `rules show`.
    """
    from driftwarden.cli.commands.rules.run import store_rules

    return store_rules(create_session(options), file)


@click.command()
@click.argument("finding_id", metavar="ID")
@click.option(
    "--reason", default="", help="Why the edit is expected. Required, except with --by or --withdraw."
)
@click.option(
    "--by", default="", metavar="ROLE", help="Hide only this role's values, at all paths that it changes."
)
@click.option("--all-stacks", is_flag=True, help="Apply the rule to every stack.")
@click.option("--withdraw", is_flag=True, help="Remove the ignore rules that hide the finding.")
@click.option("-y", "--yes", is_flag=True, help="Skip confirmation.")
@deployment_option
@reports_option
@connection_options
def ignore(**options: Any) -> int:
    """Add an ignore rule that hides a finding, now and later.

    It shows what the rule would hide, and asks first. For a low or medium finding, the rule hides any value
    of this property, up to that severity. For a high or critical one, it hides only this value. With
    --all-stacks, it covers every resource of that type, or of all types for a low or medium tag.

    For a pipeline or a scheduler, use --by with the name or ARN of its role. Anyone else's edit of the same
    properties then still alerts, and so does a critical value.
    """
    from driftwarden.cli.commands.ignore.run import run_ignore

    if options["withdraw"] and (options["reason"] or options["all_stacks"] or options["by"]):
        raise UsageError("--withdraw cannot be combined with --reason, --by or --all-stacks.")
    if options["by"] and options["all_stacks"]:
        raise UsageError("--by already covers every stack that the role changes. Leave out --all-stacks.")
    if options["by"] and not options["reason"]:
        options["reason"] = "managed by another tool"
    if not (options["withdraw"] or options["reason"].strip()):
        raise UsageError("Say why the change is expected, with --reason.")
    return run_ignore(create_session(options))
