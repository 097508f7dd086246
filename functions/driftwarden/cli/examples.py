"""Examples and exit statuses for `--help`, and the shell completion command."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Final

import click
from click.shell_completion import get_completion_class

EXAMPLES: Final[Mapping[str, Mapping[str, str]]] = {
    "": {
        "drift Shop": "Scan the stack Shop",
        "status": "List the open findings of a deployment",
    },
    "accept": {
        "accept FINDING_ID --reason 'longer timeout for the import'": "Accept a value",
        "accept FINDING_ID --withdraw": "Let it alert again",
    },
    "compare": {"compare --jsonl < cases.jsonl": "Compare the cases in a file"},
    "completion": {"completion bash >> ~/.bashrc": "Complete commands and options in bash"},
    "doctor": {
        "doctor": "Check the deployment named Driftwarden",
        "doctor --send-test": "Also send a test message to each topic",
        "doctor --deployment Staging --json": "Check another one from a script",
    },
    "drift": {
        "drift 'Shop-*' Billing": "Scan some stacks",
        "drift --all --stack-region all": "Scan all stacks in all regions",
        "drift --all --format sarif -o drift.sarif --fail-on high": "Fail a CI job on high or critical drift",
        "drift Shop --revert --only Orders:Tags --dry-run": "Preview the revert of one property",
        "drift Shop --revert --remove-undeclared": "Revert a stack, and remove what was added to it",
    },
    "explain": {
        "explain 3f0c6b5d6a1e-4d0f8f1d92b7c05e6a13f8d4": "Explain the finding in an alert",
        "explain Shop": "Find out why a stack did not alert",
        "explain Shop Orders --verbose": "Show how each value of a resource was compared",
        "explain Shop Orders --json": "Print a resource's live values",
    },
    "history": {
        "history Shop": "Show what happened to one stack",
        "history --since 2026-01-01 --until 2026-03-31": "Show a quarter, for an audit",
    },
    "ignore": {
        "ignore FINDING_ID --reason 'set by the scheduler'": "Ignore an edit of one resource",
        "ignore FINDING_ID --reason 'billing tag' --all-stacks": "Ignore it in every stack",
        "ignore FINDING_ID --withdraw": "Remove the rule",
    },
    "init": {"init --subscribe ops@example.com": "Watch all stacks, and send alerts by email"},
    "keep": {
        "keep Shop --template template.yaml": "Print the diff",
        "keep Shop --template template.yaml --only FINDING_ID --write": "Write one value into the file",
    },
    "permissions": {"permissions Shop --revert > policy.json": "Save a policy that can scan and revert Shop"},
    "predeploy": {
        "predeploy template.yaml Shop --parameters Size=2": "Check a template",
        "predeploy Shop --change-set release-7": "Check a change set",
        "predeploy cdk.out": "Check all stacks of a CDK app",
        "predeploy cdk.out 'Prod/*' --format markdown -o predeploy.md": "Write a comment for a pull request",
    },
    "revert": {
        "revert request FINDING_ID --reason 'close the port'": "Request a revert",
        "revert approve PLAN_ID --reason 'checked with the team'": "As a second person, approve it",
    },
    "revert approve": {"revert approve PLAN_ID --reason 'checked with the team'": "Start the revert"},
    "revert cancel": {"revert cancel PLAN_ID --reason 'not needed'": "Cancel your request"},
    "revert reject": {"revert reject PLAN_ID --reason 'intended edit'": "Leave the live values as they are"},
    "revert list": {"revert list": "Find a plan's id"},
    "revert request": {
        "revert request FINDING_ID --reason 'close the port'": "Revert one finding",
        "revert request Shop --remove-undeclared --reason 'undo it'": "Revert a whole stack",
    },
    "revert show": {"revert show PLAN_ID": "Review the writes, or follow their progress"},
    "rules": {
        "rules show > ignore.toml": "Download the rule file",
        "rules store ignore.toml": "Store it after you have edited it",
    },
    "rules show": {"rules show > ignore.toml": "Download the rule file"},
    "rules store": {"rules store ignore.toml": "Store the file that you have edited"},
    "rules validate": {"rules validate ignore.toml": "Print any error with its line number"},
    "scan": {
        "scan": "Scan all watched stacks",
        "scan Shop --account 444455556666": "Scan one stack of a member account",
    },
    "status": {
        "status --severity high --owner payments": "List one team's high and critical findings",
        "status 'Shop-*' --all --verbose": "Show everything about some stacks",
        "status --format html -o drift-report/": "Save the findings as web pages",
    },
    "types": {"types AWS::SQS::Queue": "Check whether queues are supported"},
}
"""The arguments and the purpose of each example, by command path. The empty key is the root command."""

EXIT_STATUSES: Final[Mapping[str, tuple[str, ...]]] = {
    "doctor": ("No check failed. Warnings and drift are not failures.", "A check failed, or an error."),
    "drift": (
        "No drift. With --accept or --revert: success.",
        "Drift, or an error. With --accept or --revert: an error.",
        "Something could not be compared. With --revert: drift remains.",
    ),
    "keep": (
        "No finding was refused. A parameter or CDK app may still need a change.",
        "An error.",
        "A finding was refused. The output says why.",
    ),
    "predeploy": (
        "No edit is at risk.",
        "The deploy may overwrite an edit, or may fail because of one.",
        "The effect of the deploy could not be determined, or an error.",
    ),
    "scan": ("No drift.", "Drift, or an error.", "Something could not be compared, or a scan was skipped."),
    "status": ("The findings were listed, even if there is drift.", "An error, or no deployment."),
}
"""The meanings of the exit statuses 0, 1 and 2, by command path."""


def format_examples(command_path: str) -> Iterator[str]:
    """Yield the lines of a command's examples, each after a shell comment."""
    for arguments, purpose in EXAMPLES[command_path].items():
        yield from (f"# {purpose}", f"driftwarden {arguments}")


def add_epilogs(command: click.Command, command_path: str = "") -> None:
    """Append the exit statuses and examples to the help of a command and all its subcommands."""
    statuses = [f"{status}  {text}" for status, text in enumerate(EXIT_STATUSES.get(command_path, ()))]
    sections = {"Exit status": statuses, "Examples": list(format_examples(command_path))}
    # click does not rewrap a paragraph that starts with \b.
    command.epilog = "\n\n".join(
        "\n  ".join([f"\b\n{title}:", *lines]) for title, lines in sections.items() if lines
    )
    if isinstance(command, click.Group):
        for name, subcommand in command.commands.items():
            add_epilogs(subcommand, f"{command_path} {name}".strip())


@click.command()
@click.argument("shell", type=click.Choice(["bash", "zsh", "fish"]))
def completion(*, shell: str) -> int:
    """Print a shell completion script."""
    completer = get_completion_class(shell)
    root = click.get_current_context().find_root().command
    if completer is not None:
        click.echo(completer(root, {}, "driftwarden", "_DRIFTWARDEN_COMPLETE").source())
    return 0
