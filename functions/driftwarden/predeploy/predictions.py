"""Turn a verdict into a `Prediction`, masking what either the deployed or the new template keeps secret.

A resolved baseline's `mask` marks where it has secrets. For example, if the new template replaces a plain
password with a secret reference, only the new baseline may show that the live value must be masked.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from driftwarden.compare.elements import get_element, get_property, has_pairs, unwrap_pair
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Finding, Kind
from driftwarden.core.model import ABSENT, Path, ResourceState
from driftwarden.core.property_paths import iter_strings
from driftwarden.core.redacted import NO_PATH, NO_VALUE, Redacted
from driftwarden.keep.advice import advise
from driftwarden.predeploy.report import DeployVerdict, ExplainedVerdict, Prediction
from driftwarden.scan.resource.result import ResourceScanResult
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.secrets import MASK, ResolvedBaseline, build_finding, mask_value, resolve_baseline
from driftwarden.secrets.findings import MASKED_VALUE


def build_prediction(
    scanner: ResourceScanner,
    result: ResourceScanResult,
    difference: Difference,
    new: ResourceState | None,
    decision: ExplainedVerdict,
) -> Prediction:
    """Return the redacted prediction. The new templates' secrets must already be registered.

    Args:
        scanner: The stack's scanner.
        result: The resource's scan result.
        difference: One of its differences.
        new: The resource's new declaration, if it has one.
        decision: The verdict and its reason.
    """
    redactor = scanner.resolver.redactor
    path = difference.path
    value = NO_VALUE
    if new and path and difference.kind is not Kind.ADDITION:
        baseline = resolve_baseline(new, scanner.state, scanner.resolver)
        value = _mask_new_value(result, difference, new, baseline)
        if baseline.mask is not None:
            # The new template can show that the live value is a secret.
            masked = build_finding(replace(difference, printed_path=NO_PATH), baseline, new)
            if _has_more_masks(masked, result.redact(difference)):
                difference = replace(difference, hides_values=True, printed_path=masked.path)

    finding = result.redact(difference)
    finding = replace(finding, path=redactor.redact_path(finding.path))
    verdict, reason = decision
    prediction = Prediction(finding=finding, verdict=verdict, reason=redactor.redact_text(reason), new=value)
    if verdict in (DeployVerdict.ADOPTED, DeployVerdict.STAYS):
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
    if difference.hides_values or _replaces_secret(result, new, path, value):
        return MASKED_VALUE
    if not has_pairs(get_property(new.resource_type, path[:-1])):
        return masked
    unwrapped: Redacted = unwrap_pair(masked)
    return unwrapped


def _replaces_secret(result: ResourceScanResult, new: ResourceState, path: Path, value: Any) -> bool:
    """Return whether the new template has plaintext where the deployed one has a secret."""
    baseline = result.resolved_baseline
    if baseline is None or any("{{resolve:" in text for text in iter_strings(value)):
        return False
    with_deployed_mask = mask_value(path, value, baseline, result.record)
    without_deployed_mask = mask_value(path, value, replace(baseline, mask=None), new)
    return with_deployed_mask != without_deployed_mask


def _has_more_masks(finding: Finding, other: Finding) -> bool:
    return str(finding.live).count(MASK) > str(other.live).count(MASK)
