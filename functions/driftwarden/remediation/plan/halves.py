"""Find the edits of which a plan would undo only one half, and decide whether that half may go ahead.

For example, someone replaces the office's CIDR in a security group rule. To restore the old rule reopens
access, so a stack's revert holds that back. To remove the new rule would then lock everyone out, so that is
held back too. If the new rule opens the port to the internet, it is removed anyway.
"""

from collections.abc import Container, Iterator, Mapping
from typing import Any, NamedTuple

from driftwarden.core.grouping import group_by
from driftwarden.core.model import ABSENT
from driftwarden.core.severity import SeverityLevel
from driftwarden.properties.rules.elements import get_property, has_elements
from driftwarden.remediation.model.items import ItemKey, PlanItem
from driftwarden.remediation.model.plan import PlanContent
from driftwarden.remediation.safeguards.stand_in_rules import RULE_LISTS, match_rules
from driftwarden.severity.policies.elements import Statement, extract_statements
from driftwarden.severity.policies.scope import StatementIndex, find_uncovered


class Replacement(NamedTuple):
    """The items that remove added values, and the items that restore what those values may have replaced."""

    removals: dict[ItemKey, PlanItem]
    put_backs: dict[ItemKey, PlanItem]


def list_replacements(plan: PlanContent, put_backs: Container[ItemKey]) -> list[Replacement]:
    """Return the replacements of the values that `put_backs` restore. Refused items are included.

    Removals that share their put-backs, as the added rules of one list do, form one replacement.
    """
    refused = [(entry.logical_id, item) for entry in plan.refused for item in entry.changes]
    items = {ItemKey(name, item.path_segments): item for name, item in (*refused, *plan.list_items())}
    groups = group_by(filter(items.__contains__, plan.put_backs), lambda key: tuple(plan.put_backs[key]))
    replacements = []
    for keys, removals in groups.items():
        if missing := {key: items[key] for key in keys if key in put_backs and key in items}:
            replacements.append(Replacement({key: items[key] for key in removals}, missing))
    return replacements


def list_inseparable(plan: PlanContent, unwritten: Container[ItemKey]) -> Iterator[Replacement]:
    """Yield the removals that a stack's revert must not make without the `unwritten` put-backs.

    A workload may now depend on the added value. A critical one is more likely an intruder's, so it is
    removed anyway. So is one that plainly does another job than the missing values.
    """
    types = {entry.logical_id: entry.type for entry in (*plan.resources, *plan.removals)}
    for removals, put_backs in list_replacements(plan, unwritten):
        candidates = {
            key: item
            for key, item in removals.items()
            if key.logical_id in types and item.severity is not SeverityLevel.CRITICAL
        }
        if all(key.path[:1] in RULE_LISTS for key in candidates):
            found = _match_rules(candidates, put_backs)
        else:
            found = _match_values(candidates, put_backs, types)
        if found.removals:
            yield found


def _match_rules(removals: dict[ItemKey, PlanItem], put_backs: dict[ItemKey, PlanItem]) -> Replacement:
    added, missing = match_rules(
        {key: (item.live, item.severity) for key, item in removals.items()},
        {key: item.target for key, item in put_backs.items()},
    )
    return Replacement(
        {key: item for key, item in removals.items() if key in added},
        {key: item for key, item in put_backs.items() if key in missing},
    )


def _match_values(
    removals: dict[ItemKey, PlanItem], put_backs: dict[ItemKey, PlanItem], types: Mapping[str, str]
) -> Replacement:
    """Keep the added values that may do the job of a missing value. `types` has each resource's type."""
    # A setting that was only changed, such as a rotated key among a function's variables, is still there.
    parents = {(key.logical_id, key.path[:1]) for key in removals}
    missing = {
        key: item
        for key, item in put_backs.items()
        if (key.logical_id, key.path[:1]) not in parents or not isinstance(item.live, str | int | float)
    }
    texts = {item.target for item in missing.values() if isinstance(item.target, str)}
    lost = [statement for item in missing.values() for statement in _list_extra(item.target, item.live)]
    lost_index = StatementIndex(lost)

    def may_stand_in(key: ItemKey, item: PlanItem) -> bool:
        if item.target is ABSENT and types[key.logical_id].startswith("AWS::IAM::"):
            return True
        if added := _list_extra(item.live, item.target):
            return any(map(lost_index.covers, added)) or any(map(StatementIndex(added).covers, lost))
        if item.target is not ABSENT and not isinstance(item.target, list):
            return False
        # A high setting, such as a variable that loads code, is no renamed one unless it has the same value.
        parent = get_property(types[key.logical_id], key.path[:-1])
        is_element = isinstance(item.live, Mapping | list) or has_elements(parent)
        return is_element or item.severity is not SeverityLevel.HIGH or str(item.live) in texts

    if not missing:
        return Replacement({}, {})
    return Replacement({key: item for key, item in removals.items() if may_stand_in(key, item)}, missing)


def _list_extra(value: Any, other: Any) -> list[Statement]:
    return find_uncovered(extract_statements(value), extract_statements(other))
