"""Builds an event log in memory, and its history page."""

from datetime import UTC, datetime, timedelta
from typing import Any, Final

from driftwarden.core.finding_ids import compute_finding_id
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.stacks import SourceKind, StackId
from driftwarden.findings.log.event import SCAN_EVENTS, format_event
from driftwarden.findings.log.recent import RecentEvents, list_recent_objects, load_recent_events
from driftwarden.findings.log.report_index import ReportIndex
from driftwarden.pages.history import render_history_page
from driftwarden.status.document import FleetReport
from driftwarden.storage.keys import GATE_LOG, SCAN_LOG, build_log_key
from tests.support.reports.memory_bucket import MemoryBucket

NOW: Final = datetime(2026, 3, 31, 12, tzinfo=UTC)
SHOP: Final = StackId("111122223333", "eu-west-1", "Shop", SourceKind.CLOUDFORMATION)
HOSTILE: Final = '</summary><img src=x onerror="console.log(1)">\u202e\x1b[2J' + "W" * 150


def add_event(bucket: MemoryBucket, event: str = "opened", days: float = 0, **fields: Any) -> str:
    """Store an event of `days` ago in an object of its own, and return the key."""
    time = format_timestamp(NOW - timedelta(days=days))
    prefix = SCAN_LOG if event in SCAN_EVENTS else GATE_LOG
    key = build_log_key(prefix, time[:10], SHOP, f"{len(bucket.objects):08}")
    defaults = {
        "finding_id": compute_finding_id(SHOP, fields.get("logical_id", "Queue"), "DelaySeconds"),
        "logical_id": "Queue",
        "resource_type": "AWS::SQS::Queue",
        "path": "DelaySeconds",
        "title": "DelaySeconds drifted",
        "severity": "medium",
    }
    bucket.objects[key] = format_event(SHOP, occurred_at=time, event=event, **defaults | fields).encode()
    return key


def load_events(bucket: MemoryBucket) -> RecentEvents:
    return load_recent_events(bucket, list_recent_objects(bucket, NOW.date()), {})


def render_history(bucket: MemoryBucket, report: FleetReport | None = None) -> str:
    """Return the history page at `NOW`, for which no scan report was read."""
    events = load_events(bucket)
    page = render_history_page(
        events, "Driftwarden", bucket.get_url, NOW, report, load_names=lambda _: ReportIndex()
    )
    return page.decode()


def render_hostile_history() -> bytes:
    """Return a page with a notice and four rows. Two are about `Orders`, and two have hostile text."""
    bucket = MemoryBucket()
    execution = "arn:aws:states:eu-west-1:111122223333:execution:Driftwarden-decide:" + "0123abcd" * 4
    admin = "arn:aws:sts::111122223333:assumed-role/AWSReservedSSO_Admin_0123456789abcdef/ann@example.com"
    port = {"logical_id": "Orders", "title": "port 22 is open to the internet", "severity": "critical"}
    author = {"actor": "probably bob (role Admin)", "author": "bob (role Admin)", "certainty": "operation"}
    add_event(bucket, "opened", 6, **author, **port)
    add_event(bucket, "ended", 5, reason="a revert restored the expected value", **port)
    add_event(bucket, "opened", 4.5, **port)
    add_event(
        bucket, "ignored", 4, actor=admin, reason="for the partner", ignore_rule="ignore rule 1 (line 1)"
    )
    add_event(bucket, "requested", 3, actor="eli (self-reported)", reason="undo drift", plan_id="a" * 64)
    add_event(bucket, "rejected", 2, reason="the edit was intended", execution=execution, severity=None)
    add_event(bucket, "approved", 1, actor=admin, reason="checked the plan", execution=execution)
    texts = ("logical_id", "resource_type", "path", "title", "actor", "reason", "expires", "ignore_rule")
    add_event(bucket, "accepted", 0.2, **dict.fromkeys(texts, HOSTILE))
    key = add_event(bucket, "cancelled", 0.1, actor=f"{HOSTILE} (self-reported)", execution=HOSTILE)
    bucket.objects[key] += b"not JSON\n"
    return render_history(bucket).encode()
