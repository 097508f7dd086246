"""Help text fits a terminal and its examples are valid."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator

import click
import pytest

from driftwarden.cli.examples import EXAMPLES
from driftwarden.cli.main import program


def commands(command: click.Command = program, words: str = "") -> Iterator[tuple[str, click.Command]]:
    yield words, command
    if isinstance(command, click.Group):
        for name, below in command.commands.items():
            yield from commands(below, f"{words} {name}".strip())


ALL = dict(commands())


@pytest.mark.parametrize("words", sorted(ALL))
def test_help_fits_80_columns_and_has_examples(words: str) -> None:
    context = click.Context(ALL[words], info_name=f"driftwarden {words}".strip(), terminal_width=80)
    lines = ALL[words].get_help(context).splitlines()
    assert [line for line in lines if len(line) > 80] == []
    assert lines[-len(EXAMPLES[words]) :] == [f"    {example}" for example in EXAMPLES[words]]


def test_examples_match_commands() -> None:
    assert EXAMPLES.keys() == ALL.keys()


@pytest.mark.parametrize("example", sorted({each for some in EXAMPLES.values() for each in some}))
def test_example_parses(monkeypatch: pytest.MonkeyPatch, example: str) -> None:
    taken = []
    monkeypatch.setattr(click.Command, "invoke", lambda self, context: taken.append(self.name))
    given = shlex.split(re.split(r" (?:<|>>?) ", example)[0])[1:]
    program(given, standalone_mode=False)
    assert taken[-1] in given


@pytest.mark.parametrize("shell", ["bash", "zsh", "fish"])
def test_prints_completion_script(shell: str, capsys: pytest.CaptureFixture[str]) -> None:
    program(["completion", shell], standalone_mode=False)
    assert f"_DRIFTWARDEN_COMPLETE={shell}_complete" in capsys.readouterr().out
