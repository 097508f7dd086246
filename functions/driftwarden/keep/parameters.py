"""Check that a live value can become the value of a template parameter."""

from __future__ import annotations

import math
import re
from collections.abc import Callable, Mapping
from typing import Any, Final

from driftwarden.keep.eligibility import build_secret_refusal
from driftwarden.keep.pairing import normalize
from driftwarden.keep.refusal import Refusal
from driftwarden.secrets import MASK
from driftwarden.secrets.credentials import mask_credentials
from driftwarden.state.template.parser import has_no_echo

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


def format_parameter_value(name: str, declaration: Mapping[str, Any], value: Any) -> str:
    """Return a value as a deploy passes it, such as `80,443` for `[80, 443]`.

    Raises:
        Refusal: The parameter is secret, is read from Parameter Store, or does not allow the value.
    """
    if "SSM::Parameter::Value" in declaration["Type"]:
        raise Refusal(f"The parameter {name} reads the value from Parameter Store", "Change it there")
    if has_no_echo(declaration):
        raise Refusal(f"The parameter {name} has NoEcho", "Pass the live value yourself when you deploy")
    check_credential_name(name, value)

    if isinstance(value, list):
        texts = normalize(value)
    elif isinstance(value, str):
        texts = [value]
    else:
        texts = [normalize(value)]

    for keyword in _CONSTRAINTS:
        if keyword in declaration and not _meets_constraint(texts, keyword, declaration[keyword]):
            raise Refusal(f"The {keyword} of the parameter {name} does not allow the value", "Widen it first")
    return ",".join(map(str, texts))


def check_credential_name(name: str, value: Any) -> None:
    """Refuse a credential that only the name of its parameter or mapping entry reveals."""
    if mask_credentials(value, (name,), "", lambda _: MASK) != value:
        raise build_secret_refusal()


def _meets_constraint(texts: list[str], keyword: str, constraint: Any) -> bool:
    is_allowed = _CONSTRAINTS[keyword]
    try:
        return all(is_allowed(text, constraint) for text in texts)
    except (TypeError, ValueError, re.error):
        return False
