"""Recognize a shorter retention period in any resource type."""

import math
import re
from typing import Final

from driftwarden.core.severity import Severity, SeverityLevel
from driftwarden.severity.leaf_changes import LeafChange
from driftwarden.severity.rule import build_severity
from driftwarden.severity.values import parse_number

SHORTER_RETENTION: Final = build_severity(
    "D-RETENTION", SeverityLevel.HIGH, "retention is shortened, so older data may be deleted"
)
_SHORTER_AGE: Final = build_severity(
    "D-RETENTION",
    SeverityLevel.HIGH,
    "the maximum age is lowered, so events that wait longer are not processed",
)
_RETENTION_PATH: Final = re.compile(
    r"Retention|Retain|RecoveryPeriodInDays|BacktrackWindow|VersionExpiration|DeleteAfter"
    r"|(?<!CrlConfiguration\.)ExpirationInDays|Maximum(?:Event|Record)Age"
)
"""Paths that say how long data is kept, such as `BackupRetentionPeriod`."""
_UNLIMITED_BY_DEFAULT: Final = re.compile(r"^Retention(?:In)?Days$|Expiration|DeleteAfter|Maximum\w+Age")
"""Paths at which zero or no value keeps data longest. Elsewhere it turns a backup or archive off."""
_TUNING_PATH: Final = re.compile(r"Insights|Maximum\w+Age|(?:Success|Failure)Retention")
"""Periods of metrics, retries and test results, which are often shortened to save cost."""
_DRASTIC_FACTOR: Final = 20


def shortens_retention(leaf: LeafChange) -> bool:
    """Return whether data is kept for a shorter time."""
    before, after = _parse_periods(leaf)
    return after < before


def rate_shorter_period(leaf: LeafChange) -> Severity:
    """Rate a change that `shortens_retention`. A maximum age limits retries, and deletes no stored data."""
    if str(leaf.path[-1]).endswith("AgeInSeconds"):
        return _SHORTER_AGE
    return SHORTER_RETENTION


def nearly_ends_retention(leaf: LeafChange) -> bool:
    """Return whether a period is set to at most one unit, such as a day, or to a twentieth of its length."""
    before, after = _parse_periods(leaf)
    if after >= before or parse_number(leaf.after) is None or _TUNING_PATH.search(str(leaf.path[-1])):
        return False
    return after <= 1 or after * _DRASTIC_FACTOR <= before < math.inf


def _parse_periods(leaf: LeafChange) -> tuple[float, float]:
    """Return the periods before and after the change, or zeros if the path is not a retention period."""
    name = ".".join(map(str, leaf.path))
    if not _RETENTION_PATH.search(name):
        return 0, 0
    default = 0.0
    if _UNLIMITED_BY_DEFAULT.search(name):
        default = math.inf
    return _parse_period(leaf.before, default), _parse_period(leaf.after, default)


def _parse_period(value: object, default: float) -> float:
    period = parse_number(value)
    if period == -1:  # AWS's value for "unlimited".
        return math.inf
    return period or default
