"""`make check` runs behaviour tests for every module."""

import subprocess
from pathlib import Path

import pytest

from scripts import check_changes
from scripts.check_changes import find_quoting_tests, find_related_tests, find_removed_wording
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
        ("infra/driftwarden_cdk/config/cron.py", "integration/infra/test_cron.py"),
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


MESSAGES = "functions/shop/messages.py"
PAGE = "functions/shop/page.html.j2"
SOURCE = '''
"""Says that the kettle has boiled."""
def describe(name):
    return f"The kettle {name} is now " "empty, so fill it.", "lid open"
'''
PROJECT = {
    MESSAGES: SOURCE,
    PAGE: "<p>No <b>cup</b> is clean.</p>",
    "tests/e2e/test_sentence.py": 'assert "K1 is now empty, so fill it" in output',
    "tests/unit/test_two_words.py": 'assert "now empty" in output',
    "tests/unit/test_label.py": 'assert output == "Warning: Lid open again"',
    "tests/unit/test_page.py": 'assert "no cup is clean" in page',
    "tests/unit/test_other.py": '"""It is now empty."""\nassert "a kettle has boiled, and is now hot"',
    "tests/unit/outputs/test_outputs.py": "",
    "tests/unit/outputs/expected/email.txt": "Subject: lid open",
}


@pytest.mark.parametrize(
    ("edits", "selected"),
    [
        pytest.param({MESSAGES: SOURCE.replace("empty", "dry")}, {"sentence", "two_words"}, id="reworded"),
        pytest.param({MESSAGES: SOURCE.replace("lid open", "open")}, {"label", "outputs"}, id="short label"),
        pytest.param({PAGE: "<p>All cups are dirty.</p>"}, {"page"}, id="template"),
        pytest.param({MESSAGES: None}, {"sentence", "two_words", "label", "outputs"}, id="deleted"),
        pytest.param({MESSAGES: None, "functions/shop/texts.py": SOURCE}, set(), id="moved"),
        pytest.param({MESSAGES: SOURCE.replace("has boiled", "is off")}, set(), id="docstring"),
    ],
)
def test_change_selects_the_tests_that_quote_a_phrase_that_it_removes(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, edits: dict[str, str | None], selected: set[str]
) -> None:
    for name, content in PROJECT.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(content)
    subprocess.run(["git", "init", "--quiet"], cwd=tmp_path, check=True)
    subprocess.run(["git", "add", "."], cwd=tmp_path, check=True)
    revision = subprocess.check_output(["git", "write-tree"], cwd=tmp_path, text=True).strip()
    for name, edited in edits.items():
        if edited is None:
            (tmp_path / name).unlink()
        else:
            (tmp_path / name).write_text(edited)

    monkeypatch.setattr(check_changes, "ROOT", tmp_path)
    monkeypatch.setattr(check_changes, "TESTS", tmp_path / "tests")
    tests = find_quoting_tests(find_removed_wording(revision))
    assert {test.stem.removeprefix("test_") for test in tests} == selected
