"""Adopts what a new release reads for the first time, so that an upgrade causes no alert.

Suppose that a release starts to list a repository's triggers. A trigger that someone added last year is no
news, so the first scan that can list them adopts it. A later change or a second trigger is a finding.
`find_origin` decides, and a high value has a signal only within `_MAX_WAIT` of the upgrade.

A name is new if the type's `read_formats` has it and the snapshot does not. A resource without a snapshot has
no new names. This module is about what the comparison with the template reports, and `values/adoption.py`
about what only the snapshot compares.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from datetime import timedelta
from typing import Any, Final

from driftwarden.core.difference import Difference
from driftwarden.core.findings import ExpectedFrom, Kind
from driftwarden.core.formatting.safe_json import to_json_value
from driftwarden.core.formatting.timestamps import has_elapsed, parse_timestamp
from driftwarden.core.severity import SeverityLevel
from driftwarden.resources.registry import get_read_formats
from driftwarden.scan.resource.rating import DifferenceRater
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.snapshots.expected_values import ExpectedValues
from driftwarden.scan.snapshots.open_findings.checker import OpenFindingChecker
from driftwarden.scan.snapshots.origin import DeploySignal, OriginFinder
from driftwarden.scan.snapshots.read_comparison import ComparedRead
from driftwarden.scan.snapshots.storage.document import AdoptedValue
from driftwarden.scan.snapshots.values.correct_values import sort_lists

_MAX_WAIT: Final = timedelta(days=2)
"""Allows for a fleet's daily full scan. While a read is denied for longer, anyone may have added a value."""


@dataclass(frozen=True)
class NewReadAdopter:
    """Works on one stack. `findings` has those of earlier scans."""

    rater: DifferenceRater
    origins: OriginFinder
    findings: OpenFindingChecker

    def adopt(
        self, compared: ComparedRead, expected: ExpectedValues, now: str
    ) -> tuple[ComparedRead, ExpectedValues]:
        """Remove the adopted values from the result, and record them in the snapshot."""
        result = compared.result
        snapshot = expected.snapshot
        new_names = set(snapshot.unread_names)
        if snapshot.deployment:
            new_names |= get_read_formats(expected.record).keys() - snapshot.deployment.read_formats.keys()
        unread = {gap.path[0] for gap in result.resource.gaps if len(gap.path) == 1}
        unread |= result.abridged_names

        unread_since = snapshot.unread_since or now
        is_overdue = has_elapsed(parse_timestamp(unread_since), parse_timestamp(now), _MAX_WAIT)

        adopted = [item for item in snapshot.adopted if item.path[0] in unread]
        reported = []
        for item in result.differences:
            entry = self._find_entry(result, item, expected)
            if entry is None and item.path and item.path[0] in new_names:
                entry = self._create_entry(result, item, expected, is_overdue=is_overdue)
            if entry is None:
                reported.append(item)
            elif entry not in adopted:
                adopted.append(entry)

        unread_names = tuple(sorted(new_names & unread))
        ended = {item.path for item in snapshot.adopted} - {item.path for item in adopted}
        update: dict[str, Any] = {
            "origins": tuple(item for item in snapshot.origins if item.path not in ended),
            "adopted": tuple(adopted),
            "unread_names": unread_names,
            "unread_since": None,
        }
        if unread_names:
            update["unread_since"] = unread_since
        result = replace(result, differences=tuple(reported))
        return replace(compared, result=result), replace(
            expected, snapshot=snapshot.model_copy(update=update)
        )

    def _find_entry(
        self, result: ResourceScanResult, item: Difference, expected: ExpectedValues
    ) -> AdoptedValue | None:
        if not (expected.snapshot.adopted and _is_undeclared(item)):
            return None
        path = result.mask_path(item)
        for entry in expected.snapshot.adopted:
            if entry.path == path and expected.encoder.may_match(entry.hash, _normalize(item)):
                return entry
        return None

    def _create_entry(
        self, result: ResourceScanResult, item: Difference, expected: ExpectedValues, *, is_overdue: bool
    ) -> AdoptedValue | None:
        """Return the entry that adopts a difference, or None if it must be reported."""
        if not _is_undeclared(item):
            return None
        signal = DeploySignal.NEWLY_READ
        if is_overdue and self.rater.rate(result, item).level is SeverityLevel.HIGH:
            signal = DeploySignal.READ_LATE
        is_reported = self.findings.has_finding(result, item.path)
        if not self.origins.find(result, [item], signal, is_reported=is_reported).is_deploy:
            return None
        is_secret = item.hides_values or expected.encoder.is_secret(item.path, item.live)
        value_hash = expected.encoder.hash(_normalize(item), is_secret=is_secret)
        if value_hash is None:
            return None
        return AdoptedValue(path=result.mask_path(item), hash=value_hash)


def _is_undeclared(item: Difference) -> bool:
    """Return whether a difference is a value or child that the comparison with the template found added."""
    is_added = (
        item.kind in (Kind.UNDECLARED, Kind.ADDITION) and item.expected_from is not ExpectedFrom.SNAPSHOT
    )
    return is_added and not item.suppression


def _normalize(item: Difference) -> Any:
    return sort_lists(to_json_value(item.live))
