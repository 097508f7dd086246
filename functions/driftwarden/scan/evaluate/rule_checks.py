"""Checks a rule of the rule file by itself: whether it can match anything, and the worst it can hide.

`rule` is an entry of the user's file. A built-in rule gives a finding its default severity, and has an id
such as `S-ROTATED`. A SeverityRule can name that id in its own `rule` field.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from functools import cache

from driftwarden.core.formatting.names import find_similar
from driftwarden.core.formatting.paths import format_path, matches_segment
from driftwarden.core.model import PropertyPath, ResourceState
from driftwarden.core.rules.ignore_rules import FileRule, IgnoreRule, SeverityRule
from driftwarden.core.severity import Severity, SeverityLevel
from driftwarden.core.unmanaged import UNMANAGED_PATH
from driftwarden.properties.rules.elements import get_property, has_pairs, has_unordered_elements
from driftwarden.resources.registry import find_parent_type, get_declaration, list_watched_names
from driftwarden.resources.schema.store import get_schema
from driftwarden.severity.values import LABELS

_PAIR_FIELDS = ("Value", "value", "TagValue", "PropagateAtLaunch")
_ADDED_CHILD_RULE = "ADD-CHILD"
"""Its level depends on the kind of child."""


def find_rule_problem(rule: FileRule, records: Collection[ResourceState]) -> str:
    """Return why a rule can have no effect on a stack with these resources, or "" if it might."""
    if isinstance(rule, SeverityRule) and rule.rule and rule.rule not in list_rule_ids():
        return (
            f"there is no built-in rule {rule.rule}. Copy the severity rule's code from `driftwarden "
            "explain ID --verbose`"
        )
    selected = [record for record in records if rule.matches_resource(record)]
    if not selected:
        is_unknown = _is_literal(rule.resource_type) and get_schema(rule.resource_type) is None
        if not is_unknown:
            return ""
        return f"{rule.resource_type} is not a known resource type"
    if rule.path in ((), (UNMANAGED_PATH,)):
        return ""

    types = {record.resource_type for record in selected}
    names = {name for type_name in types for name in _list_property_names(type_name)}
    names.update(name for record in selected for name in (*record.properties, *record.baseline))
    if any(matches_segment(rule.path[0], name) for name in names):
        # "" sorts first, so there is a problem only if the path fits none of the types.
        return min(_find_element_problem(type_name, rule.path) for type_name in types)
    if not (_is_literal(rule.resource_type) or _is_literal(rule.logical_id)):
        return ""  # It may be meant for the resources of another stack.
    problem = f"{min(types)} has no property {rule.path[0]}"
    if similar := find_similar(str(rule.path[0]), names):
        problem += f". Did you mean {similar[0]}?"
    return problem


def rate_rule(rule: FileRule, rules: Iterable[FileRule]) -> SeverityLevel:
    """Return the worst severity that a rule could hide or lower; `low` if it can do neither.

    Args:
        rule: An ignore rule, a severity rule or a trusted account.
        rules: All rules of its file, because a severity rule can raise what this one matches.
    """
    rule_id = ""  # Empty if the rule applies to the findings of any built-in rule.
    if isinstance(rule, SeverityRule):
        rule_id = rule.rule

    levels = [_find_worst_built_in_level(rule.path, rule_id)]
    for other in rules:
        if isinstance(other, SeverityRule) and (not rule_id or other.rule in ("", rule_id)):
            levels.append(other.level)
    worst = _get_highest(levels)

    if isinstance(rule, SeverityRule) and rule.level.is_at_least(worst):
        return SeverityLevel.LOW  # It can only raise a level.
    if isinstance(rule, IgnoreRule) and worst.is_at_least(rule.max_severity):
        return rule.max_severity  # It hides nothing above this level.
    return worst


def _find_worst_built_in_level(path: PropertyPath, rule_id: str) -> SeverityLevel:
    """Assume critical, unless the built-in rule has lower levels or the path is in one of the LABELS."""
    worst = SeverityLevel.CRITICAL
    if rule_id in list_rule_ids() and rule_id != _ADDED_CHILD_RULE:
        worst = _get_highest(item.level for item in _list_severities() if item.rule == rule_id)
    if worst is SeverityLevel.CRITICAL and path and path[0] in LABELS:
        return SeverityLevel.HIGH
    return worst


def _get_highest(levels: Iterable[SeverityLevel]) -> SeverityLevel:
    return min(levels, key=lambda level: level.rank)  # The most severe level has the lowest rank.


@cache
def list_rule_ids() -> frozenset[str]:
    """Return the ids of the built-in severity rules."""
    return frozenset(item.rule for item in _list_severities())


def _list_severities() -> list[Severity]:
    # Imported lazily because there are many rules and most scans find no drift.
    from driftwarden.severity.catalog import list_severities

    return list_severities()


def _find_element_problem(type_name: str, path: PropertyPath) -> str:
    """Explain a path such as `Tags[0]` or `Tags.app.example.com` that selects no element, or return ""."""
    prop = get_property(type_name, path[:1])
    if path[1:] and has_unordered_elements(prop) and isinstance(path[1], int):
        return f"the elements of {path[0]} have keys, not positions. Copy the path from `driftwarden explain`"
    if path[2:] and has_pairs(prop) and not any(matches_segment(path[2], name) for name in _PAIR_FIELDS):
        key = ".".join(map(str, path[1:]))
        return f"a key that contains dots must be quoted, as in {format_path((path[0], key))}"
    return ""


def _list_property_names(type_name: str) -> list[str]:
    names = [*get_property(type_name, ()).shape.properties, *list_watched_names(type_name)]
    if spec := get_declaration(type_name):
        names += [*spec.properties, *spec.defined_children]
        if spec.compound:
            names.append(spec.compound.name)
    if parent := find_parent_type(type_name):
        names += [collection.name for collection in parent.children]
    return names


def _is_literal(pattern: str) -> bool:
    return not any(char in pattern for char in "*?[")
