"""Resolve the user's file for an imaginary second stack, which has other inputs than the deployed one.

There, `!Ref Stage` is `SecondStage` and the account is 999999999999. If the real stage or account still
appears in a resource, the file has it as a literal. `checks/other_stacks.py` refuses a patch that adds one.
"""

import re
from collections import Counter
from dataclasses import replace
from typing import Final

from driftwarden.compare.declared.lossy_text import decode_base64_text
from driftwarden.core.property_paths import iter_fields, iter_strings
from driftwarden.core.unknown_values import UNKNOWN_PATTERN
from driftwarden.keep.template.draft import TemplateDraft
from driftwarden.state.template.evaluator import Evaluator

SECOND_VALUE: Final = re.compile(r"Second\w+")
"""The names, ids, imports and parameter values that the second stack is given."""
_SCRIPT: Final = re.compile(r"[a-z]{2}[\s=][ -~]{6}")
"""Matches a command or an assignment. A short name can be valid Base64 by chance, but decodes to neither."""
GENERIC_VALUE: Final = re.compile(
    r"(?i).?"  # At most one character.
    r"|-?\d{1,11}(\.\d+)?"  # A number that is too short to be an account id.
    r"|true|false|yes|no|none|(en|dis)abled"
    r"|[0.:]+/0"  # All IPv4 or IPv6 addresses.
)
"""Values that name nothing, such as `30`, `true` and `0.0.0.0/0`."""


def create_second_stack(draft: TemplateDraft) -> Evaluator:
    """Return an evaluator of the file with another name, account, region, ids, imports and parameters.

    Its conditions have this stack's results, because the edit is in the branches that this stack takes.
    """
    region = "eu-west-1"
    if draft.stack.inputs.pseudo_parameters["AWS::Region"] == region:
        region = "us-east-1"
    stack_id = f"arn:aws:cloudformation:{region}:999999999999:stack/SecondStack/id"
    parameters = {name: _invent_parameter_value(draft, name) for name in draft.source.parameters}
    inputs = replace(
        draft.stack.inputs, stack_id=stack_id, parameters=parameters, resolved_parameters=parameters
    )

    conditions = {name: draft.evaluator.conditions.evaluate(name) is True for name in draft.source.conditions}
    template = replace(draft.source, conditions=conditions)
    return Evaluator(template, inputs, _invent_id, _invent_id)


def _invent_parameter_value(draft: TemplateDraft, name: str) -> str:
    """Return another value for a parameter. A list keeps its length, and a setting such as `30` stays."""
    current = list(iter_strings(draft.evaluator.parameters[name]))
    allowed = iter_strings(draft.source.parameters[name].get("AllowedValues"))
    least_used = min(allowed, key=current.count, default=f"Second{name}")

    elements = []
    for text in current:
        if GENERIC_VALUE.fullmatch(text):
            elements.append(text)
        else:
            elements.append(least_used)
    return ",".join(elements)


def _invent_id(*names: str) -> str:
    return f"Second{abs(hash(names))}"


def count_texts(stack: Evaluator, logical_id: str) -> Counter[str]:
    """Count the strings in a resource's properties, and keys such as `kubernetes.io/cluster/shop`."""
    values = stack.evaluate(stack.template.resources[logical_id].get("Properties"))
    keys = (key for key, _ in iter_fields(values) if not key.isalnum())
    return Counter(UNKNOWN_PATTERN.sub("", _decode_script(text)) for text in (*iter_strings(values), *keys))


def _decode_script(text: str) -> str:
    """Return the script that a Base64 text such as `UserData` encodes, or else the text itself."""
    script = decode_base64_text(text)
    if _SCRIPT.search(script):
        return script
    return text
