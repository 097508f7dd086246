"""Applies the rule file's `[[show]]` entries, which exempt free text from hiding."""

from collections.abc import Iterable
from dataclasses import replace
from datetime import date

from driftwarden.core.rules.ignore_rules import FileRule, ShowRule
from driftwarden.core.stacks import StackId
from driftwarden.scan.resource.result import ComparedResource


def list_show_rules(rules: Iterable[FileRule], stack: StackId, today: date) -> list[ShowRule]:
    """Return the entries that are in force for a stack."""
    entries = (rule for rule in rules if isinstance(rule, ShowRule))
    return [rule for rule in entries if rule.matches_stack(stack) and not rule.has_expired(today)]


def add_shown_paths(result: ComparedResource, rules: Iterable[ShowRule]) -> ComparedResource:
    """Return a result whose findings and plan items show the free text at the paths of the entries."""
    paths = tuple(rule.path for rule in rules if rule.matches_resource(result.record))
    if not (paths and result.resolved_baseline):
        return result
    return replace(result, resolved_baseline=replace(result.resolved_baseline, shown_paths=paths))
