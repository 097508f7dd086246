"""Finds the ignore rules for a finding without trying each one.

`accept Shop --ignore-file FILE` adds a rule for each of 1,000 findings, and then looks for the other rules of
each. Those findings can be on one resource, or on the same logical id in many stacks.
"""

import glob
from collections import defaultdict
from collections.abc import Iterable
from itertools import takewhile
from typing import TypeAlias

from driftwarden.core.formatting.paths import Wildcard
from driftwarden.core.model import PropertyPath
from driftwarden.core.rules.ignore_rules import IgnoreRule
from driftwarden.core.rules.rule_index import RuleIndex
from driftwarden.responses.rule_matching import get_rule_path, hides_finding
from driftwarden.responses.selection import SelectedFinding

_Indexes: TypeAlias = defaultdict[tuple[str | None, PropertyPath], RuleIndex[IgnoreRule]]
"""By a stack's name, or None for a pattern, and by a path."""


class RuleLookup:
    """Rules by their stack, their resource, and their path up to its first wildcard."""

    def __init__(self, rules: Iterable[IgnoreRule]) -> None:
        self._positions: dict[int, int] = {}
        self._ending_at: _Indexes = defaultdict(RuleIndex)
        self._leading_into: _Indexes = defaultdict(RuleIndex)
        for rule in rules:
            self.add(rule)

    def add(self, rule: IgnoreRule) -> None:
        self._positions.setdefault(id(rule), len(self._positions))
        stack = rule.stack if glob.escape(rule.stack) == rule.stack else None
        path = tuple(takewhile(lambda segment: not isinstance(segment, Wildcard), rule.path))
        self._ending_at[stack, path].add(rule)
        for length in range(len(path)):
            self._leading_into[stack, path[:length]].add(rule)

    def list_candidates(self, item: SelectedFinding) -> list[IgnoreRule]:
        """Return at least the rules for which `matches_location` or `hides_finding` is true, in order."""
        path = get_rule_path(item)
        indexes = []
        for stack in (item.stack.name, None):
            indexes += [self._ending_at.get((stack, path[:length])) for length in range(len(path) + 1)]
            indexes.append(self._leading_into.get((stack, path)))
        rules = [rule for index in indexes if index for rule in index.select(item.resource)]
        return sorted(rules, key=lambda rule: self._positions[id(rule)])

    def list_hiding(self, item: SelectedFinding) -> list[IgnoreRule]:
        """Return the rules that hide a finding or a part of it, in their order."""
        return [rule for rule in self.list_candidates(item) if hides_finding(rule, item)]
