"""Predicts whether an ignore rule hides a finding, so that a command can show or remove the rule."""

from dataclasses import replace

from driftwarden.core.formatting.paths import matches_path
from driftwarden.core.model import ABSENT, PropertyPath
from driftwarden.core.roles import shorten_role
from driftwarden.core.rules.ignore_rules import IgnoreRule
from driftwarden.core.rules.value_patterns import iter_matches
from driftwarden.properties.rules.elements import get_property, has_ordered_elements
from driftwarden.responses.selection import SelectedFinding
from driftwarden.scan.evaluate.rule_conditions import meets_conditions
from driftwarden.secrets.output.findings import strip_fingerprints


def matches_location(rule: IgnoreRule, item: SelectedFinding) -> bool:
    """Return whether a rule can match a finding or a part of it, whatever its value."""
    return (
        bool(item.path)
        and rule.matches_stack(item.stack)
        and rule.matches_resource(item.resource)
        and matches_path(rule.path[: len(item.path)], item.path)
    )


def hides_finding(rule: IgnoreRule, item: SelectedFinding) -> bool:
    """Return whether a rule matches a finding or a part of it. Without its values, assume that it does."""
    if _has_hidden_element(rule, item):
        return True
    if not matches_location(rule, item):
        return False
    if rule.by and not is_written_by(item, rule.by):
        return False
    finding = item.finding
    if finding is None:
        return True
    if not rule.max_severity.is_at_least(finding.severity.highest_level):
        return False

    # The rule's path can lead into the finding's value, for example to one key of a map.
    inner_path = rule.path[len(finding.path) :]
    for path, value in iter_matches(strip_fingerprints(finding.live), inner_path):
        if inner_path and value is ABSENT:
            continue
        if meets_conditions(rule, finding, value, path):
            return True
    return False


def _has_hidden_element(rule: IgnoreRule, item: SelectedFinding) -> bool:
    """Return whether the last scan used a rule for an element of an ordered list, such as a layer.

    Such a rule can name a position or the value of the whole list, which the finding does not show.
    """
    if item.suppression is None or item.suppression.by != rule.suppression.by:
        return False
    list_path = get_rule_path(item)
    if list_path == item.path:
        return False
    return matches_location(replace(rule, path=rule.path[: len(list_path)]), item)


def get_rule_path(item: SelectedFinding) -> PropertyPath:
    """Return a finding's path. For a suppressed element of an ordered list, return the list's path."""
    list_path = item.path[:-1]
    if item.suppression and has_ordered_elements(get_property(item.resource.resource_type, list_path)):
        return list_path
    return item.path


def is_written_by(item: SelectedFinding, role: str) -> bool:
    """Return whether a rule with `by = role` is known to hide the finding's value.

    The command's own scan looks up an author only for a rule that already exists.
    """
    author = ""
    if item.stored.tracked:
        author = item.stored.tracked.tool_role
    elif item.suppression:
        author = item.suppression.author
    return author == shorten_role(role, item.stack.account)
