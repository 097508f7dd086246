"""Choose the parameter values with which a new template is evaluated.

A parameter has the value that the deploy passes, or else the deployed value that it keeps, or else its
default. Without any, it gets a token (a placeholder text), and what depends on it "may change".
"""

import json
from dataclasses import replace
from typing import Any

from driftwarden.core.unknown_values import has_unknown
from driftwarden.keep.no_echo import register_no_echo
from driftwarden.keep.template.next_values import mark_undetermined
from driftwarden.predeploy.deployed import DeployedStack
from driftwarden.predeploy.new_stack import NewStack
from driftwarden.resources.scalars import parse_scalar
from driftwarden.state.template.evaluator import Evaluator
from driftwarden.state.template.functions import to_text
from driftwarden.state.template.parser import Template
from driftwarden.state.template.unknowns import SECRET, collapse


def create_evaluator(template: Template, new: NewStack, deployed: DeployedStack, **lookups: Any) -> Evaluator:
    """Return an evaluator with the values of `new`. `lookups` are the other arguments of `Evaluator`."""
    kept = new.kept_parameters
    if kept is None:  # The deploy keeps all deployed values, whereas `{}` keeps none.
        kept = deployed.inputs.parameters
    values = {**kept, **new.parameters}
    register_no_echo(template, values, deployed.access.secrets.redactor)
    texts = {
        name: _format_value(name, values.get(name, item.get("Default")), deployed)
        for name, item in template.parameters.items()
    }
    resolved = _resolve_ssm_parameters(template, texts, new, deployed)

    inputs = replace(
        deployed.inputs,
        parameters=texts,
        resolved_parameters=resolved,
        secret_parameters=new.secret_parameters,
    )
    evaluator = Evaluator(template, inputs, reasons=deployed.access.reasons, **lookups)

    # The evaluator reads parameters as CloudFormation has deployed them. Three kinds need a correction.
    for name, text in (texts | resolved).items():
        if evaluator.parameters[name] == SECRET:
            is_kept = name in kept and name not in new.parameters
            if not is_kept:  # All secrets have the same token, so a new one would look unchanged.
                evaluator.parameters[name] += _mark_secret(name, text, deployed)
        elif has_unknown(text):
            evaluator.parameters[name] = text  # Undo any split at commas: the length is unknown too.
        elif deployed.is_cdkd and template.parameters[name]["Type"] == "Number":
            # Cdkd keeps a `Number` parameter as a number, whereas CloudFormation passes text.
            evaluator.parameters[name] = parse_scalar(text, ["number"])
    return evaluator


def _resolve_ssm_parameters(
    template: Template, texts: dict[str, str], new: NewStack, deployed: DeployedStack
) -> dict[str, str]:
    """Return the value in Parameter Store of each parameter with an SSM type that the template mentions."""
    template_text = json.dumps([template.resources, template.conditions, template.outputs])
    resolved = {}
    for name, text in texts.items():
        if "SSM::Parameter::Value" not in template.parameters[name]["Type"] or name not in template_text:
            continue
        if already_resolved := new.resolved_parameters.get(name):
            resolved[name] = already_resolved
        elif has_unknown(text):
            resolved[name] = text
        else:
            resolved[name] = deployed.read_parameter(text)
    return resolved


def _format_value(name: str, value: Any, deployed: DeployedStack) -> str:
    try:
        if isinstance(value, list):
            return ",".join(map(to_text, value))
        return to_text(value)
    except TypeError:
        reason = "it has no value; pass one with --parameters"
        return mark_undetermined(deployed.access.reasons, f"parameter {name}", reason)


def _mark_secret(name: str, text: str, deployed: DeployedStack) -> str:
    """Return the tokens that say whether a secret changes. Its deployed value cannot be read.

    `text` may already have such tokens, for example from a parent stack. Otherwise it "may change".
    """
    if tokens := collapse([text, SECRET]).replace(SECRET, ""):
        return tokens
    reason = "it is a secret, so it cannot be compared with the deployed value"
    return mark_undetermined(deployed.access.reasons, f"parameter {name}", reason)
