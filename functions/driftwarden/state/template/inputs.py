"""What resolving a template needs besides the template."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from driftwarden.core.arns import parse_arn
from driftwarden.core.errors import ValueUnavailable
from driftwarden.core.model import Properties, ResourceState
from driftwarden.resources.spec.partition import get_url_suffix
from driftwarden.state.template.stack_outputs import OutputReference, StackOutput

ALL_PARAMETERS: Final = "*"
NO_CONSUMER: Final = ""
"""Replaces the logical id of the resource that uses a value, if no deployed resource does."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StackInputs:
    """The values with which a stack was deployed.

    Attributes:
        stack_id: The stack's ARN.
        physical_ids: CloudFormation's ids by logical id.
        parameters: `ParameterValue` by name. A template's `Default` is never used.
        resolved_parameters: `ResolvedValue` by name, for SSM parameter types.
        secret_parameters: The parameters to which the parent stack passes a secret, or `ALL_PARAMETERS`.
    """

    stack_id: str
    physical_ids: Mapping[str, str] = field(default_factory=dict, repr=False)
    parameters: Mapping[str, str] = field(default_factory=dict, repr=False)
    resolved_parameters: Mapping[str, str] = field(default_factory=dict, repr=False)
    notification_arns: tuple[str, ...] = ()
    secret_parameters: frozenset[str] = frozenset()

    @classmethod
    def from_description(
        cls,
        stack: Mapping[str, Any],
        physical_ids: Mapping[str, str],
        secret_parameters: frozenset[str] = frozenset(),
    ) -> StackInputs:
        """Build the inputs from an item of a `DescribeStacks` response."""

        def get_values(key: str) -> dict[str, str]:
            return {item["ParameterKey"]: item[key] for item in stack.get("Parameters", ()) if key in item}

        return cls(
            stack_id=stack["StackId"],
            physical_ids=physical_ids,
            parameters=get_values("ParameterValue"),
            resolved_parameters=get_values("ResolvedValue"),
            notification_arns=tuple(stack.get("NotificationARNs", ())),
            secret_parameters=secret_parameters,
        )

    @property
    def pseudo_parameters(self) -> dict[str, Any]:
        """The values of the `AWS::` parameters, except for `AWS::NoValue`."""
        partition, _, region, account, resource = parse_arn(self.stack_id)
        return {
            "AWS::AccountId": account,
            "AWS::NotificationARNs": list(self.notification_arns),
            "AWS::Partition": partition,
            "AWS::Region": region,
            "AWS::StackId": self.stack_id,
            "AWS::StackName": resource.split("/")[1],
            "AWS::URLSuffix": get_url_suffix(partition),
        }


class Lookups:
    """Supplies the values that only AWS knows. This base class has none.

    Each method raises `ValueUnavailable` if it has no answer.
    """

    def get_export(self, name: str) -> str:
        """Return the value of an export in the stack's account and region."""
        raise ValueUnavailable("exports were not read")

    def get_nested_output(self, record: ResourceState, name: str) -> str:
        """Return an output of the nested stack `record`, or `***` if it is built from a secret."""
        raise ValueUnavailable("the nested stack's outputs were not read")

    def get_stack_output(self, reference: OutputReference, consumer: str) -> StackOutput:
        """Return another stack's output. `consumer` is the logical id of its user, or `NO_CONSUMER`."""
        raise ValueUnavailable("other stacks were not read")

    def read_attribute(self, record: ResourceState, name: str) -> Any:
        """Return an immutable attribute of a live resource. `record` has its ids, but no properties."""
        raise ValueUnavailable("the attribute was not read")

    def get_deployed_properties(self, logical_id: str) -> Properties | None:
        """Return `ResourceProperties` of the resource's last completed stack event, or None."""
        return None
