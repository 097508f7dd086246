"""`make check` runs behaviour tests for every module."""

from __future__ import annotations

import pytest

from scripts.check_changes import find_related_tests
from tests.support.paths import ROOT

CORE = "functions/driftwarden"


@pytest.mark.slow
def test_every_package_selects_tests_for_a_new_module() -> None:
    packages = {path.parent for name in ("functions", "infra") for path in (ROOT / name).rglob("__init__.py")}
    packages.remove(ROOT / CORE)  # It contains only the version.
    assert [package for package in packages if not find_related_tests(package / "new_module.py")] == []


@pytest.mark.parametrize(
    ("module", "test"),
    [
        (f"{CORE}/scan/snapshots/store.py", "unit/scan/snapshots/values/test_undeclared_values.py"),
        (f"{CORE}/scan/snapshots/open_findings/checker.py", "integration/scan/snapshots/test_deploys.py"),
        (f"{CORE}/resources/services/sqs.py", "integration/resources/services/test_sqs_and_sns.py"),
        (f"{CORE}/resources/services/sqs.py", "unit/resources/test_declarations.py"),
        (f"{CORE}/version.py", "integration/infra/test_release.py"),
        ("functions/plan_revert/new_module.py", "integration/main_paths/test_alert_to_revert.py"),
        ("infra/config/cron.py", "integration/infra/test_cron.py"),
        ("tests/support/gate/harness.py", "integration/main_paths/test_votes.py"),
        ("tests/unit/state/conftest.py", "unit/state/test_lock.py"),
        ("tests/unit/state/test_lock.py", "unit/state/test_lock.py"),
    ],
)
def test_module_selects_related_test(module: str, test: str) -> None:
    assert ROOT / "tests" / test in find_related_tests(ROOT / module)


@pytest.mark.parametrize(
    ("module", "test"),
    [
        (f"{CORE}/scan/snapshots/store.py", "unit/read/test_scheduler.py"),
        (f"{CORE}/resources/services/sqs.py", "integration/resources/services/test_rds.py"),
        ("tests/conftest.py", "e2e/test_fleet.py"),
    ],
)
def test_module_does_not_select_other_test(module: str, test: str) -> None:
    path = ROOT / "tests" / test
    assert path.exists()
    assert path not in find_related_tests(ROOT / module)
