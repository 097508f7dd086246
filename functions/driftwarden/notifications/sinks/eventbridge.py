"""Sends an EventBridge event for each new, changed or resolved finding.

Run this module to regenerate `finding.schema.json`, which describes the event's `detail`.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import datetime
from pathlib import Path
from typing import Any, Final, Literal

from pydantic import Field

from driftwarden.aws.clients import Clients
from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.formatting.truncate import shorten
from driftwarden.core.json_model import JsonModel
from driftwarden.core.model import SeverityLevel
from driftwarden.notifications.sinks.updates import FindingUpdate, UpdateKind
from driftwarden.reports.document import ChangeActor, HistoryEntry, ScanReport
from driftwarden.reports.formats.rows import FindingKind, FindingRow
from driftwarden.reports.storage.location import ReportLocation

SOURCE: Final = "driftwarden"
DETAIL_TYPES: Final[Mapping[UpdateKind, str]] = {
    "new": "Finding New",
    "changed": "Finding Changed",
    "resolved": "Finding Resolved",
}
_MAX_NAME_LENGTH: Final = 255
_MAX_URL_LENGTH: Final = 2_048
_ARN_FIELDS: Final = 6


class FindingDetail(JsonModel):
    """A finding in an EventBridge event. Timestamps are ISO 8601 in UTC.

    `key` is stable across events, reports and sinks. The kinds `failed` and `incomplete` describe the scan
    instead of a resource. `state` is the lifecycle state. `difference` shows the truncated recorded and live
    values, or the added and removed elements of a long list.
    """

    key: str
    kind: FindingKind
    logical_id: str
    type: str
    physical_id: str | None = None
    console_url: str | None = None
    path: str
    severity: SeverityLevel
    reason: str
    rule: str
    controls: list[str]
    difference: str
    state: str
    since: str
    first_seen: str
    count: int
    who: ChangeActor | None = Field(default=None)


class EventDetail(JsonModel):
    """The `detail` of an event. `report` is the S3 URI of the full report, if it was stored."""

    schema_version: Literal[1] = 1
    account: str
    region: str
    stack: str
    scan_id: str
    scanned_at: str
    finding: FindingDetail
    report: str | None = None


class EventBridgeSink:
    """Sends findings to an event bus, given as an ARN or as a name in the region of `clients`."""

    name = "EventBridge"
    batch_size = 10
    failure_hint = (
        "Check that the event bus exists and accepts events from this account, and that the scanner may call "
        "events:PutEvents on it."
    )

    def __init__(self, clients: Clients, bus: str) -> None:
        self._clients = clients
        self._bus = bus

    def get_refresh_period(self, document: ScanReport) -> str:
        """Return an empty string: unchanged findings are never resent."""
        return ""

    def accepts(self, update: FindingUpdate) -> bool:
        return True

    def send(
        self, document: ScanReport, batch: Sequence[FindingUpdate], report: ReportLocation | None
    ) -> Mapping[int, str]:
        """Call events:PutEvents. Strings are truncated to keep a batch below the 256 KB request limit."""
        fields = self._bus.split(":")
        client = self._clients.retrying_client("events", fields[3] if len(fields) == _ARN_FIELDS else None)
        response = client.put_events(
            Entries=[self._build_entry(document, update, report) for update in batch]
        )
        return {
            index: f"{entry['ErrorCode']}: {entry.get('ErrorMessage', '')}"
            for index, entry in enumerate(response["Entries"])
            if entry.get("ErrorCode")
        }

    def _build_entry(
        self, document: ScanReport, update: FindingUpdate, report: ReportLocation | None
    ) -> dict[str, Any]:
        detail = EventDetail(
            account=document.account,
            region=document.region,
            stack=shorten(document.stack, _MAX_NAME_LENGTH),
            scan_id=document.scan_id,
            scanned_at=document.finished_at,
            finding=_build_finding_detail(update.row, update.history_entry),
            report=report.uri if report else None,
        )
        return {
            "Time": datetime.fromisoformat(document.finished_at),
            "Source": SOURCE,
            "DetailType": DETAIL_TYPES[update.change],
            "Detail": dumps(detail.model_dump(by_alias=True, mode="json", exclude_none=True)).decode(),
            "EventBusName": self._bus,
        }


def render_schema() -> str:
    """Return the contents of `finding.schema.json`."""
    return dumps(EventDetail.model_json_schema(by_alias=True), indent=True).decode() + "\n"


def _build_finding_detail(row: FindingRow, history_entry: HistoryEntry) -> FindingDetail:
    return FindingDetail(
        key=row.key,
        kind=row.kind,
        logical_id=shorten(row.logical_id, _MAX_NAME_LENGTH),
        type=shorten(row.resource_type, _MAX_NAME_LENGTH),
        physical_id=shorten(row.physical_id, _MAX_NAME_LENGTH) or None,
        console_url=row.console_url if 0 < len(row.console_url) <= _MAX_URL_LENGTH else None,
        path=shorten(row.path, _MAX_NAME_LENGTH),
        severity=row.severity,
        reason=shorten(row.reason, 2 * _MAX_NAME_LENGTH),
        rule=row.rule,
        controls=[*row.controls],
        difference=row.difference,
        state=history_entry.state,
        since=history_entry.since,
        first_seen=history_entry.first_seen,
        count=history_entry.count,
        who=history_entry.who,
    )


if __name__ == "__main__":
    Path(__file__).with_name("finding.schema.json").write_text(render_schema(), encoding="utf-8")
