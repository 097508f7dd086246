"""The code in which a test must notice each disabled condition."""

from collections.abc import Iterable
from pathlib import Path
from typing import Final

FUNCTIONS: Final = Path(__file__).resolve().parents[2] / "functions"

AREAS: Final = {
    "gate": ("driftwarden/gate",),
    "safeguards": ("driftwarden/remediation/safeguards", "driftwarden/scan/resource/trusted_values.py"),
    "redaction": ("driftwarden/secrets",),
    "snapshots": ("driftwarden/scan/snapshots",),
    "cloudtrail": ("driftwarden/cloudtrail",),
    "findings": ("driftwarden/findings",),
    "notifications": ("driftwarden/notifications",),
    "unmanaged": ("driftwarden/unmanaged",),
    "plan": ("driftwarden/remediation/plan",),
    "runtime": ("runtime",),
    "handlers": tuple(sorted(path.parent.name for path in FUNCTIONS.glob("*/handler.py"))),
}
"""The folders and modules below `FUNCTIONS`, by the name of their area."""

TESTS: Final = (
    "tests/unit",
    "tests/integration/coordinate_fleet/test_coordinate_fleet.py",
    "tests/integration/coordinate_fleet/test_schedule.py",
    "tests/integration/findings/test_coverage.py",
    "tests/integration/findings/test_destroyed_stacks.py",
    "tests/integration/main_paths",
    "tests/integration/notifications/test_alert_details.py",
    "tests/integration/notifications/test_alert_text.py",
    "tests/integration/notifications/test_fleet_outages.py",
    "tests/integration/process_change_events",
    "tests/integration/scan_stack/test_listed_stacks.py",
    "tests/integration/send_digest",
    "tests/integration/unmanaged/test_unmanaged_rating.py",
    "tests/integration/unmanaged/test_unmanaged_resources.py",
    "tests/integration/write_pages",
)
"""The tests that must notice a disabled condition. All integration tests would take too long."""


def list_files(areas: Iterable[str]) -> list[Path]:
    """Return the modules of the named areas."""
    roots = [FUNCTIONS / path for name in areas for path in AREAS[name]]
    return sorted({path for root in roots for path in (root, *root.rglob("*.py")) if path.is_file()})
