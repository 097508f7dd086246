"""Turn a verdict into a `Prediction`, masking what either the deployed or the new template keeps secret."""

from __future__ import annotations

from dataclasses import replace

from driftwarden.compare.elements import get_element, get_property, has_pairs, unwrap_pair
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Finding, Kind
from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.core.property_paths import iter_strings
from driftwarden.core.redacted import NO_PATH, NO_VALUE, Redacted
from driftwarden.keep.advice import advise
from driftwarden.predeploy.report import Prediction, Verdict
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.resource.scanner import ResourceScanner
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
    advice, template_value = advise(scanner, result, difference, finding)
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
