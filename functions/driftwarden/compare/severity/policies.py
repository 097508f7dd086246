"""Read the principals, actions, resources and conditions of IAM policy statements."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from fnmatch import fnmatchcase
from typing import Any, Final, TypeAlias

from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.compare.canonical.policy import normalize_policy
from driftwarden.compare.severity.values import is_public_range, to_list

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
_ACCOUNT_FIELD: Final = 4
_MAX_DEPTH: Final = 40


def extract_statements(value: Any) -> list[Statement]:
    """Return all policy statements nested in a value, in canonical form."""
    return [*normalize_policy({"Statement": find_statements(value)})["Statement"]]


def find_statements(value: Any, depth: int = 0) -> list[Statement]:
    """Return all policy statements nested in a value, as they are written."""
    value = try_parse_json(value)
    if depth > _MAX_DEPTH:
        return []
    if isinstance(value, Mapping):
        if "Effect" in value:
            return [value]
        return [statement for item in value.values() for statement in find_statements(item, depth + 1)]
    if isinstance(value, list | tuple):
        return [statement for item in value for statement in find_statements(item, depth + 1)]
    return []


def is_allow(statement: Statement) -> bool:
    """Return whether the statement's effect is Allow."""
    return bool(statement.get("Effect") == "Allow")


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
    return _is_limited_to_function_url(statement) or any(
        key in _CALLER_CONDITION_KEYS and all(_is_fixed(key, value) for value in to_list(values))
        for key, values in iter_conditions(statement, only_restricting=True)
    )


def _is_limited_to_function_url(statement: Statement) -> bool:
    """Match the second permission of a function URL. The first, `InvokeFunctionUrl`, decides who can call it.

    Source: Lambda Developer Guide, "Control access to Lambda function URLs".
    """
    conditions = dict(iter_conditions(statement, only_restricting=True))
    is_limited = to_list(conditions.get("lambda:invokedviafunctionurl")) == ["true"]
    return is_limited and get_actions(statement) == ["lambda:invokefunction"]


def iter_conditions(statement: Statement, *, only_restricting: bool = False) -> Iterator[tuple[str, Any]]:
    """Yield each condition's lowercase key and its values.

    With `only_restricting`, skip negated operators and those that match when the key is missing.
    """
    operators = statement.get("Condition")
    if not isinstance(operators, Mapping):
        return
    for operator, keys in operators.items():
        name = str(operator).lower()
        allows_missing_key = (
            "not" in name or name.startswith(("null", "forallvalues")) or name.endswith("ifexists")
        )
        if isinstance(keys, Mapping) and not (only_restricting and allows_missing_key):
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


def get_condition_keys(statement: Statement) -> set[str]:
    """Return the keys that a statement's conditions test, such as `aws:sourcearn`."""
    return {key for key, _ in iter_conditions(statement)}
