"""The value that `Ref` gives for a parameter of a deployed stack."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from driftwarden.core.errors import ValueUnavailable
from driftwarden.state.template.inputs import ALL_PARAMETERS, StackInputs
from driftwarden.state.template.parser import has_no_echo
from driftwarden.state.template.unknowns import CLOUDFORMATION_MASK, SECRET, UnknownReasons


def read_parameter(
    name: str, declaration: Mapping[str, Any], inputs: StackInputs, reasons: UnknownReasons
) -> Any:
    """Return a parameter's text or list, or a placeholder if it is secret or unknown."""
    kind = declaration["Type"]
    values = inputs.parameters
    if "SSM::Parameter::Value" in kind:
        values = inputs.resolved_parameters

    is_secret_of_parent = name in inputs.secret_parameters or ALL_PARAMETERS in inputs.secret_parameters
    if has_no_echo(declaration) or is_secret_of_parent or values.get(name) == CLOUDFORMATION_MASK:
        return SECRET
    if name not in values:
        return reasons.add(
            f"parameter {name}", ValueUnavailable("CloudFormation did not return its deployed value")
        )
    is_list = "List<" in kind or "CommaDelimitedList" in kind
    if is_list:
        return [item.strip() for item in values[name].split(",")]
    return values[name]
