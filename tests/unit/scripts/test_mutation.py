"""The script that disables conditions."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from scripts.mutation.__main__ import draw_sample
from scripts.mutation.areas import AREAS, FUNCTIONS, list_files
from scripts.mutation.conditions import list_conditions
from tests.support.paths import ROOT

MODULE = """from functools import cache

@cache
def may_write(is_approved, is_expired):
    return is_approved and not is_expired
"""


@pytest.mark.parametrize(
    ("statement", "expected"),
    [
        ("if a: pass", {"a": False}),
        ("if a and b: pass", {"a and b": False, "a": True, "b": True}),
        ("return 1 if a else 2", {"a": False}),
        ("return a or b or []", {"a": False, "b": False}),
        ("return [a for a in b if a]", {"a": True}),
    ],
)
def test_finds_conditions(tmp_path: Path, statement: str, expected: dict[str, bool]) -> None:
    path = tmp_path / "module.py"
    path.write_text(f"def function():\n    {statement}\n")
    assert {found.source: found.disabled_value for found in list_conditions(path)} == expected


@pytest.mark.parametrize("name", AREAS)
def test_area_names_existing_files(name: str) -> None:
    assert all((FUNCTIONS / path).exists() for path in AREAS[name])
    assert list_files([name])


def test_seed_decides_the_sample() -> None:
    def draw(seed: int) -> list[str]:
        return [condition.source for condition in draw_sample(["safeguards", "runtime"], 5, seed)]

    assert draw(1) == draw(1) != draw(2)


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(
    ("check", "exit_code", "output"),
    [
        ("not may_write(False, False) and not may_write(True, True)", 0, "noticed 2 of 2"),
        ("not may_write(False, False)", 1, "always True: not is_expired\nThe tests noticed 1 of 2"),
        ("may_write(False, False)", 2, "although no condition is disabled"),
        ("[may_write(False, False), ONCE.pop()]", 2, "cannot be repeated"),
    ],
)
def test_reports_what_the_tests_notice(tmp_path: Path, check: str, exit_code: int, output: str) -> None:
    (tmp_path / "guard.py").write_text(MODULE)
    (tmp_path / "test_guard.py").write_text(f"from guard import *\nONCE = [1]\ndef test(): assert {check}\n")
    result = subprocess.run(
        [sys.executable, "-m", "scripts.mutation", "--files", "guard.py", "--tests", "test_guard.py"],
        cwd=tmp_path,
        env={**os.environ, "PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"},
        capture_output=True,
        text=True,
        check=False,
    )
    assert output in result.stdout
    assert result.returncode == exit_code
