"""Evaluate a template's intrinsic functions.

A part that cannot be evaluated becomes a token (see `unknowns.py`), so that the rest can still be compared.
For example, `!Sub "${Bucket.Arn}/*"` gives a token followed by `/*` if the ARN is unknown.

Tokens are text, so `+` combines them. `token + SECRET` is an unknown value that must be masked, and
`token + OPTIONAL` is one that may be `AWS::NoValue`. `collapse` reduces a value to the tokens in it.

A condition is True or False, or a token if it depends on an unknown value.
"""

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
from driftwarden.state.template.inputs import ALL_PARAMETERS, StackInputs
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

REF_ATTRIBUTE: Final = ""
"""The attribute name that asks for a resource's `Ref`. It is empty, as `${Queue}` names no attribute."""

UNKNOWN_ZONES: Final = format_unknown("GetAZs")

_VARIABLE: Final = re.compile(r"\$\{(!|[^${}]*\})")
"""Matches `${Name}`, and the `${!` that stands for a literal `${`."""


class ConditionEvaluator:
    """Evaluates each condition at most once.

    Args:
        definitions: The template's `Conditions` section.
        evaluate_value: Evaluates any other function, such as `Fn::Equals`.
        reasons: Collects why conditions are unknown.
    """

    def __init__(
        self, definitions: Mapping[str, Any], evaluate_value: Callable[[Any], Any], reasons: UnknownReasons
    ) -> None:
        self._definitions = definitions
        self._evaluate_value = evaluate_value
        self._reasons = reasons
        self._results: dict[str, bool | str] = {}

    def evaluate(self, name: str) -> bool | str:
        """Return the value of a named condition, or a token if it is unknown."""
        if name not in self._results:
            label = f"condition {name}"
            # A circular reference finds this entry, which ends the recursion.
            self._results[name] = self._reasons.add(label, ValueUnavailable("it refers to itself"))
            try:
                result = self.evaluate_expression(self._definitions.get(name))
            except RecursionError:
                result = self._reasons.add(label, ValueUnavailable("its chain of references is too long"))
            if isinstance(result, str):
                result = self._reasons.add(label, self._reasons.explain(result))
            self._results[name] = result
        return self._results[name]

    def evaluate_expression(self, expression: Any) -> bool | str:
        """Return the value of an expression such as `Fn::And`, or a token if it is unknown."""
        match expression:
            case {"Condition": str(name)}:
                return self.evaluate(name)
            case {"Fn::Not": [operand]}:
                result = self.evaluate_expression(operand)
                if isinstance(result, str):
                    return result
                return not result
            case {"Fn::And": list(operands)} | {"Fn::Or": list(operands)}:
                # One True decides an `Or`, and one False an `And`, even if other operands are unknown.
                decisive = "Fn::Or" in expression
                results = list(map(self.evaluate_expression, operands))
                if decisive in results:
                    return decisive
                if has_unknown(results):
                    return collapse(results)
                return not decisive

        value = self._evaluate_value(expression)
        if str(value).lower() in ("true", "false"):
            return str(value).lower() == "true"
        if has_unknown(value):
            return collapse(value)
        return self._reasons.add("a condition", ValueUnavailable("it is not a boolean"))


def is_function(value: Any) -> bool:
    """Return whether a template value is a call of an intrinsic function."""
    if not isinstance(value, Mapping):
        return False
    if "Fn::Transform" in value:
        return True
    return len(value) == 1 and all(name == "Ref" or name.startswith("Fn::") for name in value)


def list_variables(text: str) -> list[str]:
    """Return the names that the text of an `Fn::Sub` refers to."""
    return [name[:-1].strip() for name in _VARIABLE.findall(text) if name != "!"]


class Evaluator:
    """Evaluates the expressions of one template.

    Args:
        template: The parsed template.
        inputs: The stack's parameter values.
        get_attribute: Returns a resource's attribute by logical id and name, which can be `REF_ATTRIBUTE`.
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
        self.conditions = ConditionEvaluator(template.conditions, self.evaluate, self.reasons)
        self._budget = SizeBudget(template.size)
        self.parameters = {
            name: _read_parameter(name, declaration, inputs, self.reasons)
            for name, declaration in template.parameters.items()
        }
        self.parameters |= {**inputs.pseudo_parameters, "AWS::NoValue": ABSENT}

        # These evaluate their own arguments, and can have a result although some are unknown.
        self._lazy_functions: dict[str, Callable[[Any], Any]] = {
            "Fn::FindInMap": self._find_in_map,
            "Fn::If": self._choose_branch,
            "Fn::Join": self._join,
            "Fn::Select": self._select,
            "Fn::Sub": self._substitute,
        }
        self._eager_functions: dict[str, Callable[[Any], Any]] = {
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
        except BudgetExceededError, RecursionError:
            token = self._mark_unknown("the value", "it exceeds the size limit for evaluating this template")
            if self._may_have_secret:
                return token + SECRET
            return token

    @cached_property
    def _may_have_secret(self) -> bool:
        return SECRET in self.parameters.values() or has_secret(self.template.document)

    def _evaluate(self, value: Any) -> Any:
        if not isinstance(value, Mapping | list):
            return self._budget.count(value)
        self._budget.spend()
        if isinstance(value, list):
            items = [item for item in map(self._evaluate, value) if item is not ABSENT]
            if not any(map(is_optional, items)):
                return items
            return collapse(items) + OPTIONAL
        if is_function(value):
            name = next(iter(value))
            if len(value) > 1:  # Only this function can have other keys beside it.
                name = "Fn::Transform"
            return self._budget.count(self._call(name, value[name]))
        fields = {self._budget.count(key): self._evaluate(item) for key, item in value.items()}
        return {key: item for key, item in fields.items() if item is not ABSENT}

    def _call(self, name: str, arguments: Any) -> Any:
        label = name.removeprefix("Fn::")
        try:
            if name in self._lazy_functions:
                return self._lazy_functions[name](arguments)
            values = self._evaluate(arguments)
            if name not in self._eager_functions:
                return self._mark_unsupported(label, values)
            # CloudFormation resolves a dynamic reference before it encodes or compares the text.
            if has_unknown(values) or (name in ("Fn::Base64", "Fn::Equals") and has_secret(values)):
                return collapse(values)
            return self._eager_functions[name](values)
        except ValueUnavailable as error:
            token = self._mark_unknown(label, str(error))
        except LookupError, TypeError, ValueError:
            token = self._mark_unknown(label, "its arguments are not valid")

        # The arguments were not all evaluated, so the deployed result may contain a secret.
        if SECRET in self.parameters.values() or has_secret(arguments):
            return token + SECRET
        return token

    def _mark_unsupported(self, function: str, arguments: Any) -> str:
        token = self._mark_unknown(function, "its deployed result is not available")
        if has_secret(arguments):
            return token + SECRET
        return token

    def _mark_unknown(self, expression: str, reason: str) -> str:
        return self.reasons.add(expression, ValueUnavailable(reason))

    def _resolve_name(self, name: Any) -> Any:
        if name in self.parameters:
            return self.parameters[name]
        return self._resolve_attribute(name)

    def _resolve_attribute(self, arguments: Any) -> Any:
        if isinstance(arguments, list):
            name = ".".join(arguments)
        else:
            name = to_text(arguments)
        logical_id, _, attribute = name.partition(".")  # Without a dot, this gives `REF_ATTRIBUTE`.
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
        if isinstance(name, str):
            condition = self.conditions.evaluate(name)
        else:
            condition = self.conditions.evaluate_expression(name)
        if condition is True:
            return self._evaluate(if_true)
        if condition is False:
            return self._evaluate(if_false)

        branches = [self._evaluate(if_true), self._evaluate(if_false)]
        if branches[0] == branches[1]:
            return branches[0]
        token = collapse([condition, branches])
        if any(is_optional(branch) for branch in branches):
            return token + OPTIONAL
        return token

    def _find_in_map(self, arguments: Any) -> Any:
        name, first, second, *options = map(self._evaluate, require_list(arguments))
        if has_unknown([name, first, second]):
            return collapse([name, first, second, options])
        value = get_value(self.template.mappings, tuple(map(to_text, (name, first, second))))
        if value is not ABSENT:
            return value
        return dict(options[0]).get("DefaultValue", ABSENT)

    def _select(self, arguments: Any) -> Any:
        index, items = map(self._evaluate, require_list(arguments))
        if has_unknown(index) or (isinstance(items, str) and has_unknown(items)):
            return collapse([index, items])
        by_index = dict(enumerate(require_list(items)))  # Unlike a list, it rejects a negative index.
        return by_index[int(to_text(index))]

    def _join(self, arguments: Any) -> str:
        delimiter, items = map(self._evaluate, require_list(arguments))
        if isinstance(items, str) and has_unknown(items):
            return collapse([delimiter, items])
        self._budget.spend(len(to_text(delimiter)) * len(items))
        return to_text(delimiter).join(map(to_text, require_list(items)))

    def _substitute(self, arguments: Any) -> str:
        if isinstance(arguments, list):
            text, declared = arguments
        else:
            text = arguments
            declared = {}
        variables = {name: self._evaluate(item) for name, item in dict(declared).items()}

        def replace(match: re.Match[str]) -> str:
            if match[1] == "!":
                return "${"
            name = match[1][:-1].strip()
            if name in variables:
                value = variables[name]
            else:
                value = self._resolve_name(name)
            self._budget.count(value)
            if value is ABSENT:
                return ""
            return to_text(value).replace(OPTIONAL, "")

        return _VARIABLE.sub(replace, to_text(self._evaluate(text)))


def _read_parameter(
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
