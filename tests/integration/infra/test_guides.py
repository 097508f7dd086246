"""The documentation's examples are valid."""

import re
import shlex
import tomllib
from pathlib import Path
from typing import Final

import click
import pytest

from driftwarden.cli.program import program
from driftwarden.core.rules.rule_file import parse_rule_file
from driftwarden.core.stacks import SourceKind
from driftwarden_cdk.config.models import load_config
from tests.support.docs.guides import BLOCK, PAGES

FLEET: Final = '[[fleets]]\nname = "example"\norganization_id = "o-a1b2c3d4e5"\n'
CONFIG_TABLES: Final = {"defaults", "fleets", "stacks"}
RULE_FILE_KEYS: Final = {"ignore", "severity", "exclude", "show", "alerts", "trusted_accounts"}


def read(path: Path) -> str:
    return path.read_text(encoding="utf-8")


def list_blocks(*languages: str) -> list[str]:
    return [text for page in PAGES for language, text in BLOCK.findall(read(page)) if language in languages]


def test_example_commands_parse(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "ignore.toml").touch()
    monkeypatch.setattr(click.Command, "invoke", lambda *_: None)
    text = "".join(list_blocks("sh", "console", "yaml")).replace("YYYY-MM-DD", "2999-12-31")
    commands = set(re.findall(r"(?:^ *|\$ |&& |run: )driftwarden (.*?)(?: +[#>|&].*)?$", text, re.MULTILINE))
    assert commands
    for command in sorted(commands):
        program(shlex.split(command), standalone_mode=False)


@pytest.mark.parametrize("text", list_blocks("toml"), ids=lambda text: " ".join(text.split())[:60])
def test_example_settings_are_valid(text: str, tmp_path: Path) -> None:
    keys = tomllib.loads(text).keys()
    if keys <= RULE_FILE_KEYS:
        parse_rule_file(text.encode(), "example", SourceKind.CLOUDFORMATION)
        return
    # An example may be only the `[defaults]`, or only the lines to add to a fleet.
    before, after = "" if keys <= CONFIG_TABLES else FLEET, FLEET if keys == {"defaults"} else ""
    (tmp_path / "example.toml").write_text(before + text + after, encoding="utf-8")
    load_config(tmp_path / "example.toml")
