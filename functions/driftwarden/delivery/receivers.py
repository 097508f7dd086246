"""The sink protocol and batched delivery of finding updates."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import field
from itertools import islice
from typing import Final, Protocol

from driftwarden.delivery.updates import Update, updates
from driftwarden.frozen import dataclass
from driftwarden.life.findings import History
from driftwarden.refusals import describe
from driftwarden.report.document import Document
from driftwarden.reports_bucket.bucket import AWS_FAILURES
from driftwarden.reports_bucket.location import ReportLocation

MOST: Final = 1_000
"""Limit per sink. The most severe findings go first, and the next scan sends the rest."""


class Receiver(Protocol):
    """An external system that receives finding updates, `batch_size` per request."""

    name: str
    batch: int
    remedy: str
    """Troubleshooting advice appended to delivery errors."""

    def spell(self, document: Document) -> str:
        """Return a period label. All open findings are resent when it changes; empty means never."""

    def wants(self, update: Update) -> bool:
        """Return whether the update is relevant to this sink."""

    def send(
        self, document: Document, found: Sequence[Update], report: ReportLocation | None
    ) -> Mapping[int, str]:
        """Send one batch. botocore errors propagate.

        Returns:
            An error message for each rejected update, by its index in `batch`.
        """


@dataclass(frozen=True, slots=True, kw_only=True)
class Answer:
    """The outcome of sending updates to one sink.

    Attributes:
        fingerprints: Fingerprints of the delivered updates, by finding key.
        pending_count: Number of updates left for the next scan.
        problem: Error message, if any. Not redacted.
    """

    marks: Mapping[str, str] = field(default_factory=dict)
    waiting: int = 0
    problem: str = ""


def tell(
    receiver: Receiver,
    history: History,
    document: Document,
    *,
    held: Collection[str] = (),
    report: ReportLocation | None = None,
) -> Answer | None:
    """Send a sink its pending updates, stopping at the first failed request.

    Returns:
        The result, including any error, or None if nothing was pending.
    """
    spell = receiver.spell(document)
    due = updates(history, document, receiver.name, held=held, spell=spell)
    wanted = [update for update in due if receiver.wants(update)]
    if not wanted:
        return None
    now = wanted[:MOST]
    marks: dict[str, str] = {}
    refused: list[str] = []
    problem = ""
    for start in range(0, len(now), receiver.batch):
        batch = list(islice(now, start, start + receiver.batch))
        try:
            why = receiver.send(document, batch, report)
        except AWS_FAILURES as error:
            problem = describe(error)
            break
        refused += why.values()
        marks |= {one.row.key: one.mark for number, one in enumerate(batch) if number not in why}
    if refused and not problem:
        problem = f"{len(refused):,} findings were rejected; first error: {refused[0]}"
    if problem:
        problem = f"Delivery to {receiver.name} failed ({problem}). {receiver.remedy}"
    return Answer(marks=marks, waiting=len(wanted) - len(marks), problem=problem)
