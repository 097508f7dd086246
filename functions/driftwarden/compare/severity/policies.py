"""Inspect IAM policy statements and compare their scope.

A wide statement covers a narrow one if it applies to every request that the narrow one applies to. For
example, an Allow of `s3:*` covers an Allow of `s3:GetObject` on the same resources.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from fnmatch import fnmatchcase
from typing import Any, Final, TypeAlias

from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.compare.canonical.policy import normalize_policy
from driftwarden.compare.severity.values import is_narrower, is_public_range, to_list

Statement: TypeAlias = Mapping[str, Any]

# Condition keys whose fixed value restricts the caller (IAM User Guide, "The meaning of public").
_CALLER_CONDITION_KEYS: Final = frozenset(
    {
        "aws:sourcearn",
        "aws:sourceaccount",
        "aws:sourceowner",
        "aws:principalorgid",
        "aws:principalorgpaths",
        "aws:principalaccount",
        "aws:principalarn",
        "aws:userid",
        "aws:sourcevpc",
        "aws:sourcevpce",
        "aws:sourceip",
        "aws:sourceorgid",
        "kms:calleraccount",
        "lambda:functionurlauthtype",
    }
)
_EXACT_OPERATORS: Final = {"StringLike": "StringEquals", "ArnLike": "ArnEquals"}
_ACCOUNT_FIELD: Final = 4
_MAX_DEPTH: Final = 40


def extract_statements(value: Any, depth: int = 0) -> list[Statement]:
    """Return all policy statements nested in a value, in canonical form."""
    value = try_parse_json(value)
    if depth > _MAX_DEPTH:
        return []
    if isinstance(value, Mapping):
        if "Effect" in value:
            return [*normalize_policy({"Statement": [value]})["Statement"]]
        return [statement for item in value.values() for statement in extract_statements(item, depth + 1)]
    if isinstance(value, list | tuple):
        return [statement for item in value for statement in extract_statements(item, depth + 1)]
    return []


def is_allow(statement: Statement) -> bool:
    """Return whether the statement's effect is Allow."""
    return bool(statement.get("Effect") == "Allow")


def find_uncovered(candidates: Iterable[Statement], others: Iterable[Statement]) -> list[Statement]:
    """Return the candidates, each reduced to the actions and resources that `others` do not cover.

    For example, if a candidate allows Get and Put on a bucket and another statement allows Get on it, the
    result allows only Put. Each pair of a resource and an action is checked alone.
    """
    others = list(others)
    uncovered: list[Statement] = []
    for statement in candidates:
        same_callers = [other for other in others if _covers_requests(other, statement)]
        parts = [statement]
        if same_callers:
            parts = _split(statement, "Resource")

        for part in parts:
            same_resource = [other for other in same_callers if _covers_element(other, part, "Resource")]
            uncovered_parts = [
                item
                for item in _split(part, "Action")
                if not any(_covers_element(other, item, "Action") for other in same_resource)
            ]
            if not uncovered_parts:
                continue
            if actions := [action for item in uncovered_parts for action in get_actions(item)]:
                uncovered.append({**part, "Action": actions})
            else:
                uncovered.append(part)
    return uncovered


def _split(statement: Statement, element: str) -> list[Statement]:
    """Return a copy of the statement for each of its actions or resources, or itself if it has none."""
    return [{**statement, element: [item]} for item in to_list(statement.get(element))] or [statement]


def is_public(statement: Statement) -> bool:
    """Return whether a statement allows any principal, with no condition that restricts the caller."""
    return is_allow(statement) and has_wildcard_principal(statement) and not restricts_callers(statement)


def has_wildcard_principal(statement: Statement) -> bool:
    """Return whether the statement names the principal `*` or uses `NotPrincipal`."""
    return "NotPrincipal" in statement or "*" in get_principals(statement)


def get_principals(statement: Statement, kind: str = "") -> set[str]:
    """Return a statement's principals of all kinds, or of one kind: `AWS`, `Service` or `Federated`."""
    by_kind = statement.get("Principal")
    if not isinstance(by_kind, Mapping):
        return set()
    principals: set[str] = set()
    for key, names in by_kind.items():
        if not kind or key == kind:
            principals.update(map(str, to_list(names)))
    return principals


def restricts_callers(statement: Statement) -> bool:
    """Return whether a condition limits the statement to specific callers."""
    return any(
        key in _CALLER_CONDITION_KEYS and all(_is_fixed(key, value) for value in to_list(values))
        for key, values in iter_conditions(statement, positive=True)
    )


def iter_conditions(statement: Statement, *, positive: bool = False) -> Iterator[tuple[str, Any]]:
    """Yield each condition's lowercase key and its values.

    With `positive`, skip negated operators and those that match when the key is missing.
    """
    operators = statement.get("Condition")
    if not isinstance(operators, Mapping):
        return
    for operator, keys in operators.items():
        name = str(operator).lower()
        allows_missing_key = (
            "not" in name or name.startswith(("null", "forallvalues")) or name.endswith("ifexists")
        )
        if isinstance(keys, Mapping) and not (positive and allows_missing_key):
            yield from ((str(key).lower(), values) for key, values in keys.items())


def iter_exemptions(statement: Statement) -> Iterator[tuple[str, Any]]:
    """Yield the (key, values) to which a statement does not apply: `NotPrincipal` and negated conditions."""
    by_kind = statement.get("NotPrincipal")
    operators = statement.get("Condition")
    if isinstance(by_kind, Mapping):
        yield "NotPrincipal", [*by_kind.values()]
    if isinstance(operators, Mapping):
        negated = {operator: keys for operator, keys in operators.items() if "not" in str(operator).lower()}
        yield from iter_conditions({"Condition": negated})


def get_actions(statement: Statement) -> list[str]:
    """Return the statement's actions in lowercase."""
    return [str(action).lower() for action in to_list(statement.get("Action", []))]


def get_resources(statement: Statement) -> list[str]:
    """Return the statement's resources as a list."""
    return [str(resource) for resource in to_list(statement.get("Resource", []))]


def matches_action(statement: Statement, action: str) -> bool:
    """Return whether a statement applies to the given lowercase action."""
    if "NotAction" in statement:
        return not any(
            fnmatchcase(action, str(pattern).lower()) for pattern in to_list(statement["NotAction"])
        )
    return any(fnmatchcase(action, pattern) for pattern in get_actions(statement))


def applies_to_all_resources(statement: Statement) -> bool:
    """Return whether a statement has a wildcard `Resource` or uses `NotResource`."""
    return "NotResource" in statement or any(
        resource.strip("*:/") == "" for resource in get_resources(statement)
    )


def _is_fixed(key: str, value: Any) -> bool:
    """Return whether a condition value names specific callers, without a wildcard or a variable."""
    text = str(value)
    if "${" in text or is_public_range(text) or text == "*":
        return False
    if key == "lambda:functionurlauthtype":
        return text == "AWS_IAM"
    if key in ("aws:sourcearn", "aws:principalarn"):
        fields = text.split(":")
        if len(fields) <= _ACCOUNT_FIELD:
            return False
        account = fields[_ACCOUNT_FIELD]
        return "*" not in account and "?" not in account
    return "*" not in text


def _covers_requests(wide: Statement, narrow: Statement) -> bool:
    """Return whether `wide` has the effect of `narrow` for all of its callers. False when uncertain."""
    return (
        wide.get("Effect") == narrow.get("Effect")
        and _covers_principals(wide, narrow)
        and _covers_conditions(wide.get("Condition") or {}, narrow.get("Condition") or {})
    )


def _covers_element(wide: Statement, narrow: Statement, element: str) -> bool:
    """Compare the `Action` or `Resource` of two statements, or its `Not` form. False when uncertain."""
    negated = f"Not{element}"
    if negated in narrow:
        excludes_more = negated in wide and _includes(narrow[negated], wide[negated])
        return excludes_more or "*" in to_list(wide.get(element))
    return negated not in wide and _includes(wide.get(element), narrow.get(element))


def _includes(patterns: Any, values: Any) -> bool:
    wide = _to_string_set(patterns)
    return all(any(is_narrower(item, value) for item in wide) for value in _to_string_set(values) - wide)


def _covers_principals(wide: Statement, narrow: Statement) -> bool:
    if "NotPrincipal" in wide or "NotPrincipal" in narrow:
        return str(wide.get("NotPrincipal")) == str(narrow.get("NotPrincipal"))
    return "*" in get_principals(wide) or get_principals(narrow) <= get_principals(wide)


def _covers_conditions(wide: Any, narrow: Any) -> bool:
    """Return whether `narrow` implies every condition of `wide`."""
    if not isinstance(wide, Mapping) or not isinstance(narrow, Mapping):
        return bool(wide == narrow)
    for operator, keys in wide.items():
        # An exact match implies the pattern match with the same value.
        narrow_keys = narrow.get(operator) or narrow.get(_EXACT_OPERATORS.get(operator))
        if not isinstance(keys, Mapping) or not isinstance(narrow_keys, Mapping):
            return False
        for key, values in keys.items():
            if key not in narrow_keys or not _covers_values(str(operator).lower(), values, narrow_keys[key]):
                return False
    return True


def _covers_values(operator: str, wide: Any, narrow: Any) -> bool:
    """Return whether the `wide` condition values match every request that the `narrow` ones do.

    Each extra value widens a positive operator, but narrows a negated one such as StringNotEquals.
    """
    if "not" in operator:
        wide, narrow = narrow, wide
    has_patterns = any(word in operator for word in ("like", "arn", "ipaddress"))
    if has_patterns:
        return _includes(wide, narrow)
    return _to_string_set(narrow) <= _to_string_set(wide)


def _to_string_set(value: Any) -> set[str]:
    return set(map(str, to_list(value)))


def get_condition_keys(statement: Statement) -> set[str]:
    """Return the keys that a statement's conditions test, such as `aws:sourcearn`."""
    return {key for key, _ in iter_conditions(statement)}
