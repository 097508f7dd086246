"""Inspect IAM policy statements and compare their scope."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from fnmatch import fnmatchcase
from typing import Any, Final, TypeAlias

from driftwarden.compare.canonical.document import parsed
from driftwarden.compare.canonical.policy import policy

Statement: TypeAlias = Mapping[str, Any]

# Condition keys whose fixed value restricts the caller (IAM User Guide, "The meaning of public").
_BINDING: Final = frozenset(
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
_ANYWHERE: Final = frozenset({"0.0.0.0/0", "::/0"})
_ACCOUNT_FIELD: Final = 4
_DEEPEST: Final = 40


def statements(value: Any, depth: int = 0) -> list[Statement]:
    """Return all policy statements nested in a value, in canonical form."""
    value = parsed(value)
    if depth > _DEEPEST:
        return []
    if isinstance(value, Mapping):
        if "Effect" in value:
            return [*policy({"Statement": [value]})["Statement"]]
        return [found for item in value.values() for found in statements(item, depth + 1)]
    if isinstance(value, list | tuple):
        return [found for item in value for found in statements(item, depth + 1)]
    return []


def allows(statement: Statement) -> bool:
    return bool(statement.get("Effect") == "Allow")


def only_in(these: Iterable[Statement], others: Iterable[Statement]) -> list[Statement]:
    """Return the candidates that no single statement in `others` fully covers."""
    others = list(others)
    return [one for one in these if not any(_covers(other, one) for other in others)]


def is_public(statement: Statement) -> bool:
    """Return whether a statement allows any principal, with no condition that restricts the caller."""
    return allows(statement) and is_anybody(statement) and not is_bound(statement)


def is_anybody(statement: Statement) -> bool:
    return "NotPrincipal" in statement or "*" in principals(statement)


def principals(statement: Statement) -> set[str]:
    """Return a statement's principals of all kinds."""
    by_kind = statement.get("Principal")
    if not isinstance(by_kind, Mapping):
        return set()
    return {str(name) for names in by_kind.values() for name in _listed(names)}


def principals_of(statement: Statement, kind: str) -> set[str]:
    """Return a statement's principals of one kind: `AWS`, `Service` or `Federated`."""
    by_kind = statement.get("Principal")
    return set(map(str, _listed(by_kind.get(kind, [])))) if isinstance(by_kind, Mapping) else set()


def is_bound(statement: Statement) -> bool:
    """Return whether a condition limits the statement to specific callers."""
    return any(
        key in _BINDING and all(_is_fixed(key, value) for value in _listed(values))
        for key, values in conditions(statement, positive=True)
    )


def conditions(statement: Statement, *, positive: bool = False) -> Iterator[tuple[str, Any]]:
    """Yield each condition's lowercase key and its values.

    With `positive`, skip negated operators and those that match when the key is missing.
    """
    operators = statement.get("Condition")
    if not isinstance(operators, Mapping):
        return
    for operator, keys in operators.items():
        name = str(operator).lower()
        lax = "not" in name or name.startswith(("null", "forallvalues")) or name.endswith("ifexists")
        if isinstance(keys, Mapping) and not (positive and lax):
            yield from ((str(key).lower(), values) for key, values in keys.items())


def actions(statement: Statement) -> list[str]:
    return [str(action).lower() for action in _listed(statement.get("Action", []))]


def resources(statement: Statement) -> list[str]:
    return [str(resource) for resource in _listed(statement.get("Resource", []))]


def grants(statement: Statement, action: str) -> bool:
    """Return whether a statement applies to the given lowercase action."""
    if "NotAction" in statement:
        return not any(
            fnmatchcase(action, str(pattern).lower()) for pattern in _listed(statement["NotAction"])
        )
    return any(fnmatchcase(action, pattern) for pattern in actions(statement))


def on_everything(statement: Statement) -> bool:
    """Return whether a statement has a wildcard `Resource` or uses `NotResource`."""
    return "NotResource" in statement or any(resource.strip("*:/") == "" for resource in resources(statement))


def _is_fixed(key: str, value: Any) -> bool:
    text = str(value)
    if "${" in text or text in _ANYWHERE or text == "*":
        return False
    if key == "lambda:functionurlauthtype":
        return text == "AWS_IAM"
    if key in ("aws:sourcearn", "aws:principalarn"):
        fields = text.split(":")
        return len(fields) > _ACCOUNT_FIELD and "*" not in fields[_ACCOUNT_FIELD] and "?" not in fields[4]
    return "*" not in text


def _covers(wide: Statement, narrow: Statement) -> bool:
    """Return whether `wide` applies to everything that `narrow` does. Returns False when uncertain."""
    if wide.get("Effect") != narrow.get("Effect"):
        return False
    return (
        _takes_in(wide, narrow, "Action")
        and _takes_in(wide, narrow, "Resource")
        and _principals_take_in(wide, narrow)
        and _no_stricter(wide.get("Condition") or {}, narrow.get("Condition") or {})
    )


def _takes_in(wide: Statement, narrow: Statement, element: str) -> bool:
    negated = f"Not{element}"
    if negated in wide or negated in narrow:
        return _bag(wide.get(negated)) == _bag(narrow.get(negated)) and element not in {**wide, **narrow}
    patterns = list(map(str, _listed(wide.get(element, []))))
    return all(
        any(fnmatchcase(str(item), pattern) for pattern in patterns)
        for item in _listed(narrow.get(element, []))
    )


def _principals_take_in(wide: Statement, narrow: Statement) -> bool:
    if "NotPrincipal" in wide or "NotPrincipal" in narrow:
        return str(wide.get("NotPrincipal")) == str(narrow.get("NotPrincipal"))
    return "*" in principals(wide) or principals(narrow) <= principals(wide)


def _no_stricter(wide: Any, narrow: Any) -> bool:
    """Return whether `narrow` implies every condition of `wide`."""
    if not isinstance(wide, Mapping) or not isinstance(narrow, Mapping):
        return bool(wide == narrow)
    for operator, keys in wide.items():
        theirs = narrow.get(operator)
        if not isinstance(keys, Mapping) or not isinstance(theirs, Mapping):
            return False
        for key, values in keys.items():
            if key not in theirs or not _bag(theirs[key]) <= _bag(values):
                return False
    return True


def _bag(value: Any) -> set[str]:
    return set(map(str, _listed(value)))


def _listed(value: Any) -> list[Any]:
    if isinstance(value, list):
        return value
    return [] if value is None else [value]
