"""Track the unknown and secret parts of evaluated values, and fill them from stack events.

A "token" is a placeholder text from `format_unknown` for such a part. Because it is text, it passes through
`Fn::Join` and `Fn::Sub`. For example, `!Sub "admin:${Password}"` gives `admin:` followed by the token
`SECRET`, and `PathCollector` then masks the whole string. `UnknownReasons` has the reason for each token.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from driftwarden.core.errors import ValueUnavailable
from driftwarden.core.model import ABSENT, PropertyPath, UnknownValue
from driftwarden.core.property_paths import iter_strings
from driftwarden.core.unknown_values import UNKNOWN_PATTERN, UNKNOWN_PREFIX, format_unknown, has_unknown
from driftwarden.secrets.by_path.placeholders import REFERENCE_PREFIX
from driftwarden.secrets.text.references import MASK
from driftwarden.state.template.functions import to_text

SECRET: Final = format_unknown("NoEcho value")
"""Stands for a secret during evaluation. A string that contains it ends up as the mask."""

OPTIONAL: Final = format_unknown("or no value")
"""Follows an unknown value that may be `AWS::NoValue`."""

CLOUDFORMATION_MASK: Final = "****"


def has_secret(value: Any) -> bool:
    """Return whether a value contains a secret, or a dynamic reference that may resolve to one."""
    return any(SECRET in text or REFERENCE_PREFIX in text for text in iter_strings(value))


def is_optional(value: Any) -> bool:
    """Return whether a value may turn out to be `AWS::NoValue`."""
    return value is ABSENT or (isinstance(value, str) and OPTIONAL in value)


def collapse(value: Any) -> str:
    """Return one unknown value, which has the tokens of `value` and is secret if any part of it is."""
    tokens = [token for text in iter_strings(value) for token in UNKNOWN_PATTERN.findall(text)]
    if has_secret(value):
        tokens.append(SECRET)
    return "".join(token for token in dict.fromkeys(tokens) if token != OPTIONAL) or format_unknown("")


def fill_unknowns(value: Any, deployed: Any) -> Any:
    """Replace the unknown parts of `value` with the same paths of a stack event. Secrets are never taken."""
    if isinstance(value, Mapping) and isinstance(deployed, Mapping):
        fields = {key: fill_unknowns(item, deployed.get(key, ABSENT)) for key, item in value.items()}
        return {key: item for key, item in fields.items() if item is not ABSENT}
    if isinstance(value, list):
        if not _is_aligned(value, deployed):
            return value
        return list(map(fill_unknowns, value, deployed))
    if not isinstance(value, str) or UNKNOWN_PREFIX not in value:
        return value

    if deployed is ABSENT or deployed is None:
        if is_optional(value):
            return ABSENT
        return value
    is_masked = any(CLOUDFORMATION_MASK in text for text in iter_strings(deployed))
    if is_masked or has_secret(value):
        return SECRET
    return deployed


def _is_aligned(value: Any, deployed: Any) -> bool:
    """Check that the known parts agree, so that list elements can be paired by position."""
    if isinstance(value, list):
        is_same_length = isinstance(deployed, list) and len(value) == len(deployed)
        return is_same_length and all(map(_is_aligned, value, deployed))
    if isinstance(value, Mapping):
        if not isinstance(deployed, Mapping):
            return False
        return all(_is_aligned(item, deployed.get(key)) for key, item in value.items())
    if value is None or has_unknown(value) or has_secret(value):
        return True
    return isinstance(deployed, str | int | float) and to_text(value) == to_text(deployed)


class UnknownReasons:
    """The reason behind each token of one stack."""

    def __init__(self) -> None:
        self._errors = {SECRET: ValueUnavailable("it is built from a secret")}

    def add(self, expression: str, error: ValueUnavailable) -> str:
        """Record why an expression is unknown, and return its token."""
        token = format_unknown(expression)
        self._set_reason(token, error)
        return token

    def add_failure(self, value: Any, error: ValueUnavailable) -> None:
        """Record a failed request that could have resolved a value. It replaces reasons that have no fix."""
        for token in UNKNOWN_PATTERN.findall(collapse(value)):
            if token != SECRET and token in self._errors and not self._errors[token].fixable:
                self._set_reason(token, error)

    def _set_reason(self, token: str, error: ValueUnavailable) -> None:
        name = token.removeprefix(UNKNOWN_PREFIX).removesuffix("}}")
        self._errors[token] = ValueUnavailable(
            f"{name} is unknown: {error}", fixable=error.fixable, fault=error.fault
        )

    def explain(self, value: Any) -> ValueUnavailable:
        """Return the reason for one of a value's tokens, preferring one that the user can fix."""
        tokens = UNKNOWN_PATTERN.findall(collapse(value))
        errors = [self._errors[token] for token in tokens if token in self._errors]
        default = ValueUnavailable("it contains text that is reserved for unknown values")
        return max(errors, key=lambda error: error.fixable, default=default)


@dataclass(slots=True)
class PathCollector:
    """Converts evaluated properties to their form in a `ResourceState`, and collects the special paths."""

    reasons: UnknownReasons
    secret: list[PropertyPath] = field(default_factory=list)
    secret_patterns: list[str] = field(default_factory=list)
    unknown: list[UnknownValue] = field(default_factory=list)

    def convert(self, value: Any, path: PropertyPath = ()) -> Any:
        """Return a copy of `value` with masks in place of secrets."""
        if isinstance(value, Mapping):
            return {key: self.convert(item, (*path, key)) for key, item in value.items()}
        if isinstance(value, list):
            items = [_collapse_optional(item) for item in value]
            return [self.convert(item, (*path, index)) for index, item in enumerate(items)]
        if not isinstance(value, str) or UNKNOWN_PREFIX not in value:
            return value

        if UNKNOWN_PREFIX in value.replace(SECRET, ""):
            error = self.reasons.explain(value)
            is_whole = not UNKNOWN_PATTERN.sub("", value)
            self.unknown.append(
                UnknownValue(
                    path=path,
                    reason=str(error),
                    fixable=error.fixable,
                    fault=error.fault,
                    may_be_list=is_whole,
                )
            )
        if has_secret(value):
            self.secret.append(path)
            self.secret_patterns.append(UNKNOWN_PATTERN.sub(REFERENCE_PREFIX + "NoEcho}}", value))
            return MASK
        return value.replace(OPTIONAL, "")


def _collapse_optional(element: Any) -> Any:
    """Make a list element unknown if one of its fields may be missing, because elements are matched whole."""
    if any(is_optional(text) for text in iter_strings(element)):
        return collapse(element)
    return element
