"""Rates the differences of a stack by their real values, with its trusted accounts."""

from __future__ import annotations

from functools import cache, cached_property, partial
from typing import TYPE_CHECKING, Final

from driftwarden.core.difference import Difference
from driftwarden.core.fallback import fall_back_to
from driftwarden.core.model import UNKNOWN, Severity, SeverityLevel
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.secrets.output.findings import exposes_credential

if TYPE_CHECKING:
    from driftwarden.compare.severity.classify import StackClassifier

_UNRATED: Final = Severity(
    level=SeverityLevel.HIGH, reason="an internal error prevented the rating, so check this edit", rule=""
)
_PLAINTEXT_CREDENTIAL: Final = Severity(
    level=SeverityLevel.HIGH, reason="a credential is stored in plaintext", rule="S-PLAINTEXT"
)


def _get_unrated(*_args: object, **_kwargs: object) -> Severity:
    return _UNRATED


class DifferenceRater:
    """Gives the built-in severity, and decides what is critical. `evaluate/rules.py` sets the final level."""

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

    def rate_finding(self, result: ResourceScanResult, difference: Difference) -> Severity:
        """Return the severity that a finding has before any override: at least high for a credential."""
        severity = self.rate(result, difference)
        baseline = result.resolved_baseline
        # Keep the rating of an earlier step, as for a rotated secret.
        is_minor = not (difference.severity or severity.level.is_at_least(SeverityLevel.HIGH))
        if is_minor and baseline and exposes_credential(difference, baseline, result.record):
            return _PLAINTEXT_CREDENTIAL
        return severity

    def list_lowering_accounts(self, difference: Difference, severity: Severity) -> tuple[str, ...]:
        """Return the entries of `trusted_accounts` without which a rated difference would be critical."""
        if not self._scanner.trusted_accounts:
            return ()
        accounts = self.classifier.list_lowering_accounts(difference.unhashed or difference, severity)
        return tuple(account for account in accounts if account != self._scanner.context.account_id)

    def is_critical(self, result: ResourceScanResult, difference: Difference) -> bool:
        """Return whether the built-in severity or any `[[severity]]` entry makes a difference critical."""
        if self._is_built_in_critical(result, difference):
            return True
        return self._is_overridden(result, difference, must_name_value=False)

    def is_critical_at_first_read(self, result: ResourceScanResult, difference: Difference) -> bool:
        """Return whether a value that AWS may have chosen, and that may never have changed, is critical.

        An entry counts only if it names the value. Without that condition, it says that a change is critical.
        The built-in severity counts for watched fields. For properties, `compare/unsafe.py` has already
        reported the unsafe values, except for AWS's own, such as a public database in the default VPC.
        """
        is_watched = result.watched is not None and difference.path[0] in result.watched.fields
        if is_watched and self._is_built_in_critical(result, difference):
            return True
        return self._is_overridden(result, difference, must_name_value=True)

    def _is_built_in_critical(self, result: ResourceScanResult, difference: Difference) -> bool:
        severity = self.rate(result, difference)
        return severity is _UNRATED or severity.level is SeverityLevel.CRITICAL

    def _is_overridden(
        self, result: ResourceScanResult, difference: Difference, *, must_name_value: bool
    ) -> bool:
        check = self._scanner.has_critical_override
        if check is None:
            return False
        return check(
            result, difference, self.rate_finding(result, difference), must_name_value=must_name_value
        )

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
