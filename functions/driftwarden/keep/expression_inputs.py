"""List what a template expression reads: `Queue.Arn` and `Stage` for `!Sub "${Queue.Arn}/${Stage}"`."""

from __future__ import annotations

from typing import Any

from driftwarden.core.property_paths import iter_fields, iter_strings
from driftwarden.state.template.evaluator import list_variables


def list_inputs(expression: Any) -> list[str]:
    """Return the names that an expression refers to, and its other sources, such as `Fn::ImportValue`."""
    names = []
    for key, argument in iter_fields(expression):
        if key in ("Ref", "Fn::GetAtt"):
            names.append(".".join(iter_strings(argument)))
        elif key == "Fn::Sub":
            names += _list_sub_inputs(argument)
        elif key in ("Fn::If", "Fn::FindInMap", "Fn::ImportValue", "Fn::GetStackOutput", "Fn::GetAZs"):
            names.append(key)
    return list(dict.fromkeys(names))


def _list_sub_inputs(argument: Any) -> list[str]:
    """Return the variables that an `Fn::Sub` uses, but does not define itself."""
    if not isinstance(argument, list):
        return list_variables(str(argument))
    text, local_variables = argument
    return [name for name in list_variables(str(text)) if name not in local_variables]
