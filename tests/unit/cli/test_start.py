"""The CLI imports only the modules that a command line needs."""

import os
import subprocess
import sys

import pytest

pytestmark = pytest.mark.slow

LAZY_MODULES = {
    "driftwarden.deployment": "only needed for commands that look up the deployment",
    "driftwarden.fleet": "only needed for commands that look up the deployment",
    "driftwarden.status": "only needed for commands that look up the deployment",
    "driftwarden.gate": "only needed for the revert commands",
    "driftwarden.findings.model.finding": "only needed for finding history",
    "driftwarden.remediation.permissions.actions": "only needed for the permissions command",
    "driftwarden.remediation": "only needed for --accept and --revert",
    "driftwarden.reports.document": "only needed to save reports",
    "flask": "only needed for the ui command",
    "waitress": "only needed for the ui command",
}
SLOW_MODULES = {
    "boto3",
    "botocore",
    "flask",
    "pydantic",
    "rich",
    "waitress",
    "yaml",
    "driftwarden.resources",
    "driftwarden.secrets",
}
START_AND_LIST_MODULES = """
import sys
from driftwarden.cli.start import start
try:
    start()
finally:
    print(*sys.modules, file=sys.stderr)
"""


@pytest.fixture(scope="module")
def loaded_modules() -> frozenset[str]:
    program = "import sys, driftwarden.cli.main, driftwarden.cli.commands.drift.run; print(*sys.modules)"
    result = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    return frozenset(result.stdout.split())


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("module", "reason"), LAZY_MODULES.items())
def test_detection_does_not_import_module(module: str, reason: str, loaded_modules: frozenset[str]) -> None:
    assert "driftwarden.scan.stack" in loaded_modules
    assert module not in loaded_modules, reason


def request_completion(words: str) -> dict[str, str]:
    """Return the variables with which bash completes the last word."""
    return {
        "_DRIFTWARDEN_COMPLETE": "bash_complete",
        "COMP_WORDS": f"driftwarden {words}",
        "COMP_CWORD": str(len(words.split())),
    }


@pytest.mark.parametrize(
    ("arguments", "variables", "expected"),
    [
        ("--version", {}, "driftwarden, version"),
        ("--help", {}, "With Driftwarden deployed in AWS:"),
        ("drift --help", {}, "--remove-undeclared"),
        ("revert request --help", {}, "--reason"),
        ("completion zsh", {}, "zsh_complete"),
        ("", request_completion("dr"), "plain,drift"),
        ("", request_completion("drift --rev"), "plain,--revert"),
        ("", request_completion("drift --format sa"), "plain,sarif"),
    ],
)
def test_help_and_completion_import_no_slow_module(
    arguments: str, variables: dict[str, str], expected: str
) -> None:
    command = [sys.executable, "-c", START_AND_LIST_MODULES, *arguments.split()]
    result = subprocess.run(command, env=os.environ | variables, capture_output=True, text=True, check=True)

    assert expected in result.stdout
    modules = set(result.stderr.split())
    assert "click" in modules
    assert modules & SLOW_MODULES == set()


def test_status_imports_neither_the_scan_nor_the_pages() -> None:
    program = "import sys, driftwarden.cli.main, driftwarden.cli.commands.status.run; print(*sys.modules)"
    result = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    assert {"driftwarden.scan.stack", "driftwarden.pages"}.isdisjoint(result.stdout.split())


def test_status_does_not_build_the_models_of_the_configuration():
    """Pydantic parses their source for the docstrings, which is slow."""
    program = "import sys, driftwarden.cli.commands.status.run; print(*sys.modules)"
    result = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    assert "driftwarden.fleet.discovery.definition" not in result.stdout.split()
