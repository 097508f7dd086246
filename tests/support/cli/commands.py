"""Every command of the CLI, by path, such as `revert show`. The root command has the empty path."""

from collections.abc import Iterator

import click

from driftwarden.cli.help import DocumentedCommand
from driftwarden.cli.program import program


def walk_commands(
    command: click.Command = program, command_path: str = ""
) -> Iterator[tuple[str, DocumentedCommand]]:
    assert isinstance(command, DocumentedCommand)
    yield command_path, command
    if isinstance(command, click.Group):
        for name, subcommand in command.commands.items():
            yield from walk_commands(subcommand, f"{command_path} {name}".strip())


COMMANDS = dict(walk_commands())
