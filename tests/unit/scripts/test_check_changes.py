"""`make check` runs behaviour tests for every module."""

from __future__ import annotations

import pytest

from scripts.check_changes import ROOT, SUITES, TESTS, find_related_tests, find_suites, find_tests


def test_every_module_selects_behaviour_tests() -> None:
    modules = [path for name in ("functions", "infra") for path in (ROOT / name).rglob("*.py")]
    assert [path for path in modules if not find_suites(path)] == []


def test_every_core_package_has_its_own_suites() -> None:
    packages = {
        f"driftwarden/{path.parent.name}" for path in ROOT.glob("functions/driftwarden/*/__init__.py")
    }
    assert packages - SUITES.keys() == set()


def test_listed_packages_and_suites_exist() -> None:
    assert [
        name for name in SUITES if not ((ROOT / name).exists() or (ROOT / "functions" / name).exists())
    ] == []
    assert [
        prefix for prefixes in SUITES.values() for prefix in prefixes.split() if not find_tests(prefix)
    ] == []


@pytest.mark.parametrize(
    ("module", "test"),
    [
        ("findings/evidence.py", "handlers/alerts/test_alert_sequences.py"),
        ("scan/snapshots/deployments.py", "handlers/test_deploys.py"),
        ("compare/severity/rules/network.py", "registry/test_severity_rules.py"),
    ],
)
def test_module_that_no_test_imports_selects_the_tests_of_its_callers(module: str, test: str) -> None:
    assert TESTS / test in find_related_tests(ROOT / "functions/driftwarden" / module, {})
