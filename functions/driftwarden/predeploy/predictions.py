"""Turn a verdict into a `Prediction`, masking what either the deployed or the new template keeps secret."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from driftwarden.compare.elements import get_element, get_property, has_pairs, is_list_element, unwrap_pair
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Finding, Kind
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.core.property_paths import iter_strings
from driftwarden.core.redacted import NO_PATH, NO_VALUE, Redacted, select_fields
from driftwarden.predeploy.report import Prediction, Verdict
from driftwarden.resources.schema import get_schema
from driftwarden.resources.spec.children import DeclaredBy
from driftwarden.scan.code import CODE_HASH
from driftwarden.scan.resource import ResourceScanner, ResourceScanResult
from driftwarden.secrets import MASK, ResolvedBaseline, build_finding, mask_value, resolve_baseline
from driftwarden.secrets.findings import MASKED_VALUE


def build_prediction(
    scanner: ResourceScanner,
    result: ResourceScanResult,
    difference: Difference,
    new: ResourceState | None,
    decision: tuple[Verdict, str],
) -> Prediction:
    """Return the redacted prediction. The new templates' secrets must already be registered.

    Args:
        scanner: The stack's scanner.
        result: The resource's scan result.
        difference: One of its differences.
        new: The resource's new declaration, if it has one.
        decision: The verdict and its reason.
    """
    redactor, path, value = scanner.resolver.redactor, difference.path, NO_VALUE
    if new and path and difference.kind is not Kind.ADDITION:
        baseline = resolve_baseline(new, scanner.state, scanner.resolver)
        value = _mask_new_value(result, difference, new, baseline)
        if baseline.mask is not None:
            masked = build_finding(replace(difference, printed_path=NO_PATH), baseline, new)
            if _has_more_masks(masked, result.redact(difference)):
                difference = replace(difference, hides_values=True, printed_path=masked.path)
    finding = result.redact(difference)
    finding = replace(finding, path=redactor.redact_path(finding.path))
    verdict, reason = decision
    prediction = Prediction(finding=finding, verdict=verdict, reason=redactor.redact_text(reason), new=value)
    if verdict in (Verdict.ADOPTED, Verdict.STAYS):
        return prediction
    advice, template_value = _advise(result, difference, finding)
    return replace(prediction, advice=advice, template_value=template_value)


def _mask_new_value(
    result: ResourceScanResult, difference: Difference, new: ResourceState, baseline: ResolvedBaseline
) -> Redacted:
    path = difference.path
    value = get_element(new.resource_type, new.properties, path)
    if value is ABSENT:
        return NO_VALUE
    masked = mask_value(path, value, replace(baseline, mask=None), new)
    old = result.resolved_baseline
    is_secret = difference.hides_values or (
        old is not None
        and not any("{{resolve:" in text for text in iter_strings(value))
        and mask_value(path, value, old, result.record)
        != mask_value(path, value, replace(old, mask=None), new)
    )
    if is_secret:
        return MASKED_VALUE
    return unwrap_pair(masked) if has_pairs(get_property(new.resource_type, path[:-1])) else masked


def _has_more_masks(finding: Finding, other: Finding) -> bool:
    return str(finding.live).count(MASK) > str(other.live).count(MASK)


def _advise(result: ResourceScanResult, difference: Difference, finding: Finding) -> tuple[str, Redacted]:
    """Return how to keep an edit, and the value to declare for that."""
    path, live = finding.path, finding.live
    if finding.kind is Kind.DELETED:
        return (
            "remove the resource from the template, or give it a new logical id to create it again",
            NO_VALUE,
        )
    if path == (CODE_HASH,):
        return "copy the live code (`aws lambda get-function`) into the function's source", NO_VALUE
    if live is ABSENT:
        return f"remove {format_path(path)} from the template", NO_VALUE
    note = f" (with a secret reference in place of {MASK})" if MASK in str(live) else ""
    if finding.kind is Kind.ADDITION:
        addition = result.children.additions.get(difference.path) if result.children else None
        return _advise_declaration(addition.collection.declared_by if addition else (), finding, note)
    parent = get_property(finding.resource_type, path[:-1])
    if has_pairs(parent) or not is_list_element(parent, difference.live):
        return f"set {format_path(path)}{note} to", live
    return f"declare this element of {format_path(path[:-1])}{note}", live


def _advise_declaration(types: Sequence[DeclaredBy], finding: Finding, note: str) -> tuple[str, Redacted]:
    """Convert the API's description of an added child to properties, and name those that it lacks."""
    if not types:
        return f"declare it. AWS describes it{note} as", finding.live
    declared_by, live = types[0], finding.live
    schema = get_schema(declared_by.resource_type)
    fields = list(map(str, live)) if isinstance(live, Mapping) else []
    read_only = {path[0] for path in schema.read_only if len(path) == 1} if schema else set()
    writable = (
        {k: schema.root.get_field(k) for k in schema.root.properties if k not in read_only} if schema else {}
    )
    parent = declared_by.parent.partition(".")[0]
    values = [name for name in fields if name in writable and name != parent]
    missing = [name for name, shape in writable.items() if shape.required and name not in (*values, parent)]
    others = [name for name in fields if name not in writable and name not in read_only]
    sentences = [f"declare it as {declared_by.resource_type}"]
    sentences += [f"Refer to {finding.logical_id} in {declared_by.parent}"] if parent else []
    sentences += [f"Set the required {', '.join(missing)}"] if missing else []
    if not values:
        return ". ".join([*sentences, f"AWS describes it{note} as"]), live
    sentences += [f"Check whether the live {', '.join(others)} need a property"] if others else []
    return ". ".join([*sentences, f"Use these properties{note}"]), select_fields(live, values)
