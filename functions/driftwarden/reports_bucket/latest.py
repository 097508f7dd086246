"""Loads the latest report of each stack."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from functools import partial
from typing import Final

from pydantic import ValidationError

from driftwarden.model import StackId
from driftwarden.report.document import Document
from driftwarden.reports_bucket.bucket import Reports
from driftwarden.reports_bucket.keys import LATEST, latest_key

_READS_AT_ONCE: Final = 16


def last_report(reports: Reports, stack: StackId) -> Document | None:
    """Load a stack's latest report, or return None if it is missing or fails validation."""
    found = reports.get(latest_key(stack))
    if found is None:
        return None
    try:
        return Document.model_validate_json(found[0])
    except ValidationError:
        return None


def scanned_since(reports: Reports, moment: datetime) -> Iterator[StackId]:
    """Yield the stacks whose latest scan completed without an error at or after `since`."""
    recent = [stack for stack, written in reports.stacks(LATEST).items() if written >= moment]
    for stack, last in zip(recent, last_reports(reports, recent), strict=True):
        if last is not None and last.error is None:
            yield stack


def last_reports(reports: Reports, stacks: Iterable[StackId]) -> Iterator[Document | None]:
    """Load the latest reports concurrently, yielding a report or None per stack in input order."""
    with ThreadPoolExecutor(_READS_AT_ONCE) as pool:
        yield from pool.map(partial(last_report, reports), stacks)
