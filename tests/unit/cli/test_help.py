"""Help text fits a terminal and its examples are valid."""

import re
import shlex
import subprocess
import sys
from pathlib import Path

import click
import pytest

from driftwarden.cli.program import program
from scripts.generate import cli_reference
from tests.support.cli.commands import COMMANDS


@pytest.mark.parametrize("command_path", sorted(COMMANDS))
def test_help_fits_80_columns_and_has_examples(command_path: str) -> None:
    context = COMMANDS[command_path].context_class(
        COMMANDS[command_path], info_name=f"driftwarden {command_path}".strip(), terminal_width=80
    )
    lines = COMMANDS[command_path].get_help(context).splitlines()
    assert [line for line in lines if len(line) > 80] == []
    examples = [f"  driftwarden {arguments}" for arguments in COMMANDS[command_path].examples]
    assert examples[0] in lines[lines.index("Examples:") :]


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


def format_drift_help() -> str:
    command = COMMANDS["drift"]
    # click leaves two of a terminal's 80 columns free.
    return command.get_help(command.context_class(command, info_name="driftwarden drift", terminal_width=78))


def test_help_of_drift_fits_two_screens() -> None:
    assert len(format_drift_help().splitlines()) <= 2 * 24


def test_help_of_drift_groups_its_options_and_names_the_rare_ones_last() -> None:
    listed, _, closing = format_drift_help().rpartition("\n\n")

    assert "Other options:" not in listed
    assert [name for name in ("--concurrency", "--strict") if name in listed or name not in closing] == []


def test_every_option_of_drift_is_named_in_its_help_and_described_in_the_reference() -> None:
    options = [
        item for item in COMMANDS["drift"].params if isinstance(item, click.Option) and not item.hidden
    ]
    named = re.findall(r"--[a-z-]+", format_drift_help())
    page = cli_reference.render_page()
    described = re.findall(r"^\| `(?:-\w, )?(--[a-z-]+)[^`]*` \| \w", page, re.MULTILINE)

    assert {option.opts[-1] for option in options} <= set(named) & set(described)
    assert "In a cdkd" in page


def test_commands_are_grouped_by_what_they_need() -> None:
    text = program.get_help(click.Context(program))
    alone, _, deployed = text.partition("With only AWS credentials:")[2].partition(
        "With Driftwarden deployed in AWS:"
    )

    assert re.search(r"\n  drift +Compare ", alone)
    assert re.search(r"\n  scan +Run the deployed scanners now", deployed)


@pytest.mark.parametrize(
    "example", sorted({item for command in COMMANDS.values() for item in command.examples})
)
def test_example_parses(monkeypatch: pytest.MonkeyPatch, tmp_path: Path, example: str) -> None:
    (tmp_path / "ignore.toml").touch()
    monkeypatch.chdir(tmp_path)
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
