"""Compares a nested stack's parameters with those that its parent passes.

A nested stack's resources are compared with its own template and parameters, in a report of its own. Whoever
updates only the nested stack, for example with `Cidr = 0.0.0.0/0`, changes both sides of that comparison.
Only the parent still declares the earlier value.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Final

from driftwarden.compare.declared.lossy_text import restore_text
from driftwarden.core.difference import Difference
from driftwarden.core.errors import StateError
from driftwarden.core.findings import ExpectedFrom, Gap
from driftwarden.core.formatting.names import join_names
from driftwarden.core.model import ABSENT, Outcome, ResourceState, StackState
from driftwarden.core.property_paths import iter_strings, overlaps
from driftwarden.core.unknown_values import has_masked, has_unknown
from driftwarden.properties.canonical.scalars import is_equal_as_type, stringify_scalar
from driftwarden.scan.resource.result import ComparedResource, build_uncompared_result
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline
from driftwarden.state.template.unknowns import CLOUDFORMATION_MASK

_PARAMETERS: Final = "Parameters"
_OWN_REPORT: Final = "a nested stack has its own report"
_MAX_NAMES: Final = 5
_RESTORE: Final = (
    "the nested stack was updated without its parent. To undo that, update the nested stack again with the "
    "parent's value"
)


def scan_nested_stack(
    record: ResourceState, baseline: ResolvedBaseline, state: StackState
) -> ComparedResource:
    """Return a skipped result, with a difference for each parameter that has another value."""
    result = build_uncompared_result(record, Outcome.SKIPPED, _OWN_REPORT)
    passed = record.properties.get(_PARAMETERS, {})
    if state.read_nested_parameters is None or not isinstance(passed, Mapping):
        return result
    if not state.is_stable:
        return _add_gap(result, "the parent's stack update has not finished")
    try:
        live, defaults = state.read_nested_parameters(record)
    except StateError as error:
        return _add_gap(result, str(error))

    declared = {**defaults, **passed}
    unknown = [
        name for name in live if not _is_comparable(record, name, declared.get(name, ABSENT), live[name])
    ]
    live = {name: value for name, value in live.items() if name not in unknown}
    expected = restore_text({name: _to_text(declared[name]) for name in live}, live)
    differences = tuple(
        Difference(
            path=(_PARAMETERS, name),
            expected=expected[name],
            live=value,
            expected_from=ExpectedFrom.TEMPLATE,
            stack_conflict=_RESTORE,
        )
        for name, value in live.items()
        if not _is_same(expected[name], value)
    )
    resource = result.resource
    if unknown:
        names = join_names(sorted(unknown), _MAX_NAMES)
        reason = f"{_OWN_REPORT}. These parameters are secret or unknown, and were not compared: {names}"
        resource = replace(resource, reason=reason)
    return replace(
        result,
        resource=resource,
        differences=differences,
        resolved_baseline=baseline,
        live={_PARAMETERS: live},
    )


def _add_gap(result: ComparedResource, reason: str) -> ComparedResource:
    """The gap is not fixable, because the nested stack's own scan alerts if that stack cannot be read."""
    gap = Gap(path=(_PARAMETERS,), reason=reason)
    return replace(result, resource=replace(result.resource, gaps=(gap,)))


def _is_comparable(record: ResourceState, name: str, declared: Any, live: str) -> bool:
    """Return whether both values are known, and neither is secret.

    A dynamic reference or another stack's output can have changed since the parent passed it.
    """
    uncertain = [*record.no_echo_leaves, *(value.path for value in record.unknown_values)]
    uncertain += (leaf for version in record.secret_versions for leaf in version.no_echo_leaves)
    if record.current_outputs:
        uncertain += record.current_outputs.paths
    if declared in (ABSENT, None) or live == CLOUDFORMATION_MASK or overlaps((_PARAMETERS, name), uncertain):
        return False
    has_reference = any("{{resolve:" in text for text in iter_strings(declared))
    return not (
        has_reference or has_masked(declared) or has_unknown(declared) or isinstance(declared, Mapping)
    )


def _to_text(value: Any) -> str:
    if isinstance(value, list):
        return ",".join(map(_to_text, value))
    return str(stringify_scalar(value))


def _is_same(expected: str, live: str) -> bool:
    """CloudFormation trims the members of a list, and YAML reads `1.0` as a number."""
    members = [[part.strip() for part in text.split(",")] for text in (expected, live)]
    return members[0] == members[1] or is_equal_as_type(expected, live, ("number", "boolean"))
