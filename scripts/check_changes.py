"""Run lint, type checks and the related tests for changed files.

Usage: `check_changes.py [REVISION]`. The default revision is HEAD; untracked files are included.

The folders below `tests/unit` and `tests/integration` mirror the packages. A test is related to a module if
it is in the folder of the module's package, imports the module, or is named after the module's AWS service.
For example, `scan/snapshots/store.py` selects `tests/{unit,integration}/scan/snapshots`.
`make test-all` runs the other tests too.
"""

from __future__ import annotations

import re
import subprocess
import sys
from functools import cache
from pathlib import Path
from typing import Final

ROOT: Final = Path(__file__).resolve().parents[1]
TESTS: Final = ROOT / "tests"
LEVELS: Final = (TESTS / "unit", TESTS / "integration")
SOURCE_ROOTS: Final = (ROOT / "functions" / "driftwarden", ROOT / "functions", ROOT)
SERVICES: Final = ROOT / "functions" / "driftwarden" / "resources" / "services"


def list_changed_files(revision: str) -> list[Path]:
    """Return the Python files that differ from `revision` or are untracked."""
    modified = _run("git", "diff", "--name-only", "--diff-filter=d", revision, "--", "*.py")
    new = _run("git", "ls-files", "--others", "--exclude-standard", "--", "*.py")
    names: set[str] = set()
    for process in (modified, new):
        output, _ = process.communicate()
        names.update(output.splitlines())
    return sorted(ROOT / name for name in names)


def _run(*command: str | Path, show_output: bool = False) -> subprocess.Popen[str]:
    stdout = None
    if not show_output:
        stdout = subprocess.PIPE
    return subprocess.Popen(command, cwd=ROOT, stdout=stdout, text=True)  # noqa: S603 - our own commands


def find_related_tests(module: Path) -> set[Path]:
    """Return the unit and integration test files that are related to a module."""
    if module in _read_tests():
        return {module}
    if module.name == "conftest.py":
        return _list_tests_below(module.parent)
    if module.is_relative_to(SERVICES):
        return _find_service_tests(module) | _find_importers(module)
    return _find_package_tests(module) | _find_importers(module)


def _find_package_tests(module: Path) -> set[Path]:
    """Return each level's tests of the module's package, or of the nearest parent package that has some."""
    source_root = next(root for root in SOURCE_ROOTS if module.is_relative_to(root))
    packages = module.relative_to(source_root).parents[:-1]

    tests: set[Path] = set()
    for level in LEVELS:
        for package in packages:
            if package_tests := _list_tests_below(level / package):
                tests |= package_tests
                break

    # A Lambda package, such as `plan_revert`, is also tested where its handler is imported.
    handler = module.with_name("handler.py")
    if handler.exists():
        tests |= _find_importers(handler)
    return tests


def _find_service_tests(module: Path) -> set[Path]:
    """Return the checks of all resource types, and the tests whose path names the module's AWS service."""
    service = module.relative_to(SERVICES).with_suffix("").parts[0].strip("_")
    tests = set((TESTS / "unit" / "resources").glob("test_*.py"))
    for test in _read_tests():
        words = re.split(r"[/_.]", test.relative_to(TESTS).as_posix())
        if service in words:
            tests.add(test)
    return tests


def _find_importers(module: Path) -> set[Path]:
    """Return the tests that import a module. Those that import a handler through a harness count too."""
    name = ".".join(module.relative_to(ROOT).with_suffix("").parts)
    name = name.removeprefix("functions.").removesuffix(".__init__")
    statement = re.compile(rf"(?:from|import) {re.escape(name)}\b")
    tests = {test for test, source in _read_tests().items() if name in source and statement.search(source)}

    if module.name == "handler.py":
        for harness in (TESTS / "support").rglob("*.py"):
            if statement.search(harness.read_text(encoding="utf-8")):
                tests |= _find_importers(harness)
    return tests


def _list_tests_below(folder: Path) -> set[Path]:
    return _read_tests().keys() & folder.rglob("test_*.py")


@cache
def _read_tests() -> dict[Path, str]:
    """Return the source of each unit and integration test file."""
    return {path: path.read_text(encoding="utf-8") for level in LEVELS for path in level.rglob("test_*.py")}


def main(revision: str = "HEAD") -> int:
    files = list_changed_files(revision)
    if not files:
        print(f"No Python file differs from {revision}.")
        return 0

    # The tests at the top of `tests/unit` check the whole repository, and the main paths use most packages.
    selected = set((TESTS / "unit").glob("test_*.py"))
    selected |= _list_tests_below(TESTS / "integration" / "main_paths")
    for module in files:
        selected |= find_related_tests(module)

    checks: tuple[tuple[str | Path, ...], ...] = (
        ("ruff", "check", "--quiet", *files),
        ("ruff", "format", "--check", *files),
        ("mypy", *files),
        ("pytest", "-q", "-p", "no:xdist", *sorted(selected)),
    )
    running = [_run(sys.executable, "-m", *check, show_output=True) for check in checks]
    exit_codes = [check.wait() for check in running]
    return int(any(exit_codes))


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
