"""Evaluate a new template against its deployed stack, to find what a deployment does to each resource.

Changes spread through references. For example, a new `QueueName` replaces a queue. `!GetAtt Queue.Arn` then
evaluates to the token `NEW_VALUE`, so the policy that contains it is updated too. If the queue only may be
replaced, the ARN is a token from `mark_undetermined`, and that property of the policy is undetermined.

A "token" is a placeholder text for an unknown value. `NEW_VALUE` certainly differs from the deployed value.
"Undetermined" means that it is not even known whether the value changes.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final

from driftwarden.compare.canonical.tags import normalize_tags
from driftwarden.core.errors import StateError, StateUnreadable, ValueUnavailable
from driftwarden.core.formatting.names import format_untrusted
from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.core.property_paths import get_value, overlaps
from driftwarden.core.unknown_values import has_unknown
from driftwarden.keep.changes import (
    WHOLE_RESOURCE,
    Action,
    ResourceChange,
    allows_replacement,
    requires_replacement,
)
from driftwarden.keep.declarations import (
    NEW_VALUE,
    DeclarationComparer,
    mark_undetermined,
)
from driftwarden.predeploy.comparison import UNCHANGED, TemplateComparer
from driftwarden.predeploy.deployed import DeployedStack
from driftwarden.predeploy.new_stack import NewStack
from driftwarden.predeploy.parameters import create_evaluator
from driftwarden.resources.skipped import NESTED_STACK_TYPE
from driftwarden.state.template.evaluator import REF_ATTRIBUTE
from driftwarden.state.template.parser import Template
from driftwarden.state.template.resolver import limit_recursion
from driftwarden.state.template.stack_outputs import OutputReference
from driftwarden.state.template.unknowns import PathCollector, collapse, has_secret

if TYPE_CHECKING:
    from driftwarden.predeploy.deployment import Deployment

_HASHED_FILE: Final = re.compile(r"/[^/]*[0-9a-f]{32}[^/]*$")
"""The CDK, SAM and `aws cloudformation package` name an uploaded template after its content."""


class StackUpdate:
    """The update of one deployed stack. Resources are evaluated on demand. Not thread-safe.

    Args:
        new: What the deployment sends.
        deployed: The stack as it is.
        deployment: Has the live properties, and answers references to other stacks.

    Raises:
        StateUnreadable: The template cannot be evaluated. The methods can raise it too.
    """

    def __init__(self, new: NewStack, deployed: DeployedStack, deployment: Deployment) -> None:
        self.new = new
        self.deployed = deployed
        self.template = _select_template(new, deployed)
        self._live = deployment.live[deployed.state.ref]
        self._deployment = deployment
        self._state = deployed.state
        self._reasons = deployed.access.reasons
        self._changes: dict[str, ResourceChange] = {}
        self._in_progress: set[str] = set()
        self._properties: dict[str, Any] = {}  # The evaluated properties, with tokens, by logical id.

        self.tags = self._state.tags
        if new.tags is not None and not deployed.is_cdkd:
            self.tags = new.tags
        comparer = DeclarationComparer(compares_text=True, original_texts=self.tags)
        self._has_new_tags = any(comparer.iter_changes(self._state.tags, self.tags))

        self._evaluator = create_evaluator(
            self.template,
            new,
            deployed,
            get_attribute=self._get_attribute,
            get_export=lambda name: deployment.get_export(deployed, name),
            functions={"Fn::GetAZs": deployed.list_zones, "Fn::GetStackOutput": self._get_stack_output},
        )
        self._comparer = TemplateComparer(deployed, self._evaluator)

    def list_changes(self) -> dict[str, ResourceChange]:
        """Return the change of every deployed or newly declared resource, by logical id."""
        return {name: self.get_change(name) for name in {**self._state.records, **self.template.resources}}

    def get_change(self, logical_id: str) -> ResourceChange:
        """Return what the deployment does to a resource."""
        if logical_id in self._changes:
            return self._changes[logical_id]
        if logical_id in self._in_progress:
            raise StateUnreadable(f"The new template's {format_untrusted(logical_id)} depends on itself.")

        self._in_progress.add(logical_id)
        try:
            with limit_recursion():
                self._changes[logical_id] = self._build_change(logical_id)
        finally:
            self._in_progress.remove(logical_id)
        return self._changes[logical_id]

    def get_output(self, name: str) -> Any:
        """Return the value that an output will have. Raises `ValueUnavailable` if it is not declared."""
        expression = get_value(self.template.outputs, (name, "Value"))
        if expression is ABSENT:
            raise ValueUnavailable("the new template has no such output")
        if self.deployed.evaluator is None:
            return self._evaluator.evaluate(expression)

        previous = get_value(self.deployed.evaluator.template.outputs, (name, "Value"))
        comparison = self._comparer.compare_expressions(previous, expression)
        if comparison == UNCHANGED:
            return self.deployed.get_output(name)
        if comparison.is_changed:
            return _mark_new(self._evaluator.evaluate(expression))
        return mark_undetermined(self._reasons, f"output {name}", comparison.undetermined_reason)

    def find_export(self, name: str) -> str | None:
        """Return the name of the output that is exported as `name`, if there is one."""
        for output_name, output in self.template.outputs.items():
            if self._evaluator.evaluate(get_value(output, ("Export", "Name"))) == name:
                return output_name
        return None

    def describe_nested(self, logical_id: str, child: DeployedStack) -> NewStack:
        """Return what the deployment sends to a nested stack that remains in this one."""
        change = self.get_change(logical_id)
        properties = self._properties[logical_id]
        touched = (*change.paths, *change.undetermined)

        url = str(get_value(properties, ("TemplateURL",)))
        new = self.new.find_nested(logical_id, url)
        if new is None:
            has_same_template = not overlaps(("TemplateURL",), touched) and _HASHED_FILE.search(url)
            if not has_same_template:
                raise StateUnreadable(f"The template of {format_untrusted(logical_id)} is not a local file.")
            new = NewStack()
        if new.is_change_set:
            return replace(new, secret_parameters=child.inputs.secret_parameters)

        if self._has_new_tags or overlaps(("Tags",), touched):
            normalized = normalize_tags(get_value(properties, ("Tags",))) or {}
            own_tags = {key: value for key, (value, _) in normalized.items()}
            new = replace(new, tags={**self.tags, **own_tags})
        return self._add_parameters(new, get_value(properties, ("Parameters",)), change, child)

    def _add_parameters(
        self, new: NewStack, passed: Any, change: ResourceChange, child: DeployedStack
    ) -> NewStack:
        """Return a nested stack's input with the parameters that this stack passes to it."""
        deployed_values = child.inputs.parameters
        if passed is ABSENT:
            passed = {}
        elif not isinstance(passed, Mapping):  # The whole map is unknown.
            passed = dict.fromkeys(deployed_values, collapse(passed))

        given = {}
        kept = {}
        for name, value in passed.items():
            path = ("Parameters", name)
            reasons = [reason for other, reason in change.undetermined.items() if overlaps(path, [other])]
            if overlaps(path, change.paths):
                given[name] = _mark_new(value)
            elif reasons:
                given[name] = mark_undetermined(self._reasons, f"parameter {name}", reasons[0])
            elif name in deployed_values and "?" not in deployed_values[name]:
                kept[name] = deployed_values[name]
            else:  # The deployed value is not recorded, or may have `?` for a non-ASCII character.
                given[name] = value

        secret = frozenset(name for name, value in passed.items() if has_secret(value))
        return replace(new, parameters=given, kept_parameters=kept, secret_parameters=secret)

    def _build_change(self, logical_id: str) -> ResourceChange:
        old = self._state.records.get(logical_id)
        declaration = self.template.resources.get(logical_id)
        if not declaration:
            return _build_removal(old)
        may_exist, condition_problem = self._evaluate_condition(logical_id, declaration)
        if not may_exist:
            return _build_removal(old)

        base = old or ResourceState(logical_id=logical_id, resource_type="", physical_id="", properties={})
        evaluated = self._evaluator.evaluate(declaration.get("Properties") or {})
        properties = self.deployed.rewrite(evaluated, base)
        if properties is ABSENT:
            properties = {}
        self._properties[logical_id] = properties

        record = self._build_record(base, declaration["Type"], properties)
        if old is None:
            return ResourceChange(action=Action.CREATE, record=record)
        if old.resource_type != record.resource_type:
            return ResourceChange(action=Action.REPLACE, record=record)
        return self._compare_resource(old, record, condition_problem)

    def _evaluate_condition(self, logical_id: str, declaration: Mapping[str, Any]) -> tuple[bool, str | None]:
        """Return whether a resource may exist after the deployment and, if that is not certain, why."""
        name = declaration.get("Condition")
        if not isinstance(name, str):
            return True, None
        result = self._evaluator.evaluate_condition(name)
        if isinstance(result, bool):
            return result, None
        if self._comparer.has_same_condition(logical_id):
            return logical_id in self._state.records, None
        return True, str(self._reasons.explain(result))

    def _compare_resource(
        self, old: ResourceState, new: ResourceState, condition_problem: str | None
    ) -> ResourceChange:
        """Return the change of a resource that both templates declare with the same type."""
        logical_id = old.logical_id
        live = self._live.get(logical_id, {})
        paths, undetermined = self._comparer.compare_properties(old, self._properties[logical_id], live)
        if condition_problem:
            undetermined[WHOLE_RESOURCE] = condition_problem

        cause = self._find_other_cause(logical_id)
        listed_changes = self.new.listed_changes or {}
        if not self.new.is_change_set:
            metadata = self._comparer.compare_metadata(logical_id)
            if metadata.undetermined_reason:
                undetermined[("Metadata",)] = metadata.undetermined_reason
            if metadata.is_changed and not cause:
                cause = "its metadata"
        elif logical_id not in listed_changes:
            undetermined = {}  # CloudFormation knows the hidden values, and has found no change.

        is_listed_as_replaced = listed_changes.get(logical_id, False)
        if is_listed_as_replaced or requires_replacement(old.resource_type, paths, self._state.ref.source):
            action = Action.REPLACE
        elif paths or cause:
            action = Action.UPDATE
        else:
            action = Action.NONE
        return ResourceChange(
            action=action,
            record=new,
            paths=tuple(paths),
            undetermined=undetermined,
            cause=cause,
            may_replace=allows_replacement(old.resource_type, [*paths, *undetermined]),
        )

    def _build_record(self, record: ResourceState, resource_type: str, properties: Any) -> ResourceState:
        paths = PathCollector(self._reasons)
        converted = {}
        if isinstance(properties, Mapping):
            converted = paths.convert(properties)
        return replace(
            record,
            resource_type=resource_type,
            properties=converted,
            observed=None,
            no_echo_leaves=tuple(paths.secret),
            no_echo_patterns=tuple(paths.secret_patterns),
            unknown_values=tuple(paths.unknown),
            stack_tags=self.tags,
            resolved_at=None,
            current_outputs=None,
        )

    def _find_other_cause(self, logical_id: str) -> str:
        """Return what updates a resource apart from its properties, for a message. Empty if nothing does."""
        if self._has_new_tags:
            return "the stack's tags"
        if logical_id in (self.new.listed_changes or ()):
            return "it, according to the change set"
        return ""

    def _get_attribute(self, logical_id: str, name: str) -> Any:
        """Return the value that an attribute will have, or the `Ref` for `REF_ATTRIBUTE`."""
        change = self.get_change(logical_id)
        if change.record is None:
            raise ValueUnavailable("the stack has no such resource")
        if change.action in (Action.CREATE, Action.REPLACE):
            return NEW_VALUE
        if change.record.resource_type == NESTED_STACK_TYPE and name.startswith("Outputs."):
            return self._get_nested_output(logical_id, name.removeprefix("Outputs."))
        if change.may_replace:
            return mark_undetermined(self._reasons, logical_id, "the deploy may replace that resource")
        if name != REF_ATTRIBUTE:
            value = self._predict_attribute(change, change.record, name)
            if value is not ABSENT:
                return value
        return self.deployed.get_attribute(logical_id, name)

    def _predict_attribute(self, change: ResourceChange, record: ResourceState, name: str) -> Any:
        """Return an attribute of a resource that is not replaced, or ABSENT if it keeps its value."""
        if name in record.properties:
            is_touched = overlaps((name,), (*change.paths, *change.undetermined))
            if not is_touched:
                return ABSENT
            return _mark_new(self._properties[record.logical_id][name])
        if not change.can_change_attribute(record.resource_type, name):
            return ABSENT
        if change.paths and name.startswith("Latest"):  # Such as `LatestVersionNumber`.
            return NEW_VALUE
        subject = f"{record.logical_id}.{name}"
        return mark_undetermined(self._reasons, subject, "the deploy updates that resource")

    def _get_nested_output(self, logical_id: str, name: str) -> Any:
        ref = replace(self._state.ref, name=f"{self._state.ref.name}~{logical_id}")
        try:
            return self._deployment.get_update(ref).get_output(name)
        except (StateError, ValueUnavailable) as error:
            return mark_undetermined(self._reasons, f"output {name} of {logical_id}", error)

    def _get_stack_output(self, arguments: Any) -> Any:
        reference = OutputReference.parse(arguments, self.deployed.inputs.pseudo_parameters)
        try:
            return self._deployment.get_stack_output(self.deployed, reference)
        except (StateError, ValueUnavailable) as error:
            return mark_undetermined(self._reasons, reference.label, error)


def _select_template(new: NewStack, deployed: DeployedStack) -> Template:
    if new.template is None:
        if deployed.evaluator is None:
            raise StateUnreadable("The stack's template is not a local file.")
        return deployed.evaluator.template

    if not new.is_change_set and new.template.has_macros:
        message = "The new template has a transform or module, which only CloudFormation can expand."
        if not deployed.is_cdkd:
            message += " Create a change set, and check it with --change-set."
        raise StateUnreadable(message)
    return new.template


def _build_removal(old: ResourceState | None) -> ResourceChange:
    """Return the change of a resource that the stack does not have after the deployment."""
    if old is None:
        return ResourceChange(action=Action.NONE)
    if old.is_retained:
        return ResourceChange(action=Action.RETAIN)
    return ResourceChange(action=Action.REMOVE)


def _mark_new(value: Any) -> Any:
    """Keep a changed value recognizable as such, even if it is unknown or will be masked."""
    if not has_unknown(value):
        return value
    return collapse([value, NEW_VALUE])
