"""Decides whether ignore rules hide a finding.

One rule can cover the whole finding. If the value has several changed parts, such as two statements of a
policy, rules with longer paths can instead cover each part. One uncovered part keeps the finding visible.

A finding is suppressed whether or not the rule pins its value, such as one policy ARN. Hiding a high finding
normally causes a notice. A pinned value needs none, because the alert about the new rule already named it.

Terms:
    in force: Not expired. An expired rule hides nothing, and causes a warning when it matches.
    limited: A rule that still reports some changes at its path, because it has conditions on the value, an
        author (`by`) or a `max_severity` below critical.
    pins a value: The rule allows only certain values. Hiding such a value may need no message of its own.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from driftwarden.core.findings import Finding, Suppression
from driftwarden.core.formatting.paths import Wildcard, format_path, matches_path, matches_segment
from driftwarden.core.model import PropertyPath
from driftwarden.core.rules.ignore_rules import FileRule, IgnoreRule
from driftwarden.core.rules.rule_index import RuleIndex
from driftwarden.core.rules.value_patterns import iter_scalars
from driftwarden.core.severity import SeverityLevel
from driftwarden.scan.evaluate.changed_parts import ChangedPart, find_changed_parts
from driftwarden.scan.evaluate.rule_candidate import RuleCandidate
from driftwarden.scan.evaluate.rule_conditions import meets_conditions
from driftwarden.scan.evaluate.rule_log import RuleLog
from driftwarden.secrets.text.references import MASK


class IgnoreMatcher:
    """Matches ignore rules, and writes their use and warnings to `log`. `all_rules` are the stack's."""

    def __init__(self, all_rules: Sequence[IgnoreRule], log: RuleLog) -> None:
        self._all_rules = RuleIndex(all_rules)
        self._log = log

    def match(
        self, candidate: RuleCandidate, level: SeverityLevel, rules: Sequence[IgnoreRule]
    ) -> Suppression | None:
        """Return a suppression if one rule covers the finding, or the rules cover all its changed parts."""
        allowed = [rule for rule in rules if rule.max_severity.is_at_least(level)]
        covering = [rule for rule in allowed if candidate.is_covered(rule)]
        self._log.record_matches(covering)
        if in_force := self._log.list_in_force(covering):
            self._warn_if_overruled(candidate, in_force)
            return _choose_suppression(in_force, candidate.live, level)

        if inside := [rule for rule in allowed if candidate.is_addressed_in_part(rule)]:
            parts = find_changed_parts(candidate.difference, candidate.finding)
            suppression = self._match_parts(candidate.finding, (), parts, inside, level)
            if suppression:
                return suppression

        for rule in rules:
            if not rule.max_severity.is_at_least(level) and candidate.is_covered(rule):
                self._record_exceeded_severity(rule, level)
        return None

    def _match_parts(
        self,
        finding: Finding,
        path: PropertyPath,
        parts: Sequence[ChangedPart],
        rules: Sequence[IgnoreRule],
        level: SeverityLevel,
    ) -> Suppression | None:
        """Return a suppression if the rules cover every part. `path` leads to them in the value."""
        found = []
        for part in parts:  # Continue after an uncovered part, so that the others' rules count as used.
            suppression = self._match_part(finding, path, part, rules, level)
            if suppression:
                found.append(suppression)
        if not parts or len(found) < len(parts):
            return None
        return replace(found[0], pins_value=all(item.pins_value for item in found))

    def _match_part(
        self,
        finding: Finding,
        parent: PropertyPath,
        part: ChangedPart,
        rules: Sequence[IgnoreRule],
        level: SeverityLevel,
    ) -> Suppression | None:
        """Try the rules whose paths end at the part, and then those that lead into it."""
        depth = len(finding.path) + len(parent)
        step = part.name if part.position is None else part.position
        path = (*parent, step)
        matching = [rule for rule in rules if part.matches(rule.path[depth])]
        exact = [rule for rule in matching if len(rule.path) == depth + 1]
        covering = [rule for rule in exact if meets_conditions(rule, finding, part.live, path)]
        self._log.record_matches(covering)
        if in_force := self._log.list_in_force(covering):
            return _choose_suppression(in_force, part.live, level)

        deeper = [rule for rule in matching if len(rule.path) > depth + 1]
        return self._match_parts(finding, path, part.parts, deeper, level)

    def _record_exceeded_severity(self, rule: IgnoreRule, level: SeverityLevel) -> None:
        self._log.record_matches([rule])
        if self._log.is_in_force(rule):
            self._log.warn(
                f"{rule} does not apply to a {level} finding, because its max_severity is {rule.max_severity}"
            )

    def _warn_if_overruled(self, candidate: RuleCandidate, covering: Sequence[IgnoreRule]) -> None:
        """Warn if a rule without limits hides what a rule for the same or a nested path would report."""
        for broad in (rule for rule in covering if not rule.is_limited):
            for rule in self._all_rules.select(candidate.result.record):
                if rule.is_limited and candidate.is_addressed(rule) and matches_path(broad.path, rule.path):
                    location = f"{candidate.result.record.logical_id}:{format_path(rule.path)}"
                    self._log.warn(f"{rule} has no effect on {location}, because {broad} ignores every value")


def _choose_suppression(rules: Sequence[IgnoreRule], live: Any, level: SeverityLevel) -> Suppression:
    """Return the suppression of one of the rules that match a value. Prefer a rule that restricts it."""
    for rule in rules:
        if _pins_value(rule, live, level):
            return replace(rule.suppression, pins_value=True)
    return rules[0].suppression


def _pins_value(rule: FileRule, live: Any, level: SeverityLevel) -> bool:
    """Return whether a rule restricts the value that it matched. A critical one allows no `*` in patterns."""
    patterns = [text for _, pattern in rule.conditions for text in iter_scalars(pattern)]
    key = rule.path[-1]
    # The key of a string element, such as a policy ARN, is its value.
    if isinstance(key, str) and isinstance(live, str) and matches_segment(key, live):
        patterns.append(key)
    wildcards = [text for text in patterns if isinstance(text, Wildcard)]
    if any(MASK in text for text in patterns) or (wildcards and level is SeverityLevel.CRITICAL):
        return False
    has_literal = len(wildcards) < len(patterns)
    has_fixed_text = any(any(wildcard.parts) for wildcard in wildcards)
    return has_literal or has_fixed_text
