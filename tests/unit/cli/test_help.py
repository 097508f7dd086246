"""Help text fits a terminal and its examples are valid."""

from __future__ import annotations

import re
import shlex
import subprocess
import sys

import click
import pytest

from driftwarden.cli.program import program
from tests.support.cli.commands import COMMANDS


@pytest.mark.parametrize("command_path", sorted(COMMANDS))
def test_help_fits_80_columns_and_has_examples(command_path: str) -> None:
    context = COMMANDS[command_path].context_class(
        COMMANDS[command_path], info_name=f"driftwarden {command_path}".strip(), terminal_width=80
    )
    lines = COMMANDS[command_path].get_help(context).splitlines()
    assert [line for line in lines if len(line) > 80] == []
    examples = [f"    {line}" for line in COMMANDS[command_path].format_examples()]
    assert lines[-len(examples) :] == examples


@pytest.mark.parametrize("command_path", sorted(COMMANDS))
def test_help_breaks_no_command_or_option(command_path: str) -> None:
    command = COMMANDS[command_path]
    for width in range(50, 81, 3):  # click uses no other widths.
        lines = command.get_help(command.context_class(command, terminal_width=width)).splitlines()
        assert [line for line in lines if line.count("`") % 2 or re.search(r"\w-$", line)] == []


@pytest.mark.parametrize("command_path", ["", "revert"])
def test_command_summaries_are_complete_and_grouped(command_path: str) -> None:
    text = COMMANDS[command_path].get_help(click.Context(COMMANDS[command_path], terminal_width=80))
    assert not re.search(r"\w,?\.\.\.\n|Other commands", text)


def test_short_option_prints_the_help_of_a_subcommand() -> None:
    # A new process, because click caches each command's help option, and other tests use a bare context.
    code = "from driftwarden.cli.main import main; main(['revert', 'show', '-h'])"
    process = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert process.stdout.startswith("Usage: driftwarden revert show")


def test_command_for_supported_types_is_listed() -> None:
    assert "Show whether a resource type is supported." in program.get_help(click.Context(program))


def test_options_of_drift_are_grouped() -> None:
    text = COMMANDS["drift"].get_help(click.Context(COMMANDS["drift"]))
    assert re.findall(r"^  (?:-\w, )?(--\S+)", text.partition("Other options:")[2], re.MULTILINE) == [
        "--help"
    ]


@pytest.mark.parametrize(
    "example", sorted({item for command in COMMANDS.values() for item in command.examples})
)
def test_example_parses(monkeypatch: pytest.MonkeyPatch, example: str) -> None:
    invoked = []
    monkeypatch.setattr(click.Command, "invoke", lambda self, context: invoked.append(self.name))
    argv = shlex.split(re.split(r" (?:<|>>?) ", example)[0])
    program(argv, standalone_mode=False)
    assert invoked[-1] in argv


@pytest.mark.parametrize("shell", ["bash", "zsh", "fish"])
def test_prints_completion_script(shell: str, capsys: pytest.CaptureFixture[str]) -> None:
    program(["completion", shell], standalone_mode=False)
    assert f"_DRIFTWARDEN_COMPLETE={shell}_complete" in capsys.readouterr().out


@pytest.mark.parametrize("command_path", sorted(COMMANDS))
def test_options_for_cdkd_have_their_own_group(command_path: str) -> None:
    text = COMMANDS[command_path].get_help(click.Context(COMMANDS[command_path]))
    general = text.partition("If you use cdkd:")[0]
    assert not re.findall(r"^  --(?:state-\w+|source|strict)\b.*  ", general, re.MULTILINE)
