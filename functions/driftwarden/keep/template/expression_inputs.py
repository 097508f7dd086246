"""List what a template expression reads: `Queue.Arn` and `Stage` for `!Sub "${Queue.Arn}/${Stage}"`."""

from typing import Any, Final

from driftwarden.core.property_paths import iter_fields, iter_strings
from driftwarden.state.template.evaluator import list_variables

LOOKUP_FUNCTIONS: Final = ("Fn::ImportValue", "Fn::GetStackOutput", "Fn::FindInMap", "Fn::If")


def list_lookup_calls(expression: Any) -> list[dict[str, Any]]:
    """Return each call of one of `LOOKUP_FUNCTIONS` in an expression."""
    return [{key: argument} for key, argument in iter_fields(expression) if key in LOOKUP_FUNCTIONS]


def list_inputs(expression: Any) -> list[str]:
    """Return the names that an expression refers to, and its other sources, such as `Fn::ImportValue`."""
    names = []
    for key, argument in iter_fields(expression):
        if key in ("Ref", "Fn::GetAtt"):
            names.append(".".join(iter_strings(argument)))
        elif key == "Fn::Sub":
            names += _list_sub_inputs(argument)
        elif key in (*LOOKUP_FUNCTIONS, "Fn::GetAZs"):
            names.append(key)
    return list(dict.fromkeys(names))


def _list_sub_inputs(argument: Any) -> list[str]:
    """Return the variables that an `Fn::Sub` uses, but does not define itself."""
    if not isinstance(argument, list):
        return list_variables(str(argument))
    text, local_variables = argument
    return [name for name in list_variables(str(text)) if name not in local_variables]
