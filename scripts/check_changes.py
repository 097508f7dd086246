"""Run lint, type checks and the related tests for changed files.

Usage: `check_changes.py [REVISION]`. The default revision is HEAD; untracked files are included.

A test is related to a module if it imports the module, is in the matching `tests/unit` package, is named
after the module's AWS service, or is listed in `SUITES`. `make test-all` runs the others too.
"""

from __future__ import annotations

import re
import subprocess
import sys
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Final

ROOT: Final = Path(__file__).resolve().parents[1]
TESTS: Final = ROOT / "tests"
SLOW_SUITES: Final = frozenset({"benchmarks", "e2e", "faults", "interleavings"})
ARCHITECTURE_TEST: Final = TESTS / "unit" / "test_architecture.py"

SUITES: Final = {
    "coordinate_fleet": "handlers/test_coordinate_fleet",
    "driftwarden": "unit/cli/test_help",
    "driftwarden/aws": "unit/aws unit/cli/test_drift recordings/test_malformed_responses",
    "driftwarden/cli": "unit/cli",
    "driftwarden/compare": "unit/compare",
    "driftwarden/compare/severity": "unit/compare/severity registry/test_severity_rules",
    "driftwarden/core": "unit/core unit/reports/test_ unit/cli/test_drift unit/cli/test_many_stacks",
    "driftwarden/findings": "unit/findings handlers/alerts handlers/test_deploys",
    "driftwarden/fleet": "unit/fleet unit/cli/test_doctor handlers/test_report_index",
    "driftwarden/keep": "unit/keep cloudformation/test_keep cloudformation/test_predeploy",
    "driftwarden/notifications": (
        "unit/notifications unit/findings handlers/alerts "
        "handlers/test_account_access handlers/test_next_steps"
    ),
    "driftwarden/predeploy": "unit/predeploy cloudformation/test_predeploy handlers/test_predeploy",
    "driftwarden/remediation": "unit/remediation/test_ lifecycle/test_accepts lifecycle/test_re",
    "driftwarden/gate": "unit/gate handlers/gate",
    "driftwarden/reports": "unit/reports handlers/test_next_steps",
    "driftwarden/reports/storage": "unit/reports/test_ handlers/test_concurrent handlers/test_snapshots",
    "driftwarden/resources": "unit/resources unit/compare registry",
    "driftwarden/scan": "unit/scan conformance handlers/test_deploys lifecycle/test_additions",
    "driftwarden/scan/cloudtrail/attribution": "unit/scan/attribution",
    "driftwarden/scan/cloudtrail/change_events": "handlers/test_partial handlers/test_process_change_events",
    "driftwarden/scan/read": "unit/scan/read recordings/test_ lifecycle/test_children",
    "driftwarden/scan/snapshots": "handlers/test_snapshots handlers/test_deploys",
    "driftwarden/secrets": "unit/secrets leaks/test_planted",
    "driftwarden/state/cloudformation": "cloudformation",
    "driftwarden/state": "unit/state unit/cli/test_ownership lifecycle/test_accepts",
    "execute_revert": "handlers/gate",
    "infra": "infra/test_template infra/test_permissions infra/test_fleets infra/test_member",
    "infra/approval": "infra/test_gate handlers/gate/test_machines",
    "infra/assets": "infra/test_bundling infra/test_change_events",
    "infra/config": "infra/test_config infra/test_cron",
    "infra/examples": "infra/test_package",
    "infra/iam": "infra/test_permissions infra/test_simulated_permissions infra/test_gate infra/test_docs",
    "infra/library.py": "infra/test_package",
    "infra/manage.py": "e2e/test_deployment_lifecycle",
    "infra/scanner": "infra/test_template infra/test_change_events infra/test_permissions",
    "infra/template": "infra/test_single_template",
    "plan_revert": "handlers/gate",
    "process_change_events": "handlers/test_process_change_events",
    "record_decision": "handlers/gate",
    "request_approval": "handlers/gate",
    "runtime": "handlers/test_scan_stack handlers/test_nested_deploys handlers/gate/test_workflow",
    "scan_stack": "handlers/test_",
    "scripts/install": "e2e/test_install",
    "scripts/mutation": "unit/test_mutation",
    "scripts/generate": "registry",
    "scripts/demo/sandbox.py": "e2e/test_deployment_lifecycle",
    "scripts/smoke": "e2e/test_smoke recordings/smoke",
    "stop_executions": "handlers/test_stop_executions",
}
"""Prefixes of the test files that exercise a package through its callers. The nearest package applies."""


def list_changed_files(revision: str) -> list[Path]:
    """Return the Python files that differ from `revision` or are untracked."""
    modified = _run("git", "diff", "--name-only", "--diff-filter=d", revision, "--", "*.py")
    new = _run("git", "ls-files", "--others", "--exclude-standard", "--", "*.py")
    return sorted(
        {ROOT / name for process in (modified, new) for name in process.communicate()[0].splitlines()}
    )


def _run(*command: str | Path, show_output: bool = False) -> subprocess.Popen[str]:
    stdout = None if show_output else subprocess.PIPE
    return subprocess.Popen(command, cwd=ROOT, stdout=stdout, text=True)  # noqa: S603 - our own commands


def find_related_tests(module: Path, tests: dict[Path, str]) -> Iterator[Path]:
    """Yield the test files related to a module. `tests` maps each test file to its source."""
    if module in tests:
        yield module
        return
    yield from find_suites(module)
    relative_path = _get_import_path(module)
    dotted = ".".join(part for part in relative_path.with_suffix("").parts if part != "__init__")
    imports = re.compile(rf"^\s*(?:from|import) {re.escape(dotted)}\b", re.MULTILINE)
    packages = relative_path.parts[:-1]
    service = packages[3:4] or (module.stem,) if packages[1:3] == ("resources", "services") else ()
    for test, text in tests.items():
        folders = test.relative_to(TESTS).parts[:-1]
        named = any(item.strip("_") in (*folders, *test.stem.split("_")) for item in service)
        if (
            named
            or folders == ("unit", *packages[1:])
            or test.parent == module.parent
            or imports.search(text)
        ):
            yield test


def find_suites(module: Path) -> set[Path]:
    """Return the test files that `SUITES` lists for a module."""
    path = _get_import_path(module)
    prefixes = next(filter(None, (SUITES.get(part.as_posix()) for part in (path, *path.parents))), "")
    return {test for prefix in prefixes.split() for test in find_tests(prefix)}


@cache
def find_tests(prefix: str) -> tuple[Path, ...]:
    """Return the test files whose path below `tests` starts with `prefix`."""
    return tuple(path for name, path in _list_tests().items() if name.startswith(prefix))


@cache
def _list_tests() -> dict[str, Path]:
    return {path.relative_to(TESTS).as_posix(): path for path in TESTS.rglob("test_*.py")}


def _get_import_path(module: Path) -> Path:
    functions = ROOT / "functions"
    return module.relative_to(functions if module.is_relative_to(functions) else ROOT)


def main(revision: str = "HEAD") -> int:
    files = list_changed_files(revision)
    if not files:
        print(f"No Python file differs from {revision}.")
        return 0
    tests = {
        path: path.read_text(encoding="utf-8")
        for path in TESTS.rglob("test_*.py")
        if path.relative_to(TESTS).parts[0] not in SLOW_SUITES
    }
    selected = {ARCHITECTURE_TEST, *(test for module in files for test in find_related_tests(module, tests))}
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
