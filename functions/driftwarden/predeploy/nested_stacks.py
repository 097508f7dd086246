"""Work out the template, tags and parameters that a parent's update sends to a nested stack.

They come from the new properties of the parent's `AWS::CloudFormation::Stack` resource. A value is
"undetermined" if it is not known whether the deployment changes it.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Final

from driftwarden.compare.canonical.tags import normalize_tags
from driftwarden.core.errors import StateUnreadable
from driftwarden.core.formatting.names import format_untrusted
from driftwarden.core.model import ABSENT
from driftwarden.core.property_paths import get_value, overlaps
from driftwarden.keep.changes import ResourceChange
from driftwarden.keep.next_values import mark_new, mark_undetermined
from driftwarden.predeploy.deployed import DeployedStack
from driftwarden.predeploy.new_stack import NewStack
from driftwarden.predeploy.update import StackUpdate
from driftwarden.state.template.unknowns import collapse, has_secret

_HASHED_FILE: Final = re.compile(r"/[^/]*[0-9a-f]{32}[^/]*$")
"""The CDK, SAM and `aws cloudformation package` name an uploaded template after its content."""


def describe_nested(parent: StackUpdate, logical_id: str, child: DeployedStack) -> NewStack:
    """Return what the deployment sends to a nested stack that remains in its parent.

    Raises:
        StateUnreadable: The nested stack's new template is not available.
    """
    change = parent.resources.get_change(logical_id)
    properties = change.evaluated_properties

    url = str(get_value(properties, ("TemplateURL",)))
    nested = _find_template(parent.new, logical_id, url, change)
    if nested.change_set:
        return replace(nested, secret_parameters=child.inputs.secret_parameters)

    if parent.resources.has_new_stack_tags or _may_change(change, "Tags"):
        normalized = normalize_tags(get_value(properties, ("Tags",))) or {}
        own_tags = {key: value for key, (value, _) in normalized.items()}
        tags: Mapping[str, str] | None = {**parent.resources.stack_tags, **own_tags}
    else:
        tags = nested.tags
    passed = _get_passed_parameters(properties, child)
    return _with_parameters(replace(nested, tags=tags), passed, change, child)


def _find_template(parent: NewStack, logical_id: str, url: str, change: ResourceChange) -> NewStack:
    """Return the nested stack with its new template, or else reuse the deployed one if it is the same."""
    nested = parent.find_nested(logical_id, url)
    if nested is not None:
        return nested
    has_same_template = not _may_change(change, "TemplateURL") and _HASHED_FILE.search(url)
    if not has_same_template:
        raise StateUnreadable(f"The template of {format_untrusted(logical_id)} is not a local file.")
    return NewStack()  # Without a template, the deployed one is used again.


def _may_change(change: ResourceChange, property_name: str) -> bool:
    return overlaps((property_name,), (*change.paths, *change.undetermined))


def _get_passed_parameters(properties: Any, child: DeployedStack) -> Mapping[str, Any]:
    passed = get_value(properties, ("Parameters",))
    if passed is ABSENT:
        return {}
    if isinstance(passed, Mapping):
        return passed
    # The whole map is unknown, so each deployed parameter gets an unknown value.
    return dict.fromkeys(child.inputs.parameters, collapse(passed))


def _with_parameters(
    nested: NewStack, passed: Mapping[str, Any], change: ResourceChange, child: DeployedStack
) -> NewStack:
    """Return a copy in which each passed parameter is either given a value or keeps its deployed one."""
    deployed_values = child.inputs.parameters
    given = {}
    kept = {}
    for name, value in passed.items():
        path = ("Parameters", name)
        reasons = [reason for other, reason in change.undetermined.items() if overlaps(path, [other])]
        if overlaps(path, change.paths):
            given[name] = mark_new(value)
        elif reasons:
            given[name] = mark_undetermined(child.access.reasons, f"parameter {name}", reasons[0])
        elif name in deployed_values and "?" not in deployed_values[name]:
            kept[name] = deployed_values[name]
        else:  # The deployed value is not recorded, or may have `?` for a non-ASCII character.
            given[name] = value

    secret = frozenset(name for name, value in passed.items() if has_secret(value))
    return replace(nested, parameters=given, kept_parameters=kept, secret_parameters=secret)
