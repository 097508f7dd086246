"""Rates the differences of a stack by their real values, with its trusted accounts."""

from __future__ import annotations

from functools import cache, cached_property, partial
from typing import TYPE_CHECKING, Final

from driftwarden.core.difference import Difference
from driftwarden.core.fallback import fall_back_to
from driftwarden.core.model import UNKNOWN, Severity, SeverityLevel
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.resource.scanner import ResourceScanner

if TYPE_CHECKING:
    from driftwarden.compare.severity.classify import StackClassifier

_UNRATED: Final = Severity(
    level=SeverityLevel.HIGH, reason="an internal error prevented the rating, so check this edit", rule=""
)


def _get_unrated(*_args: object, **_kwargs: object) -> Severity:
    return _UNRATED


class DifferenceRater:
    """Gives the built-in severity. The rule file's overrides are applied later, by `evaluate/rules.py`."""

    def __init__(self, scanner: ResourceScanner) -> None:
        self._scanner = scanner

    @fall_back_to(_get_unrated)
    def rate(self, result: ResourceScanResult, difference: Difference) -> Severity:
        """Return the severity of a difference in a scanned resource."""
        record = result.record
        declared = dict(record.properties)
        if result.resolved_baseline:
            declared = dict(result.resolved_baseline.values)

        # One property can decide the severity of another, as a firewall rule's address range does for its
        # port. So use the live value wherever the declared one is unknown.
        for name, live_value in (result.live or {}).items():
            if declared.get(name) is UNKNOWN:
                declared[name] = live_value

        rated = difference.unhashed or difference
        return self.classifier.classify(rated, record.resource_type, declared, result.differences)

    def list_lowering_accounts(self, difference: Difference, severity: Severity) -> tuple[str, ...]:
        """Return the entries of `trusted_accounts` without which a rated difference would be critical."""
        if not self._scanner.trusted_accounts:
            return ()
        accounts = self.classifier.list_lowering_accounts(difference.unhashed or difference, severity)
        return tuple(account for account in accounts if account != self._scanner.context.account_id)

    def is_critical(self, result: ResourceScanResult, difference: Difference) -> bool:
        """Return whether a difference is too severe to assume that a deploy made it."""
        severity = self.rate(result, difference)
        return severity is _UNRATED or severity.level is SeverityLevel.CRITICAL

    @cached_property
    def classifier(self) -> StackClassifier:
        """The stack's classifier."""
        # Imported lazily because there are many rules and most scans find no drift.
        from driftwarden.compare.severity.classify import StackClassifier

        scanner = self._scanner
        account = scanner.context.account_id
        trusted: set[str] = set()
        if account:
            trusted = {account, *scanner.trusted_accounts}
        list_members = cache(partial(scanner.list_members, account or ""))
        return StackClassifier(scanner.state.records, trusted, list_members)
