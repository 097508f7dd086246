"""Reads an ignore rule that pins a policy as an acceptance, so that a revert can keep its statements.

`accept --ignore-file` writes such a rule. It stops matching when someone edits the policy again. The finding
then shows the whole difference from the template, and only a revert uses the pinned statements.
"""

from collections.abc import Iterable
from typing import Any

from driftwarden.core.formatting.paths import parse_pattern
from driftwarden.core.model import Acceptance
from driftwarden.core.property_paths import map_leaves
from driftwarden.core.rules.ignore_rules import IgnoreRule
from driftwarden.scan.evaluate.rule_candidate import RuleCandidate
from driftwarden.severity.policies.elements import extract_statements


def list_pinned_values(candidate: RuleCandidate, rules: Iterable[IgnoreRule]) -> list[Acceptance]:
    """Return the values that the rules pin at a difference's path."""
    return [
        Acceptance(
            id=rule.suppression.by,
            path=candidate.difference.printed_path,
            accepted_by=rule.added_by,
            accepted_at=rule.added_at,
            value=map_leaves(pattern, _to_literal),
        )
        for rule in rules
        for field, pattern in rule.conditions
        if not field and candidate.is_addressed(rule)
    ]


def find_pinned_policy(candidate: RuleCandidate, rules: Iterable[IgnoreRule]) -> Acceptance | None:
    """Return the policy that one of the rules pins at a difference's path, if any.

    Each `accept` adds a rule, and nobody has accepted a mix of their statements. So only the rule with the
    most live statements counts, or the last of several such rules.
    """
    policies = [item for item in list_pinned_values(candidate, rules) if extract_statements(item.value)]
    if not policies:
        return None
    live = extract_statements(candidate.live)
    return max(reversed(policies), key=lambda item: sum(s in live for s in extract_statements(item.value)))


def _to_literal(leaf: Any) -> Any:
    """Resolve a pattern's escapes. A wildcard stands only for `*` itself, so it selects no other text."""
    if isinstance(leaf, str):
        return str(parse_pattern(leaf))
    return leaf
