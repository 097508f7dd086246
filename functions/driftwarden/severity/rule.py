"""The built-in severity rule type and its predicates.

A predicate takes a property's recorded and live values and returns whether the rule applies. A missing value
is ABSENT.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from fnmatch import fnmatchcase
from functools import cached_property
from typing import Any, Final, TypeAlias

from driftwarden.frozen import dataclass
from driftwarden.model import ABSENT, Level, Path, Severity

Condition: TypeAlias = Callable[[Any, Any], bool]

ANY_DEPTH: Final = "**"
_ON: Final = frozenset({"true", "enabled", "enable", "on", "active", "1", "yes"})


@dataclass(frozen=True, kw_only=True)
class Rule:
    """Assigns a severity to matching property changes.

    Attributes:
        types: Space-separated glob patterns of type names, without `AWS::`.
        paths: Space-separated dotted glob patterns. `*` also matches a list index, and `**` matches any
            number of segments.
        when: Predicate on the recorded and live values.
        reason: The consequence of the change, shown to users.
        controls: Space-separated Security Hub and CIS control ids.
        symmetric: If false, the reverse of `when` is classified as low ("stricter than the template").
    """

    id: str
    types: str
    paths: str
    when: Condition
    level: Level
    reason: str
    controls: str = ""
    both_ways: bool = False

    @cached_property
    def severity(self) -> Severity:
        """The severity that this rule assigns."""
        return Severity(
            level=self.level, reason=self.reason, rule=self.id, controls=control_ids(self.controls)
        )

    @cached_property
    def _patterns(self) -> tuple[tuple[str, ...], ...]:
        return tuple(tuple(path.split(".")) for path in self.paths.split())

    def concerns(self, resource_type: str) -> bool:
        """Return whether the rule applies to a resource type."""
        name = resource_type.removeprefix("AWS::")
        return any(fnmatchcase(name, pattern) for pattern in self.types.split())

    def covers(self, path: Path) -> bool:
        """Return whether a path is at or below one of the rule's paths."""
        return any(_covers(pattern, path) for pattern in self._patterns)


def control_ids(words: str) -> tuple[str, ...]:
    """Split control ids such as `EC2.13 CIS-5.3`, adding the benchmark version to CIS ids."""
    return tuple(
        f"CIS AWS v5.0.0 {word.removeprefix('CIS-')}" if word.startswith("CIS-") else word
        for word in words.split()
    )


_CONTROLS_OF: Final = {
    "APIGateway": ("ApiGateway", "ApiGatewayV2"),
    "DocumentDB": ("DocDB",),
    "ELB": ("ElasticLoadBalancing", "ElasticLoadBalancingV2"),
    "OpenSearch": ("OpenSearchService", "Elasticsearch"),
    "WAF": ("WAFv2", "WAFRegional"),
}
"""Security Hub's name of a service -> CloudFormation's, where they differ."""


def controls_for(controls: tuple[str, ...], resource_type: str) -> tuple[str, ...]:
    """Return the CIS controls, and the Security Hub controls for the resource type's service."""
    service = resource_type.removeprefix("AWS::").partition("::")[0]

    def asks(control: str) -> bool:
        prefix = control.partition(".")[0]
        return control.startswith("CIS ") or service in _CONTROLS_OF.get(prefix, (prefix,))

    return tuple(filter(asks, controls))


def _covers(pattern: tuple[str, ...], path: Path) -> bool:
    if not pattern:
        return True
    if pattern[0] == ANY_DEPTH:
        return any(_covers(pattern[1:], path[start:]) for start in range(len(path) + 1))
    return bool(path) and fnmatchcase(str(path[0]), pattern[0]) and _covers(pattern[1:], path[1:])


def is_on(value: Any) -> bool:
    """Return whether a value means enabled, such as `true`, `Enabled` or `1`."""
    return value is True or (isinstance(value, str | int) and str(value).lower() in _ON)


def is_nothing(value: Any) -> bool:
    """Return whether a value is missing or empty."""
    return value is ABSENT or value is None or value in ("", [], {})


def number(value: Any) -> float | None:
    """Convert a number or numeric string to a float. Return None for other values."""
    if isinstance(value, bool) or not isinstance(value, int | float | str):
        return None
    try:
        return float(value)
    except ValueError:
        return None


def changed(before: Any, after: Any) -> bool:
    """Match any change."""
    return True


def off(before: Any, after: Any) -> bool:
    """Match an enabled flag that is disabled or removed."""
    return is_on(before) and not is_on(after)


def on(before: Any, after: Any) -> bool:
    """Match a flag that becomes enabled."""
    return off(after, before)


def gone(before: Any, after: Any) -> bool:
    """Match a value that becomes missing or empty."""
    return not is_nothing(before) and is_nothing(after)


def came(before: Any, after: Any) -> bool:
    """Match a missing or empty value that becomes non-empty."""
    return gone(after, before)


def added(before: Any, after: Any) -> bool:
    """Match an added key, even if its value is empty."""
    return before is ABSENT and after is not ABSENT


def removed(before: Any, after: Any) -> bool:
    """Match a removed key, even if its value was empty."""
    return added(after, before)


def replaced(before: Any, after: Any) -> bool:
    """Match a change from one non-empty value to another."""
    return not is_nothing(before) and not is_nothing(after)


def lower(before: Any, after: Any) -> bool:
    """Match a number that decreases."""
    ours, theirs = number(before), number(after)
    return ours is not None and theirs is not None and theirs < ours


def higher(before: Any, after: Any) -> bool:
    """Match a number that increases."""
    return lower(after, before)


def to_zero(before: Any, after: Any) -> bool:
    """Match a value that becomes zero."""
    return number(after) == 0 and number(before) != 0


def fell(before: Any, after: Any) -> bool:
    """Match a number that decreases, or a non-zero number that is removed."""
    return lower(before, after) or (number(before) not in (None, 0) and is_nothing(after))


def becomes(*values: str) -> Condition:
    """Build a predicate that matches a change to one of these values, ignoring case."""
    wanted = frozenset(value.lower() for value in values)

    def condition(before: Any, after: Any) -> bool:
        return _text(after) in wanted and _text(before) not in wanted

    return condition


def leaves(*values: str) -> Condition:
    """Build a predicate that matches a change away from these values, ignoring case."""
    there = becomes(*values)
    return lambda before, after: there(after, before)


def either(*conditions: Condition) -> Condition:
    """Build a predicate that matches if any of the given predicates does."""
    return lambda before, after: any(condition(before, after) for condition in conditions)


def gains(*words: str) -> Condition:
    """Build a predicate that matches if only the live value contains one of these lowercase substrings."""
    return lambda before, after: _holds(after, words) and not _holds(before, words)


def _holds(value: Any, words: Iterable[str]) -> bool:
    return isinstance(value, str) and any(word in value.lower() for word in words)


def _text(value: Any) -> str:
    return str(value).lower() if isinstance(value, str | int | bool) else ""
