"""The modules that the scanner imports on a cold start."""

import os
import subprocess
import sys
from typing import Final

import pytest

from tests.support.paths import ROOT

FUNCTIONS = ROOT / "functions"

EAGER_MODULES: Final = {
    "botocore.session": "every scan calls AWS",
    "driftwarden.compare": "every scan compares",
    "driftwarden.reports.document": "every scan leaves a report",
}
LAZY_MODULES: Final = {
    "driftwarden.notifications.alert.message": "most scans send no alert",
    "driftwarden.responses": "most stacks have no page",
    "driftwarden.cli": "the scanner does not use the CLI",
    "driftwarden.notifications.sinks.base": "most stacks have no sinks",
    "driftwarden.remediation.permissions.actions": "a scan derives no IAM policy",
    "driftwarden.resources.services.s3": "service modules are imported on first use",
    "driftwarden.reports.formats.csv": "one format is written",
    "driftwarden.severity.classify": "clean resources need no severity",
    "driftwarden.cloudtrail.change_events.resource_index": "most stacks are only scanned on a schedule",
    "graphql": "few stacks have a GraphQL schema",
    "jinja2": "the page is rendered after the scan",
    "cryptography": "only a finding with hidden text is encrypted",
    "jsonata": "few resource types need their properties transformed",
}


@pytest.fixture(scope="module")
def loaded_modules() -> frozenset[str]:
    """Return the modules loaded by importing the handler in a new process."""
    program = (
        "import sys; before = set(sys.modules); import scan_stack.handler; print(*set(sys.modules) - before)"
    )
    environment = {**os.environ, "PYTHONPATH": str(FUNCTIONS), "AWS_DEFAULT_REGION": "us-east-1"}
    process = subprocess.run(
        [sys.executable, "-c", program], env=environment, capture_output=True, text=True, check=True
    )
    return frozenset(process.stdout.split())


@pytest.mark.sampled(1)
@pytest.mark.parametrize(("module", "reason"), EAGER_MODULES.items())
def test_module_is_imported_eagerly(module: str, reason: str, loaded_modules: frozenset[str]) -> None:
    assert module in loaded_modules, reason


@pytest.mark.parametrize(("module", "reason"), LAZY_MODULES.items())
def test_module_is_imported_lazily(module: str, reason: str, loaded_modules: frozenset[str]) -> None:
    assert module not in loaded_modules, reason
