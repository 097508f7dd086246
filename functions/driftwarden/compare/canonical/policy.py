"""Canonical form of IAM policies (IAM User Guide, "Grammar of the IAM JSON policy language").

A single value equals a one-element list. Statements, actions, principals, resources and condition values are
sets. Action names are case-insensitive. An account id equals that account's root ARN, and the principal `"*"`
equals `{"AWS": "*"}`.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import field
from functools import partial
from typing import Any, Final

from driftwarden.compare.canonical.arns import account
from driftwarden.frozen import dataclass
from driftwarden.model import Marker, SecretText
from driftwarden.regex import regex

SETS = ("Action", "NotAction", "Resource", "NotResource")
PRINCIPALS = ("Principal", "NotPrincipal")
FIRST_VERSION = "2008-10-17"
"""The version that IAM assumes when a policy omits `Version`."""
NUMBERED = regex(r"\d+")
"""Sids that services assign to statements without one."""

RELATIVE = "execute-api:/"
"""Shorthand for a REST API in its own resource policy. API Gateway expands it to the ARN."""


class Unordered(list[Any]):
    """A list in a canonical policy that is compared without regard to order."""


class ConditionKeys(dict[str, Any]):
    """The keys of one condition operator."""

    def lost_in(self, aws: Any) -> bool:
        """Return whether all keys start with `aws:` and the live operator is empty.

        IAM never stores an empty operator, so a filter meant for `aws:` tags removed the keys.
        """
        return (
            aws == {}
            and isinstance(aws, Mapping)
            and bool(self)
            and all(key.startswith("aws:") for key in self)
        )


def is_policy(value: Any) -> bool:
    """Return whether the value is a mapping with a `Statement` whose entries all have an `Effect`."""
    if not isinstance(value, Mapping) or "Statement" not in value:
        return False
    statements = value["Statement"]
    listed = statements if isinstance(statements, list) else [statements]
    return all(isinstance(item, Mapping) and "Effect" in item for item in listed)


@dataclass(frozen=True, slots=True, kw_only=True)
class Light:
    """Resource-specific information used to normalize a policy.

    Attributes:
        aliases: Principal ARNs by IAM unique id or S3 canonical user id.
        api_arn_prefix: Matches the ARN prefix that `execute-api:/` abbreviates.
        resource_arn: Matches the ARN of the resource that the policy is attached to. A statement without
            `Resource` implies it.
        ignore_numeric_sids: Whether to treat numeric Sids as assigned by the service.
    """

    aliases: Mapping[str, str] = field(default_factory=dict)
    itself: re.Pattern[str] | None = None
    owner: re.Pattern[str] | None = None
    unnumber: bool = False


PLAIN: Final = Light()


def policy(value: Mapping[str, Any], light: Light = PLAIN) -> dict[str, Any]:
    """Return the canonical form of a policy document. The function is idempotent."""
    out = {key: item for key, item in value.items() if key != "Statement" and item is not None}
    out["Statement"] = Unordered(_statement(item, light) for item in statements(value))
    if out.get("Id") in ("", None):
        out.pop("Id", None)
    out.setdefault("Version", FIRST_VERSION)
    return out


def statements(value: Mapping[str, Any]) -> list[Any]:
    """Return a policy's statements as a list, even if `Statement` is a single object."""
    found = value["Statement"]
    return found if isinstance(found, list) else [found]


def names_nothing(statement: Mapping[str, Any]) -> bool:
    """Return whether a statement has neither `Resource` nor `NotResource`."""
    return "Resource" not in statement and "NotResource" not in statement


def _statement(statement: Mapping[str, Any], light: Light) -> dict[str, Any]:
    out: dict[str, Any] = {}
    for key, value in statement.items():
        if value is None or (key in ("Sid", "Condition") and not value) or _is_numbering(key, value, light):
            continue
        if key == "Resource" and _is_owner(value, light.owner):
            continue
        if key in PRINCIPALS:
            out[key] = _principal(value, light.aliases)
        elif key in SETS:
            form = _action if key.endswith("Action") else partial(_resource, api_arn_prefix=light.itself)
            out[key] = Unordered(form(item) for item in _listed(value))
        elif key == "Condition" and isinstance(value, Mapping):
            out[key] = {operator: _condition(keys) for operator, keys in value.items()}
        else:
            out[key] = value
    return out


def _is_numbering(key: str, value: Any, light: Light) -> bool:
    return light.unnumber and key == "Sid" and NUMBERED.fullmatch(str(value)) is not None


def _is_owner(value: Any, owner: re.Pattern[str] | None) -> bool:
    named = _listed(value)
    if owner is None or len(named) != 1 or type(named[0]) is not str:
        return False
    return owner.fullmatch(named[0]) is not None


def _resource(item: Any, api_arn_prefix: re.Pattern[str] | None) -> Any:
    return (
        item
        if api_arn_prefix is None or not isinstance(item, str)
        else api_arn_prefix.sub(RELATIVE, item, count=1)
    )


def _listed(value: Any) -> list[Any]:
    items = value if isinstance(value, list) else [value]
    unique: list[Any] = []
    for item in items:
        if item not in unique:
            unique.append(item)
    return unique


def _action(item: Any) -> Any:
    return item.lower() if isinstance(item, str) and not isinstance(item, SecretText) else item


def _principal(value: Any, aliases: Mapping[str, str]) -> Any:
    if isinstance(value, Marker):
        return value
    by_kind = value if isinstance(value, Mapping) else {"AWS": value}
    out: dict[str, Unordered] = {}
    for kind, items in by_kind.items():
        for item in _listed(items):
            arn = aliases.get(item) if isinstance(item, str) else None
            held = out.setdefault(kind if arn is None else "AWS", Unordered())
            name = _account(item if arn is None else arn)
            if name not in held:
                held.append(name)
    return out


def _account(item: Any) -> Any:
    return account(item) if isinstance(item, str) and not isinstance(item, SecretText) else item


def _condition(keys: Any) -> Any:
    if not isinstance(keys, Mapping):
        return keys
    return ConditionKeys(
        (key.lower(), Unordered(_listed([_text(item) for item in _listed(value)])))
        for key, value in keys.items()
    )


def _text(item: Any) -> Any:
    """Convert booleans and numbers to strings, as IAM does for condition values."""
    if isinstance(item, bool):
        return "true" if item else "false"
    return str(item) if isinstance(item, int | float) else item
