"""Entry point for comparing one resource.

1. Expect the values that controllers, such as a schedule, have set (`owners/controllers.py`).
2. Compare each property (`differ/walk.py`), and look for undeclared values (`differ/undeclared.py`).
3. Drop the differences that other stacks declare (`owners/ownership.py`).
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import Any

from driftwarden.compare.declared.template import mark_unknown_values
from driftwarden.compare.differ.stored_forms import get_alternate_value
from driftwarden.compare.differ.undeclared import diff_undeclared, find_undeclared
from driftwarden.compare.differ.walk import ResourceDiffer
from driftwarden.compare.owners.controllers import apply_controllers
from driftwarden.compare.owners.ownership import apply_ownership
from driftwarden.core.answer import NO, YES
from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT, ForeignResource, OtherStacks, ResourceState
from driftwarden.properties.rules.blocks import is_empty
from driftwarden.properties.rules.context import ComparisonContext, ComparisonResult
from driftwarden.properties.rules.explain import PathDecision, record_decision, record_decisions


def compare(
    record: ResourceState,
    baseline: Mapping[str, Any],
    live: Mapping[str, Any],
    context: ComparisonContext,
    decisions: list[PathDecision] | None = None,
) -> ComparisonResult:
    """Compare a resource's baseline with its live properties.

    Args:
        record: The resource's entry in the state file.
        baseline: `record.baseline` with dynamic references resolved to `SecretText`, a string or UNKNOWN.
        live: Properties read from AWS, in CloudFormation format.
        context: The stack that contains the resource.
        decisions: Receives the reason for each value that is not reported.

    Returns:
        The drifted and undeclared values. Changes carry the original, unmasked values. A list that differs is
        reported whole, except for the elements that other stacks declare.
    """
    with record_decisions(decisions):
        record, baseline = apply_controllers(record, baseline, live, context)
        with_foreign = _compare_within_stack(record, baseline, live, context)
    if not (with_foreign.changes or with_foreign.undeclared):
        return with_foreign
    differ = ResourceDiffer.from_record(record, baseline, context)
    without_foreign = apply_ownership(
        differ, live, with_foreign, partial(_compare_within_stack, record, context=context)
    )
    if without_foreign != with_foreign:
        without_foreign = replace(without_foreign, with_foreign_values=with_foreign)
    rules = differ.root.rules
    if rules.controlled_by or rules.autoscaled_by:
        return _mark_awaiting_deploy(differ, live, with_foreign, without_foreign)
    return without_foreign


class _FinishedDeploys(OtherStacks):
    """The other stacks as they will be once their deploys end.

    Attributes:
        awaited_deploy: The real `is_deployed` of the last unfinished resource that a lookup returned.
    """

    def __init__(self, stacks: OtherStacks) -> None:
        self._stacks = stacks
        self.awaited_deploy = NO

    def find_by_type(self, *type_names: str) -> Iterator[ForeignResource]:
        for other in self._stacks.find_by_type(*type_names):
            if other.is_deployed.awaits_deployment:
                self.awaited_deploy = other.is_deployed
                yield replace(other, is_deployed=YES)
            else:
                yield other


def _mark_awaiting_deploy(
    differ: ResourceDiffer,
    live: Mapping[str, Any],
    with_foreign: ComparisonResult,
    without_foreign: ComparisonResult,
) -> ComparisonResult:
    """Mark the differences that will be explained once another stack's running deploy ends.

    For example, that deploy adds a scaling target whose range includes the live capacity. Returns a copy of
    `without_foreign`, the differences that no other stack declares.
    """
    stacks = _FinishedDeploys(differ.context.other_stacks)
    context = replace(differ.context, other_stacks=stacks)
    record, baseline = apply_controllers(differ.record, differ.baseline, live, context)
    later = _compare_within_stack(record, baseline, live, context)
    explained = {item.path for item in (*with_foreign.changes, *with_foreign.undeclared)}
    explained -= {item.path for item in (*later.changes, *later.undeclared)}

    def mark(item: Difference) -> Difference:
        if item.path in explained:
            return replace(item, is_foreign=stacks.awaited_deploy)
        return item

    return replace(
        without_foreign,
        changes=tuple(map(mark, without_foreign.changes)),
        undeclared=tuple(map(mark, without_foreign.undeclared)),
    )


def _compare_within_stack(
    record: ResourceState, baseline: Mapping[str, Any], live: Mapping[str, Any], context: ComparisonContext
) -> ComparisonResult:
    if baseline == live and record.properties.keys() <= live.keys():
        for key, value in live.items():
            record_decision((key,), value)
        return ComparisonResult()
    differ = ResourceDiffer.from_record(record, baseline, context)
    changes, undeclared = _diff_baseline(differ, live)
    if record.cdkd_capture is not None:
        changes.extend(_diff_uncaptured(differ, live))
    undeclared.extend(find_undeclared(differ, live))
    return ComparisonResult(changes=tuple(changes), undeclared=tuple(undeclared))


def _diff_baseline(
    differ: ResourceDiffer, live: Mapping[str, Any]
) -> tuple[list[Difference], list[Difference]]:
    """Return the changes and the undeclared values in the properties that the baseline has."""
    changes: list[Difference] = []
    undeclared: list[Difference] = []
    for key, expected in differ.baseline.items():
        actual = live.get(key, ABSENT)
        if expected == actual:
            record_decision((key,), actual)
            continue
        if actual is ABSENT:
            actual = get_alternate_value(differ.root, key, expected, live)

        is_only_captured = differ.baseline_read_from_aws and key not in differ.record.properties
        # It was neither declared nor set at the deploy, so a value here is an addition.
        if is_only_captured and is_empty(expected):
            undeclared.extend(diff_undeclared(differ, differ.root.get_child(key), expected, actual))
            continue

        for item in differ.diff_property(key, expected, actual):
            if item.expected is ABSENT and key in differ.root.rules.defined_children:
                undeclared.append(item)
            else:
                changes.append(item)
    return changes, undeclared


def _diff_uncaptured(differ: ResourceDiffer, live: Mapping[str, Any]) -> Iterator[Difference]:
    """Compare the declared properties that cdkd's capture lacks with their template values."""
    # If AWS lacks one too, it counts only if cdkd never captures it (`rules.never_captured`).
    comparable = {*live, *differ.root.rules.never_captured} - differ.baseline.keys()
    for key in differ.record.properties:
        if key in comparable:
            template = mark_unknown_values(differ.record.properties)
            template_differ = replace(differ.template_differ, baseline=template)
            yield from template_differ.diff_property(key, template[key], live.get(key, ABSENT))
