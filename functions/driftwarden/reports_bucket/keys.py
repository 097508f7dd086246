"""Object keys in the reports bucket. Names are encoded so that they cannot escape their prefix."""

from __future__ import annotations

from typing import Final
from urllib.parse import quote, unquote

from driftwarden.model import StackId

ACCOUNTS: Final = "accounts/"
FLEETS: Final = "fleets/"
HISTORIES: Final = "findings/"
LATEST: Final = "latest/"
PAGES: Final = "pages/"
REPORTS: Final = "reports/"
RUNS: Final = "runs/"
_PLACE: Final = 3


def report_key(stack: StackId, finished_at: str, scan_id: str) -> str:
    """Return `reports/{account}/{region}/{stack}/{yyyy}/{mm}/{dd}/{utcTimestamp}-{scanId}.json`.

    `finished_at` is `2025-01-31T08:15:00Z`; the key's timestamp is `20250131T081500Z`.
    """
    day = finished_at[:10].replace("-", "/")
    moment = finished_at.replace("-", "").replace(":", "")
    return f"{REPORTS}{place(stack)}/{day}/{moment}-{segment(scan_id)}.json"


def html_key(report_key: str) -> str:
    """Return the key of the HTML version of a JSON report."""
    return f"{PAGES}{report_key.removeprefix(REPORTS).removesuffix('.json')}.html"


def latest_key(stack: StackId) -> str:
    """Return the key of a stack's latest report."""
    return f"{LATEST}{place(stack)}.json"


def history_key(stack: StackId) -> str:
    """Return the key of a stack's finding history."""
    return f"{HISTORIES}{place(stack)}.json"


def memory_key(stack: StackId) -> str:
    """Return the key of a stack's snapshot of unrecorded values."""
    return f"memory/{place(stack)}.json"


def names_key(stack: StackId) -> str:
    """Return the key of the index that maps CloudTrail events to a stack's resources."""
    return f"names/{place(stack)}.json"


def stack_of(key: str, kind: str) -> StackId | None:
    """Parse `{prefix}{account}/{region}/{stack}.json`, or return None if the key has another form."""
    parts = key.removeprefix(kind).removesuffix(".json").split("/")
    if not key.startswith(kind) or not key.endswith(".json") or len(parts) != _PLACE:
        return None
    return StackId(*map(unquote, parts))


def fleet_key(fleet: str, name: str) -> str:
    """Return the key of a fleet-wide object: `roster.json`, `latest.json` or `latest.html`."""
    return f"{FLEETS}{segment(fleet)}/{name}"


def run_key(fleet: str, run: str, name: str) -> str:
    """Return the key of an object that belongs to one fleet run."""
    return f"{RUNS}{segment(fleet)}/{segment(run)}/{name}"


def running_key(stack: StackId) -> str:
    """Return the key of the lease that is held while a stack is scanned."""
    return f"running/{place(stack)}.json"


def account_key(role_arn: str) -> str:
    """Return the key of the marker that records an alert about an inaccessible cross-account role."""
    _, _, _, _, account, role = role_arn.split(":", 5)
    return f"{ACCOUNTS}{account}/{segment(role)}.json"


def place(stack: StackId) -> str:
    """Return `{account}/{region}/{stack}`. The account id comes from AWS and needs no encoding."""
    return f"{stack.account}/{segment(stack.region)}/{segment(stack.name)}"


def segment(name: str) -> str:
    """Percent-encode a key segment. Letters, digits and `~_-.` are kept, unless the name is only dots."""
    encoded = quote(name, safe="~", errors="replace")
    return encoded.replace(".", "%2E") if not encoded.strip(".") else encoded
