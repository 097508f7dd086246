"""Canonical form of IAM policies (IAM User Guide, "Grammar of the IAM JSON policy language").

A single value equals a one-element list. Statements, actions, principals, resources and condition values are
sets. Action names are case-insensitive. An account id equals that account's root ARN, and the principal `"*"`
equals `{"AWS": "*"}`.

UNKNOWN is a template value that could not be resolved. Two of them may differ, so they are never merged.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from driftwarden.core.model import UNKNOWN, Marker, SecretText
from driftwarden.core.pairing import ElementKey
from driftwarden.core.property_paths import iter_nodes
from driftwarden.properties.canonical.arns import normalize_account_principal
from driftwarden.properties.canonical.document import try_parse_json

SET_ELEMENTS = ("Action", "NotAction", "Resource", "NotResource")
PRINCIPAL_ELEMENTS = ("Principal", "NotPrincipal")
DEFAULT_VERSION = "2008-10-17"
"""The version that IAM assumes when a policy omits `Version`."""
GENERATED_SID = re.compile(r"\d+")
"""Sids that services assign to statements without one."""

RELATIVE_API_PREFIX = "execute-api:/"
"""Shorthand for a REST API in its own resource policy. API Gateway expands it to the ARN."""


class UnorderedList(list[Any]):
    """A list in a canonical policy that is compared without regard to order."""


def is_policy(value: Any) -> bool:
    """Return whether the value is a mapping with a `Statement` whose entries all have an `Effect`."""
    if not isinstance(value, Mapping) or "Statement" not in value:
        return False
    return all(isinstance(item, Mapping) and "Effect" in item for item in get_statements(value))


def is_statement(value: Any) -> bool:
    """Return whether a value is a statement. Others have an `Effect` too, such as an EKS node's taints."""
    return isinstance(value, Mapping) and "Effect" in value and ("Action" in value or "NotAction" in value)


def has_statements(value: Any) -> bool:
    """Return whether a value, or the JSON text that it is, contains a statement."""
    return any(map(is_statement, iter_nodes(try_parse_json(value))))


@dataclass(frozen=True, slots=True, kw_only=True)
class PolicyContext:
    """Resource-specific information used to normalize a policy.

    Attributes:
        aliases: Principal ARNs by IAM unique id or S3 canonical user id.
        api_arn_prefix: Matches the ARN prefix that `execute-api:/` abbreviates.
        resource_arn: Matches the ARN of the resource that the policy is attached to. A statement without
            `Resource` implies it.
        ignore_numeric_sids: Whether to treat numeric Sids as assigned by the service.
        has_unknown_lists: Whether an UNKNOWN in place of a list can stand for several values.
    """

    aliases: Mapping[str, str] = field(default_factory=dict)
    api_arn_prefix: re.Pattern[str] | None = None
    resource_arn: re.Pattern[str] | None = None
    ignore_numeric_sids: bool = False
    has_unknown_lists: bool = False


DEFAULT_CONTEXT: Final = PolicyContext()


def normalize_policy(value: Mapping[str, Any], context: PolicyContext = DEFAULT_CONTEXT) -> dict[str, Any]:
    """Return the canonical form of a policy document. The function is idempotent."""
    normalized = {key: item for key, item in value.items() if key != "Statement" and item is not None}
    normalized["Statement"] = UnorderedList(
        _normalize_statement(item, context) for item in get_statements(value)
    )
    if normalized.get("Id") in ("", None):
        normalized.pop("Id", None)
    normalized.setdefault("Version", DEFAULT_VERSION)
    return normalized


def get_statements(value: Mapping[str, Any]) -> list[Any]:
    """Return a policy's statements as a list, even if `Statement` is a single object."""
    entries = value["Statement"]
    if isinstance(entries, list):
        return entries
    return [entries]


def omits_resource(statement: Mapping[str, Any]) -> bool:
    """Return whether a statement has neither `Resource` nor `NotResource`."""
    return "Resource" not in statement and "NotResource" not in statement


def _normalize_statement(statement: Mapping[str, Any], context: PolicyContext) -> dict[str, Any]:
    normalized: dict[str, Any] = {}
    for key, value in statement.items():
        if value is None or (key in ("Sid", "Condition") and not value):
            continue
        if _is_generated_sid(key, value, context):
            continue
        if key == "Resource" and _is_attached_resource(value, context.resource_arn):
            continue
        if _is_unknown_list(value, context):
            normalized[key] = value
        elif key in PRINCIPAL_ELEMENTS:
            normalized[key] = _normalize_principal(value, context)
        elif key in SET_ELEMENTS:
            items = (_normalize_element(key, item, context) for item in _to_unique_list(value))
            normalized[key] = UnorderedList(items)
        elif key == "Effect" and _is_plain_text(value):
            normalized[key] = value.capitalize()  # S3 accepts "allow", and returns "Allow".
        elif key == "Condition" and isinstance(value, Mapping):
            normalized[key] = {
                operator: _normalize_condition(keys, context) for operator, keys in value.items()
            }
        else:
            normalized[key] = value
    return normalized


def _is_unknown_list(value: Any, context: PolicyContext) -> bool:
    return value is UNKNOWN and context.has_unknown_lists


def _is_generated_sid(key: str, value: Any, context: PolicyContext) -> bool:
    return context.ignore_numeric_sids and key == "Sid" and GENERATED_SID.fullmatch(str(value)) is not None


def _is_attached_resource(value: Any, resource_arn: re.Pattern[str] | None) -> bool:
    resources = _to_unique_list(value)
    if resource_arn is None or len(resources) != 1 or type(resources[0]) is not str:
        return False
    return resource_arn.fullmatch(resources[0]) is not None


def _normalize_element(key: str, item: Any, context: PolicyContext) -> Any:
    """Normalize one action or resource. `key` is one of `SET_ELEMENTS`."""
    if key.endswith("Action"):
        if not _is_plain_text(item):
            return item
        return item.lower()
    prefix = context.api_arn_prefix
    if prefix and isinstance(item, str):
        return prefix.sub(RELATIVE_API_PREFIX, item, count=1)
    return item


def _to_unique_list(value: Any) -> list[Any]:
    if not isinstance(value, list):
        return [value]
    seen = set()
    unique = []
    for item in value:
        key = ElementKey(item)
        if item is UNKNOWN or key not in seen:
            seen.add(key)
            unique.append(item)
    return unique


def _is_plain_text(item: Any) -> bool:
    return isinstance(item, str) and not isinstance(item, SecretText)


def _normalize_principal(value: Any, context: PolicyContext) -> Any:
    """Return the principals by kind: `"arn:aws:iam::111122223333:root"` -> `{"AWS": ["111122223333"]}`.

    An id in `context.aliases` becomes its ARN, and so moves to the kind `AWS`.
    """
    if isinstance(value, Marker):
        return value
    by_kind = value
    if not isinstance(value, Mapping):
        by_kind = {"AWS": value}

    normalized: dict[str, UnorderedList] = {}
    for kind, items in by_kind.items():
        for item in _to_unique_list(items):
            if isinstance(item, str) and item in context.aliases:
                principals = normalized.setdefault("AWS", UnorderedList())
                name: Any = context.aliases[item]
            else:
                principals = normalized.setdefault(kind, UnorderedList())
                name = item
            if _is_plain_text(name):
                name = normalize_account_principal(name)
            principals.append(name)
    unique = {kind: UnorderedList(_to_unique_list(names)) for kind, names in normalized.items()}
    return unique | {kind: UNKNOWN for kind, items in by_kind.items() if _is_unknown_list(items, context)}


def _normalize_condition(keys: Any, context: PolicyContext) -> Any:
    if not isinstance(keys, Mapping):
        return keys
    normalized = {}
    for key, value in keys.items():
        if _is_unknown_list(value, context):
            normalized[key.lower()] = value
        else:
            texts = [_stringify(item) for item in _to_unique_list(value)]
            normalized[key.lower()] = UnorderedList(_to_unique_list(texts))
    return normalized


def _stringify(item: Any) -> Any:
    """Convert booleans and numbers to strings, as IAM does for condition values."""
    if isinstance(item, bool):
        if item:
            return "true"
        return "false"
    if not isinstance(item, int | float):
        return item
    return str(item)
