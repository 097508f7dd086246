"""Command classes whose `--help` has examples, exit statuses and sections."""

from __future__ import annotations

import re
import shlex
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from difflib import get_close_matches
from typing import Any, Final

import click

from driftwarden.core.formatting.wrapping import UNBREAKABLE

_CDKD_SECTION: Final = {"If you use cdkd": ("--source", "--state-bucket", "--state-prefix", "--strict")}
OPTION_SECTIONS: Final[Mapping[str, tuple[str, ...]]] = {
    "What to scan": ("--all", "--stack-region", "--only"),
    "What the deploy passes": ("--parameters", "--tags", "--change-set"),
    "Which file to change": ("--template", "--write"),
    "What counts as drift": ("--undeclared", "--fail-on", "--ignore-file"),
    "Output": ("--json", "--format", "--output", "--verbose"),
    "Accept or revert": (
        "--interactive", "--accept", "--reason", "--expires", "--revert", "--remove-undeclared",
        "--concurrency", "--dry-run", "--yes",
    ),
    "AWS access": ("--profile", "--role-arn"),
    "Deployment": ("--deployment", "--control-bucket", "--reports-bucket"),
    **_CDKD_SECTION,
}  # fmt: skip
_MAX_SUMMARY_LENGTH: Final = 200
_MAX_TERM_WIDTH: Final = 24
_MIN_SIMILARITY: Final = 0.82
"""`aprove` is a mistyped `approve`, but `deploy` is not a mistyped `predeploy`."""
_ARGUMENTS_KEY: Final = "driftwarden.arguments"
_NO_BREAK_SPACE: Final = "\N{NO-BREAK SPACE}"
_NO_BREAK_HYPHEN: Final = "\N{NON-BREAKING HYPHEN}"


def format_current_command(*options: str) -> str:
    """Return the command line of the running `SectionedCommand`, with more options."""
    context = click.get_current_context()
    return f"{context.command_path} {shlex.join((*context.meta[_ARGUMENTS_KEY], *options))}"


class _HelpFormatter(click.HelpFormatter):
    """Keeps commands and options whole. click breaks a line at any space or hyphen."""

    def write_text(self, text: str) -> None:
        super().write_text(_prevent_breaks(text))

    def write_dl(self, rows: Iterable[tuple[str, str]], col_max: int = 30, col_spacing: int = 2) -> None:
        super().write_dl([(term, _prevent_breaks(text)) for term, text in rows], col_max, col_spacing)

    def getvalue(self) -> str:
        return super().getvalue().replace(_NO_BREAK_SPACE, " ").replace(_NO_BREAK_HYPHEN, "-")


def _prevent_breaks(text: str) -> str:
    def replace(match: re.Match[str]) -> str:
        return re.sub(r"\s", _NO_BREAK_SPACE, match[0]).replace("-", _NO_BREAK_HYPHEN)

    return UNBREAKABLE.sub(replace, text)


class _Context(click.Context):
    formatter_class = _HelpFormatter


class DocumentedCommand(click.Command):
    """A command whose help ends with its exit statuses and examples.

    Attributes:
        examples: The purpose of each example, by its arguments: `{"drift Shop": "Scan the stack Shop"}`.
        exit_statuses: The meaning of each status. Empty if 0 only means success, and 1 an error.
    """

    context_class = _Context

    def __init__(
        self, *, examples: Mapping[str, str], exit_statuses: Mapping[int, str] | None = None, **settings: Any
    ) -> None:
        super().__init__(**settings)
        self.examples = examples
        self.exit_statuses = exit_statuses or {}

        paragraphs = []
        if self.exit_statuses:
            statuses = [f"{status}  {meaning}" for status, meaning in self.exit_statuses.items()]
            paragraphs.append(_format_paragraph("Exit status", statuses))
        paragraphs.append(_format_paragraph("Examples", self.format_examples()))
        self.epilog = "\n\n".join(paragraphs)

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """List the options, and then those for cdkd, which most users do not need."""
        rows = self._build_option_rows(ctx)
        (cdkd_names,) = _CDKD_SECTION.values()
        general = [name for name in rows if name not in cdkd_names]
        _write_sections(formatter, rows, {"Options": general, **_CDKD_SECTION}, "")

    def _build_option_rows(self, ctx: click.Context) -> dict[str, tuple[str, str]]:
        options = (param for param in self.get_params(ctx) if isinstance(param, click.Option))
        rows = {}
        for option in options:
            if row := option.get_help_record(ctx):
                long_name = option.opts[-1]
                rows[long_name] = row
        return rows

    def format_examples(self) -> Iterator[str]:
        """Yield the lines of the examples, each after a shell comment."""
        for arguments, purpose in self.examples.items():
            yield f"# {purpose}"
            yield f"driftwarden {arguments}"


class DocumentedGroup(DocumentedCommand, click.Group):
    """A command with subcommands, which have examples too.

    Args:
        advise: Returns what to run instead, or "", for the arguments that start with an unknown subcommand.
    """

    command_class = DocumentedCommand

    def __init__(self, *, advise: Callable[[Sequence[str]], str] | None = None, **settings: Any) -> None:
        super().__init__(**settings)
        self._advise = advise

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        super().format_options(ctx, formatter)
        self.format_commands(ctx, formatter)

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        name = args[0]
        # click suggests the right spelling of a mistyped command.
        is_command = name.startswith("-") or get_close_matches(name, self.commands, cutoff=_MIN_SIMILARITY)
        if self._advise and not (is_command or ctx.resilient_parsing) and (advice := self._advise(args)):
            ctx.fail(f"`{ctx.command_path}` has no command {name!r}. {advice}")
        return super().resolve_command(ctx, args)


class SectionedGroup(DocumentedGroup):
    """Lists its commands under the headings of `sections`, each with its whole first sentence."""

    def __init__(self, *, sections: Mapping[str, Sequence[click.Command]], **settings: Any) -> None:
        super().__init__(**settings)
        self._names_by_heading: dict[str, list[str]] = {}
        for heading, commands in sections.items():
            self._names_by_heading[heading] = [str(command.name) for command in commands]
            for command in commands:
                self.add_command(command)

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        rows = {}
        for name, command in self.commands.items():
            if not command.hidden:
                rows[name] = (name, command.get_short_help_str(_MAX_SUMMARY_LENGTH))
        _write_sections(formatter, rows, self._names_by_heading, "Other commands")


class SectionedCommand(DocumentedCommand):
    """Lists its options by `OPTION_SECTIONS`, and keeps its arguments for `format_current_command`."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        ctx.meta[_ARGUMENTS_KEY] = tuple(args)
        return super().parse_args(ctx, args)

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        _write_sections(formatter, self._build_option_rows(ctx), OPTION_SECTIONS, "Other options")


def _format_paragraph(title: str, lines: Iterable[str]) -> str:
    # click does not rewrap a paragraph that starts with \b.
    return "\n  ".join([f"\b\n{title}:", *lines])


def _write_sections(
    formatter: click.HelpFormatter,
    rows: Mapping[str, tuple[str, str]],
    sections: Mapping[str, Sequence[str]],
    default_title: str,
) -> None:
    """Write (term, description) rows, which are keyed by the names that `sections` uses."""
    others = [name for name in rows if not any(name in names for names in sections.values())]
    # Padded terms align the descriptions across sections.
    longest_term = max(len(term) for term, _ in rows.values())
    width = min(longest_term, _MAX_TERM_WIDTH)
    for title, names in (*sections.items(), (default_title, others)):
        if listed := [rows[name] for name in names if name in rows]:
            with formatter.section(title):
                formatter.write_dl([(term.ljust(width), text) for term, text in listed], col_max=width)
