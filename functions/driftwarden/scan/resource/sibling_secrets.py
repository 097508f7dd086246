"""Masks the secrets that other resources put into a resource's list.

For example, an `AWS::EC2::SecurityGroupIngress` takes its CIDR from a secret. EC2 returns that rule with the
group, whose own declaration marks nothing as secret. If another rule has the same ports, either can be the
secret one, so the CIDRs of both are masked.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any

from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.compare.owners.foreign_values import iter_declarations
from driftwarden.compare.owners.possible_owners import iter_partial_elements
from driftwarden.compare.owners.shared_property import SharedProperty, list_shared_properties
from driftwarden.core.model import ForeignResource, Properties, PropertyPath, ResourceState
from driftwarden.core.property_paths import get_value, overlaps
from driftwarden.core.stacks import SourceKind
from driftwarden.core.unknown_values import has_masked
from driftwarden.properties.rules.type_rules import get_type_rules
from driftwarden.resources.spec.siblings import MatchOne, list_or_empty
from driftwarden.scan.resource.scope import StackScope
from driftwarden.secrets.by_path.mask import FULL_MASK, SecretMask, apply_mask, build_list_mask, merge_masks
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline
from driftwarden.secrets.text.references import may_contain_secrets


def mask_sibling_secrets(
    baseline: ResolvedBaseline,
    record: ResourceState,
    live: Properties,
    differing: Sequence[PropertyPath],
    scope: StackScope,
) -> ResolvedBaseline:
    """Return the baseline with a mask on each list element that can have such a secret.

    A list without a difference needs the mask too, because an earlier finding about it can stay open.
    """
    # cdkd's capture can have the element too.
    elements = {
        path: [item for side in (live, baseline.values) for item in list_or_empty(get_value(side, path))]
        for path in get_type_rules(record.resource_type).owned_by
    }
    if not any(elements.values()):
        return baseline
    # An id does not lift the masks: the rule that a stack update replaces has another id and an old secret.
    differ = ResourceDiffer.from_record(replace(record, identified_rules={}), baseline.values, scope.context)
    for shared in list_shared_properties(differ, (path for path in elements if elements[path])):
        path = shared.prop.schema_path
        secrets = list(_iter_secret_fields(shared, scope, is_differing=overlaps(path, differing)))
        if mask := build_list_mask([(item, _build_mask(item, secrets)) for item in elements[path]]):
            for name in reversed(path):
                mask = SecretMask(fields={str(name): mask})
            display_values = apply_mask(baseline.display_values, mask)
            baseline = replace(baseline, mask=merge_masks(baseline.mask, mask), display_values=display_values)
    return baseline


def _iter_secret_fields(
    shared: SharedProperty, scope: StackScope, *, is_differing: bool
) -> Iterator[tuple[MatchOne, str]]:
    """Other stacks are read only for a difference, because their secret element is always one."""
    others = scope.context.find_by_type(*shared.owner_types)
    if is_differing:
        others = iter_declarations(scope.context, *shared.owner_types)
    for other in filter(may_contain_secrets, others):
        stack = other.stack if isinstance(other, ForeignResource) else scope.state.ref
        for match in iter_partial_elements(shared, other):
            yield from (
                (match, name) for name, value in match.declared.items() if _is_secret(value, stack.source)
            )


def _build_mask(element: Any, secrets: Sequence[tuple[MatchOne, str]]) -> SecretMask | None:
    if fields := {name: FULL_MASK for match, name in secrets if match.fits(element)}:
        return SecretMask(fields=fields)
    return None


def _is_secret(value: Any, source: SourceKind) -> bool:
    """Only cdkd resolves a plain `ssm` reference to a SecureString."""
    if isinstance(value, str) and source == SourceKind.CLOUDFORMATION:
        value = value.replace("{{resolve:ssm:", "")
    return has_masked(value)
