"""Apply the built-in severity rules to changes, deletions and resources that were not compared."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import Final

from driftwarden.compare.canonical.tags import TAG_FIELD_NAMES
from driftwarden.compare.elements import get_property, is_list_element, to_plain_text, unwrap_pair
from driftwarden.compare.severity.accounts import escalate_foreign_account
from driftwarden.compare.severity.deletions import classify_deletion
from driftwarden.compare.severity.grants import (
    classify_first_policy,
    classify_managed_policies,
    classify_policies,
)
from driftwarden.compare.severity.inference import infer_severity
from driftwarden.compare.severity.leaf_changes import LeafChange, split_change, split_document
from driftwarden.compare.severity.organizations import classify_targets
from driftwarden.compare.severity.policies import extract_statements, iter_conditions
from driftwarden.compare.severity.rule import filter_controls
from driftwarden.compare.severity.rules import get_rules_for_path, get_severity_rules
from driftwarden.compare.severity.rules.cosmetic import TAGS_RULE
from driftwarden.compare.severity.security_groups import classify_acl_entry, classify_egress, classify_ingress
from driftwarden.compare.severity.size import rate_size
from driftwarden.compare.severity.tightening import classify_tightening
from driftwarden.compare.severity.trails import classify_selectors
from driftwarden.compare.severity.values import LABELS, is_masked, is_unset
from driftwarden.compare.type_rules import get_type_rules
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Kind
from driftwarden.core.model import ABSENT, Path, Properties, ResourceState, Severity, SeverityLevel
from driftwarden.core.property_paths import get_value, iter_fields, iter_leaves, replace_value
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.siblings import list_or_empty

_DEFAULT_SEVERITY: Final = Severity(level=SeverityLevel.MEDIUM, reason="behaviour may differ", rule="G5")
_ACCESS_TAG: Final = Severity(
    level=SeverityLevel.HIGH, reason="access control or backups depend on this tag", rule="C-TAGABAC"
)
_TRAFFIC_CLASSIFIERS: Final = {
    "AWS::EC2::SecurityGroupIngress": classify_ingress,
    "AWS::EC2::SecurityGroupEgress": classify_egress,
    "AWS::EC2::NetworkAclEntry": classify_acl_entry,
}
_INLINE_RULE_PATHS: Final = (("SecurityGroupIngress",), ("SecurityGroupEgress",))
_TAG_CONDITIONS: Final = (
    "aws:resourcetag/",
    "aws:principaltag/",
    "s3:existingobjecttag/",
    "ec2:resourcetag/",
)
_ACCESS_PATH: Final = re.compile(r"Statement|Principal|Policy(Document|Arns)|Policies|Ingress|CidrIp|^Code\b")
"""Policies, traffic rules and code, which are rated by their contents instead of a rule for their path."""
_SAFEST: Final = {r"(?i:true|enabled?)|[A-Z_]+": "OFF", r"[A-Z_]+": "REQUIRED", r"\d+": 1e9, r"[\[{].*": "{}"}
"""Values to assume for a masked expected value, by a pattern for the live value.

The worst rating counts. For example, a retention period of 7 days is also rated as a change from 1e9 days.
"""
_TAG_STRUCTURE_KEYS: Final = frozenset({"Tags", "*", "Key", "Value"})


class StackClassifier:
    """Rates the differences of one stack. `records` are its resources by logical id.

    `trusted` are the ids of the stack's account and of trusted ones. If empty, no account counts as foreign.
    `list_members` returns the known accounts of the stack's organization.
    """

    def __init__(
        self,
        records: Mapping[str, ResourceState],
        trusted: Collection[str] = (),
        list_members: Callable[[], Collection[str]] = tuple,
    ) -> None:
        self._access_tags = frozenset(key for record in records.values() for key in _iter_access_tags(record))
        self._trusted = trusted
        self._list_members = list_members

    def classify(
        self,
        difference: Difference,
        resource_type: str,
        declared: Properties,
        others: Iterable[Difference] = (),
    ) -> Severity:
        """Return the built-in severity, given the resource's expected properties and other differences."""
        if difference.path == ("SqsManagedSseEnabled",):
            # SQS turns its own encryption off when a queue gets a KMS key.
            keys = (item for item in others if item.path == ("KmsMasterKeyId",) and not is_unset(item.live))
            difference = next(keys, difference)
        if difference.kind is Kind.DELETED:
            return classify_deletion(resource_type, to_plain_text(declared))
        # Children and copies of rotated secrets are rated where they are found.
        severity = difference.severity or classify_change(
            difference, resource_type, declared=declared, access_tags=self._access_tags
        )
        if self._trusted:
            severity = escalate_foreign_account(difference, severity, self._trusted, self._list_members)
        return _explain_mismatch(difference, severity)

    def rate_gap(self, record: ResourceState, path: Path) -> SeverityLevel:
        """Return the highest level that an edit at an uncompared path could have, judging by its names."""
        levels = [SeverityLevel.CRITICAL] if _ACCESS_PATH.search(".".join(map(str, path))) else []
        for leaf, _ in iter_leaves(get_value(record.properties, path), path):
            pattern = tuple("*" if isinstance(step, int) else step for step in leaf)
            levels += (rule.level for rule in get_rules_for_path(record.resource_type, pattern))
        return min(levels, key=lambda level: level.rank, default=_DEFAULT_SEVERITY.level)

    def get_max_level(self, resource_type: str) -> SeverityLevel:
        """Return the highest level of any property rule for a resource type."""
        return min((rule.level for rule in get_severity_rules(resource_type)), key=lambda level: level.rank)


def classify_change(
    change: Difference,
    resource_type: str,
    *,
    declared: Properties | None = None,
    access_tags: frozenset[str] = frozenset(),
) -> Severity:
    """Return the highest severity among the parts of a change.

    Args:
        change: The change to classify.
        resource_type: CloudFormation type name.
        declared: The resource's baseline, needed for standalone traffic rules and session policies.
        access_tags: Tag keys that the stack's policies or backup selections depend on.
    """
    if change.path[1:] and (
        children := get_type_rules(resource_type).defined_children.get(str(change.path[0]))
    ):
        if not change.path[2:] and change.live is ABSENT:
            return classify_deletion(children.resource_type)
        change, resource_type = replace(change, path=change.path[2:], parent=None), children.resource_type
    if "Statement" in change.path[:-1]:
        # A principal or an action means nothing without the rest of its statement.
        path = change.path[: change.path.index("Statement")]
        document, inner = get_value(declared, path), change.path[len(path) :]
        before, after = (replace_value(document, inner, side) for side in (change.expected, change.live))
        change = Difference(path=path, expected=before, live=after)
    change = prepare_change(change, resource_type)
    is_label = change.path and change.path[0] in LABELS
    severities = None if is_label else classify_access_change(change, resource_type, declared or {})
    if severities is None:
        leaves = split_change(fill_default(change, resource_type))
        sizes = [rate_size(part, resource_type) for leaf in leaves for part in (leaf, *split_document(leaf))]
        leaves += [
            replace(leaf, before=safe)
            for leaf in leaves
            for form, safe in _SAFEST.items()
            if is_masked(leaf.before) and re.fullmatch(form, str(leaf.after), re.DOTALL)
        ]
        severities = [*(classify_leaf(leaf, resource_type) for leaf in leaves), *filter(None, sizes)]
        if TAGS_RULE.severity in severities and _get_tag_keys(change) & {key.lower() for key in access_tags}:
            severities.append(_ACCESS_TAG)
    worst = min(severities or [_DEFAULT_SEVERITY], key=_get_rank)
    return replace(worst, controls=filter_controls(worst.controls, resource_type))


def prepare_change(change: Difference, resource_type: str) -> Difference:
    """Return a difference in the form that the severity rules read, with secrets as plain text.

    An attribute becomes its bare value. Another list element becomes the expected list with only that element
    changed, because a rule or policy is rated by the access that it adds to the others.
    """
    path, before, after = change.path, change.expected, change.live
    prop = get_property(resource_type, path[:-1])
    if prop.declared_kind is ComparisonKind.ATTRIBUTES:
        before, after = unwrap_pair(before), unwrap_pair(after)
    elif is_list_element(prop, before) or is_list_element(prop, after):
        others = [
            item for item in list_or_empty(change.parent and change.parent.expected) if item is not before
        ]
        path = path[:-1]
        before, after = (others if side is ABSENT else [*others, side] for side in (before, after))
    return replace(change, path=path, expected=to_plain_text(before), live=to_plain_text(after))


def fill_default(change: Difference, resource_type: str) -> Difference:
    """Compare an undeclared setting with its default, so that turning off a default protection is seen."""
    if change.expected is not ABSENT or not change.path or isinstance(change.live, list):
        return change
    prop, live = get_property(resource_type, change.path), replace_value({}, change.path, change.live)
    default = prop.get_default({}, live)
    if isinstance(default, Mapping) and isinstance(change.live, Mapping):
        return replace(change, expected={key: default[key] for key in change.live if key in default})
    if isinstance(default, str | int | float) and default != change.live:
        return replace(change, expected=default)
    return change


def _explain_mismatch(change: Difference, severity: Severity) -> Severity:
    if change.kind is not Kind.TEMPLATE_MISMATCH:
        return severity
    cause = (
        "a deploy captured earlier drift"
        if change.seen_as_drift
        else "not seen as drift, so cdkd may have failed to apply it"
    )
    return replace(severity, reason=f"{severity.reason} (template mismatch: {cause})")


def classify_access_change(
    change: Difference, resource_type: str, declared: Properties
) -> list[Severity] | None:
    """Classify a change to traffic rules, event selectors or policies. Return None for other changes."""
    name = str(change.path[0]) if change.path else ""
    if resource_type == "AWS::EC2::SecurityGroup" and change.path in _INLINE_RULE_PATHS:
        return _TRAFFIC_CLASSIFIERS[f"AWS::EC2::{name}"](change.expected, change.live)
    if resource_type in _TRAFFIC_CLASSIFIERS and name:
        rule = to_plain_text(declared)
        sides = (replace_value(rule, change.path, side) for side in (change.expected, change.live))
        return _TRAFFIC_CLASSIFIERS[resource_type](*sides)
    if (
        resource_type.startswith("AWS::CloudTrail::")
        and name.endswith("EventSelectors")
        and not change.path[1:]
    ):
        return classify_selectors(change.expected, change.live)
    is_attachment = (resource_type, name) == ("AWS::Organizations::Policy", "TargetIds")
    classify_policy = classify_targets if is_attachment else partial(classify_first_policy, resource_type)
    if name and (severities := classify_policy(change, declared)):
        return severities
    if name in ("ManagedPolicies", "ManagedPolicyArns"):
        return classify_managed_policies(resource_type, change)
    return classify_policies(resource_type, change.path, change.expected, change.live)


def classify_leaf(leaf: LeafChange, resource_type: str) -> Severity:
    """Return the highest matching severity, or else an inferred one. A stricter value is at most medium."""
    rules = get_rules_for_path(resource_type, leaf.path)
    severities = [rule.severity for rule in rules if rule.when(leaf.before, leaf.after)]
    if stricter := classify_tightening(leaf, resource_type):
        minor = [item for item in severities if not item.level.is_at_least(SeverityLevel.HIGH)]
        severities = minor or [stricter]
    inferred = (infer_severity(part, resource_type) for part in (leaf, *split_document(leaf)))
    return min(severities or filter(None, inferred), key=_get_rank, default=_DEFAULT_SEVERITY)


def _get_tag_keys(change: Difference) -> set[str]:
    """Return the keys of the changed tags in lowercase, because IAM condition keys ignore case."""
    keys = {str(step) for leaf in split_change(change) for step in leaf.path} - _TAG_STRUCTURE_KEYS
    before, after = (side if isinstance(side, list) else [side] for side in (change.expected, change.live))
    changed = [
        tag for tag in (*before, *after) if isinstance(tag, Mapping) and (tag in before) != (tag in after)
    ]
    keys |= {str(tag[name]) for tag in changed for name, _ in TAG_FIELD_NAMES if name in tag}
    return {key.lower() for key in keys}


def _iter_access_tags(record: ResourceState) -> Iterator[str]:
    """Yield the tag keys used in a resource's policy conditions or backup selection."""
    type_name = record.resource_type
    if "Policy" in type_name or type_name.startswith("AWS::IAM::") or type_name == "AWS::KMS::Key":
        for statement in extract_statements(record.properties):
            for key, _ in iter_conditions(statement):
                if key.startswith(_TAG_CONDITIONS):
                    yield key.partition("/")[2]
    elif type_name in ("AWS::Backup::BackupSelection", "AWS::DLM::LifecyclePolicy"):
        for key, item in iter_fields(record.properties):
            if key in ("ConditionKey", "Key") and isinstance(item, str):
                yield item.removeprefix("aws:ResourceTag/")


def _get_rank(severity: Severity) -> int:
    return severity.level.rank
