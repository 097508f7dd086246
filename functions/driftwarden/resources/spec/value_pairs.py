"""Builders for `DeclaredBy.values`, which pair the declared values of a child with its live ones.

For example, another stack declares a function URL with `AuthType: AWS_IAM`. `pair_fields("AuthType")` gives
the pair ("AWS_IAM", "NONE") after someone opens that URL, so the declaration no longer explains it.
"""

import re
from collections.abc import Iterator, Mapping
from typing import Any, Final

from driftwarden.core.arns import get_root_account
from driftwarden.core.formatting.paths import parse_path
from driftwarden.core.model import Properties
from driftwarden.core.property_paths import iter_strings
from driftwarden.core.rules.value_patterns import iter_matches
from driftwarden.core.unknown_values import has_unknown_or_masked
from driftwarden.resources.spec.children import (
    Child,
    ValuePairs,
)
from driftwarden.resources.spec.responses import get_path

_CONDITION_PATHS: Final = (
    "Condition.Value",
    "EventSourceToken",
    "FunctionUrlAuthType",
    "OrganizationId",
    "PrincipalOrgID",
    "SourceAccount",
    "SourceArn",
    "Statement.Condition",
)
_EXACT_OPERATORS: Final = ("ArnEquals", "ArnLike", "Bool", "StringEquals")


def pair_fields(*names: str, **renamed: str) -> ValuePairs:
    """Return `DeclaredBy.values` for dotted paths that the child has too, or has under another name."""
    paths = {name: name for name in names} | renamed
    return lambda properties, child: [
        (get_path(properties, name), get_path(child, path)) for name, path in paths.items()
    ]


def pair_sets(*paths: str, camel_case: bool = False, default: str = "") -> ValuePairs:
    """Return `DeclaredBy.values` for all strings at paths such as `Targets[*].Arn`, in any order.

    Unlike with `pair_fields`, a value that is only live counts as a difference.

    Args:
        paths: Paths in the declaring resource's properties.
        camel_case: Whether the child's field names start with a lower-case letter.
        default: A value that the service may fill in.
    """

    def list_values(value: Any, path: str) -> list[str]:
        found = iter_strings([item for _, item in iter_matches(value, parse_path(path))])
        return sorted(text.lower() for text in found if text != default)

    def pair(properties: Properties, child: Child) -> Iterator[tuple[Any, Any]]:
        for path in paths:
            live_path = path
            if camel_case:
                live_path = re.sub(r"\b[A-Z]", lambda letter: letter[0].lower(), path)
            declared = list_values(properties, path)
            live = list_values(child, live_path)
            # A whole list or object can be unknown, and then has no fields to select.
            whole = properties.get(str(parse_path(path)[0]))
            if declared != live and has_unknown_or_masked(whole):
                yield whole, live
            else:
                yield declared, live

    return pair


def pair_grant(properties: Properties, statement: Child) -> Iterator[tuple[Any, Any]]:
    """`DeclaredBy.values` for a resource from which the service builds one policy statement.

    The service chooses the form of the principal and of the conditions, so their values are compared.
    """
    declared = properties.get("Statement", properties)
    for name in ("Action", "Principal"):
        yield _list_grant_values(get_path(declared, name)) or None, _list_grant_values(statement.get(name))
    if not isinstance(declared, Mapping) or "Policy" in properties:
        return  # The statement is declared as JSON text.

    yield declared.get("Effect", "Allow"), statement.get("Effect", "Allow")
    resources = _list_grant_values(statement.get("Resource"))
    if "Resource" in declared:
        yield _list_grant_values(declared["Resource"]), resources
    elif "NotResource" in statement or len(resources) > 1 or "*" in str(resources):
        yield "the parent's ARN", resources
    yield _list_declared_conditions(properties), _list_live_conditions(properties, statement)


def _list_declared_conditions(properties: Properties) -> list[str]:
    values = [get_path(properties, path) for path in _CONDITION_PATHS]
    if str(properties.get("InvokedViaFunctionUrl")).lower() == "true":
        values.append("true")
    return sorted({text for value in values for text in _list_grant_values(value)})


def _list_live_conditions(properties: Properties, statement: Child) -> list[str]:
    """Return the condition values. One under an operator that the declaration cannot have is marked."""
    declared = get_path(properties, "Statement.Condition")
    operators = {*_EXACT_OPERATORS, get_path(properties, "Condition.Type")}
    if isinstance(declared, Mapping):
        operators = set(declared)

    texts = set()
    for operator, keys in statement.get("Condition", {}).items():
        for text in _list_grant_values(keys):
            if operator in operators:
                texts.add(text)
            else:
                texts.add(f"{operator} {text}")
    return sorted(texts)


def _list_grant_values(value: Any) -> list[str]:
    """Return the sorted strings in a value, with an account's root ARN reduced to the account id."""
    if isinstance(value, int):
        value = str(value)  # An unquoted account id in YAML.
    return sorted({get_root_account(text) or text for text in iter_strings(value)})
