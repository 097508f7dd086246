"""The sink protocol and batched delivery of finding updates."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import islice
from typing import Final, Protocol

from driftwarden.aws.error_codes import format_aws_error
from driftwarden.core.errors import ConfigurationError
from driftwarden.findings.history import FindingHistory
from driftwarden.notifications.sinks.updates import FindingUpdate, iter_pending_updates
from driftwarden.reports.document import ScanReport
from driftwarden.reports.storage.location import ReportLocation
from driftwarden.reports.storage.s3 import AWS_ERRORS

MAX_UPDATES_PER_SCAN: Final = 1_000
"""Limit per sink. The most severe findings go first, and the next scan sends the rest."""


class Sink(Protocol):
    """An external system that receives finding updates, `batch_size` per request."""

    name: str
    batch_size: int
    failure_hint: str
    """Troubleshooting advice appended to delivery errors."""

    def get_refresh_period(self, document: ScanReport) -> str:
        """Return a period label. All open findings are resent when it changes; empty means never."""

    def accepts(self, update: FindingUpdate) -> bool:
        """Return whether the update is relevant to this sink."""

    def send(
        self, document: ScanReport, batch: Sequence[FindingUpdate], report: ReportLocation | None
    ) -> Mapping[int, str]:
        """Send one batch. botocore errors propagate.

        Returns:
            An error message for each rejected update, by its index in `batch`.
        """


@dataclass(frozen=True, slots=True, kw_only=True)
class DeliveryResult:
    """The outcome of sending updates to one sink.

    Attributes:
        fingerprints: Fingerprints of the delivered updates, by finding key.
        problem: Error message, if any. Not redacted.
    """

    fingerprints: Mapping[str, str] = field(default_factory=dict)
    problem: str = ""


def send_updates(
    sink: Sink,
    history: FindingHistory,
    document: ScanReport,
    *,
    deferred_keys: Collection[str] = (),
    report: ReportLocation | None = None,
) -> DeliveryResult | None:
    """Send a sink its pending updates, stopping at the first failed request.

    Args:
        sink: The destination.
        history: The findings, with the fingerprints already delivered to each sink.
        document: The current scan's report.
        deferred_keys: Keys of the findings whose notification is postponed.
        report: Location of the stored report, if any.

    Returns:
        The result, including any error, or None if nothing was pending.
    """
    refresh_period = sink.get_refresh_period(document)
    due = iter_pending_updates(
        history, document, sink.name, deferred_keys=deferred_keys, refresh_period=refresh_period
    )
    pending = [update for update in due if sink.accepts(update)]
    if not pending:
        return None
    selected = pending[:MAX_UPDATES_PER_SCAN]
    fingerprints: dict[str, str] = {}
    rejections: list[str] = []
    problem = ""
    for start in range(0, len(selected), sink.batch_size):
        batch = list(islice(selected, start, start + sink.batch_size))
        try:
            errors = sink.send(document, batch, report)
        except AWS_ERRORS as error:
            problem = format_aws_error(error)
            break
        except ConfigurationError as error:  # The role could not be assumed.
            problem = str(error)
            break
        rejections += errors.values()
        fingerprints |= {
            update.tracked.key: update.fingerprint
            for index, update in enumerate(batch)
            if index not in errors
        }
    if rejections and not problem:
        problem = f"{len(rejections):,} findings were rejected; first error: {rejections[0]}"
    if problem:
        waiting = len(pending) - len(fingerprints)
        problem = f"Delivery to {sink.name} failed with {waiting:,} pending ({problem}). {sink.failure_hint}"
    return DeliveryResult(fingerprints=fingerprints, problem=problem)
