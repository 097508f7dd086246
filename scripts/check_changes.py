"""Run lint, type checks and the related tests for changed files.

Usage: `make check [ARGS=REVISION]`. The default revision is HEAD; untracked files are included.

The folders below `tests/unit` and `tests/integration` mirror the packages. A test is related to a module if
it is in the folder of the module's package, imports the module, or is named after the module's AWS service.
For example, `scan/snapshots/store.py` selects `tests/{unit,integration}/scan/snapshots`.
A test at any level is also related if it quotes a phrase that the change removes (see `removed_phrases.py`).
"""

import re
import subprocess
import sys
from functools import cache
from pathlib import Path
from typing import Final

from scripts.removed_phrases import Wording, read_wording

ROOT: Final = Path(__file__).resolve().parents[1]
TESTS: Final = ROOT / "tests"
LEVELS: Final = (TESTS / "unit", TESTS / "integration")
SOURCE_ROOTS: Final = (ROOT / "functions" / "driftwarden", ROOT / "functions", ROOT)
SERVICES: Final = ROOT / "functions" / "driftwarden" / "resources" / "services"
FILES_WITH_MESSAGES: Final = ("functions/*.py", "functions/*.j2", "infra/*.py", "scripts/*.py")


def list_changed_files(revision: str, *patterns: str) -> list[Path]:
    """Return the files that match a pattern, and differ from `revision` or are untracked."""
    modified = _run_git("diff", "--name-only", "--diff-filter=d", revision, "--", *patterns)
    new = _run_git("ls-files", "--others", "--exclude-standard", "--", *patterns)
    return sorted(ROOT / name for name in (modified + new).splitlines())


def find_removed_wording(revision: str) -> Wording:
    """Return the wording that the messages had at `revision`, and no longer have."""
    names = _run_git(
        "diff", "--name-only", "--no-renames", "--diff-filter=a", revision, "--", *FILES_WITH_MESSAGES
    )
    old = read_wording((ROOT / name, _run_git("show", f"{revision}:{name}")) for name in names.splitlines())
    return old.subtract(read_wording(map(_read_file, list_changed_files(revision, *FILES_WITH_MESSAGES))))


def find_quoting_tests(removed: Wording) -> set[Path]:
    """Return the test files that contain removed wording, or are beside an `expected` folder that does."""
    if not removed.pairs and not removed.phrases:
        return set()

    def quotes(path: Path) -> bool:
        return removed.overlaps(read_wording([_read_file(path)]))

    tests = set(filter(quotes, TESTS.rglob("test_*.py")))
    for expected in filter(quotes, TESTS.rglob("expected/*.*")):
        tests.update(expected.parents[1].glob("test_*.py"))
    return tests


def _read_file(path: Path) -> tuple[Path, str]:
    return path, path.read_text(encoding="utf-8")


def _run_git(*arguments: str) -> str:
    """Return the output of git. If it fails, exit after its error message."""
    command = ["git", *arguments]
    result = subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, encoding="utf-8", check=False)  # noqa: S603
    if result.returncode:
        sys.exit(result.returncode)
    return result.stdout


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
    name = name.removeprefix("functions.").removeprefix("infra.").removesuffix(".__init__")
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
    files = list_changed_files(revision, "*.py")
    selected = find_quoting_tests(find_removed_wording(revision))
    if not files and not selected:
        print(f"No Python file differs from {revision}, and no test quotes a removed phrase.")
        return 0

    # The tests at the top of `tests/unit` check the whole repository, and the main paths use most packages.
    selected |= set((TESTS / "unit").glob("test_*.py"))
    selected |= _list_tests_below(TESTS / "integration" / "main_paths")
    for module in files:
        selected |= find_related_tests(module)

    checks: list[tuple[str | Path, ...]] = [("pytest", "-q", "-p", "no:xdist", *sorted(selected))]
    if files:
        checks += [
            ("ruff", "check", "--quiet", *files),
            ("ruff", "format", "--check", *files),
            ("mypy", *files),
        ]
    running = [subprocess.Popen([sys.executable, "-m", *check], cwd=ROOT) for check in checks]  # noqa: S603
    exit_codes = [check.wait() for check in running]
    return int(any(exit_codes))


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
