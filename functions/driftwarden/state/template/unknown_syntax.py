"""Find syntax that is not CloudFormation's, which a packaging tool must expand before a stack update.

For example, Rain replaces `!Rain::Constant Name`, and turns a `Modules` section into resources. Taken as it
is written, such a file seems to rename or delete resources.
"""

from collections.abc import Iterator, Mapping
from typing import Any, Final

from driftwarden.core.property_paths import iter_nodes
from driftwarden.state.template.evaluator import list_variables
from driftwarden.state.template.functions import PURE_FUNCTIONS
from driftwarden.state.template.parser import Template

_SECTIONS: Final = frozenset({
    "AWSTemplateFormatVersion", "Conditions", "Description", "Globals", "Hooks", "Mappings", "Metadata",
    "Outputs", "Parameters", "Resources", "Rules", "Transform",
})  # fmt: skip
_FUNCTIONS: Final = frozenset({
    *PURE_FUNCTIONS, "Fn::And", "Fn::FindInMap", "Fn::GetAtt", "Fn::GetAZs", "Fn::GetStackOutput", "Fn::If",
    "Fn::ImportValue", "Fn::Join", "Fn::Not", "Fn::Or", "Fn::Select", "Fn::Sub", "Fn::Transform",
})  # fmt: skip


def list_unknown_syntax(template: Template) -> list[str]:
    """Name each kind of unknown syntax that can affect a resource, such as `the section Modules`."""
    found = [f"the section {name}" for name in template.document if name not in _SECTIONS]
    resources = [
        {key: value for key, value in resource.items() if key != "Metadata"}
        for resource in template.resources.values()
    ]
    sections = [template.parameters, template.conditions, template.mappings, template.outputs]
    found += iter_unknown_expressions([*resources, *sections])
    return list(dict.fromkeys(found))


def iter_unknown_expressions(expression: Any) -> Iterator[str]:
    """Name the unknown functions and variables in a part of a template."""
    for node in iter_nodes(expression):
        if not (isinstance(node, Mapping) and len(node) == 1):
            continue
        ((name, arguments),) = node.items()
        if name.startswith(("Fn::", "Rain::")) and name not in _FUNCTIONS:
            yield f"the function {name.removeprefix('Fn::')}"
        for variable in _list_names(name, arguments):
            if "::" in variable and not variable.startswith(("AWS::", "!")):
                yield f"the variable {variable}"


def _list_names(function: str, arguments: Any) -> list[str]:
    match function, arguments:
        case "Ref", str(name):
            return [name]
        case "Fn::Sub", str(text):
            return list_variables(text)
        case "Fn::Sub", [str(text), Mapping() as own]:
            return [name for name in list_variables(text) if name not in own]
    return []
