"""Apply the built-in severity rules to changes, deletions and resources that were not compared."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from functools import cache, lru_cache
from typing import Any, Final

from driftwarden.model import (
    ABSENT,
    Change,
    Finding,
    Level,
    Outcome,
    Path,
    Properties,
    Record,
    Severity,
)
from driftwarden.severity.deletions import judge_deletion
from driftwarden.severity.grants import judge_managed, judge_policies
from driftwarden.severity.leaves import Leaf, leaves
from driftwarden.severity.policies import conditions, statements
from driftwarden.severity.reach import judge_egress, judge_ingress
from driftwarden.severity.rule import Rule, controls_for
from driftwarden.severity.rules import rules_for
from driftwarden.severity.rules.cosmetic import TAGS

STRICTER: Final = "stricter than the template"
_UNKNOWN: Final = Severity(level=Level.MEDIUM, reason="behaviour may differ", rule="G5")
_ACCESS_TAG: Final = Severity(
    level=Level.HIGH, reason="access control or backups depend on this tag", rule="C-TAGABAC"
)
_RULES_OF_GROUPS: Final = {
    "SecurityGroupIngress": judge_ingress,
    "SecurityGroupEgress": judge_egress,
}
_STANDALONE: Final = {
    "AWS::EC2::SecurityGroupIngress": judge_ingress,
    "AWS::EC2::SecurityGroupEgress": judge_egress,
}
_TAG_CONDITIONS: Final = (
    "aws:resourcetag/",
    "aws:principaltag/",
    "s3:existingobjecttag/",
    "ec2:resourcetag/",
)
_PARTS: Final = frozenset({"Tags", "*", "Key", "Value"})


def judged_findings(findings: Iterable[Finding], records: Mapping[str, Record]) -> tuple[Finding, ...]:
    """Return the findings with built-in severities. `records` are the stack's resources by logical id."""
    tags = _access_tags(records.values())
    return tuple(_judged(finding, records.get(finding.logical_id), tags) for finding in findings)


def judge(
    change: Change,
    resource_type: str,
    *,
    declared: Properties | None = None,
    access_tags: frozenset[str] = frozenset(),
) -> Severity:
    """Return the highest severity among the parts of a change.

    Args:
        change: The change to classify.
        resource_type: CloudFormation type name.
        declared: The resource's baseline, needed for standalone security group rules.
        access_tags: Tag keys that the stack's policies or backup selections depend on.
    """
    found = _by_meaning(change, resource_type, declared or {})
    if found is None:
        found = [_leaf(leaf, resource_type, access_tags) for leaf in leaves(change)]
    worst = min(found or [_UNKNOWN], key=_rank)
    return replace(worst, controls=controls_for(worst.controls, resource_type))


@cache
def worst_possible(resource_type: str) -> Level:
    """Return the highest level of any property rule for this resource type."""
    return min((rule.level for rule in rules_for(resource_type)), key=lambda level: level.rank)


def _judged(finding: Finding, record: Record | None, tags: frozenset[str]) -> Finding:
    declared = record.baseline if record else {}

    def graded(changes: Iterable[Change]) -> tuple[Change, ...]:
        return tuple(
            replace(
                change,
                severity=judge(change, finding.resource_type, declared=declared, access_tags=tags),
            )
            for change in changes
        )

    gone = finding.outcome is Outcome.DELETED
    unseen = finding.cause is not None or finding.outcome is Outcome.NOT_COMPARED
    return replace(
        finding,
        changes=graded(finding.changes),
        appeared=graded(finding.appeared),
        deletion=judge_deletion(finding.resource_type) if gone else None,
        may_hide=worst_possible(finding.resource_type) if unseen else None,
    )


def _by_meaning(change: Change, resource_type: str, declared: Properties) -> list[Severity] | None:
    """Classify a change to security group rules or policies. Return None for other changes."""
    name = str(change.path[0]) if change.path else ""
    if resource_type == "AWS::EC2::SecurityGroup" and name in _RULES_OF_GROUPS and len(change.path) == 1:
        return _RULES_OF_GROUPS[name](change.state, change.aws)
    if resource_type in _STANDALONE and len(change.path) == 1:
        ours = {**declared, **_side(name, change.state)}
        theirs = {key: item for key, item in declared.items() if key != name} | _side(name, change.aws)
        return _STANDALONE[resource_type](ours, theirs)
    if name == "ManagedPolicyArns":
        return judge_managed(resource_type, change.state, change.aws)
    return judge_policies(resource_type, change.path, change.state, change.aws)


def _side(name: str, value: Any) -> dict[str, Any]:
    return {} if value is ABSENT else {name: value}


@lru_cache(maxsize=4096)
def _covering(resource_type: str, path: Path) -> tuple[Rule, ...]:
    return tuple(rule for rule in rules_for(resource_type) if rule.covers(path))


def _leaf(leaf: Leaf, resource_type: str, access_tags: frozenset[str]) -> Severity:
    """Return the highest matching severity, low if a rule matches in reverse, or else the default."""
    fitting = _covering(resource_type, leaf.path)
    found = min(
        (rule.severity for rule in fitting if rule.when(leaf.before, leaf.after)), key=_rank, default=None
    )
    if found is not None:
        is_tag = found is TAGS.severity and access_tags and _names_in(leaf) & access_tags
        return _ACCESS_TAG if is_tag else found
    for rule in fitting:
        if not rule.both_ways and rule.when(leaf.after, leaf.before):
            return Severity(level=Level.LOW, reason=STRICTER, rule=rule.id)
    return _UNKNOWN


def _names_in(leaf: Leaf) -> set[str]:
    """Return the strings in a tag change that may be tag keys."""
    named = {str(step) for step in leaf.path if isinstance(step, str)} - _PARTS
    return named | {side for side in (leaf.before, leaf.after) if isinstance(side, str)}


def _access_tags(records: Iterable[Record]) -> frozenset[str]:
    """Return the tag keys used in the stack's policy conditions and backup selections."""
    return frozenset(key for record in records for key in _tags_of(record))


def _tags_of(record: Record) -> Iterator[str]:
    kind = record.resource_type
    if "Policy" in kind or kind.startswith("AWS::IAM::") or kind == "AWS::KMS::Key":
        for statement in statements(record.properties):
            for key, _ in conditions(statement):
                start = next((start for start in _TAG_CONDITIONS if key.startswith(start)), "")
                if start:
                    yield key.removeprefix(start)
    elif kind in ("AWS::Backup::BackupSelection", "AWS::DLM::LifecyclePolicy"):
        yield from _condition_keys(record.properties)


def _condition_keys(value: Any) -> Iterator[str]:
    if isinstance(value, Mapping):
        for key, item in value.items():
            if key in ("ConditionKey", "Key") and isinstance(item, str):
                yield item.removeprefix("aws:ResourceTag/")
            yield from _condition_keys(item)
    elif isinstance(value, list):
        for item in value:
            yield from _condition_keys(item)


def _rank(severity: Severity) -> int:
    return severity.level.rank
