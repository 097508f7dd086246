"""Builds reports from differences, with the real severity rules and redaction."""

from dataclasses import dataclass, replace
from typing import Any

from driftwarden.core.difference import Difference
from driftwarden.core.findings import (
    DriftPolicy,
    Kind,
    ResourceResult,
    StackReport,
    Suppression,
    SuppressionKind,
)
from driftwarden.core.model import Outcome, ResourceState
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.secrets.output.findings import build_finding
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline
from driftwarden.severity.classify import StackClassifier

REF = StackRef("Shop", "us-east-1", SourceKind.CDKD)
_CLASSIFIER = StackClassifier({})


@dataclass(frozen=True)
class ScannedResource:
    """A resource's result and its unredacted differences."""

    resource: ResourceResult
    changes: tuple[Difference, ...]


def make_resource(*, changes: tuple[Difference, ...] = (), **fields: Any) -> ScannedResource:
    resource = ResourceResult(**fields)
    if resource.outcome is Outcome.DELETED:
        changes = (Difference(path=(), kind=Kind.DELETED, revertible=False),)
    if resource.outcome is Outcome.NOT_COMPARED:
        resource = replace(resource, potential_severity=_CLASSIFIER.get_max_level(resource.resource_type))
    return ScannedResource(resource, changes)


def make_report(
    *scanned: ScannedResource, ref: StackRef = REF, redactor: Redactor | None = None, **fields: Any
) -> StackReport:
    baseline = ResolvedBaseline(values={}, redactor=redactor or Redactor())
    findings = []
    for item in scanned:
        name, type_name = item.resource.logical_id, item.resource.resource_type
        record = ResourceState(logical_id=name, resource_type=type_name, physical_id="", properties={})
        for change in item.changes:
            severity = change.severity or _CLASSIFIER.classify(change, type_name, {})
            findings.append(build_finding(replace(change, severity=severity), baseline, record))
    resources = tuple(baseline.redactor.redact_resource(item.resource) for item in scanned)
    fields.setdefault("policy", DriftPolicy(strict=False))
    return StackReport(ref=ref, findings=tuple(findings), resources=resources, **fields)


def as_ignored(change: Difference, reason: str) -> Difference:
    return replace(change, suppression=Suppression(kind=SuppressionKind.RULE, reason=reason))


def as_undeclared(change: Difference) -> Difference:
    return replace(change, kind=Kind.UNDECLARED)
