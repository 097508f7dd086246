"""Evaluate parameters, conditions and intrinsic functions."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from functools import cached_property
from typing import Any, Final

from driftwarden.core.errors import ValueUnavailable
from driftwarden.core.model import ABSENT
from driftwarden.core.property_paths import get_value
from driftwarden.core.unknown_values import format_unknown, has_unknown
from driftwarden.state.template.budget import BudgetExceededError, SizeBudget
from driftwarden.state.template.functions import PURE_FUNCTIONS, require_list, to_text
from driftwarden.state.template.inputs import StackInputs
from driftwarden.state.template.parser import Template, has_no_echo
from driftwarden.state.template.unknowns import (
    CLOUDFORMATION_MASK,
    OPTIONAL,
    SECRET,
    UnknownReasons,
    collapse,
    has_secret,
    is_optional,
)

UNKNOWN_ZONES: Final = format_unknown("GetAZs")

_VARIABLE: Final = re.compile(r"\$\{(!|[^${}]*\})")


def is_function(value: Any) -> bool:
    """Return whether a template value is a call of an intrinsic function."""
    if not isinstance(value, Mapping):
        return False
    return "Fn::Transform" in value or (
        len(value) == 1 and all(name == "Ref" or name.startswith("Fn::") for name in value)
    )


def list_variables(text: str) -> list[str]:
    """Return the names that the text of an `Fn::Sub` refers to."""
    return [name[:-1].strip() for name in _VARIABLE.findall(text) if name != "!"]


class Evaluator:
    """Evaluates the expressions of one template.

    Args:
        template: The parsed template.
        inputs: The stack's parameter values.
        get_attribute: Returns a resource's attribute by logical id and name, or its `Ref` if the name is "".
        get_export: Returns an export by name. Both functions may raise `ValueUnavailable`.
        reasons: Collects why values are unknown. Evaluators that exchange values share it.
        functions: Further intrinsic functions by name. Each receives its evaluated arguments.
    """

    def __init__(
        self,
        template: Template,
        inputs: StackInputs,
        get_attribute: Callable[[str, str], Any],
        get_export: Callable[[str], str],
        *,
        reasons: UnknownReasons | None = None,
        functions: Mapping[str, Callable[[Any], Any]] | None = None,
    ) -> None:
        self.reasons = reasons or UnknownReasons()
        self.template = template
        self._get_attribute = get_attribute
        self._get_export = get_export
        self._conditions: dict[str, bool | str] = {}
        self._budget = SizeBudget(template.size)
        self.parameters = {name: self._read_parameter(name, inputs) for name in template.parameters}
        self.parameters |= {**inputs.pseudo_parameters, "AWS::NoValue": ABSENT}
        self._functions: dict[str, Callable[[Any], Any]] = {
            "Fn::FindInMap": self._find_in_map,
            "Fn::If": self._choose_branch,
            "Fn::Join": self._join,
            "Fn::Select": self._select,
            "Fn::Sub": self._substitute,
        }
        self._strict_functions: dict[str, Callable[[Any], Any]] = {
            **PURE_FUNCTIONS,
            **(functions or {}),
            "Fn::GetAtt": self._resolve_attribute,
            "Fn::ImportValue": self._import_value,
            "Ref": self._resolve_name,
        }
        """The functions whose result is unknown if any part of an argument is."""

    def evaluate(self, value: Any) -> Any:
        """Return a JSON value with tokens for its unknown parts, or ABSENT for `AWS::NoValue`.

        A value that exceeds the template's `SizeBudget`, or Python's recursion limit, is unknown as a whole.
        """
        try:
            with self._budget.limit_value():
                return self._evaluate(value)
        except (BudgetExceededError, RecursionError):
            token = self._mark("the value", "it exceeds the size limit for evaluating this template")
            return token + (SECRET if self._may_have_secret else "")

    @cached_property
    def _may_have_secret(self) -> bool:
        return SECRET in self.parameters.values() or has_secret(self.template.document)

    def _evaluate(self, value: Any) -> Any:
        if not isinstance(value, Mapping | list):
            return self._budget.count(value)
        self._budget.spend()
        if isinstance(value, list):
            items = [item for item in map(self._evaluate, value) if item is not ABSENT]
            return collapse(items) + OPTIONAL if any(map(is_optional, items)) else items
        if is_function(value):
            name = "Fn::Transform" if len(value) > 1 else next(iter(value))
            return self._budget.count(self._call(name, value[name]))
        fields = {self._budget.count(key): self._evaluate(item) for key, item in value.items()}
        return {key: item for key, item in fields.items() if item is not ABSENT}

    def evaluate_condition(self, name: str) -> bool | str:
        """Return the value of a named condition, or a token if it is unknown."""
        if name not in self._conditions:
            label = f"condition {name}"
            self._conditions[name] = self.reasons.add(label, ValueUnavailable("it refers to itself"))
            try:
                result = self._test(self.template.conditions.get(name))
            except RecursionError:
                result = self._mark(label, "its chain of references is too long")
            if isinstance(result, str):
                result = self.reasons.add(label, self.reasons.explain(result))
            self._conditions[name] = result
        return self._conditions[name]

    def _test(self, expression: Any) -> bool | str:
        match expression:
            case {"Condition": str(name)}:
                return self.evaluate_condition(name)
            case {"Fn::Not": [operand]}:
                result = self._test(operand)
                return result if isinstance(result, str) else not result
            case {"Fn::And": list(operands)} | {"Fn::Or": list(operands)}:
                decisive, results = "Fn::Or" in expression, list(map(self._test, operands))
                if decisive in results:
                    return decisive
                return collapse(results) if has_unknown(results) else not decisive
        value = self.evaluate(expression)
        if str(value).lower() in ("true", "false"):
            return str(value).lower() == "true"
        return collapse(value) if has_unknown(value) else self._mark("a condition", "it is not a boolean")

    def _read_parameter(self, name: str, inputs: StackInputs) -> Any:
        declaration = self.template.parameters[name]
        kind = declaration["Type"]
        values = inputs.resolved_parameters if "SSM::Parameter::Value" in kind else inputs.parameters
        is_no_echo = has_no_echo(declaration)
        if is_no_echo or inputs.secret_parameters & {name, "*"} or values.get(name) == CLOUDFORMATION_MASK:
            return SECRET
        if name not in values:
            return self._mark(f"parameter {name}", "CloudFormation did not return its deployed value")
        is_list = "List<" in kind or "CommaDelimitedList" in kind
        return [item.strip() for item in values[name].split(",")] if is_list else values[name]

    def _call(self, name: str, arguments: Any) -> Any:
        label = name.removeprefix("Fn::")
        try:
            if name in self._functions:
                return self._functions[name](arguments)
            values = self._evaluate(arguments)
            if name not in self._strict_functions:
                token = self._mark(label, "its deployed result is not available")
                return token + SECRET if has_secret(values) else token
            # CloudFormation resolves a dynamic reference before it encodes or compares the text.
            if has_unknown(values) or (name in ("Fn::Base64", "Fn::Equals") and has_secret(values)):
                return collapse(values)
            return self._strict_functions[name](values)
        except (LookupError, TypeError, ValueError, ValueUnavailable) as error:
            reason = str(error) if isinstance(error, ValueUnavailable) else "its arguments are not valid"
            # The arguments were not all evaluated, so the deployed result may contain a secret.
            may_be_secret = SECRET in self.parameters.values() or has_secret(arguments)
            return self._mark(label, reason) + (SECRET if may_be_secret else "")

    def _mark(self, expression: str, reason: str) -> str:
        return self.reasons.add(expression, ValueUnavailable(reason))

    def _resolve_name(self, name: Any) -> Any:
        return self.parameters[name] if name in self.parameters else self._resolve_attribute(name)

    def _resolve_attribute(self, arguments: Any) -> Any:
        name = ".".join(arguments) if isinstance(arguments, list) else to_text(arguments)
        logical_id, _, attribute = name.partition(".")
        try:
            return self._get_attribute(logical_id, attribute)
        except ValueUnavailable as error:
            return self.reasons.add(name, error)

    def _import_value(self, name: Any) -> str:
        try:
            return self._get_export(to_text(name))
        except ValueUnavailable as error:
            return self.reasons.add(f"export {name}", error)

    def _choose_branch(self, arguments: Any) -> Any:
        name, if_true, if_false = require_list(arguments)
        condition = self.evaluate_condition(name) if isinstance(name, str) else self._test(name)
        if isinstance(condition, bool):
            return self._evaluate(if_true if condition else if_false)
        branches = [self._evaluate(if_true), self._evaluate(if_false)]
        if branches[0] == branches[1]:
            return branches[0]
        return collapse([condition, branches]) + (OPTIONAL if any(map(is_optional, branches)) else "")

    def _find_in_map(self, arguments: Any) -> Any:
        name, first, second, *options = map(self._evaluate, require_list(arguments))
        if has_unknown([name, first, second]):
            return collapse([name, first, second, options])
        value = get_value(self.template.mappings, tuple(map(to_text, (name, first, second))))
        return dict(options[0]).get("DefaultValue", ABSENT) if value is ABSENT else value

    def _select(self, arguments: Any) -> Any:
        index, items = map(self._evaluate, require_list(arguments))
        if has_unknown(index) or (isinstance(items, str) and has_unknown(items)):
            return collapse([index, items])
        return dict(enumerate(require_list(items)))[int(to_text(index))]

    def _join(self, arguments: Any) -> str:
        delimiter, items = map(self._evaluate, require_list(arguments))
        if isinstance(items, str) and has_unknown(items):
            return collapse([delimiter, items])
        self._budget.spend(len(to_text(delimiter)) * len(items))
        return to_text(delimiter).join(map(to_text, require_list(items)))

    def _substitute(self, arguments: Any) -> str:
        text, declared = arguments if isinstance(arguments, list) else (arguments, {})
        variables = {name: self._evaluate(item) for name, item in dict(declared).items()}

        def replace(match: re.Match[str]) -> str:
            if match[1] == "!":
                return "${"
            name = match[1][:-1].strip()
            value = self._budget.count(variables[name] if name in variables else self._resolve_name(name))
            return "" if value is ABSENT else to_text(value).replace(OPTIONAL, "")

        return _VARIABLE.sub(replace, to_text(self._evaluate(text)))
