"""Finds the values that the rule file makes critical, so that no step before the evaluation adopts one."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import UTC, datetime

from driftwarden.core.difference import Difference
from driftwarden.core.rules.ignore_rules import FileRule, SeverityRule
from driftwarden.core.severity import Severity, SeverityLevel
from driftwarden.core.stacks import StackId
from driftwarden.scan.evaluate.rule_candidate import RuleCandidate
from driftwarden.scan.resource.result import ComparedResource
from driftwarden.scan.resource.scope import OverrideCheck


def create_override_check(rules: Sequence[FileRule], stack: StackId) -> OverrideCheck | None:
    """Return the check for a stack's unexpired critical overrides, or None if it has none.

    Any of them counts, even if a later one sets the finding's severity.
    """
    today = datetime.now(UTC).date()
    overrides = [rule for rule in rules if isinstance(rule, SeverityRule) and not rule.has_expired(today)]
    critical = [
        rule for rule in overrides if rule.level is SeverityLevel.CRITICAL and rule.matches_stack(stack)
    ]
    if not critical:
        return None

    def matches_any(
        result: ComparedResource, difference: Difference, built_in: Severity, *, must_name_value: bool
    ) -> bool:
        # As in a finding from the snapshot, a stored hash is shown as a mask.
        printed = replace(difference, printed_path=result.mask_path(difference), revertible=False)
        candidate = RuleCandidate(result, printed)
        applicable = [rule for rule in critical if rule.conditions or not must_name_value]
        return any(candidate.is_overridden(rule, built_in) for rule in applicable)

    return matches_any
