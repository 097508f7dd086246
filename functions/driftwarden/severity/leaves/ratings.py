"""Rate the leaves of a change by the rules for their paths, or else by their names.

A leaf is the change of one innermost value, from `before` (expected) to `after` (live).
"""

import re
from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Final

from driftwarden.core.difference import Difference
from driftwarden.core.model import Properties
from driftwarden.core.severity import Severity, SeverityLevel, Wording
from driftwarden.severity.leaf_changes import LeafChange, split_change, split_document
from driftwarden.severity.leaves.access_tags import ACCESS_TAG, get_changed_tag_keys
from driftwarden.severity.leaves.inference import infer_severity
from driftwarden.severity.leaves.related_fields import classify_expiry, drop_replaced_identities
from driftwarden.severity.leaves.retention import shortens_retention
from driftwarden.severity.leaves.size import rate_size
from driftwarden.severity.leaves.tightening import classify_tightening
from driftwarden.severity.preparation import fill_default
from driftwarden.severity.rule import build_severity, build_stricter_severity
from driftwarden.severity.rules import get_rules_for_path, get_severity_rules
from driftwarden.severity.rules.cosmetic import TAGS_RULE
from driftwarden.severity.values import is_masked

DEFAULT_WORDING: Final = Wording(published="behaviour may differ")
DEFAULT_SEVERITY: Final = build_severity("G5", SeverityLevel.MEDIUM, DEFAULT_WORDING)
_LONGER_RETENTION: Final = build_stricter_severity(
    DEFAULT_SEVERITY.rule, DEFAULT_SEVERITY.level, "data is kept longer"
)
_MAX_SEARCHED_LEAVES: Final = 200
_SAFEST: Final = {
    re.compile(r"(?i:true|enabled?)|[A-Z_]+", re.DOTALL): "OFF",  # A switch that is on, or a keyword
    re.compile(r"[A-Z_]+", re.DOTALL): "REQUIRED",  # A keyword, such as OPTIONAL
    re.compile(r"\d+", re.DOTALL): 1e9,  # A number
    re.compile(r"[\[{].*", re.DOTALL): "{}",  # A JSON document
}
"""Values to assume for a masked expected value, by a pattern for the live value.

The worst rating counts. For example, a retention period of 7 days is also rated as a change from 1e9 days.
"""


def classify_leaves(change: Difference, resource_type: str, access_tags: frozenset[str]) -> list[Severity]:
    """Rate each changed value by its rules, by its size, and by whether access depends on it."""
    leaves = split_change(fill_default(drop_replaced_identities(change), resource_type))
    severities = [_classify_edit(leaf, resource_type) for leaf in (*leaves, *_iter_assumed_changes(leaves))]

    for leaf in leaves:
        for part in (leaf, *split_document(leaf)):
            if by_size := rate_size(part, resource_type):
                severities.append(by_size)

    if expiry := classify_expiry(change, resource_type):
        severities.append(expiry)
    if access_tags and TAGS_RULE.severity in severities:
        access_keys = {key.lower() for key in access_tags}
        if get_changed_tag_keys(change) & access_keys:
            severities.append(ACCESS_TAG)
    return severities


def find_deciding_leaf(structure: LeafChange, resource_type: str, rule: str) -> LeafChange | None:
    """Return the first leaf of a structure that has a severity of this rule by itself, or None."""
    change = Difference(path=structure.path, expected=structure.before, live=structure.after)
    for leaf in split_change(change)[:_MAX_SEARCHED_LEAVES]:
        severities = (classify_leaf(leaf, resource_type), rate_size(leaf, resource_type))
        if any(severity and severity.rule == rule for severity in severities):
            return leaf
    return None


def is_wording_untrue(
    severity: Severity, change: Difference, resource_type: str, declared: Properties
) -> bool:
    """Return whether a severity's wording is true of none of the leaves that its rule matches."""
    rule = next((item for item in get_severity_rules(resource_type) if item.severity == severity), None)
    if rule is None or rule.untrue_for is None:
        return False
    leaves = split_change(fill_default(change, resource_type))
    matching = (
        leaf for leaf in leaves if rule.matches_path(leaf.path) and rule.when(leaf.before, leaf.after)
    )
    return all(
        rule.untrue_for(part, declared) for leaf in matching for part in split_document(leaf) or [leaf]
    )


def _classify_edit(leaf: LeafChange, resource_type: str) -> Severity:
    """A rule for any change, such as that of a backup plan, is not about data that is kept longer."""
    severity = classify_leaf(leaf, resource_type)
    rules = get_rules_for_path(resource_type, leaf.path)
    is_by_undirected_rule = any(rule.severity == severity and not rule.when.is_directed for rule in rules)
    is_longer = shortens_retention(replace(leaf, before=leaf.after, after=leaf.before))
    if is_by_undirected_rule and is_longer and severity.level.is_at_least(SeverityLevel.HIGH):
        return _LONGER_RETENTION
    return severity


def _iter_assumed_changes(leaves: Iterable[LeafChange]) -> Iterator[LeafChange]:
    """Yield each change from a masked value as a change from the safest values that the mask could hide."""
    for leaf in leaves:
        if is_masked(leaf.before):
            for pattern, safest in _SAFEST.items():
                if pattern.fullmatch(str(leaf.after)):
                    yield replace(leaf, before=safest)


def classify_leaf(leaf: LeafChange, resource_type: str) -> Severity:
    """Return the highest matching severity, or else an inferred one. A stricter value is at most medium."""
    rules = get_rules_for_path(resource_type, leaf.path)
    by_rules = [rule.severity for rule in rules if rule.when(leaf.before, leaf.after)]
    if stricter := classify_tightening(leaf, resource_type):
        below_high = [item for item in by_rules if not item.level.is_at_least(SeverityLevel.HIGH)]
        return min(below_high, key=get_rank, default=stricter)
    if by_rules:
        return min(by_rules, key=get_rank)

    by_names = []
    for part in (leaf, *split_document(leaf)):
        if inferred := infer_severity(part, resource_type):
            by_names.append(inferred)
    return min(by_names, key=get_rank, default=DEFAULT_SEVERITY)


def get_rank(severity: Severity) -> int:
    """Return the sort key that puts the worst severity first."""
    return severity.level.rank
