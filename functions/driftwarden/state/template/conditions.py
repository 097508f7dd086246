"""Evaluate a template's `Conditions`.

A condition is True or False. If it depends on an unknown value, it is a placeholder text (a token) instead.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from driftwarden.core.errors import ValueUnavailable
from driftwarden.core.unknown_values import has_unknown
from driftwarden.state.template.unknowns import UnknownReasons, collapse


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
