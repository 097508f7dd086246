"""Keeps a deployment from turning a correct value into a finding before it has updated that value.

A new template is visible as soon as its deployment starts. If it closes port 22, the group still has the old
rule for a while. A stable scan therefore stores a digest of each property, list element and child that it
found correct. A value with a secret gets no digest, so it is reported as usual.

1. While no deploy runs (the stack is stable), `digest_correct_values` records the values.
2. `mark_correct_values` lists the differences whose live value is such a recorded one as `outdated_paths`.
3. During a deploy, `omit_correct_values` reports those as gaps (not compared) instead of findings.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from datetime import datetime
from typing import Any, Final

from driftwarden.compare.blocks import is_deeply_empty
from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.compare.elements import has_elements
from driftwarden.compare.rules import get_root_context
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Gap, Kind, RedactedResource, StackReport, counts_as_drift
from driftwarden.core.formatting.safe_json import to_json_value
from driftwarden.core.model import ABSENT, Outcome, Path, ResourceState, StackState
from driftwarden.resources.spec.siblings import MatchByField, SiblingLookup, list_or_empty
from driftwarden.scan.resource.code import CODE_HASH
from driftwarden.scan.resource.hashing import ValueEncoder
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.snapshots.deployments import identify_resource
from driftwarden.scan.snapshots.document import DeploymentSnapshot, ResourceSnapshot
from driftwarden.secrets.digests import digest_declaration, digest_value
from driftwarden.secrets.redact import Redactor

_CHILD_PATH: Final = ("Child",)
"""A placeholder for the check for secrets, because an attached value has no property path."""
_ANY_ELEMENT: Final = ""
_REASON: Final = "a deploy is running, and the last scan before it found this value correct"


def digest_correct_values(
    result: ResourceScanResult, encoder: ValueEncoder, stack: SiblingLookup
) -> dict[str, str]:
    """Return the `ResourceSnapshot.correct_values` of a resource.

    A key is the digest of a property's `name`, or of `[name]` for what other resources attach there. A value
    has the digests of the correct values, separated by spaces. It is empty if none is known to be correct.
    A property that is unset and has no finding has no entry.
    """
    return _digest_properties(result, encoder) | _digest_attachments(result, encoder, stack)


def _digest_properties(result: ResourceScanResult, encoder: ValueEncoder) -> dict[str, str]:
    """Digest each property without a finding, and each list element without one.

    A difference with a `parent` concerns one element, so the other elements of its list are still correct.
    """
    root = get_root_context(result.record.resource_type)
    reported = [item for item in result.differences if not item.suppression]
    unchecked = (*(gap.path for gap in result.resource.gaps), *result.resource.unknown_paths)
    skipped = {path[0] for path in unchecked if path}
    skipped |= {item.path[0] for item in reported if not item.parent}
    digests = {digest_value(name): "" for name in skipped}
    digests |= {digest_value(item.path[0]): "" for item in reported}

    # Values that change by themselves would make every scan write the snapshot.
    changing = (*root.rules.service_written, *root.rules.autoscaled_by)
    skipped |= {path[0] for path in changing if len(path) == 1}

    for name, value in _get_values(result).items():
        prop = root.get_child(name)
        correct: list[tuple[Path, Any]] = []
        if name not in skipped and not prop.read_only:
            edited = [item.live for item in reported if item.path[0] == name]
            if has_elements(prop):
                correct += [
                    ((name, _ANY_ELEMENT), item) for item in list_or_empty(value) if item not in edited
                ]
            if not edited:
                correct.append(((name,), value))
        digests[digest_value(name)] = _join_digests(encoder, correct)
    return digests


def _digest_attachments(
    result: ResourceScanResult, encoder: ValueEncoder, stack: SiblingLookup
) -> dict[str, str]:
    attached: dict[str, list[Any]] = defaultdict(list)
    if result.children:
        for name, children in result.children.declared.items():
            attached[name].extend(children)
    for name, policy in _iter_sibling_policies(result.record, stack):
        attached[name].append(policy)

    digests = {}
    for name, items in attached.items():
        if items:
            digests[digest_value([name])] = _join_digests(encoder, [(_CHILD_PATH, item) for item in items])
    return digests


def _iter_sibling_policies(record: ResourceState, stack: SiblingLookup) -> Iterator[tuple[str, Any]]:
    """Yield the inline policies that the stack attaches. A principal's reader omits them."""
    for path, find_owned in get_root_context(record.resource_type).rules.owned_by.items():
        for match in find_owned(record, stack):
            if isinstance(match, MatchByField) and match.policy_resource:
                document = try_parse_json(match.policy_resource.properties.get("PolicyDocument"))
                yield path[0], {match.field: match.value, "PolicyDocument": document}


def mark_correct_values(
    result: ResourceScanResult, stored: ResourceSnapshot | None, state: StackState
) -> ResourceScanResult:
    """Return the result with its `outdated_paths`, given the snapshot of the last stable scan."""
    if not (result.differences and stored and stored.deployment) or stored.correct_values is None:
        return result
    record = state.records[result.record.logical_id]
    deployment = stored.deployment
    if deployment.identity != identify_resource(record, state.origin):
        return result

    paths = []
    for item in result.differences:
        if item.suppression or not _was_correct(item, result, stored.correct_values):
            continue
        if not _is_applied(record, str(item.path[0]), deployment):
            paths.append(item.path)
    return replace(result, resource=replace(result.resource, outdated_paths=tuple(paths)))


def has_digest(stored: ResourceSnapshot, name: str) -> bool:
    """Return whether the last stable scan recorded a property's correct value, or that it was unset."""
    return stored.correct_values is not None and stored.correct_values.get(digest_value(name)) != ""


def omit_correct_values(report: StackReport, redactor: Redactor) -> StackReport:
    """Return a report from during a deployment, with a gap in place of each finding in `outdated_paths`."""
    outdated = {(item.logical_id, path) for item in report.resources for path in item.outdated_paths}
    findings = tuple(f for f in report.findings if f.suppression or (f.logical_id, f.path) not in outdated)
    drifted = {finding.logical_id for finding in findings if counts_as_drift(finding, report.policy)}

    def add_gaps(resource: RedactedResource) -> RedactedResource:
        if not resource.outdated_paths:
            return resource
        if resource.logical_id in drifted:
            outcome = Outcome.DRIFTED
        elif resource.cause:
            outcome = Outcome.NOT_COMPARED
        else:
            outcome = Outcome.CLEAN
        gaps = [Gap(path=path, reason=_REASON) for path in resource.outdated_paths]
        return redactor.redact_resource(replace(resource, gaps=(*resource.gaps, *gaps), outcome=outcome))

    resources = tuple(map(add_gaps, report.resources))
    return replace(report, findings=findings, resources=resources)


def _was_correct(item: Difference, result: ResourceScanResult, correct: Mapping[str, str]) -> bool:
    """Return whether the last stable scan recorded a difference's live value, or its absence, as correct."""
    name = str(item.path[0])
    digests = correct.get(digest_value(name))
    attached = correct.get(digest_value([name]), "")
    if item.kind is Kind.ADDITION:
        addition = result.get_addition(item.path)
        return addition is not None and _digest(addition.listed) in attached
    if (value := _get_values(result).get(name, ABSENT)) is ABSENT:
        return digests is None  # Without an entry, the property was unset then too.
    parts = [value]
    if item.parent:
        parts.append(item.live)
    return any(_digest(part) in f"{digests} {attached}" for part in parts)


def _is_applied(record: ResourceState, name: str, before: DeploymentSnapshot) -> bool:
    """Return whether CloudFormation has written a property's new value, so that the old one is an edit.

    A rollback does not count, because it moves `resolved_at` back to the creation of the stack.
    """
    if not (before.deployed_at and record.resolved_at):
        return False
    is_updated = record.resolved_at > datetime.fromisoformat(before.deployed_at)
    return is_updated and digest_declaration(record, (name,)) != before.declarations.get(name, "")


def _get_values(result: ResourceScanResult) -> dict[str, Any]:
    values = {**(result.live or {}), CODE_HASH: result.code_hash}
    return {name: value for name, value in values.items() if not is_deeply_empty(value)}


def _join_digests(encoder: ValueEncoder, values: Iterable[tuple[Path, Any]]) -> str:
    """Join the digests of the values without a secret. A path only serves to recognize secrets."""
    return " ".join(sorted({_digest(value) for path, value in values if not encoder.is_secret(path, value)}))


def _digest(value: Any) -> str:
    return digest_value(sort_lists(to_json_value(value)))


def sort_lists(value: Any) -> Any:
    """Sort the maps and lists of a JSON value. AWS returns some, such as principals, in any order."""
    if isinstance(value, Mapping):
        return {name: sort_lists(item) for name, item in sorted(value.items())}
    if not isinstance(value, list):
        return value
    return sorted(map(sort_lists, value), key=repr)
