"""Choose the parameter values with which a new template is evaluated."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from driftwarden.core.unknown_values import has_unknown
from driftwarden.keep.declarations import mark_undetermined
from driftwarden.predeploy.deployed import DeployedStack
from driftwarden.state.template.evaluator import Evaluator
from driftwarden.state.template.functions import to_text
from driftwarden.state.template.parser import Template
from driftwarden.state.template.unknowns import SECRET, collapse


@dataclass(frozen=True, slots=True, kw_only=True)
class ParameterValues:
    """What a deployment passes to a stack. Any other parameter gets its default.

    Attributes:
        given: Values that may differ from the deployed ones. They can contain tokens.
        kept: Deployed values that are used again.
        resolved: The values of SSM parameter types, if CloudFormation has already read them.
        secret: The parameters to which a parent stack passes a secret.
    """

    given: Mapping[str, Any] = field(default_factory=dict, repr=False)
    kept: Mapping[str, str] = field(default_factory=dict, repr=False)
    resolved: Mapping[str, str] = field(default_factory=dict, repr=False)
    secret: frozenset[str] = frozenset()

    def apply(self, template: Template, deployed: DeployedStack, **lookups: Any) -> Evaluator:
        """Return an evaluator with these values. `lookups` are the other arguments of `Evaluator`."""
        texts = {name: self._choose(name, item, deployed) for name, item in template.parameters.items()}
        used = json.dumps([template.resources, template.conditions, template.outputs])
        resolved = {
            name: self.resolved.get(name) or (text if has_unknown(text) else deployed.read_parameter(text))
            for name, text in texts.items()
            if "SSM::Parameter::Value" in template.parameters[name]["Type"] and name in used
        }
        inputs = replace(
            deployed.inputs, parameters=texts, resolved_parameters=resolved, secret_parameters=self.secret
        )
        evaluator = Evaluator(template, inputs, reasons=deployed.access.reasons, **lookups)
        for name, text in (texts | resolved).items():
            if evaluator.parameters[name] == SECRET:
                evaluator.parameters[name] += self._mark_secret(name, text, deployed)
            elif has_unknown(text):
                evaluator.parameters[name] = text  # A list would claim to know its length.
            elif deployed.evaluator is None and template.parameters[name]["Type"] == "Number":
                evaluator.parameters[name] = _parse_number(text)
        return evaluator

    def _choose(self, name: str, declaration: Mapping[str, Any], deployed: DeployedStack) -> str:
        value = self.given.get(name, self.kept.get(name, declaration.get("Default")))
        try:
            return ",".join(map(to_text, value)) if isinstance(value, list) else to_text(value)
        except TypeError:
            reason = "it has no value; pass one with --parameters"
            return mark_undetermined(deployed.access.reasons, f"parameter {name}", reason)

    def _mark_secret(self, name: str, text: str, deployed: DeployedStack) -> str:
        """Return the tokens that say whether a secret changes. Its deployed value cannot be read."""
        if name in self.kept and name not in self.given:
            return ""
        if tokens := collapse([text, SECRET]).replace(SECRET, ""):
            return tokens
        reason = "it is a secret, so it cannot be compared with the deployed value"
        return mark_undetermined(deployed.access.reasons, f"parameter {name}", reason)


def _parse_number(text: str) -> Any:
    """Cdkd keeps a `Number` parameter as a number, whereas CloudFormation passes text."""
    try:
        return float(text) if "." in text else int(text)
    except ValueError:
        return text
