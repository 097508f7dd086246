"""Usage examples for `--help`, and the shell completion command."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

import click
from click.shell_completion import get_completion_class

EXAMPLES: Final[Mapping[str, tuple[str, ...]]] = {
    "": ("driftwarden drift Shop", "driftwarden drift --all --json", "driftwarden drift Shop --revert"),
    "accept": (
        "driftwarden accept FINDING_ID --reason 'longer timeout for the import'",
        "driftwarden accept FINDING_ID --withdraw",
    ),
    "compare": ("driftwarden compare --jsonl < cases.jsonl",),
    "completion": ("driftwarden completion bash >> ~/.bashrc",),
    "doctor": ("driftwarden doctor", "driftwarden doctor --deployment Staging --json"),
    "drift": (
        "driftwarden drift 'Shop-*' Billing",
        "driftwarden drift --all --format sarif -o drift.sarif --fail-on high",
        "driftwarden drift --all --stack-region all",
        "driftwarden drift Shop --revert --only Orders:Tags --dry-run",
        "driftwarden drift Shop --revert --remove-undeclared",
    ),
    "explain": (
        "driftwarden explain 3f0c6b5d6a1e-4d0f8f1d92b7c05e6a13f8d4",
        "driftwarden explain Shop",
        "driftwarden explain Shop/Orders --verbose",
        "driftwarden explain Shop Orders --json",
    ),
    "history": ("driftwarden history Shop", "driftwarden history --since 2026-01-01 --until 2026-03-31"),
    "ignore": (
        "driftwarden ignore FINDING_ID --reason 'set by the scheduler'",
        "driftwarden ignore FINDING_ID --reason 'billing tag' --all-stacks",
        "driftwarden ignore FINDING_ID --withdraw",
    ),
    "init": ("driftwarden init --subscribe ops@example.com",),
    "keep": (
        "driftwarden keep Shop --template template.yaml",
        "driftwarden keep Shop --template template.yaml --only FINDING_ID --write",
    ),
    "permissions": ("driftwarden permissions Shop --revert > policy.json",),
    "predeploy": (
        "driftwarden predeploy cdk.out",
        "driftwarden predeploy cdk.out 'Prod/*' --format markdown -o predeploy.md",
        "driftwarden predeploy template.yaml Shop --parameters Size=2",
        "driftwarden predeploy Shop --change-set release-7",
    ),
    "read": ("driftwarden read Shop Orders",),
    "revert": ("driftwarden revert request FINDING_ID --reason 'close the URL'",),
    "revert approve": ("driftwarden revert approve PLAN_ID --reason 'checked with the team'",),
    "revert cancel": ("driftwarden revert cancel PLAN_ID --reason 'not needed'",),
    "revert reject": ("driftwarden revert reject PLAN_ID --reason 'intended change'",),
    "revert list": ("driftwarden revert list",),
    "revert request": (
        "driftwarden revert request FINDING_ID --reason 'close the URL'",
        "driftwarden revert request Shop --remove-undeclared --reason 'undo it'",
    ),
    "revert show": ("driftwarden revert show PLAN_ID",),
    "rules": ("driftwarden rules show > ignore.toml", "driftwarden rules store ignore.toml"),
    "rules show": ("driftwarden rules show > ignore.toml", "driftwarden rules show --source cdkd"),
    "rules store": ("driftwarden rules store ignore.toml",),
    "rules validate": ("driftwarden rules validate ignore.toml",),
    "scan": ("driftwarden scan", "driftwarden scan Shop --account 444455556666 --json"),
    "status": (
        "driftwarden status --severity high --owner payments",
        "driftwarden status 'Shop-*' --all --verbose",
        "driftwarden status --format html -o drift-report/",
    ),
    "types": ("driftwarden types AWS::SQS::Queue",),
}
"""Examples by command path; the empty key is the root command."""


def add_help_examples(command: click.Command, command_path: str = "") -> None:
    """Append examples to the help of a command and all its subcommands."""
    command.epilog = "\n".join(["\b", "Examples:", *(f"  {example}" for example in EXAMPLES[command_path])])
    if isinstance(command, click.Group):
        for name, subcommand in command.commands.items():
            add_help_examples(subcommand, f"{command_path} {name}".strip())


@click.command()
@click.argument("shell", type=click.Choice(["bash", "zsh", "fish"]))
def completion(*, shell: str) -> int:
    """Print a shell completion script."""
    completer = get_completion_class(shell)
    root = click.get_current_context().find_root().command
    if completer is not None:
        click.echo(completer(root, {}, "driftwarden", "_DRIFTWARDEN_COMPLETE").source())
    return 0
