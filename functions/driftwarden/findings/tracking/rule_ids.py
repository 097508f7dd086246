"""Remembers the ids of security group rules, which a scan's findings do not have.

The console edits a rule in place. Its CloudTrail record has the rule's id and only the new values, so only
the id shows which declared rule it replaced.

A rule that is a resource of its own gets a new id when a revert restores it. The stack still has the old id,
so a stack update that drops the resource leaves the port open. That sends a notice.
"""

from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import TypeAlias

from driftwarden.core.errors import ReadError
from driftwarden.core.formatting.paths import format_path, parse_path
from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.core.model_copy import copy_with
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.findings.model.history import FindingHistory, UnownedRule
from driftwarden.findings.tracking.indexed_scan import IndexedScan
from driftwarden.reports.document import Notice
from driftwarden.resources.registry import locate_in_parent
from driftwarden.resources.services.ec2.rule_ids import fetch_rule_ids, get_group_id, iter_inline_rules
from driftwarden.resources.services.ec2.security_group import SECURITY_GROUP
from driftwarden.resources.services.ec2.security_group_rules import get_rule_id
from driftwarden.resources.spec.compound import ParentElement

_LiveIds: TypeAlias = Mapping[ParentElement, str]


def track_rule_ids(history: FindingHistory, scan: IndexedScan) -> FindingHistory:
    """Return the history with the current ids of the stack's rules. A failed read changes nothing."""
    document = scan.document
    if document.during_deploy or (document.error and not document.destroyed):
        return history

    records = scan.inputs.records
    compared = [record for record in records.values() if scan.was_compared(record.logical_id)]
    groups = {record.logical_id: record for record in compared if get_group_id(record)}
    separate = {element: record for record in compared if (element := _locate_separate_rule(record))}
    declared = _collect_declared(records.values())
    dropped = [rule for rule in history.unowned_rules if _locate(rule) not in declared]
    group_ids = {*map(get_group_id, groups.values()), *(rule.group_id for rule in dropped)}
    group_ids.update(element.physical_id for element in separate)
    try:
        live = fetch_rule_ids(scan.inputs.call_ec2, group_ids)
    except ReadError as error:
        if not error.is_permanent:
            return history
        # A role that is limited to the stack's types loses the permission with the stack's last rule.
        kept = [rule for rule in history.unowned_rules if rule not in dropped]
        return _report(copy_with(history, unowned_rules=kept), [(rule, "") for rule in dropped], scan)

    stored = {name: ids for name, ids in history.element_ids.items() if name in records}
    stored |= {name: _update_ids(group, stored.get(name, {}), live, scan) for name, group in groups.items()}
    unowned = [
        rule for rule in history.unowned_rules if rule not in dropped and _locate(rule) not in separate
    ]
    unowned += _list_unowned(separate, live, scan)
    updated = copy_with(
        history,
        element_ids={name: ids for name, ids in stored.items() if ids},
        unowned_rules=unowned,
        findings=[_add_id(finding, groups, stored, live) for finding in history.findings],
    )
    left = [(rule, live[_locate(rule)]) for rule in dropped if _locate(rule) in live]
    return _report(updated, left, scan)


def _report(
    history: FindingHistory, left: list[tuple[UnownedRule, str]], scan: IndexedScan
) -> FindingHistory:
    """Queue a notice for each rule that nobody else owns. Each comes with its id, if known."""
    unowned = (pair for pair in left if not _has_other_owner(pair[0], scan))
    return history.add_notices(_build_notice(*pair) for pair in unowned)


def _locate(rule: UnownedRule) -> ParentElement:
    return ParentElement(rule.group_id, (rule.direction, rule.key))


def _locate_separate_rule(record: ResourceState) -> ParentElement | None:
    element = locate_in_parent(record.resource_type, record.properties)
    if element and element.physical_id.startswith("sg-") and get_rule_id(record) is not ABSENT:
        return element
    return None


def _collect_declared(records: Iterable[ResourceState]) -> set[ParentElement | None]:
    declared: set[ParentElement | None] = set()
    for record in records:
        declared.add(locate_in_parent(record.resource_type, record.properties))
        if get_group_id(record):
            declared.update(iter_inline_rules(record))
    return declared


def _update_ids(
    group: ResourceState, stored: Mapping[str, str], live: _LiveIds, scan: IndexedScan
) -> dict[str, str]:
    """Return the ids of a group's declared rules by path. A missing rule keeps the id that it last had."""
    ids = {}
    for element in iter_inline_rules(group):
        path = scan.inputs.redactor.sanitize_text(format_path(element.path))
        if rule_id := live.get(element) or stored.get(path):
            ids[path] = rule_id
    return ids


def _add_id(
    finding: TrackedFinding,
    groups: Mapping[str, ResourceState],
    stored: Mapping[str, Mapping[str, str]],
    live: _LiveIds,
) -> TrackedFinding:
    group = groups.get(finding.logical_id)
    if group is None or not finding.is_open:
        return finding
    element = ParentElement(get_group_id(group), parse_path(finding.path))
    rule_id = live.get(element) or stored[finding.logical_id].get(finding.path, "")
    return replace(finding, attribution=replace(finding.attribution, element_id=rule_id))


def _list_unowned(
    separate: Mapping[ParentElement, ResourceState], live: _LiveIds, scan: IndexedScan
) -> list[UnownedRule]:
    """List the rules whose id is gone. One that is still missing may be restored before the next scan."""
    live_ids = set(live.values())
    redact = scan.inputs.redactor.sanitize_text
    return [
        UnownedRule(
            logical_id=redact(record.logical_id),
            group_id=redact(element.physical_id),
            direction=str(element.path[0]),
            key=redact(str(element.path[1])),
        )
        for element, record in separate.items()
        if get_rule_id(record) not in live_ids and not record.is_retained
    ]


def _has_other_owner(rule: UnownedRule, scan: IndexedScan) -> bool:
    """Return whether this stack reports the rule as drift of its group, or another stack declares it."""
    if rule.group_id in map(get_group_id, scan.inputs.records.values()):
        return True
    others = scan.inputs.other_stacks.find_by_type(SECURITY_GROUP.name, f"AWS::EC2::{rule.direction}")
    return _locate(rule) in _collect_declared(others)


def _build_notice(rule: UnownedRule, rule_id: str) -> Notice:
    advice = f"The group still has it. Unless it is needed, revoke the rule {rule_id}."
    if not rule_id:
        advice = "The scanner may not read the group, so check whether it still has the rule, and revoke it."
    return Notice(
        kind="revertIneffective",
        is_left_behind=True,
        message=f"The stack no longer declares the rule {rule.key} of the security group {rule.group_id} "
        f"({rule.logical_id}), but cannot delete a rule that was restored under a new id. {advice}",
        logical_id=rule.logical_id,
    )
