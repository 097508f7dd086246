"""Apply the built-in severity rules to changes, deletions and resources that were not compared.

Policies, traffic rules and event selectors are rated by the access that they change. Any other change is
split into *leaves* (single values), each rated by the rules for its path, or else by its name. The worst
rating wins. It has the lowest `rank`.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Any, Final

from driftwarden.compare.canonical.tags import TAG_FIELD_NAMES
from driftwarden.compare.elements import get_property, is_list_element, to_plain_text, unwrap_pair
from driftwarden.compare.rules import to_wildcard_path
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
from driftwarden.compare.severity.values import LABELS, is_masked, is_unset, to_list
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
_SAFEST: Final = {
    re.compile(r"(?i:true|enabled?)|[A-Z_]+", re.DOTALL): "OFF",  # A switch that is on, or a keyword
    re.compile(r"[A-Z_]+", re.DOTALL): "REQUIRED",  # A keyword, such as OPTIONAL
    re.compile(r"\d+", re.DOTALL): 1e9,  # A number
    re.compile(r"[\[{].*", re.DOTALL): "{}",  # A JSON document
}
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
            # SQS turns its own encryption off when a queue gets a KMS key, so rate the new key instead.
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
        levels = []
        if _ACCESS_PATH.search(".".join(map(str, path))):
            levels.append(SeverityLevel.CRITICAL)
        for leaf, _ in iter_leaves(get_value(record.properties, path), path):
            pattern = to_wildcard_path(leaf)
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
    # A child resource that is compared as a property is rated by the rules of its own type.
    if len(change.path) > 1:
        # The path of a child is its collection, its name, and then the child's own property.
        children = get_type_rules(resource_type).defined_children.get(str(change.path[0]))
        if children:
            child_path = change.path[2:]
            if not child_path and change.live is ABSENT:
                return classify_deletion(children.resource_type)
            change = replace(change, path=child_path, parent=None)
            resource_type = children.resource_type
    if "Statement" in change.path[:-1]:
        change = _expand_to_policy(change, declared)
    change = prepare_change(change, resource_type)

    severities = None
    is_label = bool(change.path) and change.path[0] in LABELS
    if not is_label:
        severities = classify_access_change(change, resource_type, declared or {})
    if severities is None:
        severities = _classify_leaves(change, resource_type, access_tags)

    worst = min(severities, key=_get_rank, default=_DEFAULT_SEVERITY)
    return replace(worst, controls=filter_controls(worst.controls, resource_type))


def _expand_to_policy(change: Difference, declared: Properties | None) -> Difference:
    """Return a change of the whole policy. A principal or action means nothing without its statement."""
    path = change.path[: change.path.index("Statement")]
    document = get_value(declared, path)
    inner = change.path[len(path) :]
    before = replace_value(document, inner, change.expected)
    after = replace_value(document, inner, change.live)
    return Difference(path=path, expected=before, live=after)


def _classify_leaves(change: Difference, resource_type: str, access_tags: frozenset[str]) -> list[Severity]:
    """Rate each changed value by its rules, by its size, and by whether access depends on it."""
    leaves = split_change(fill_default(change, resource_type))
    severities = [classify_leaf(leaf, resource_type) for leaf in (*leaves, *_iter_assumed_changes(leaves))]

    for leaf in leaves:
        for part in (leaf, *split_document(leaf)):
            if by_size := rate_size(part, resource_type):
                severities.append(by_size)

    if TAGS_RULE.severity in severities and _get_tag_keys(change) & {key.lower() for key in access_tags}:
        severities.append(_ACCESS_TAG)
    return severities


def _iter_assumed_changes(leaves: Iterable[LeafChange]) -> Iterator[LeafChange]:
    """Yield each change from a masked value as a change from the safest values that the mask could hide."""
    for leaf in leaves:
        if is_masked(leaf.before):
            for pattern, safest in _SAFEST.items():
                if pattern.fullmatch(str(leaf.after)):
                    yield replace(leaf, before=safest)


def prepare_change(change: Difference, resource_type: str) -> Difference:
    """Return a difference in the form that the severity rules read, with secrets as plain text.

    An attribute becomes its bare value. Another list element becomes the expected list with only that element
    changed, because a rule or policy is rated by the access that it adds to the others.
    """
    path = change.path
    before = change.expected
    after = change.live
    prop = get_property(resource_type, path[:-1])
    if prop.declared_kind is ComparisonKind.ATTRIBUTES:
        before = unwrap_pair(before)
        after = unwrap_pair(after)
    elif is_list_element(prop, before) or is_list_element(prop, after):
        others = []
        if change.parent:
            others = [item for item in list_or_empty(change.parent.expected) if item is not before]
        path = path[:-1]
        before = _add_if_present(others, before)
        after = _add_if_present(others, after)
    return replace(change, path=path, expected=to_plain_text(before), live=to_plain_text(after))


def _add_if_present(elements: list[Any], element: Any) -> list[Any]:
    if element is ABSENT:
        return elements
    return [*elements, element]


def fill_default(change: Difference, resource_type: str) -> Difference:
    """Compare an undeclared setting with its default, so that turning off a default protection is seen."""
    if change.expected is not ABSENT or not change.path or isinstance(change.live, list):
        return change
    prop = get_property(resource_type, change.path)
    live = replace_value({}, change.path, change.live)
    default = prop.get_default({}, live)
    if isinstance(default, Mapping) and isinstance(change.live, Mapping):
        return replace(change, expected={key: default[key] for key in change.live if key in default})
    if isinstance(default, str | int | float) and default != change.live:
        return replace(change, expected=default)
    return change


def _explain_mismatch(change: Difference, severity: Severity) -> Severity:
    if change.kind is not Kind.TEMPLATE_MISMATCH:
        return severity
    if change.seen_as_drift:
        cause = "a deploy captured earlier drift"
    else:
        cause = "not seen as drift, so cdkd may have failed to apply it"
    return replace(severity, reason=f"{severity.reason} (template mismatch: {cause})")


def classify_access_change(
    change: Difference, resource_type: str, declared: Properties
) -> list[Severity] | None:
    """Classify a change to traffic rules, event selectors or policies. Return None for other changes."""
    name = ""
    if change.path:
        name = str(change.path[0])

    if resource_type == "AWS::EC2::SecurityGroup" and change.path in _INLINE_RULE_PATHS:
        return _TRAFFIC_CLASSIFIERS[f"AWS::EC2::{name}"](change.expected, change.live)
    if resource_type in _TRAFFIC_CLASSIFIERS and name:
        rule = to_plain_text(declared)
        sides = (replace_value(rule, change.path, side) for side in (change.expected, change.live))
        return _TRAFFIC_CLASSIFIERS[resource_type](*sides)
    is_selector_list = name.endswith("EventSelectors") and len(change.path) == 1
    if is_selector_list and resource_type.startswith("AWS::CloudTrail::"):
        return classify_selectors(change.expected, change.live)

    type_specific = None
    if (resource_type, name) == ("AWS::Organizations::Policy", "TargetIds"):
        type_specific = classify_targets(change, declared)
    elif name:
        type_specific = classify_first_policy(resource_type, change, declared)
    if type_specific:
        return type_specific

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
    if not severities:
        for part in (leaf, *split_document(leaf)):
            if inferred := infer_severity(part, resource_type):
                severities.append(inferred)
    return min(severities, key=_get_rank, default=_DEFAULT_SEVERITY)


def _get_tag_keys(change: Difference) -> set[str]:
    """Return the keys of the changed tags in lowercase, because IAM condition keys ignore case."""
    keys = {str(step) for leaf in split_change(change) for step in leaf.path} - _TAG_STRUCTURE_KEYS
    before = to_list(change.expected)
    after = to_list(change.live)
    for tag in (*before, *after):
        if isinstance(tag, Mapping) and (tag in before) != (tag in after):
            keys.update(str(tag[key_field]) for key_field, _ in TAG_FIELD_NAMES if key_field in tag)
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
