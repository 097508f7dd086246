"""Sections for the commands and options in `--help`."""

from __future__ import annotations

import shlex
from collections.abc import Mapping
from typing import Final

import click

COMMAND_SECTIONS: Final[Mapping[str, tuple[str, ...]]] = {
    "Find drift": ("drift", "predeploy"),
    "Investigate": ("status", "explain", "history"),
    "Respond": ("revert", "keep", "accept", "ignore", "scan"),
    "Operate a deployment": ("init", "doctor", "rules"),
    "Reference and tools": ("types", "permissions", "completion"),
}
OPTION_SECTIONS: Final[Mapping[str, tuple[str, ...]]] = {
    "What to scan": ("--all", "--stack-region", "--only"),
    "What the deploy passes": ("--parameters", "--tags", "--change-set"),
    "Which file to change": ("--template", "--write"),
    "What counts as drift": ("--undeclared", "--fail-on", "--ignore-file"),
    "Output": ("--json", "--format", "--output", "--verbose"),
    "Accept or revert": (
        "--accept", "--reason", "--expires", "--revert", "--remove-undeclared", "--concurrency",
        "--dry-run", "--yes",
    ),
    "AWS access": ("--profile", "--role-arn"),
    "Deployment": ("--deployment", "--control-bucket", "--reports-bucket"),
    "If you use cdkd": ("--source", "--state-bucket", "--state-prefix", "--strict"),
}  # fmt: skip
_MAX_SUMMARY_LENGTH: Final = 200
_ARGUMENTS_KEY: Final = "driftwarden.arguments"


def format_current_command(*options: str) -> str:
    """Return the command line of the running `SectionedCommand`, with more options."""
    context = click.get_current_context()
    return f"{context.command_path} {shlex.join((*context.meta[_ARGUMENTS_KEY], *options))}"


class SectionedGroup(click.Group):
    """Lists its commands by `COMMAND_SECTIONS`, each with its whole first sentence."""

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        rows = {
            name: (name, c.get_short_help_str(_MAX_SUMMARY_LENGTH))
            for name, c in self.commands.items()
            if not c.hidden
        }
        _write_sections(formatter, rows, COMMAND_SECTIONS, "Other commands")


class SectionedCommand(click.Command):
    """Lists its options by `OPTION_SECTIONS`."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        ctx.meta[_ARGUMENTS_KEY] = tuple(args)
        return super().parse_args(ctx, args)

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        options = (param for param in self.get_params(ctx) if isinstance(param, click.Option))
        rows = {option.opts[-1]: row for option in options if (row := option.get_help_record(ctx))}
        _write_sections(formatter, rows, OPTION_SECTIONS, "Other options")


def _write_sections(
    formatter: click.HelpFormatter,
    rows: Mapping[str, tuple[str, str]],
    sections: Mapping[str, tuple[str, ...]],
    default_title: str,
) -> None:
    """Write (term, description) rows, which are keyed by the names that `sections` uses."""
    others = [name for name in rows if not any(name in names for names in sections.values())]
    # Padded terms align the descriptions across sections.
    width = min(max(len(term) for term, _ in rows.values()), 24)
    for title, names in (*sections.items(), (default_title, others)):
        if listed := [rows[name] for name in names if name in rows]:
            with formatter.section(title):
                formatter.write_dl([(term.ljust(width), text) for term, text in listed], col_max=width)
