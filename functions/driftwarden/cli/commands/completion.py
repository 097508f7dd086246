"""The `completion` command."""

import click
from click.shell_completion import get_completion_class

from driftwarden.cli.exit_codes import SUCCESS
from driftwarden.cli.help import DocumentedCommand


@click.command(
    cls=DocumentedCommand,
    examples={"completion bash >> ~/.bashrc": "Complete commands and options in bash"},
)
@click.argument("shell", type=click.Choice(["bash", "zsh", "fish"]))
def completion(*, shell: str) -> int:
    """Print a shell completion script."""
    completer = get_completion_class(shell)
    root = click.get_current_context().find_root().command
    if completer is not None:
        click.echo(completer(root, {}, "driftwarden", "_DRIFTWARDEN_COMPLETE").source())
    return SUCCESS
