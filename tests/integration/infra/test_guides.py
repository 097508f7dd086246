"""The documentation's links resolve, and its examples are valid."""

from __future__ import annotations

import re
import shlex
import tomllib
from pathlib import Path
from typing import Final

import click
import pytest

from driftwarden.cli.program import program
from driftwarden.core.rules.rule_file import parse_rule_file
from infra.config.models import load_config
from tests.support.paths import ROOT

DOCS: Final = ROOT / "docs"
PAGES: Final = sorted([*ROOT.glob("*.md"), *ROOT.glob(".github/*.md"), *DOCS.rglob("*.md")])
BLOCK: Final = re.compile(r"^```(\w*)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
FLEET: Final = '[[fleets]]\nname = "example"\norganization_id = "o-a1b2c3d4e5"\n'
CONFIG_TABLES: Final = {"defaults", "fleets", "stacks"}
RULE_FILE_KEYS: Final = {"ignore", "severity", "exclude", "alerts", "trusted_accounts"}


def read(path: Path) -> str:
    return path.read_text(encoding="utf-8")


def list_blocks(*languages: str) -> list[str]:
    return [text for page in PAGES for language, text in BLOCK.findall(read(page)) if language in languages]


def list_links(page: Path) -> list[tuple[Path, str]]:
    """Return the file and the anchor of each relative link and image."""
    links = re.findall(r"""(?:\]\(|src="|href=")(?!https?:)([^)"#]*)#?([^)"]*)""", BLOCK.sub("", read(page)))
    return [((page.parent / path).resolve() if path else page, anchor) for path, anchor in links]


def is_broken(path: Path, anchor: str) -> bool:
    """Return whether the file is missing, or has no heading from which GitHub derives the anchor."""
    if not (anchor and path.exists()):
        return not path.exists()
    headings = re.findall(r"^#+ (.*)$", BLOCK.sub("", read(path)), re.MULTILINE)
    return anchor not in (re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings)


@pytest.mark.parametrize("page", PAGES, ids=lambda page: str(page.relative_to(ROOT)))
def test_links_resolve(page: Path) -> None:
    assert [link for link in list_links(page) if is_broken(*link)] == []


def test_pages_that_the_code_names_exist() -> None:
    patterns = ("functions/**/*.py", "infra/*.py", "infra/*.toml", "infra/*/*.py", "infra/examples/*.toml")
    sources = [read(path) for pattern in patterns for path in ROOT.glob(pattern)]
    links = {link for text in sources for link in re.findall(r"(?<!/)(docs/[\w/-]+\.md)#?([\w-]*)", text)}
    assert links
    assert [(path, anchor) for path, anchor in links if is_broken(ROOT / path, anchor)] == []


def test_index_lists_every_page() -> None:
    listed = {path for path, _ in list_links(DOCS / "README.md")}
    assert set(DOCS.rglob("*.md")) - listed == {DOCS / "README.md"}


def test_example_commands_parse(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "ignore.toml").touch()
    monkeypatch.setattr(click.Command, "invoke", lambda *_: None)
    text = "".join(list_blocks("sh", "console", "yaml"))
    commands = set(re.findall(r"(?:^ *|\$ |&& |run: )driftwarden (.*?)(?: +[#>|&].*)?$", text, re.MULTILINE))
    assert commands
    for command in sorted(commands):
        program(shlex.split(command), standalone_mode=False)


@pytest.mark.parametrize("text", list_blocks("toml"), ids=lambda text: " ".join(text.split())[:60])
def test_example_settings_are_valid(text: str, tmp_path: Path) -> None:
    keys = tomllib.loads(text).keys()
    if keys <= RULE_FILE_KEYS:
        parse_rule_file(text.encode(), "example")
        return
    # An example may be only the `[defaults]`, or only the lines to add to a fleet.
    before, after = "" if keys <= CONFIG_TABLES else FLEET, FLEET if keys == {"defaults"} else ""
    (tmp_path / "example.toml").write_text(before + text + after, encoding="utf-8")
    load_config(tmp_path / "example.toml")
