"""Evaluate a new template against its deployed stack, to predict its attributes and outputs.

Changes spread through references. For example, a new `QueueName` replaces a queue. `!GetAtt Queue.Arn` then
evaluates to the token `NEW_VALUE`, so the policy that contains it is updated too. If the queue only may be
replaced, the ARN is a token from `mark_undetermined`, and that property of the policy is undetermined.

A "token" is a placeholder text for an unknown value. `NEW_VALUE` certainly differs from the deployed value.
"Undetermined" means that it is not even known whether the value changes.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from driftwarden.core.errors import StateError, StateUnreadable, ValueUnavailable
from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.core.property_paths import get_value, overlaps
from driftwarden.keep.changes import Action, ResourceChange
from driftwarden.keep.next_values import NEW_VALUE, mark_new, mark_undetermined
from driftwarden.predeploy.comparison import UNCHANGED, TemplateComparer
from driftwarden.predeploy.deployed import DeployedStack
from driftwarden.predeploy.new_stack import NewStack
from driftwarden.predeploy.parameters import create_evaluator
from driftwarden.predeploy.resource_changes import ResourceChanges
from driftwarden.resources.skipped import NESTED_STACK_TYPE
from driftwarden.state.template.evaluator import REF_ATTRIBUTE
from driftwarden.state.template.parser import Template
from driftwarden.state.template.stack_outputs import OutputReference

if TYPE_CHECKING:
    from driftwarden.predeploy.deployment import PlannedDeploy


class StackUpdate:
    """The update of one deployed stack. `resources` has the change of each resource. Not thread-safe.

    Args:
        new: What the deployment sends.
        deployed: The stack as it is.
        deployment: Has the live properties, and answers references to other stacks.

    Raises:
        StateUnreadable: The template cannot be evaluated. The methods can raise it too.
    """

    def __init__(self, new: NewStack, deployed: DeployedStack, deployment: PlannedDeploy) -> None:
        self.new = new
        self.deployed = deployed
        self.template = _select_template(new, deployed)
        self._deployment = deployment
        self._state = deployed.state
        self._reasons = deployed.access.reasons

        self._evaluator = create_evaluator(
            self.template,
            new,
            deployed,
            get_attribute=self._get_attribute,
            get_export=lambda name: deployment.get_export(deployed, name),
            functions={"Fn::GetAZs": deployed.list_zones, "Fn::GetStackOutput": self._get_stack_output},
        )
        self._comparer = TemplateComparer(deployed, self._evaluator)
        self.resources = ResourceChanges(new, deployed, self._evaluator, deployment.live[deployed.state.ref])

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
            return mark_new(self._evaluator.evaluate(expression))
        return mark_undetermined(self._reasons, f"output {name}", comparison.undetermined_reason)

    def find_export(self, name: str) -> str | None:
        """Return the name of the output that is exported as `name`, if there is one."""
        for output_name, output in self.template.outputs.items():
            if self._evaluator.evaluate(get_value(output, ("Export", "Name"))) == name:
                return output_name
        return None

    def _get_attribute(self, logical_id: str, name: str) -> Any:
        """Return the value that an attribute will have, or the `Ref` for `REF_ATTRIBUTE`."""
        change = self.resources.get_change(logical_id)
        if change.record is None:
            raise ValueUnavailable("the stack has no such resource")
        if change.action in (Action.CREATE, Action.REPLACE):
            return NEW_VALUE
        if change.record.resource_type == NESTED_STACK_TYPE and name.startswith("Outputs."):
            return self._get_nested_output(logical_id, name.removeprefix("Outputs."))
        if change.may_replace:
            return mark_undetermined(self._reasons, logical_id, "the deploy may replace that resource")
        if name == REF_ATTRIBUTE or not _may_change_attribute(change, change.record, name):
            return self.deployed.get_attribute(logical_id, name)
        return self._predict_attribute(change, change.record, name)

    def _predict_attribute(self, change: ResourceChange, record: ResourceState, name: str) -> Any:
        """Return the value of an attribute that an update without replacement may change."""
        if name in record.properties:
            return mark_new(change.evaluated_properties[name])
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

    if not new.change_set and new.template.has_macros:
        message = "The new template has a transform or module, which only CloudFormation can expand."
        if not deployed.is_cdkd:
            message += " Create a change set, and check it with --change-set."
        raise StateUnreadable(message)
    return new.template


def _may_change_attribute(change: ResourceChange, record: ResourceState, name: str) -> bool:
    """Return whether an update may change an attribute. One that is also a property changes with it."""
    if name in record.properties:
        return overlaps((name,), (*change.paths, *change.undetermined))
    return change.can_change_attribute(record.resource_type, name)
