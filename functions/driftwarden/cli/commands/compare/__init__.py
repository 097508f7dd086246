"""The hidden `compare` command: its options and help. `run.py` compares the recorded cases."""

import sys

import click

from driftwarden.cli.exit_codes import SUCCESS
from driftwarden.cli.help import DocumentedCommand


@click.command(
    cls=DocumentedCommand,
    hidden=True,
    examples={"compare --jsonl < cases.jsonl": "Compare the cases in a file"},
)
@click.option(
    "--jsonl",
    is_flag=True,
    required=True,
    expose_value=False,
    help="One JSON object per line on stdin and stdout.",
)
@click.option("--why", is_flag=True, help="Include the decision about each path, and its rule.")
def compare(*, why: bool) -> int:
    """Compare expected and live values offline."""
    from driftwarden.cli.commands.compare.run import compare_lines
    from driftwarden.core.formatting.safe_json import dumps
    from driftwarden.core.text_files import convert_to_utf8

    lines = convert_to_utf8(sys.stdin.buffer.read()).split(b"\n")
    for verdict in compare_lines(lines, why=why):
        sys.stdout.buffer.write(dumps(verdict) + b"\n")
    return SUCCESS
