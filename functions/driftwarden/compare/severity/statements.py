"""Splits a policy's difference into its changed statements, and rates each of them alone.

For example, a bucket's new policy requires TLS and admits another account. Only the second statement makes
the finding critical, so an alert quotes that one. The values may be redacted.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from typing import Any, Literal, NamedTuple

from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.compare.severity.accounts import escalate_foreign_account
from driftwarden.compare.severity.grants import classify_policies
from driftwarden.compare.severity.policies import Statement, extract_statements, find_statements, is_allow
from driftwarden.compare.severity.values import to_list
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Finding
from driftwarden.core.formatting.safe_json import to_json_value
from driftwarden.core.model import Severity


class RatedStatement(NamedTuple):
    """A statement that only one side has. `key` is its key in the result of `index_statements`."""

    change: Literal["added", "removed"]
    key: str
    statement: Statement
    severity: Severity


def index_statements(value: Any) -> dict[str, Statement]:
    """Return the statements in a value as they are written, with a copy for each principal of an Allow.

    Statements with the same effect have the same key, whatever their `Sid` and the order of their lists.
    """
    indexed = {}
    for statement in filter(_is_statement, find_statements(value)):
        for part in _split_principals(statement):
            (canonical,) = extract_statements({name: item for name, item in part.items() if name != "Sid"})
            indexed[repr(_sort(to_json_value(canonical)))] = part
    return indexed


def remove_statements(value: Any) -> Any:
    """Return what a value has besides its statements, such as a policy's name and version."""
    value = try_parse_json(value)
    if isinstance(value, Mapping):
        if _is_statement(value):
            return []
        if "Effect" in value:
            return value
        return {key: remove_statements(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [item for item in map(remove_statements, value) if item != []]
    return value


def rate_statements(finding: Finding, trusted: Collection[str]) -> list[RatedStatement]:
    """Return the added and removed statements that change access. `trusted` has the stack's account."""
    expected = index_statements(finding.expected)
    live = index_statements(finding.live)
    rated = []
    for key, statement in live.items():
        if key not in expected:
            before = find_statements(finding.expected)
            if severity := _rate(finding, before, [*before, statement], trusted):
                rated.append(RatedStatement("added", key, statement, severity))
    for key, statement in expected.items():
        if key not in live:
            after = find_statements(finding.live)
            if severity := _rate(finding, [*after, statement], after, trusted):
                rated.append(RatedStatement("removed", key, statement, severity))
    return rated


def _rate(
    finding: Finding, before: list[Statement], after: list[Statement], trusted: Collection[str]
) -> Severity | None:
    severities = classify_policies(finding.resource_type, finding.path, before, after)
    if not severities:
        return None
    worst = min(severities, key=lambda severity: severity.level.rank)
    return escalate_foreign_account(
        Difference(path=finding.path, expected=before, live=after), worst, trusted
    )


def _is_statement(value: Statement) -> bool:
    """Other values have an `Effect` too, such as the taints of an EKS node group."""
    return "Effect" in value and ("Action" in value or "NotAction" in value)


def _split_principals(statement: Statement) -> Iterator[Statement]:
    by_kind = statement.get("Principal")
    if not (is_allow(statement) and isinstance(by_kind, Mapping) and any(by_kind.values())):
        yield statement
        return
    for kind, names in by_kind.items():
        for name in to_list(names):
            yield {**statement, "Principal": {kind: name}}


def _sort(value: Any) -> Any:
    if isinstance(value, Mapping):
        return {key: _sort(value[key]) for key in sorted(value)}
    if isinstance(value, list):
        return sorted(map(_sort, value), key=repr)
    return value
