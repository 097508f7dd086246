"""Command classes whose `--help` has examples, exit statuses and sections."""

import re
import shlex
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from difflib import get_close_matches
from typing import Any, Final

import click

from driftwarden.cli.arguments import clean_values, refuse_empty_values
from driftwarden.cli.command_line import advise_on_option
from driftwarden.core.formatting.wrapping import UNBREAKABLE

_CDKD_OPTIONS: Final = ("--source", "--state-bucket", "--state-prefix", "--strict")
_CDKD_SECTION: Final = {"If you use cdkd": _CDKD_OPTIONS}
OPTION_SECTIONS: Final[Mapping[str, tuple[str, ...]]] = {
    "What to compare": ("--all", "--stack-region", "--only", "--ignore-file"),
    "Inputs of the stack update": ("--parameters", "--tags", "--change-set"),
    "Which file to change": ("--template", "--write"),
    "Output": ("--fail-on", "--format", "--json", "--output", "--verbose", "--show-values"),
    "Respond": (
        "--interactive", "--revert", "--remove-undeclared", "--accept", "--reason", "--expires", "--dry-run",
        "--yes",
    ),
    "AWS access": ("--profile", "--role-arn"),
    "Deployment": ("--deployment", "--control-bucket", "--reports-bucket"),
    **_CDKD_SECTION,
}  # fmt: skip
_MAX_SUMMARY_LENGTH: Final = 200
_MAX_TERM_WIDTH: Final = 25
_MAX_BRIEF_EXAMPLES: Final = 3
_SENTENCE_BREAK: Final = re.compile(r"(?<=\.) ")
_MIN_SIMILARITY: Final = 0.82
"""`aprove` is a mistyped `approve`, but `deploy` is not a mistyped `predeploy`."""
_MIN_SUGGESTED_SIMILARITY: Final = 0.7
"""If there is no other advice, `dirft` is taken for `drift` too."""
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
        for parameter in self.params:
            if isinstance(parameter.type, click.Choice):
                parameter.type.case_sensitive = False  # Alerts print severities in capitals.

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        try:
            if ctx.resilient_parsing:  # The shell completes an unfinished command line.
                return super().parse_args(ctx, args)
            given, _, _ = self.make_parser(ctx).parse_args(list(args))
            refuse_empty_values(ctx, given)
            rest = super().parse_args(ctx, args)
        except click.NoSuchOption as error:
            if advice := advise_on_option(self, error.option_name):
                ctx.fail(f"`{ctx.command_path}` has no option {error.option_name}. {advice}")
            raise
        clean_values(ctx)
        return rest

    def format_epilog(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        self._write_exit_statuses(formatter)
        _write_lines(formatter, "Examples", self.format_examples())

    def _write_exit_statuses(self, formatter: click.HelpFormatter) -> None:
        if statuses := [f"{status}  {meaning}" for status, meaning in self.exit_statuses.items()]:
            _write_lines(formatter, "Exit status", statuses)

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """List the options, and then those for cdkd, which most users do not need."""
        rows = self._build_option_rows(ctx)
        general = [name for name in rows if name not in _CDKD_OPTIONS]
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
        if not (name in self.commands or name.startswith("-") or ctx.resilient_parsing):
            ctx.fail(f"`{ctx.command_path}` has no command {name!r}. {self._suggest_command(args)}")
        return super().resolve_command(ctx, args)

    def _suggest_command(self, args: Sequence[str]) -> str:
        names = [name for name, command in self.commands.items() if not command.hidden]
        is_mistyped = get_close_matches(args[0], names, cutoff=_MIN_SIMILARITY)
        if self._advise and not is_mistyped and (advice := self._advise(args)):
            return advice
        if similar := get_close_matches(args[0].lower(), names, n=1, cutoff=_MIN_SUGGESTED_SIMILARITY):
            return f"Did you mean `{similar[0]}`?"
        return f"Its commands are: {', '.join(names)}."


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


class BriefCommand(SectionedCommand):
    """A command with too many options to describe on two screens.

    Its help has the first sentence about each common option, and ends with the names of the others. The
    command reference has all the text.

    Args:
        rare_options: The options that the help only names, as it does those for cdkd.
    """

    def __init__(self, *, rare_options: Sequence[str], **settings: Any) -> None:
        super().__init__(**settings)
        self._rare_options = rare_options

    def _build_option_rows(self, ctx: click.Context) -> dict[str, tuple[str, str]]:
        omitted = (*self._rare_options, *_CDKD_OPTIONS, "--help")
        rows = super()._build_option_rows(ctx)
        return {
            name: (term, _SENTENCE_BREAK.split(text)[0])
            for name, (term, text) in rows.items()
            if name not in omitted
        }

    def format_epilog(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        self._write_exit_statuses(formatter)
        examples = [f"driftwarden {arguments}" for arguments in self.examples]
        _write_lines(formatter, "Examples", examples[:_MAX_BRIEF_EXAMPLES])
        formatter.write_paragraph()
        formatter.write_text(
            f"See the CLI reference for details, and for {', '.join(self._rare_options)}. "
            f"For cdkd: {', '.join(_CDKD_OPTIONS)}."
        )


def _write_lines(formatter: click.HelpFormatter, title: str, lines: Iterable[str]) -> None:
    """Write a section without wrapping its lines."""
    with formatter.section(title):
        for line in lines:
            formatter.write(f"  {line}\n")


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
