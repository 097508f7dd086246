"""Follow a changed value through the intrinsic functions to the place that supplies it.

Suppose that `DelaySeconds` must change from 1 to 9. What is edited depends on its expression:

    1                                   the literal
    !Ref Delay                          nothing in the file, but the deploy must pass `Delay=9`
    !If [IsProd, 1, 0]                  the branch that this stack takes
    !FindInMap [Stages, prod, Delay]    that entry of `Mappings`
"""

import json
import math
import re
from collections.abc import Callable, Mapping
from typing import Any, Final

from driftwarden.core.formatting.names import format_untrusted
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.model import ABSENT, PropertyPath
from driftwarden.core.property_paths import get_value, iter_nodes, iter_strings
from driftwarden.core.unknown_values import has_unknown_or_masked
from driftwarden.keep.patching.list_plan import Element, order_list_operations, plan_list_change
from driftwarden.keep.template.draft import TemplateDraft
from driftwarden.keep.template.expression_inputs import list_inputs
from driftwarden.keep.text.editing import TemplateOperation, apply_operations
from driftwarden.keep.text.refusal import Refusal
from driftwarden.keep.values.eligibility import build_secret_refusal
from driftwarden.keep.values.pairing import normalize
from driftwarden.properties.canonical.document import is_json, try_parse_json
from driftwarden.secrets.by_form.credentials import mask_credentials
from driftwarden.secrets.text.entropy import is_opaque
from driftwarden.secrets.text.references import MASK
from driftwarden.state.template.evaluator import is_function
from driftwarden.state.template.functions import to_text
from driftwarden.state.template.parser import has_no_echo
from driftwarden.state.template.unknown_syntax import iter_unknown_expressions

_NO_VALUE: Final = {"Ref": "AWS::NoValue"}
_TRUE_BRANCH: Final = 1
_FALSE_BRANCH: Final = 2

_CONSTRAINTS: Final[Mapping[str, Callable[[str, Any], object]]] = {
    "Type": lambda text, kind: "Number" not in kind or math.isfinite(float(text)),
    "AllowedValues": lambda text, allowed: text in normalize(allowed),
    "AllowedPattern": lambda text, pattern: re.fullmatch(pattern, text),
    "MinLength": lambda text, limit: len(text) >= int(limit),
    "MaxLength": lambda text, limit: len(text) <= int(limit),
    "MinValue": lambda text, limit: float(text) >= float(limit),
    "MaxValue": lambda text, limit: float(text) <= float(limit),
}
"""The test for each keyword of a parameter's declaration."""


class ExpressionEditor:
    """Collects the operations of one file. The methods raise Refusal.

    Args:
        draft: The file.
        build_expression: Returns what to write, given a new value and the expression that it replaces.

    Attributes:
        operations: In the order in which they must be applied.
        parameters: The new values of parameters.
        notes: What the user should know about the operations.
    """

    def __init__(self, draft: TemplateDraft, build_expression: Callable[[Any, Any], Any]) -> None:
        self._draft = draft
        self._build_expression = build_expression
        self.operations: list[TemplateOperation] = []
        self.parameters: dict[str, str] = {}
        self.notes: list[str] = []

    def writes_only_literals(self, logical_id: str) -> bool:
        """Return whether the operations stay within one resource, and add no reference to another."""
        return not self.parameters and all(
            operation.path[:2] == ("Resources", logical_id)
            and not any(map(is_function, iter_nodes(operation.value)))
            for operation in self.operations
        )

    def change(self, path: PropertyPath, expression: Any, old: Any, new: Any) -> None:
        """Make the expression at `path`, which resolves to `old`, resolve to `new`. Each can be ABSENT.

        The change is made as deep in the expression as possible, so that the rest keeps its text. The first
        case that matches applies. `Fn::If` comes first, because even a removal must leave its other branch.
        """
        if old == new:
            return

        if is_function(expression) and not _is_call(expression, "Fn::If"):
            check_known_syntax(expression)

        is_removed = new is ABSENT or (new == [] and isinstance(expression, list))
        becomes_list = isinstance(new, list) and (isinstance(old, Mapping) or old in new)
        match expression:
            case {"Fn::If": [str(condition), _, _]}:
                self._change_branch(path, expression["Fn::If"], condition, old, new)
            case _ if is_removed:
                self._remove(path, expression, old, new)
            case _ if becomes_list:
                self._convert_to_list(path, expression, old, new)
            case _ if is_function(expression) and old is not ABSENT:
                self._change_function(path, expression, old, new)
            case Mapping() if isinstance(old, Mapping) and isinstance(new, Mapping):
                self._change_map(path, expression, old, new)
            case list() if isinstance(old, list) and isinstance(new, list):
                self._change_list(path, expression, old, new)
            case _:
                self._replace_whole_value(path, expression, old, new)

    def _change_map(
        self, path: PropertyPath, expression: Any, old: Mapping[str, Any], new: Mapping[str, Any]
    ) -> None:
        self._check_added_ids(expression, old, new)
        for key in {**new, **old}:  # Additions come first, so that the map is never empty.
            step = (key,)
            self.change(path + step, get_value(expression, step), get_value(old, step), get_value(new, step))

    def _check_added_ids(self, expression: Any, old: Mapping[str, Any], new: Mapping[str, Any]) -> None:
        """Refuse a literal id that replaces a reference under another key of a map.

        For example, a route loses `GatewayId: !Ref Gateway` and gets `NatGatewayId: nat-0a1b2c3d`.
        """
        removed_expressions = [expression.get(key) for key in old if key not in new]
        added_values = [new[key] for key in new if key not in old]
        for text in iter_strings(added_values):
            if is_opaque(text):
                self._build_expression(text, removed_expressions)  # Refuses the id if a reference is lost.

    def _remove(self, path: PropertyPath, expression: Any, old: Any, new: Any) -> None:
        """Remove or empty a value. Inactive branches in it stay, because other stacks need them."""
        has_conditional_members = not is_function(expression) and "Fn::If" in list_inputs(expression)
        if not has_conditional_members:
            self.operations.append(TemplateOperation(path, new))
        elif isinstance(expression, list):
            self._change_list(path, expression, old, [])
        else:
            self.change(path, expression, old, {})

    def _convert_to_list(self, path: PropertyPath, expression: Any, old: Any, new: list[Any]) -> None:
        """Turn a single value, such as a policy's only statement, into a list."""
        if isinstance(old, Mapping):
            self.operations.append(TemplateOperation(path, [expression], "wrap"))
            self._change_list(path, [expression], [old], new)
            return

        elements = []
        for value in new:
            if value == old:
                elements.append(expression)
            else:
                elements.append(self._to_expression(value))
        self.operations.append(TemplateOperation(path, elements))

    def _replace_whole_value(self, path: PropertyPath, expression: Any, old: Any, new: Any) -> None:
        if has_unknown_or_masked(old):
            raise Refusal(
                "The value comes from a dynamic reference", "Change it in the service that stores it"
            )

        check_known_syntax(expression)
        has_references = any(is_function(node) for node in iter_nodes(expression))
        if is_json(expression) and isinstance(new, Mapping | list):
            document = self._edit_json_text(expression, new)
            written = self._to_expression(document, expression)
        elif has_references and old is not ABSENT and new != []:
            raise Refusal(
                "The live value has a different structure than the template's value, so the template's "
                "references would be lost"
            )
        elif isinstance(expression, str) and isinstance(new, int | float):
            written = to_text(new)  # A quoted number stays quoted.
        else:
            written = self._to_expression(new, expression)
        self.operations.append(TemplateOperation(path, written))

    def _to_expression(self, value: Any, old_expression: Any = None) -> Any:
        if has_unknown_or_masked(value):
            raise Refusal("The new value would contain a secret, a dynamic reference or an unknown value")
        return self._build_expression(value, old_expression)

    def _change_branch(
        self, path: PropertyPath, arguments: list[Any], condition: str, old: Any, new: Any
    ) -> None:
        is_true = self._draft.evaluator.conditions.evaluate(condition)
        if not isinstance(is_true, bool):
            raise Refusal(f"The value depends on the condition {condition}, whose result is unknown")

        index = _TRUE_BRANCH if is_true else _FALSE_BRANCH
        path = (*path, "Fn::If", index)
        branch = arguments[index]
        if new is ABSENT and not _is_call(branch, "Fn::If"):
            self.operations.append(TemplateOperation(path, _NO_VALUE))
        else:
            self.change(path, branch, old, new)

    def _change_function(self, path: PropertyPath, expression: Any, old: Any, new: Any) -> None:
        parameters = self._draft.source.parameters
        parameter_by_variable = {"${" + name + "}": name for name in parameters}
        match expression:
            # The id of one of the stack's resources is no value to pass to a deploy.
            case {"Ref": str(name)} if name in parameters and not self._is_resource_id(new):
                self._change_parameter(name, new)
            case {"Fn::Sub": str(text)} if text in parameter_by_variable:
                self._change_parameter(parameter_by_variable[text], new)
            case {"Fn::FindInMap": [_, _, _]}:
                self._change_mapping_entry(expression["Fn::FindInMap"], old, new)
            case _:
                self._replace_function(path, expression, old, new)

    def _change_mapping_entry(self, arguments: list[Any], old: Any, new: Any) -> None:
        keys = [str(key) for key in normalize(self._draft.evaluator.evaluate(arguments))]
        path = ("Mappings", *keys)
        entry = get_value(self._draft.source.document, path)
        if entry is ABSENT:
            raise Refusal("The value comes from a mapping entry that cannot be determined")
        _check_credential_name(path[-1], new)

        literal_editor = ExpressionEditor(self._draft, _build_literal)  # Mappings allow no references.
        literal_editor.change(path, entry, old, new)
        self.operations.extend(literal_editor.operations)

    def _replace_function(self, path: PropertyPath, expression: Any, old: Any, new: Any) -> None:
        """Write a new expression in place of one that has no single input to change, such as `Fn::Join`."""
        _check_function_replaceable(expression, old)
        written = self._to_expression(new, expression)
        self.operations.append(TemplateOperation(path, written))

        lost_inputs = [name for name in list_inputs(expression) if name not in list_inputs(written)]
        if names := [name for name in lost_inputs if name in self._draft.source.parameters]:
            location = format_path(path[1:])  # Without `Resources`.
            self.notes.append(f"{location} no longer uses the parameter {', '.join(names)}.")

    def _is_resource_id(self, value: Any) -> bool:
        """Return whether the whole value would be written as a reference to a resource of this stack."""
        try:
            written = self._build_expression(value, None)
        except Refusal:
            return False
        if _is_call(written, "Fn::Sub"):
            return False
        names = list_inputs(written)
        return any(name.partition(".")[0] in self._draft.template.resources for name in names)

    def _change_parameter(self, name: str, new: Any) -> None:
        template = self._draft.source
        self.parameters[name] = _format_parameter_value(name, template.parameters[name], new)
        if name in iter_strings(template.document.get("Rules")):
            self.notes.append(f"Check that the template's Rules allow the new value of the parameter {name}.")

    def _change_list(
        self, path: PropertyPath, expressions: list[Any], old: list[Any], new: list[Any]
    ) -> None:
        """Change, insert and remove single elements, so that the others keep their text."""
        elements = self._list_elements(expressions, old)
        plan = plan_list_change(elements, new, end_position=len(expressions))
        for element, new_value in plan.kept:
            self.change((*path, element.position), element.expression, element.value, new_value)

        insertions = []
        for position, value, old_expression in plan.inserted:
            check_known_syntax(old_expression)
            if value in old:  # The file has an expression for this value, so reuse it.
                written = elements[old.index(value)].expression
            else:
                written = self._to_expression(value, old_expression)
            insertions.append(TemplateOperation((*path, position), written, "insert"))

        removals = []
        for element in plan.removed:
            if _is_call(element.expression, "Fn::If"):  # It loses only this stack's branch.
                self.change((*path, element.position), element.expression, element.value, ABSENT)
            else:
                check_known_syntax(element.expression)
                removals.append(TemplateOperation((*path, element.position), ABSENT))
        self.operations.extend(order_list_operations(removals, insertions))

    def _list_elements(self, expressions: list[Any], values: list[Any]) -> list[Element]:
        """Match a list's resolved values with its expressions, skipping those that give `AWS::NoValue`."""
        evaluate = self._draft.evaluator.evaluate
        positions = [position for position, item in enumerate(expressions) if evaluate(item) is not ABSENT]
        if len(positions) != len(values):
            raise Refusal("Driftwarden cannot tell which elements of the list the file declares")
        return [
            Element(position, expressions[position], value)
            for position, value in zip(positions, values, strict=True)
        ]

    def _edit_json_text(self, text: str, new: Any) -> str:
        """Edit the JSON inside a string, so that its layout stays."""
        editor = ExpressionEditor(self._draft, _build_literal)
        document = try_parse_json(text)
        editor.change((), document, document, new)
        is_object = text.lstrip().startswith("{")
        replaces_whole_document = any(not operation.path for operation in editor.operations)
        if is_object and not replaces_whole_document:
            return apply_operations(text, editor.operations)
        return json.dumps(new)


def check_known_syntax(expression: Any) -> None:
    """Refuse to replace what a packaging tool expands, such as `!Rain::Constant Wait`."""
    if unknown := next(iter_unknown_expressions(expression), ""):
        raise Refusal(
            f"The value comes from {format_untrusted(unknown)}, which Driftwarden does not know",
            "Change the value where your packaging tool reads it",
        )


def _check_function_replaceable(expression: Any, old: Any) -> None:
    """Refuse to replace a function whose result is secret, unknown or a whole document."""
    if has_unknown_or_masked(old):
        raise Refusal("The file builds the value from a secret, or from a value that is unknown")
    is_json_object = isinstance(try_parse_json(old), Mapping)
    is_multiline = isinstance(old, str) and "\n" in old.strip()
    if is_json_object or is_multiline or "Fn::Base64" in expression:
        function = next(iter(expression))
        raise Refusal(f"The value is a document that {function} builds")


def _build_literal(value: Any, _old_expression: Any) -> Any:
    return value


def _is_call(expression: Any, function: str) -> bool:
    return get_value(expression, (function,)) is not ABSENT


def _format_parameter_value(name: str, declaration: Mapping[str, Any], value: Any) -> str:
    """Return a value as a deploy passes it, such as `80,443` for `[80, 443]`.

    Raises:
        Refusal: The parameter is secret, is read from Parameter Store, or does not allow the value.
    """
    if "SSM::Parameter::Value" in declaration["Type"]:
        raise Refusal(
            f"The parameter {name} reads the value from Parameter Store",
            "Change the value in Parameter Store",
        )
    if has_no_echo(declaration):
        raise Refusal(f"The parameter {name} has NoEcho", "Pass the live value yourself when you deploy")
    _check_credential_name(name, value)

    if isinstance(value, list):
        texts = normalize(value)
    elif isinstance(value, str):
        texts = [value]
    else:
        texts = [normalize(value)]

    for keyword in _CONSTRAINTS:
        if keyword in declaration and not _meets_constraint(texts, keyword, declaration[keyword]):
            raise Refusal(
                f"The {keyword} of the parameter {name} does not allow the value",
                "Relax that constraint first",
            )
    return ",".join(map(str, texts))


def _check_credential_name(name: str, value: Any) -> None:
    """Refuse a credential that only the name of its parameter or mapping entry reveals."""
    if mask_credentials(value, (name,), "", lambda _: MASK) != value:
        raise build_secret_refusal()


def _meets_constraint(texts: list[str], keyword: str, constraint: Any) -> bool:
    is_allowed = _CONSTRAINTS[keyword]
    try:
        return all(is_allowed(text, constraint) for text in texts)
    except TypeError, ValueError, re.error:
        return False
