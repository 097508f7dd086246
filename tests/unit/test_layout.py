"""The tests mirror the packages, and share code only through `tests/support`."""

import re
from configparser import ConfigParser
from pathlib import Path

import pytest

from driftwarden.resources.registry import get_declaration
from scripts.mutation import areas
from tests.support.paths import ROOT
from tests.support.run_order import LONG_FILES
from tests.support.sweeps import COMMON_TYPES

TESTS = ROOT / "tests"
IMPORT_OF_TESTS = re.compile(
    r"^\s*(?:from|import) tests\.(?:unit|integration|e2e|conftest|benchmarks\.test_)", re.MULTILINE
)
FOLDERS_WITHOUT_A_PACKAGE = {"cli/cdkd_conformance", "main_paths", "outputs"}


def is_package_or_module(name: Path) -> bool:
    """Return whether a path such as `scan/snapshots`, `scan_stack` or `infra` names code."""
    paths = [folder / name for folder in (ROOT / "functions/driftwarden", ROOT / "functions", ROOT)]
    return any(path.is_dir() or path.with_suffix(".py").is_file() for path in paths)


def test_nothing_imports_a_test_module_or_a_conftest() -> None:
    modules = TESTS.rglob("*.py")
    importers = [path for path in modules if IMPORT_OF_TESTS.search(path.read_text(encoding="utf-8"))]
    assert importers == [], "Move the shared code to tests/support."


def test_every_test_is_in_a_folder_that_make_runs() -> None:
    folders = {path.relative_to(TESTS).parts[0] for path in TESTS.rglob("test_*.py")}
    assert folders == {"unit", "integration", "e2e", "benchmarks"}


@pytest.mark.parametrize("level", ["unit", "integration"])
def test_folders_are_named_after_packages(level: str) -> None:
    folders = {path.parent.relative_to(TESTS / level) for path in (TESTS / level).rglob("test_*.py")}
    unknown = {folder.as_posix() for folder in folders if not is_package_or_module(folder)}
    assert unknown <= FOLDERS_WITHOUT_A_PACKAGE


def test_architecture_page_lists_each_package() -> None:
    page = (ROOT / "docs/contributing/architecture.md").read_text(encoding="utf-8")
    section = page.partition("\n## Packages\n")[2].partition("\n## ")[0]
    packages = {path.parent.name for path in ROOT.glob("functions/driftwarden/*/__init__.py")}
    assert set(re.findall(r"\| `(\w+)` \|", section)) == packages


def test_architecture_page_shows_the_layers_of_the_import_contract() -> None:
    contracts = ConfigParser()
    contracts.read(ROOT / ".importlinter", encoding="utf-8")
    lines = contracts["importlinter:contract:packages"]["layers"].strip().splitlines()
    layers = [line.split(" | ") for line in reversed(lines) if line != "version"]
    expected = {name: str(number) for number, names in enumerate(layers, 1) for name in names}

    page = (ROOT / "docs/contributing/architecture.md").read_text(encoding="utf-8")
    section = page.partition("\n## Packages\n")[2].partition("\n## ")[0]
    assert {name: number for number, name in re.findall(r"\| (\d+) \| `(\w+)` \|", section)} == expected


def test_mutation_tests_exist() -> None:
    assert [name for name in areas.TESTS if not (ROOT / name).exists()] == []


def test_common_types_are_declared() -> None:
    assert [name for name in COMMON_TYPES if not get_declaration(name)] == []


def test_run_order_names_existing_paths() -> None:
    assert [name for name in LONG_FILES if not (TESTS / name).exists()] == []


def test_no_test_of_secrets_the_gate_or_reverts_waits_for_a_release() -> None:
    files = [path for name in ("secrets", "gate", "remediation") for path in TESTS.glob(f"*/{name}/**/*.py")]
    marker = re.compile(r"mark\.(?:release|sampled)")
    assert files
    assert [path for path in files if marker.search(path.read_text(encoding="utf-8"))] == []
