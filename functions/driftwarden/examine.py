"""Scan one resource: resolve its baseline, read it, compare, and mask secrets."""

from __future__ import annotations

import logging
from collections.abc import Iterator, Mapping
from dataclasses import field, replace
from typing import Any, Literal, TypeAlias

from driftwarden.compare import Comparison, Context, compare
from driftwarden.compare.unanswered import unanswered
from driftwarden.errors import noted
from driftwarden.frozen import dataclass
from driftwarden.model import (
    UNKNOWN,
    Cause,
    Finding,
    Gone,
    Live,
    Outcome,
    Path,
    Properties,
    Record,
    StackState,
    Unreadable,
    Unsupported,
)
from driftwarden.read.api import read_into, reading_of
from driftwarden.read.hearsay import Hearsay, Told
from driftwarden.read.reading import Access, Reading
from driftwarden.secrets import Bound, Resolver, bind, conceal, learn_live
from driftwarden.wording.paths import dotted

log = logging.getLogger(__name__)

Undeclared: TypeAlias = Literal["report", "drift", "ignore"]


@dataclass(frozen=True, slots=True, kw_only=True)
class Examination:
    """A finding with the data behind it, for remediation. Contains secrets: never store it.

    `resolved_baseline`, `live` and `read_context` are None if nothing was compared.
    """

    record: Record
    finding: Finding
    bound: Bound | None = field(default=None, repr=False)
    live: Properties | None = field(default=None, repr=False)
    reading: Reading | None = field(default=None, repr=False)
    secondhand: bool = False
    """Whether the result relies on prefetched or inferred responses."""

    @property
    def shows_no_change(self) -> bool:
        """Whether AWS returned every recorded value unchanged, and no undeclared ones."""
        found = self.finding
        said = found.changes or found.appeared or found.unanswered
        return self.bound is not None and found.cause is self.bound.cause and not said


@dataclass(frozen=True, slots=True, kw_only=True)
class Examiner:
    """Reads and compares the resources of one stack. Thread-safe.

    `undeclared` sets how to treat values added outside the template.
    """

    state: StackState
    access: Access
    resolver: Resolver
    context: Context
    undeclared: Undeclared

    def examine(self, record: Record, told: Told | None = None) -> Finding:
        """Scan a resource like `scan_resource`, but return only the finding."""
        return self.look_into(record, told).finding

    def look_into(self, record: Record, told: Told | None = None) -> Examination:
        """Read a resource and compare it with its baseline.

        Args:
            record: The resource's state.
            prefetched: Batch responses, trusted only if they show no change. If None, every call is sent
                directly.

        Returns:
            The finding and the data behind it. Any exception becomes a `notCompared` finding.
        """
        try:
            examination = self._examine(record, told)
        except Exception as error:
            fault = noted(log, f"comparing {record.logical_id} ({record.resource_type}) failed", error)
            finding = _not_compared(
                record,
                Cause.READ_FAILED,
                f"the comparison failed with an internal error ({fault}); report a bug if this persists",
            )
            examination = Examination(record=record, finding=finding)
        outcome = examination.finding.outcome
        log.debug("%s/%s (%s): %s", self.state.ref.name, record.logical_id, record.resource_type, outcome)
        return examination

    def _examine(self, record: Record, told: Told | None) -> Examination:
        if record.baseline_refused:
            why = "an import refused to capture a baseline; deploy the stack to record one"
            return _nothing_compared(_not_compared(record, Cause.BASELINE_REFUSED, why), record)
        bound = bind(record, self.state, self.resolver)
        reading = reading_of(record, self.access, self.state.records, bound.sent)
        if told is None:
            return self._read(record, bound, reading)
        reading.hearsay = Hearsay(told)
        examination = self._read(record, bound, reading)
        secondhand = reading.hearsay.used
        if secondhand and not examination.shows_no_change:
            reading.hearsay.doubt()
            examination, secondhand = self._read(record, bound, reading), False
        reading.hearsay = None
        return replace(examination, secondhand=secondhand)

    def _read(self, record: Record, bound: Bound, reading: Reading) -> Examination:
        match read_into(reading):
            case Live(properties):
                return self._verdict(record, bound, properties, reading)
            case Gone():
                return _nothing_compared(_plain(record, Outcome.DELETED), record)
            case Unsupported(reason):
                return _nothing_compared(_plain(record, Outcome.NOT_SUPPORTED, reason), record)
            case Unreadable(reason=reason):
                return _nothing_compared(_not_compared(record, Cause.READ_FAILED, reason), record)

    def _verdict(self, record: Record, bound: Bound, live: Properties, reading: Reading) -> Examination:
        learn_live(live, record, bound)
        comparison = self.compare(record, bound.values, live)
        changes = conceal(comparison.changes, bound, record)
        cause, reason = _incomplete(bound, live)
        quiet = Outcome.CLEAN if cause is None else Outcome.NOT_COMPARED
        finding = Finding(
            logical_id=record.logical_id,
            resource_type=record.resource_type,
            outcome=Outcome.DRIFTED if changes else quiet,
            changes=changes,
            cause=cause,
            reason=reason,
            references_unresolved=bound.cause is not None,
            masked=bound.masked,
            unanswered=unanswered(record, live),
            appeared=conceal(comparison.appeared, bound, record),
        )
        return Examination(record=record, finding=finding, bound=bound, live=live, reading=reading)

    def compare(self, record: Record, baseline: Properties, live: Properties) -> Comparison:
        """Compare properties, treating undeclared values according to `undeclared`."""
        found = compare(record, baseline, live, self.context)
        if self.undeclared == "drift":
            return Comparison(changes=(*found.changes, *found.appeared))
        return found if self.undeclared == "report" else Comparison(changes=found.changes)


def _incomplete(bound: Bound, live: Properties) -> tuple[Cause | None, str]:
    """Return the cause and reason of an incomplete comparison. A denial wins because it is fixable."""
    untold = [dotted(path) for path in _untold(live, ())]
    if not untold:
        return bound.cause, bound.reason
    said = (
        f"AWS withheld {', '.join(untold)}; grant the permission needed to read it, "
        "such as kms:Decrypt on the key that encrypts it"
    )
    return Cause.REFUSED, "; ".join(filter(None, (bound.reason, said)))


def _untold(value: Any, path: Path) -> Iterator[Path]:
    if value is UNKNOWN:
        yield path
    elif isinstance(value, Mapping):
        for key, item in value.items():
            yield from _untold(item, (*path, key))


def _nothing_compared(finding: Finding, record: Record) -> Examination:
    return Examination(record=record, finding=finding)


def _plain(record: Record, outcome: Outcome, reason: str = "") -> Finding:
    return Finding(
        logical_id=record.logical_id, resource_type=record.resource_type, outcome=outcome, reason=reason
    )


def _not_compared(record: Record, cause: Cause, reason: str) -> Finding:
    return Finding(
        logical_id=record.logical_id,
        resource_type=record.resource_type,
        outcome=Outcome.NOT_COMPARED,
        cause=cause,
        reason=reason,
    )
