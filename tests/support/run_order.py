"""The order of test files. The short files run first, so that most failures show within minutes."""

from functools import cache
from pathlib import Path
from typing import Final

from tests.support.paths import ROOT

LONG_FILES: Final = (
    "integration/secrets/test_planted.py",
    "e2e/test_member_account.py",
    "e2e/test_deployment_lifecycle.py",
    "e2e/test_smoke.py",
    "integration/secrets/test_moved_secrets.py",
    "e2e/test_whole_account.py",
    "e2e/test_approval_gate.py",
    "integration/secrets/test_by_placement.py",
    "integration/notifications/test_pipeline_month.py",
    "e2e",
    "benchmarks",
    "integration/gate/test_hash_seeds.py",
    "integration/scan/test_recorded_cases.py",
    "integration/secrets/test_redaction_layers.py",
    "integration/state/test_two_programs.py",
    "integration/cli/test_lost_responses.py",
    "integration/remediation/write/test_revert_invariant.py",
    "integration/scan_stack/test_denied_storage.py",
    "integration/notifications/test_alert_sequences.py",
)
"""Files and folders below `tests`. The longest come first, so that no worker is left alone at the end."""


@cache
def get_position(test_file: Path) -> tuple[int, bool]:
    """Return a sort key: the unit tests, then the other short files, and then `LONG_FILES` in their order."""
    for position, name in enumerate(LONG_FILES, 1):
        if test_file.is_relative_to(ROOT / "tests" / name):
            return position, True
    return 0, not test_file.is_relative_to(ROOT / "tests/unit")
