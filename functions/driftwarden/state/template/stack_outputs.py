"""The arguments and the result of `Fn::GetStackOutput`.

CloudFormation reads the output when it deploys the consuming stack. Unlike an export, the output can change
or disappear afterwards (CloudFormation Template Reference, "Fn::GetStackOutput").
"""

import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from driftwarden.core.arns import parse_arn
from driftwarden.core.errors import ValueUnavailable
from driftwarden.core.model import REGION_PATTERN, CurrentOutputs, ResourceState
from driftwarden.core.property_paths import overlaps
from driftwarden.state.template.functions import to_text


@dataclass(frozen=True, slots=True, kw_only=True)
class OutputReference:
    """An output of another stack. `stack` is a name, an alias or an ARN."""

    stack: str
    name: str
    region: str
    is_in_other_account: bool

    @classmethod
    def parse(cls, arguments: Any, pseudo_parameters: Mapping[str, Any]) -> OutputReference:
        """Parse the evaluated arguments, with the consuming stack's region and account as defaults.

        Raises:
            LookupError, TypeError, ValueError: The arguments are not valid.
        """
        fields = dict(arguments)
        region = to_text(fields.get("Region") or pseudo_parameters["AWS::Region"])
        if not re.fullmatch(REGION_PATTERN, region):
            raise ValueError(region)
        is_in_other_account = False
        if role_arn := fields.get("RoleArn"):
            is_in_other_account = parse_arn(to_text(role_arn)).account != pseudo_parameters["AWS::AccountId"]
        return cls(
            stack=to_text(fields["StackName"]),
            name=to_text(fields["OutputName"]),
            region=region,
            is_in_other_account=is_in_other_account,
        )

    @property
    def label(self) -> str:
        """Names the output in messages."""
        return f"output {self.name} of {self.stack}"

    def require_own_account(self) -> None:
        """Raise `ValueUnavailable` for another account's output. A template must not choose our role."""
        if self.is_in_other_account:
            raise ValueUnavailable("that stack is in another account")


@dataclass(frozen=True, slots=True, kw_only=True)
class StackOutput:
    """The current value of an output.

    Attributes:
        value: The mask if the output is built from a secret.
        may_have_changed: Whether its stack was updated after the consuming resource was deployed.
    """

    value: str = field(repr=False)
    may_have_changed: bool


def add_current_outputs(
    record: ResourceState, current: ResourceState, locators: Collection[str]
) -> ResourceState:
    """Return the record with the values that a scan may confirm.

    Args:
        record: The resource, in which the outputs that may have changed are unknown.
        current: The same resource with the current values of those outputs.
        locators: The properties from which the resource's id and read request are built.
    """
    still_unknown = [value.path for value in current.unknown_values]
    paths = tuple(value.path for value in record.unknown_values if not overlaps(value.path, still_unknown))
    if not paths or current.no_echo_leaves != record.no_echo_leaves:
        return record

    outputs = CurrentOutputs(resolved=current.properties, unresolved=record.properties, paths=paths)
    assumed = {name: current.properties[name] for name in sorted(locators) if overlaps((name,), paths)}
    needs_outputs_for_id = record.id_error is not None and current.id_error is None
    if not needs_outputs_for_id or not assumed:
        return replace(record, current_outputs=outputs)

    # The resource can be located only with the current outputs. Its id is then a guess, and not verified.
    return replace(
        record,
        physical_id=current.physical_id,
        id_error=None,
        id_verified=False,
        is_missing=current.is_missing,
        properties={**record.properties, **assumed},
        unknown_values=tuple(value for value in record.unknown_values if value.path[0] not in assumed),
        current_outputs=replace(outputs, locators=tuple(assumed)),
    )
