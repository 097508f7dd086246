"""Choose the value of a companion: a field that an edit hid or changed, and that its revert must write too.

For example, a KMS key turns off a queue's SQS-managed encryption, which stays off when the key is removed.
The first of these that exists is written: the accepted value, the declared one, the snapshot's, and AWS's
default. Responders write acceptances and scanners write snapshots, so those values must be trusted ones.
"""

from typing import Any, NamedTuple

from driftwarden.core.advice import DEPLOY_CHANGE
from driftwarden.core.difference import Difference
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import ABSENT, UNKNOWN, PropertyPath
from driftwarden.core.property_paths import get_value, iter_nodes
from driftwarden.remediation.write.update import is_unset
from driftwarden.resources.spec.converters import number
from driftwarden.resources.spec.dependencies import Dependency
from driftwarden.scan.resource.result import EvaluatedResource
from driftwarden.scan.resource.trusted_values import is_trusted_value
from driftwarden.secrets.by_path.placeholders import iter_placeholders
from driftwarden.secrets.text.references import MASK


class Companion(NamedTuple):
    """The value to write, and a sentence that says where it comes from. ABSENT writes nothing."""

    value: Any = ABSENT
    source: str = ""
    refusal: str = ""


def choose_companion(
    result: EvaluatedResource | None, dependency: Dependency, path: PropertyPath
) -> Companion:
    """Return the value for the companion at `path`. Without a scan's `result`, that is AWS's default."""
    default = Companion(dependency.value, "This is AWS's default, as no earlier value is known")
    if result is None:
        return default
    chosen = (
        _find_accepted(result, dependency, path)
        or _find_declared(result, path)
        or _find_in_snapshot(result, dependency, path)
        or default
    )
    live = get_value(result.compared.live, path)
    if number.write(chosen.value) == number.write(live):  # A template can spell a boolean or number as text.
        return chosen._replace(value=live)
    return chosen


def _find_accepted(result: EvaluatedResource, dependency: Dependency, path: PropertyPath) -> Companion | None:
    values = [item.value for item in result.accepted_companions if item.path == path]
    if not values or is_unset(values[-1]):
        return None
    return _check_trust(result, dependency, path, values[-1], "an acceptance")


def _find_declared(result: EvaluatedResource, path: PropertyPath) -> Companion | None:
    baseline = result.compared.masking_baseline
    resolved = [get_value(values, path) for values in (baseline.values, baseline.template_values)]
    value = next((item for item in resolved if not is_unset(item)), UNKNOWN)
    if UNKNOWN not in iter_nodes(value) and not any(iter_placeholders(value)):
        return Companion(value, "This is the expected value")
    if all(map(is_unset, (*resolved, get_value(result.record.properties, path)))):
        return None
    return Companion(
        refusal=f"the revert must also set {format_path(path)}, whose expected value is not known. To "
        f"restore both values, {DEPLOY_CHANGE}"
    )


def _find_in_snapshot(
    result: EvaluatedResource, dependency: Dependency, path: PropertyPath
) -> Companion | None:
    earlier = result.memory.undeclared_values
    value = get_value(earlier, path)
    # A snapshot from after the edit has only the value that the edit left behind, or a mask in its place.
    is_before_edit = value != get_value(result.compared.live, path) or dependency.when(earlier)
    if is_unset(value) or value == MASK or not is_before_edit:
        return None
    return _check_trust(result, dependency, path, value, "the snapshot of an earlier scan")


def _check_trust(
    result: EvaluatedResource, dependency: Dependency, path: PropertyPath, value: Any, source: str
) -> Companion:
    compared = result.compared
    live = compared.live or {}
    change = Difference(path=path, expected=value, live=get_value(live, path))
    if value in (change.live, dependency.value) or is_trusted_value(compared.record, live, change, ()):
        return Companion(value, f"This value comes from {source}")
    return Companion(
        refusal=f"the revert must also set {format_path(path)}, whose earlier value comes from {source}, "
        "which alone is not trusted for this write. Declare that value in the template, or restore both "
        "values manually"
    )
