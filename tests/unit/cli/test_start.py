"""`driftwarden drift` imports only the modules that detection needs."""

from __future__ import annotations

import subprocess
import sys

import pytest

LAZY_MODULES = {
    "driftwarden.fleet": "only needed for commands that look up the deployment",
    "driftwarden.gate": "only needed for the revert commands",
    "driftwarden.findings.model": "only needed for finding history",
    "driftwarden.remediation.permissions.actions": "only needed for the permissions command",
    "driftwarden.remediation": "only needed for --accept and --revert",
    "driftwarden.reports.document": "only needed to save reports",
}


@pytest.fixture(scope="module")
def loaded_modules() -> frozenset[str]:
    program = "import sys, driftwarden.cli.main, driftwarden.cli.commands.drift.detect; print(*sys.modules)"
    result = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    return frozenset(result.stdout.split())


@pytest.mark.parametrize(("module", "reason"), LAZY_MODULES.items())
def test_detection_does_not_import_module(module: str, reason: str, loaded_modules: frozenset[str]) -> None:
    assert "driftwarden.scan.stack" in loaded_modules
    assert module not in loaded_modules, reason
