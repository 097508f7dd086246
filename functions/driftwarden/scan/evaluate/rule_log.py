"""Records which rules of the rule file matched, and the warnings about them."""

from collections.abc import Sequence
from datetime import date

from driftwarden.core.advice import join_reasons
from driftwarden.core.rules.ignore_rules import FileRule, RuleUsage


class RuleLog:
    """Collects the warnings about one stack's rules, and adds their matches to the run's `usage`."""

    def __init__(self, usage: RuleUsage, today: date) -> None:
        self._usage = usage
        self._today = today
        self._warnings: dict[str, None] = {}  # An ordered set.
        self._no_effect_warnings: dict[FileRule, str] = {}

    @property
    def warnings(self) -> list[str]:
        """Each distinct warning, oldest first."""
        return list(self._warnings)

    def record_matches(self, rules: Sequence[FileRule]) -> None:
        """Count the rules as used, and warn about those that have expired."""
        for rule in rules:
            self._usage.record(rule, matched=True)
            if not self.is_in_force(rule):
                advice = rule.format_advice("renew or remove it")
                self.warn(join_reasons([f"{rule} expired on {rule.expires} and no longer applies", advice]))

    def is_in_force(self, rule: FileRule) -> bool:
        """Return whether the rule has not expired."""
        return not rule.has_expired(self._today)

    def list_in_force[Rule: FileRule](self, rules: Sequence[Rule]) -> list[Rule]:
        """Return the rules that have not expired."""
        return [rule for rule in rules if self.is_in_force(rule)]

    def warn(self, message: str) -> None:
        """Add a warning, unless it is a repeat."""
        self._warnings[message] = None

    def warn_no_effect(self, rule: FileRule, problem: str) -> None:
        """Warn that a rule cannot match a finding."""
        message = f"{rule} has no effect: {problem}"
        self._no_effect_warnings[rule] = message
        self.warn(message)

    def withdraw_no_effect(self, rule: FileRule) -> None:
        """Remove any warning of `warn_no_effect`, because the rule had an effect after all."""
        if message := self._no_effect_warnings.get(rule):
            self._warnings.pop(message, None)
