"""Generate docs/reference/cli.md from the help of the commands."""

import inspect
import re
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Final

import click

from driftwarden.aws.clients import EXTERNAL_ID_ENV_VAR
from driftwarden.cli.exit_codes import INTERRUPTED
from driftwarden.cli.help import DocumentedCommand
from driftwarden.cli.program import COMMAND_SECTIONS, program
from driftwarden.core.cache import CACHE_ENV_VAR

TARGET: Final = Path(__file__).resolve().parents[2] / "docs" / "reference" / "cli.md"
COMMON_OPTIONS: Final = (
    "--profile", "--role-arn", "--verbose", "--deployment", "--control-bucket", "--reports-bucket",
    "--source", "--state-bucket", "--state-prefix", "--stack-region", "--ignore-file", "--json",
)  # fmt: skip
"""Described once, as `drift` describes them. A command with another description keeps its own row."""
HEADER: Final = """# CLI reference

<!-- Generated from the commands' help by `make schemas`. -->
"""
FOOTER: Final = f"""
## Names and ids

`STACK` is a name, a pattern such as `'Shop-*'`, or a CDK construct path such as `Shop/Orders`.
Put `ACCOUNT/` before it to select an account.
`explain`, `status`, `history` and `scan` accept the start of a finding id, if only one finding
matches. The other commands need the complete id. An unknown name or id is an error.

## Environment variables

Commands use the standard AWS credentials and variables, such as `AWS_PROFILE` and `AWS_REGION`. They also
read the variables under [Common options](#common-options), and these:

| Variable | Description |
| --- | --- |
| `{EXTERNAL_ID_ENV_VAR}` | The external id to send when `--role-arn` assumes a role. |
| `{CACHE_ENV_VAR}` | The cache of regions, and of `deploy`'s downloads. Default: `~/.cache/driftwarden`. |

## Exit status

Unless its section says otherwise, a command exits with 0 on success and 1 on an error. An interrupted command
exits with {INTERRUPTED}.
"""


def format_text(text: str) -> str:
    """Return help text as Markdown, with its flags as code."""
    return re.sub(r"`[^`]*`|(--[a-z-]+)", lambda match: f"`{match[1]}`" if match[1] else match[0], text)


def render_table(titles: tuple[str, ...], rows: Iterable[tuple[str, ...]]) -> Iterator[str]:
    yield ""
    for row in (titles, ("---",) * len(titles), *rows):
        yield "| " + " | ".join(cell.replace("|", r"\|") for cell in row) + " |"


def describe_option(option: click.Option, context: click.Context) -> tuple[str, str]:
    """Return an option's syntax and its description, with the default and the environment variable."""
    syntax = ", ".join(option.opts) + ("" if option.is_flag else f" {option.make_metavar(context)}")
    sentences = [format_text(option.help or "")]
    if option.required:
        sentences.append("Required.")
    if option.show_default:
        sentences.append(f"Default: `{option.default}`.")
    if names := [option.envvar] if isinstance(option.envvar, str) else option.envvar:
        sentences.append(f"Environment variable: `{'` or `'.join(names)}`.")
    return f"`{syntax}`", " ".join(sentences)


def list_options(command: click.Command) -> dict[str, tuple[str, str]]:
    """Return the table rows of a command's visible options, by long name."""
    options = (param for param in command.params if isinstance(param, click.Option) and not param.hidden)
    return {option.opts[-1]: describe_option(option, click.Context(command)) for option in options}


def list_common_options() -> dict[str, tuple[str, str]]:
    """Return the table rows of the common options, by long name."""
    options = list_options(program.commands["drift"])
    return {name: options[name] for name in COMMON_OPTIONS}


def render_examples(command: DocumentedCommand) -> Iterator[str]:
    yield from ("\n```sh", *command.format_examples(), "```")


def render_command(path: str, command: click.Command) -> Iterator[str]:
    """Yield the section of a command, and those of its subcommands."""
    assert isinstance(command, DocumentedCommand)
    # `--help` stops at a form feed.
    text = inspect.cleandoc(command.help or "").replace("\n\f", "")
    summary, _, details = format_text(text).partition("\n\n")
    usage = " ".join(command.collect_usage_pieces(click.Context(command)))
    yield f"\n## driftwarden {path}\n\n{summary}\n\n```text\ndriftwarden {path} {usage}\n```"
    if details:
        yield f"\n{details}"
    yield from render_examples(command)
    options, shared = list_options(command), list_common_options()
    if rows := [row for name, row in options.items() if row != shared.get(name)]:
        yield from render_table(("Option", "Description"), rows)
    if common := [f"`{name}`" for name, row in shared.items() if row == options.get(name)]:
        yield f"\n[Common options](#common-options): {', '.join(common)}."
    if statuses := [(str(code), format_text(text)) for code, text in command.exit_statuses.items()]:
        yield from render_table(("Exit status", "Meaning"), statuses)
    if isinstance(command, click.Group):
        for name, subcommand in command.commands.items():
            yield from render_command(f"{path} {name}", subcommand)


def render_page() -> str:
    """Return the contents of `docs/reference/cli.md`."""
    commands = {str(command.name): command for section in COMMAND_SECTIONS.values() for command in section}
    index = [
        (f"[`{name}`](#driftwarden-{name})", command.get_short_help_str(limit=200))
        for name, command in commands.items()
    ]
    return "\n".join(
        [
            HEADER,
            inspect.cleandoc(program.help or ""),
            *render_examples(program),
            *render_table(("Command", "Purpose"), index),
            *(line for name, command in commands.items() for line in render_command(name, command)),
            "\n## Common options\n\nEach command lists which of these it takes. All take `-h` and `--help`.",
            *render_table(("Option", "Description"), list_common_options().values()),
            FOOTER,
        ]
    )


def generate() -> dict[Path, bytes]:
    return {TARGET: render_page().encode()}
