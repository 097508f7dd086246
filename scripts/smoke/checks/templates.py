"""Checks of how CloudFormation evaluates a template, and of what it shows about a stack.

For example, Driftwarden reads `Value: yes` as `true`. If CloudFormation wrote `yes`, that would be drift.
"""

import json
from collections.abc import Mapping, Sequence
from typing import Any, Final

from driftwarden.properties.canonical.scalars import stringify_scalar
from driftwarden.state.cloudformation.api import Item
from driftwarden.state.template.unknowns import CLOUDFORMATION_MASK
from scripts.smoke.results import Result, Verdict

_REFERENCE: Final = "{{resolve:secretsmanager:"
_UPDATE_STATUSES: Final = (
    "CREATE_COMPLETE",
    "UPDATE_IN_PROGRESS",
    "UPDATE_COMPLETE_CLEANUP_IN_PROGRESS",
    "UPDATE_COMPLETE",
)
"""The statuses of a stack's first update, in their order."""


def check_same_values(ours: Mapping[str, Any], deployed: Mapping[str, str]) -> Result:
    """Compare the values that Driftwarden derives from a template with those that AWS deployed, by name."""
    if not ours:
        return Result(Verdict.NOT_CHECKED, "Driftwarden found no such value in the template.")
    wrong = [name for name, value in ours.items() if stringify_scalar(value) != deployed.get(name)]
    if wrong:
        details = tuple(f"{name}: expected {ours[name]!r}, deployed {deployed.get(name)!r}" for name in wrong)
        return Result(Verdict.FAILS, f"CloudFormation gives another value for {', '.join(wrong)}.", details)
    return Result(Verdict.HOLDS, f"Driftwarden and CloudFormation agree on {', '.join(ours)}.")


def check_masked_tag(events: Sequence[Item], value: str) -> Result:
    """Check that the events of `Tagged` mask the NoEcho `value` of its tag `hidden`."""
    return _check_shown(_list_event_tags(events, "hidden"), CLOUDFORMATION_MASK, value)


def check_masked_parameter(events: Sequence[Item], value: str) -> Result:
    """Check that the events of `Nested` mask the NoEcho `value` that its parent passes on.

    Driftwarden takes a literal for no secret, so the evidence only says whether that is masked too.
    """
    passed = [properties.get("Parameters", {}) for properties in _list_event_properties(events, "Nested")]
    result = _check_shown([item.get("Hidden", "") for item in passed], CLOUDFORMATION_MASK, value)
    if result.verdict is not Verdict.HOLDS:
        return result
    state = "masked" if passed[-1].get("Literal") == CLOUDFORMATION_MASK else "not masked"
    return Result(Verdict.HOLDS, f"{result.evidence} A literal for a nested NoEcho parameter is {state}.")


def check_unresolved_reference(events: Sequence[Item], template: str, value: str) -> Result:
    """Check that the template and the events of `Tagged` have a dynamic reference, and not its `value`."""
    if value in template or _REFERENCE not in template:
        return Result(Verdict.FAILS, "The processed template does not have the reference as it was written.")
    return _check_shown(_list_event_tags(events, "reference"), _REFERENCE, value)


def _check_shown(shown: Sequence[str], expected: str, value: str) -> Result:
    """No result quotes `value`, which stands for a secret."""
    if not shown:
        return Result(Verdict.NOT_CHECKED, "No event of the resource has ResourceProperties.")
    if any(value in text for text in shown):
        return Result(Verdict.FAILS, "A stack event has the value in plaintext.")
    if not all(text.startswith(expected) for text in shown):
        return Result(Verdict.FAILS, f"A stack event has neither the value nor {expected} in its place.")
    return Result(Verdict.HOLDS, f"The stack events have {expected} in place of the value.")


def _list_event_properties(events: Sequence[Item], logical_id: str) -> list[Any]:
    texts = (event.get("ResourceProperties") for event in events if event["LogicalResourceId"] == logical_id)
    return [json.loads(text) for text in texts if text]


def _list_event_tags(events: Sequence[Item], key: str) -> list[str]:
    versions = _list_event_properties(events, "Tagged")
    return [tag["Value"] for properties in versions for tag in properties["Tags"] if tag["Key"] == key]


def check_unmasked_output(output: str, value: str) -> Result:
    """Check that an output has the NoEcho `value` from which it is built."""
    if output == value:
        return Result(Verdict.HOLDS, "DescribeStacks returns the NoEcho value in an output.")
    return Result(Verdict.FAILS, "DescribeStacks does not return the NoEcho value in an output.")


def check_current_by_name(statuses: Sequence[tuple[str, str]]) -> Result:
    """Judge pairs of reads during a stack's first update: its status by ARN, and right afterwards by name."""
    for by_arn, by_name in statuses:
        if _UPDATE_STATUSES.index(by_name) < _UPDATE_STATUSES.index(by_arn):
            return Result(Verdict.FAILS, f"The stack was {by_arn} by ARN, and then still {by_name} by name.")
    return Result(Verdict.HOLDS, f"In {len(statuses)} pairs of reads, the one by name was never older.")
