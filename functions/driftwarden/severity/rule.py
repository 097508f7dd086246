"""The built-in severity rule type."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from fnmatch import fnmatchcase
from functools import cached_property
from typing import Final

from driftwarden.core.formatting.paths import parse_path
from driftwarden.core.model import Properties, PropertyPath
from driftwarden.core.severity import Severity, SeverityLevel, Wording
from driftwarden.resources.skipped import EQUIVALENT_TYPES
from driftwarden.severity.leaf_changes import LeafChange
from driftwarden.severity.triggers import Trigger

ANY_DEPTH: Final = "**"
_WILDCARDS: Final = frozenset("*?[")


@dataclass(frozen=True, kw_only=True)
class BuiltinRule:
    """Assigns a severity to matching property changes.

    Attributes:
        types: Space-separated glob patterns of type names, without `AWS::`.
        paths: Space-separated dotted glob patterns. `*` also matches a list index, and `**` matches any
            number of segments.
        when: The unsafe change. Its opposite is rated as stricter than the template.
        title: See `Wording`, as for `consequence` and `published`.
        controls: Space-separated Security Hub and CIS control ids.
        untrue_for: Matches the edits for which the wording is left out. See `directions.py`.

    Raises:
        ValueError: `when` has neither a direction nor a justification.
    """

    id: str
    types: str
    paths: str
    when: Trigger
    level: SeverityLevel
    title: str = ""
    consequence: str = ""
    published: str = ""
    controls: str = ""
    untrue_for: Callable[[LeafChange, Properties], bool] | None = None

    def __post_init__(self) -> None:
        if not (self.when.is_directed or self.when.justification):
            raise ValueError(f"rule {self.id} has no direction: choose another trigger, or use `undirected`")

    @cached_property
    def severity(self) -> Severity:
        """The severity that this rule assigns."""
        wording = Wording(title=self.title, consequence=self.consequence, published=self.published)
        return build_severity(self.id, self.level, wording, self.controls)

    @cached_property
    def _patterns(self) -> tuple[tuple[str, ...], ...]:
        return tuple(tuple(map(str, parse_path(path))) for path in self.paths.split())

    def matches_type(self, resource_type: str) -> bool:
        """Return whether the rule applies to a resource type."""
        return matches_types(resource_type, self.types)

    def matches_path(self, path: PropertyPath) -> bool:
        """Return whether a path is at or below one of the rule's paths."""
        return any(_matches_path(pattern, path) for pattern in self._patterns)


def matches_types(resource_type: str, patterns: str) -> bool:
    """Return whether a type matches one of the space-separated glob patterns, which omit `AWS::`."""
    name = EQUIVALENT_TYPES.get(resource_type, resource_type).removeprefix("AWS::")
    return any(_matches_glob(name, pattern) for pattern in patterns.split())


def _matches_glob(name: str, pattern: str) -> bool:
    if _WILDCARDS.isdisjoint(pattern):
        return name == pattern  # `fnmatch` would compile each of the rules' hundreds of plain names.
    return fnmatchcase(name, pattern)


def _parse_control_ids(words: str) -> tuple[str, ...]:
    """Split control ids such as `EC2.13 CIS-5.3`, adding the benchmark version to CIS ids."""
    controls = []
    for word in words.split():
        if word.startswith("CIS-"):
            controls.append(f"CIS AWS v5.0.0 {word.removeprefix('CIS-')}")
        else:
            controls.append(word)
    return tuple(controls)


_SERVICES_BY_CONTROL_PREFIX: Final = {
    "APIGateway": ("ApiGateway", "ApiGatewayV2"),
    "DocumentDB": ("DocDB",),
    "ELB": ("ElasticLoadBalancing", "ElasticLoadBalancingV2"),
    "OpenSearch": ("OpenSearchService", "Elasticsearch"),
    "WAF": ("WAFv2", "WAFRegional"),
}
"""CloudFormation service names by Security Hub service name, where they differ."""


def filter_controls(controls: tuple[str, ...], resource_type: str) -> tuple[str, ...]:
    """Return the CIS controls, and the Security Hub controls for the resource type's service."""
    service = EQUIVALENT_TYPES.get(resource_type, resource_type).removeprefix("AWS::").partition("::")[0]

    def applies(control: str) -> bool:
        prefix = control.partition(".")[0]
        return control.startswith("CIS ") or service in _SERVICES_BY_CONTROL_PREFIX.get(prefix, (prefix,))

    return tuple(filter(applies, controls))


def _matches_path(pattern: tuple[str, ...], path: PropertyPath) -> bool:
    if not pattern:
        return True
    if pattern[0] == ANY_DEPTH:
        return any(_matches_path(pattern[1:], path[start:]) for start in range(len(path) + 1))
    return bool(path) and _matches_glob(str(path[0]), pattern[0]) and _matches_path(pattern[1:], path[1:])


def build_severity(rule: str, level: SeverityLevel, wording: Wording | str, controls: str = "") -> Severity:
    """Build a severity. A text is a title. `controls` are space-separated ids, such as `EC2.13 CIS-5.3`."""
    if isinstance(wording, str):
        wording = Wording(title=wording)
    ids = _parse_control_ids(controls)
    return Severity(level=level, reason=wording.reason, rule=rule, controls=ids, wording=wording)


def build_stricter_severity(rule: str, level: SeverityLevel, effect: str) -> Severity:
    """Build the severity of a change that is stricter than the template, such as `data is kept longer`."""
    wording = Wording(consequence=f"stricter than the template: {effect}")
    return replace(build_severity(rule, level, wording), is_stricter=True)
