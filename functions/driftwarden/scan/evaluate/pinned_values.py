"""Decides whether an ignore rule "pins" the value that it hides.

A rule pins a value if it allows only certain values, such as one policy ARN, instead of anything at its path.
The finding is hidden either way, but the messages differ. Hiding a high finding normally causes a notice. A
pinned value needs none, because the alert about the new rule already named it.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from driftwarden.core.findings import (
    Suppression,
)
from driftwarden.core.formatting.paths import Wildcard, matches_segment
from driftwarden.core.model import SeverityLevel
from driftwarden.core.rules.ignore_rules import FileRule, IgnoreRule
from driftwarden.core.rules.value_patterns import iter_scalars
from driftwarden.secrets import MASK


def choose_suppression(rules: Sequence[IgnoreRule], live: Any, level: SeverityLevel) -> Suppression:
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
