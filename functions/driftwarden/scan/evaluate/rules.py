"""Apply the user's acceptances, ignore rules and severity overrides to differences.

An acceptance or an ignore rule hides whole findings, and changes nothing else. Rules see paths and values as
reports print them. Otherwise, anyone who can edit the rules could guess a secret one character at a time.

The first suppression that applies wins:

1. One that the difference already has, as when another stack declares the value.
2. An acceptance.
3. A routine change by the tool that manages the stack.
4. An ignore rule.
5. An ignore rule with `by`, if CloudTrail confirms that this "trusted" role wrote the value.

A rule "pins" a value if it allows only certain values, instead of anything at its path.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from datetime import date
from fnmatch import fnmatchcase
from functools import cached_property
from typing import Any, Final

from driftwarden.core.difference import Difference
from driftwarden.core.findings import (
    Finding,
    Gap,
    RedactedResource,
    ResourceResult,
    Suppression,
    SuppressionKind,
)
from driftwarden.core.formatting.paths import Wildcard, format_path, matches_path, matches_segment
from driftwarden.core.grouping import group_by
from driftwarden.core.managed_stacks import find_managing_tool
from driftwarden.core.model import NotComparedCause, ResourceState, Severity, SeverityLevel, StackState
from driftwarden.core.policy_copies import remove_target
from driftwarden.core.roles import shorten_role
from driftwarden.core.rules.ignore_rules import FileRule, IgnoreRule, RuleUsage, SeverityRule
from driftwarden.core.rules.value_patterns import iter_scalars
from driftwarden.findings.edits import Author
from driftwarden.scan.evaluate.changed_parts import ChangedPart, find_changed_parts
from driftwarden.scan.evaluate.rule_checks import find_rule_problem
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.snapshots.acceptances import AcceptanceMatcher, may_have_lost_attachment
from driftwarden.secrets import MASK
from driftwarden.secrets.findings import strip_fingerprints

_READ_CAUSES: Final = (
    NotComparedCause.READ_FAILED,
    NotComparedCause.REFUSED,
    NotComparedCause.BASELINE_REFUSED,
)


@dataclass(frozen=True)
class _Candidate:
    """A difference that rules and acceptances are matched against."""

    result: ResourceScanResult
    difference: Difference

    @cached_property
    def finding(self) -> Finding:
        return self.result.redact(self.difference)

    @cached_property
    def live(self) -> Any:
        return strip_fingerprints(self.finding.live)

    def is_addressed(self, rule: FileRule) -> bool:
        """Return whether the rule is for this resource and path, whatever the value."""
        is_same_path = matches_path(rule.path, self.difference.printed_path)
        return is_same_path and rule.matches_resource(self.result.record)

    def is_covered(self, rule: FileRule) -> bool:
        """Return whether the rule matches the resource, the path and the live value."""
        return self.is_addressed(rule) and (not rule.conditions or rule.matches_live(self.live))

    def is_addressed_in_part(self, rule: FileRule) -> bool:
        """Return whether the rule's path leads into the finding's value."""
        path = remove_target(self.difference.printed_path)
        leads_inside = 0 < len(path) < len(rule.path) and matches_path(rule.path[: len(path)], path)
        return leads_inside and rule.matches_resource(self.result.record)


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


class RuleMatcher:
    """Applies the rules for one stack. `warnings` names those that are expired or can have no effect.

    Without `find_author`, a rule with `by` hides nothing, and only marks its paths (see `trusted_roles`).
    """

    def __init__(
        self,
        rules: Sequence[FileRule],
        state: StackState,
        today: date,
        usage: RuleUsage,
        *,
        account: str,
        find_author: Callable[[Finding], Author] | None,
    ) -> None:
        self.warnings: dict[str, None] = {}
        self._problems: dict[FileRule, str] = {}
        self._today = today
        self._account = account
        self._find_author = find_author
        self._usage = usage
        self._tool = find_managing_tool(state.ref)

        rules = [rule for rule in rules if fnmatchcase(state.ref.name, rule.stack)]
        self._ignore = [rule for rule in rules if isinstance(rule, IgnoreRule) and not rule.by]
        self._author_rules = [rule for rule in rules if isinstance(rule, IgnoreRule) and rule.by]
        self._overrides = [rule for rule in rules if isinstance(rule, SeverityRule)]
        for rule in rules:
            if problem := find_rule_problem(rule, state.records.values()):
                self._problems[rule] = f"{rule} has no effect: {problem}"
                self._warn(self._problems[rule])
            elif isinstance(rule, IgnoreRule):
                usage.record(rule, matched=False)

    def apply(
        self,
        result: ResourceScanResult,
        difference: Difference,
        built_in: Severity,
        acceptances: AcceptanceMatcher | None,
    ) -> Difference:
        """Return the difference with its final severity, suppressed if it is accepted, routine or ignored.

        An override can raise the severity of a suppressed difference. It cannot lower it, because that would
        conceal what is hidden.
        """
        candidate = _Candidate(result, difference)
        severity = self._override(candidate, built_in)
        ignored = self._suppress(candidate, severity.highest_level, self._ignore)
        if ignored and ignored.pins_value and may_have_lost_attachment(candidate.finding):
            # The live value can also mean that a value of another resource was removed. The rule may have
            # been written only for an added one, so it does not count as pinning this value.
            ignored = replace(ignored, pins_value=False)

        suppression = difference.suppression
        if not suppression and acceptances:
            suppression = acceptances.suppress(difference, candidate.finding)
        if not suppression:
            suppression = self._find_routine(candidate, severity.highest_level) or ignored
        trusted: dict[str, Suppression] = {}
        if not suppression:
            trusted = self._find_trusted_roles(candidate, severity.highest_level)
            suppression = self._suppress_by_author(candidate, trusted)

        if suppression and built_in.level.is_at_least(severity.level):
            severity = built_in
        return replace(difference, severity=severity, suppression=suppression, trusted_roles=tuple(trusted))

    def acknowledge_gaps(self, record: ResourceState, resource: RedactedResource) -> ResourceResult:
        """Mark the fixable gaps at which a rule ignores every value. The path `*` covers a failed read."""
        gaps = [self._acknowledge(record, gap) for gap in resource.gaps]
        if resource.cause in _READ_CAUSES and not any(gap.fixable for gap in gaps):
            whole = self._acknowledge(record, Gap(path=(), reason=resource.reason, fixable=True))
            if whole.acknowledged_by:
                gaps.append(whole)
        return replace(resource, gaps=tuple(gaps))

    def _acknowledge(self, record: ResourceState, gap: Gap) -> Gap:
        if not gap.fixable:
            return gap
        for rule in self._ignore:
            # A gap without a path is the whole resource. Give it an empty name, which only `*` matches.
            is_covered = matches_path(rule.path, gap.path or ("",)) and rule.matches_resource(record)
            if is_covered and not rule.is_limited and self._use(rule):
                # The rule has an effect after all, so withdraw any warning that it has none.
                self.warnings.pop(self._problems.get(rule, ""), None)
                return replace(gap, acknowledged_by=rule.suppression.by)
        return gap

    def _find_routine(self, candidate: _Candidate, level: SeverityLevel) -> Suppression | None:
        """Return a suppression if the tool that manages the stack is known to make this change.

        Anyone can give a stack a tool's name, so a critical change is never routine.
        """
        tool = self._tool
        item = candidate.difference
        kind = candidate.result.record.resource_type
        if tool is None or level is SeverityLevel.CRITICAL:
            return None
        reason = tool.find_routine_change(kind, item.path, item.expected, item.live)
        if not reason:
            return None
        return Suppression(kind=SuppressionKind.RULE, reason=reason, managed_by=tool.name)

    def _find_trusted_roles(self, candidate: _Candidate, level: SeverityLevel) -> dict[str, Suppression]:
        """Return each role whose rules would hide the finding if it were the confirmed author."""
        trusted = {}
        by_role = group_by(self._author_rules, lambda rule: shorten_role(rule.by, self._account))
        for role, rules in by_role.items():
            if suppression := self._suppress(candidate, level, [*rules, *self._ignore]):
                trusted[role] = replace(suppression, author=role)
        return trusted

    def _suppress_by_author(
        self, candidate: _Candidate, trusted: dict[str, Suppression]
    ) -> Suppression | None:
        if not trusted or self._find_author is None:
            return None
        finding = candidate.finding
        author = self._find_author(finding)
        if author.confirmed_role not in trusted:
            location = f"{finding.logical_id}:{format_path(finding.path)}"
            roles = " or ".join(trusted)
            self._warn(
                f"{location} is ignored only if role {roles} wrote it. Its author is {author.description}"
            )
        return trusted.get(author.confirmed_role)

    def _suppress(
        self, candidate: _Candidate, level: SeverityLevel, rules: Sequence[IgnoreRule]
    ) -> Suppression | None:
        """Return a suppression if one rule covers the finding, or the rules cover all its changed parts."""
        allowed = [rule for rule in rules if rule.max_severity.is_at_least(level)]
        if covering := [rule for rule in allowed if candidate.is_covered(rule) and self._use(rule)]:
            self._warn_if_overruled(candidate, covering)
            return _choose_suppression(covering, candidate.live, level)

        if inside := [rule for rule in allowed if candidate.is_addressed_in_part(rule)]:
            parts = find_changed_parts(candidate.difference, candidate.finding)
            if suppression := self._suppress_parts(parts, inside, len(candidate.difference.path), level):
                return suppression
        for rule in rules:
            if rule not in allowed and candidate.is_covered(rule) and self._use(rule):
                self._warn(
                    f"{rule} does not apply to a {level} finding: its max_severity is {rule.max_severity}"
                )
        return None

    def _suppress_parts(
        self, parts: Sequence[ChangedPart], rules: Sequence[IgnoreRule], depth: int, level: SeverityLevel
    ) -> Suppression | None:
        """Return a suppression if the rules cover every part. Segment `depth` of a path selects the parts."""
        found = []
        for part in parts:
            matching = [rule for rule in rules if part.matches(rule.path[depth])]
            exact = [rule for rule in matching if len(rule.path) == depth + 1]
            deeper = [rule for rule in matching if len(rule.path) > depth + 1]
            if covering := [rule for rule in exact if rule.matches_live(part.live) and self._use(rule)]:
                found.append(_choose_suppression(covering, part.live, level))
            elif suppression := self._suppress_parts(part.parts, deeper, depth + 1, level):
                found.append(suppression)
        if not parts or len(found) < len(parts):
            return None
        return replace(found[0], pins_value=all(item.pins_value for item in found))

    def _warn_if_overruled(self, candidate: _Candidate, covering: Sequence[IgnoreRule]) -> None:
        """Warn if a rule without limits hides what a rule for the same or a nested path would report."""
        for broad in (rule for rule in covering if not rule.is_limited):
            for rule in (*self._ignore, *self._author_rules):
                if rule.is_limited and candidate.is_addressed(rule) and matches_path(broad.path, rule.path):
                    location = f"{candidate.result.record.logical_id}:{format_path(rule.path)}"
                    self._warn(f"{rule} has no effect on {location}: {broad} ignores every value")

    def _override(self, candidate: _Candidate, built_in: Severity) -> Severity:
        """Apply the last matching severity rule."""
        severity = built_in
        for rule in self._overrides:
            if rule.rule in ("", built_in.rule) and candidate.is_covered(rule) and self._use(rule):
                reason = f"{built_in.reason}; {rule.level.value} because: {rule.reason}"
                severity = replace(built_in, level=rule.level, built_in_level=built_in.level, reason=reason)
        return severity

    def _use(self, rule: FileRule) -> bool:
        """Record that a rule matched, and return whether it is still in force."""
        self._usage.record(rule, matched=True)
        if expired := rule.has_expired(self._today):
            advice = rule.format_advice("renew or remove it")
            self._warn(f"{rule} expired on {rule.expires} and no longer applies; {advice}")
        return not expired

    def _warn(self, message: str) -> None:
        self.warnings[message] = None  # The dict is an ordered set.
