"""Detect a revert that overwrites or writes a value which the plan masks, so the approver cannot see it."""

from __future__ import annotations

from typing import Any

from driftwarden.core.difference import Difference
from driftwarden.core.property_paths import iter_strings
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.secrets.text.references import MASK, REFERENCE_PATTERN


def loses_masked_value(result: ResourceScanResult, difference: Difference, written: Any) -> bool:
    """Return whether a live value that the plan masks is neither in `written` nor a referenced secret."""
    finding = result.redact(difference)
    shown = {*iter_strings(finding.live)}
    if not any(MASK in text for text in shown):
        return False

    recoverable = {"", *shown, *finding.path, *iter_strings(written)}
    if result.resolved_baseline:
        recoverable.update(result.resolved_baseline.reference_by_secret)
    return not recoverable.issuperset(iter_strings(difference.live))


def restores_masked_value(result: ResourceScanResult, difference: Difference) -> bool:
    """Return whether the revert writes a masked or referenced secret that the resource does not have."""
    shown = {*iter_strings(result.redact(difference).expected)}
    new = {*iter_strings(difference.expected)} - {*shown, *iter_strings(difference.live), *difference.path}
    return bool(new) and any(MASK in text or REFERENCE_PATTERN.search(text) for text in shown)
