"""Run `make install` on the emulator, and share the build of its template."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from scripts.emulator.server import Emulator
from scripts.install.command import install
from scripts.install.package import Package, build_package
from tests.support.workers import build_once


def load_package(factory: pytest.TempPathFactory) -> Package:
    """Return the single template for the emulator, which is built once per test run."""

    def build(folder: Path) -> None:
        package = build_package("local")
        folder.mkdir(exist_ok=True)
        (folder / "template.json").write_text(json.dumps(package.template))
        for name, body in package.archives.items():
            (folder / name).write_bytes(body)

    folder = build_once(factory, "package", build)
    archives = {path.name: path.read_bytes() for path in folder.glob("*.zip")}
    return Package(json.loads((folder / "template.json").read_text()), archives)


def run_install(
    emulator: Emulator, *arguments: str, name: str, answer: str = "y", region: str = ""
) -> Result:
    """Run the command for the stack `name`, and answer its question."""
    options = ["--target=local", f"--stack-name={name}", *arguments]
    with emulator.as_environment():
        variables = {"AWS_REGION": region or emulator.region}
        return CliRunner().invoke(install, options, answer, variables, catch_exceptions=False)
