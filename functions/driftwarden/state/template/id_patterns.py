"""Fill in the patterns with which a type declares its ids and ARNs, such as `{props.DatabaseName}|{id}`."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, Final

from driftwarden.core.errors import ValueUnavailable
from driftwarden.core.model import ABSENT
from driftwarden.core.unknown_values import has_unknown
from driftwarden.resources.spec.identity import Pattern
from driftwarden.resources.spec.responses import get_path
from driftwarden.state.template.evaluator import Evaluator
from driftwarden.state.template.functions import to_text
from driftwarden.state.template.unknowns import has_secret

_PLACEHOLDER: Final = re.compile(r"\{([\w.]+)(?:=([^{}]*))?\}")
"""Matches `{path}` and `{path=default}`."""
_PSEUDO_PARAMETERS: Final = {
    "account": "AWS::AccountId",
    "partition": "AWS::Partition",
    "region": "AWS::Region",
    "suffix": "AWS::URLSuffix",
}


@dataclass(frozen=True, slots=True, kw_only=True, repr=False)
class PatternFiller:
    """Fills in patterns for one resource.

    Attributes:
        id: CloudFormation's physical id, for `{id}`.
        get_property: Returns a top-level property or ABSENT, for `{props.Name}`.
        get_attribute: Returns the result of `Fn::GetAtt`, for `{attrs.Name}`.
        evaluator: Supplies pseudo parameters, such as `{region}`, and the reasons for unknown values.
    """

    id: str
    get_property: Callable[[str], Any]
    get_attribute: Callable[[str], Any]
    evaluator: Evaluator

    def fill(self, pattern: Pattern) -> str:
        """Expand a pattern (see `resources/spec/identity.py`), or raise `ValueUnavailable`."""
        if callable(pattern):
            return pattern(self)
        return _PLACEHOLDER.sub(self._fill_placeholder, pattern)

    def _fill_placeholder(self, match: re.Match[str]) -> str:
        path, default = match.groups()
        value = self._get_placeholder_value(path)
        if value is ABSENT and default is not None:
            return default
        if has_unknown(value) or has_secret(value):
            raise self.evaluator.reasons.explain(value)
        try:
            if isinstance(value, list):
                return ",".join(map(to_text, value))
            return to_text(value)
        except TypeError:
            raise ValueUnavailable(f"the resource has no valid {path.removeprefix('props.')}") from None

    def _get_placeholder_value(self, path: str) -> Any:
        root, _, rest = path.partition(".")
        if root == "id":
            if rest:
                return get_path(self.id.split("|"), rest)
            return self.id
        if root == "attrs":
            return self.get_attribute(rest)
        if root == "props":
            name, _, nested_path = rest.partition(".")
            return get_nested(self.get_property(name), nested_path)
        return self.evaluator.parameters[_PSEUDO_PARAMETERS[root]]


def get_nested(value: Any, path: str) -> Any:
    """Return the value at a dotted path in a map. Any other value, such as ABSENT, is returned as it is."""
    if isinstance(value, Mapping):
        return get_path(value, path)
    return value
