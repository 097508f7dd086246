"""Derive the ARNs that IAM authorizes an update against, from a resource's state and `iam_arns.json`.

That file lists the ARN formats of each action, such as `arn:{p}:lambda:{r}:{a}:function:{}`. The placeholders
are the partition, the region, the account and a name. The kind of that ARN is `function`.

An action can have formats of several kinds. A resource's own formats are those that can name it.

The first source that gives an ARN is used:

1. The target of an attachment, such as the queue of a queue policy.
2. An ARN in the state that matches an own format.
3. An own format, filled with names from the properties or the physical id.
4. `*`, except for an IAM action or a physical id with a wildcard, which get no grant.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Final

import driftwarden.resources
from driftwarden.core.model import ResourceState
from driftwarden.remediation.permissions.actions import (
    MULTI_REGION_TYPES,
    list_write_actions,
)

WILDCARD: Final = "*"
_MAX_ARN_KINDS: Final = 6
"""An action with more formats is granted only on the resource itself."""
_MAX_FALLBACK_FORMATS: Final = 2
"""If nothing identifies the resource's own format, all are used, but only up to this many."""
_IAM_SPECIAL_CHARS: Final = re.compile(r"[*?$]")

_KINDS_WITH_GENERATED_IDS: Final = frozenset(
    {"db-proxy", "db-proxy-endpoint", "network-interface", "queryloggingconfig", "target-group"}
)
"""ARN kinds whose id is not the physical id. Unless the state has the ARN, any id is allowed."""

_TARGET_PROPERTIES: Final = {
    "ec2": (("groupid",), "security-group/"),
    "lambda": (("functionname", "targetfunctionarn"), "function:"),
    "sns": (("topics", "topicarn"), ""),
    "sqs": (("queues", "queue"), ""),
}
"""By service: the properties that name the authorized resource, and the prefix of its name in an ARN."""

_VARIANTS: Final = (
    # Requests name an IAM entity without its path, but IAM authorizes the ARN with it.
    (re.compile(r"(:iam::\d+:(?:role|user|group|instance-profile))/([^/*]+)$"), r"\1/*/\2"),
    # Versions and aliases of a function, streams of a log group, and indexes of a table.
    (re.compile(r":(function|log-group):[^:*]+$"), r"\g<0>:*"),
    (re.compile(r":dynamodb:.*:table/[^/*]+$"), r"\g<0>/*"),
)
"""Substitutions that give further ARNs of the same resource."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ArnScope:
    """The partition, region and account used to build resource ARNs."""

    partition: str
    region: str
    account: str


def resolve_arns(action: str, record: ResourceState, scope: ArnScope) -> set[str]:
    """Return the ARN patterns on which an update of the resource needs `action`.

    Returns:
        `{"*"}` if the ARNs cannot be derived. Empty if the action must not be granted.
    """
    arns = _find_target_arns(action, record, scope) or _derive_arns(action, record, scope)
    if record.resource_type in MULTI_REGION_TYPES:
        arns = {arn.replace(f":{scope.region}:", ":*:", 1) for arn in arns}
    if action.startswith(("rds:", "elasticache:")):
        # These services store names in lowercase, but the physical id keeps the template's case.
        arns |= {arn.lower() for arn in arns}
    return arns | {pattern.sub(variant, arn) for pattern, variant in _VARIANTS for arn in arns}


def _find_target_arns(action: str, record: ResourceState, scope: ArnScope) -> set[str]:
    """Return the resources that a policy, rule, subscription or setting is attached to."""
    service = action.partition(":")[0]
    names, resource = _TARGET_PROPERTIES.get(service, ((), ""))
    target_format = f"arn:{{p}}:{service}:{{r}}:{{a}}:{resource}{{}}"
    if _load_formats().get(action) != (target_format,):
        return set()

    prefix = f"arn:{scope.partition}:{service}:{scope.region}:{scope.account}:{resource}"
    arns = set()
    for value in _list_property_values(record, names):
        if value.startswith("arn:"):
            arns.add(_escape_name(value))
        else:
            name = value.rpartition("/")[2]  # The value can be a queue's URL.
            arns.add(_escape_name(prefix + name))
    return arns


def _list_property_values(record: ResourceState, names: Sequence[str]) -> list[str]:
    """Return the recorded and live strings in the properties with these lower-case names."""
    values = []
    for properties in (record.properties, record.observed or {}):
        for key, value in properties.items():
            if key.lower() not in names:
                continue
            if isinstance(value, list):
                values.extend(value)
            else:
                values.append(value)
    return [value for value in values if isinstance(value, str) and value]


def _derive_arns(action: str, record: ResourceState, scope: ArnScope) -> set[str]:
    """Return the ARNs of the resource itself, and wildcards for the action's other kinds."""
    formats = [
        arn_format.replace("{p}", scope.partition).replace("{r}", scope.region).replace("{a}", scope.account)
        for arn_format in _load_formats().get(action, (WILDCARD,))
    ]
    own_formats = _select_own_formats(formats, record)

    # Prefer an ARN that the state has. Otherwise build one from the resource's names.
    resource_arns = {
        arn
        for arn in _get_recorded_arns(record)
        if any(_compile_format(arn_format).fullmatch(arn) for arn_format in own_formats)
    }
    if not resource_arns:
        resource_arns = {
            _fill_format(arn_format, names)
            for arn_format in own_formats
            for names in _find_placeholder_values(arn_format, record)
        }
    if not resource_arns:
        # Never fall back to `*` for IAM actions, or for a physical id that contains a wildcard.
        if _IAM_SPECIAL_CHARS.search(record.physical_id) or action.startswith("iam:"):
            return set()
        return {WILDCARD}

    # A tagging action lists every kind that can be tagged, but a request needs only the resource itself.
    if "tag" in action.lower():
        return resource_arns
    return resource_arns | _build_related_arns(formats, own_formats)


def _build_related_arns(formats: Sequence[str], own_formats: Sequence[str]) -> set[str]:
    """Return wildcard ARNs for the other resource kinds that an action is authorized against.

    They have no effect without the grant on the resource itself.
    """
    if len(formats) > _MAX_ARN_KINDS:
        return set()
    own_kinds = {_get_arn_kind(arn_format) for arn_format in own_formats}
    others = [arn_format for arn_format in formats if _get_arn_kind(arn_format) not in own_kinds]
    return {_fill_format(arn_format, ()) for arn_format in others}


def _select_own_formats(formats: Sequence[str], record: ResourceState) -> list[str]:
    """Select the resource's own ARN formats, using its other actions, its type name or its properties."""
    primary_kinds = _get_primary_kinds(record.resource_type)
    by_actions = [arn_format for arn_format in formats if _get_arn_kind(arn_format) in primary_kinds]
    if len(by_actions) == 1:
        return by_actions

    by_name = [arn_format for arn_format in formats if _matches_type_name(arn_format, record)]
    if by_name:
        # `DBCluster` contains the kinds `db` and `cluster`. The longer one is more specific.
        longest = max(len(_get_arn_kind(arn_format)) for arn_format in by_name)
        return [arn_format for arn_format in by_name if len(_get_arn_kind(arn_format)) == longest]

    by_property = [arn_format for arn_format in formats if _find_names_in_properties(arn_format, record)]
    if by_property:
        return by_property
    if len(formats) <= _MAX_FALLBACK_FORMATS:
        return list(formats)
    return []


def _matches_type_name(arn_format: str, record: ResourceState) -> bool:
    kind = _normalize_name(_get_arn_kind(arn_format))
    return bool(kind) and kind in _normalize_name(record.resource_type.rpartition("::")[2])


@cache
def _get_primary_kinds(resource_type: str) -> frozenset[str]:
    """Return the ARN kinds of the type's write actions that support exactly one kind."""
    kinds = set()
    for action in list_write_actions([resource_type]):
        formats = _load_formats().get(action, ())
        if len(formats) == 1:
            kinds.add(_get_arn_kind(formats[0]))
    return frozenset(kinds - {"", WILDCARD})


def _find_placeholder_values(arn_format: str, record: ResourceState) -> Iterator[tuple[str, ...]]:
    """Yield values for a format's placeholders, from a property or the physical id."""
    placeholder_count = arn_format.count("{}")
    if not placeholder_count or _lacks_id(_get_arn_kind(arn_format), record):
        yield ()  # Each placeholder becomes `*`.
        return
    if not _matches_type_name(arn_format, record):
        # The ARN is that of a parent, such as the role of an inline policy.
        values = _find_names_in_properties(arn_format, record)
        yield from ((name,) for name in values)
        # Also try the physical id if no property names the parent, or if the parent is a hosted zone, whose
        # id a record set may have only there. For IAM, only the properties count.
        if (values and ":route53:" not in arn_format) or ":iam:" in arn_format:
            return
    yield from _split_physical_id(arn_format, record)


def _split_physical_id(arn_format: str, record: ResourceState) -> Iterator[tuple[str, ...]]:
    """Yield the parts of the physical id that may fill a format's placeholders."""
    placeholder_count = arn_format.count("{}")
    identifier = record.physical_id
    if identifier.startswith("arn:"):
        return
    if identifier.startswith(("http://", "https://")):
        identifier = identifier.rpartition("/")[2]
    if ":ssm:" in arn_format:
        identifier = identifier.lstrip("/")
    identifier = identifier.removeprefix(f"{_get_arn_kind(arn_format)}/")

    # A composite id has several parts. Those without a letter, such as a version number, are no names.
    parts = tuple(identifier.split("|"))
    if len(parts) > 1:
        parts = tuple(part for part in parts if any(char.isalpha() for char in part))
    if placeholder_count == 1:
        path = str(record.properties.get("Path") or "/").strip("/")
        prefix = ""
        if ":iam:" in arn_format and path:
            prefix = f"{path}/"
        yield from ((prefix + part,) for part in parts)
    elif parts:
        yield parts[-placeholder_count:]


def _lacks_id(kind: str, record: ResourceState) -> bool:
    """Return whether only AWS knows the id in an ARN, as for a DNS record that has its zone's name."""
    if kind == "hostedzone" and "::RecordSet" in record.resource_type:
        starts_with_zone_id = record.physical_id.find("|") > 0
        return "HostedZoneId" not in record.properties and not starts_with_zone_id
    return kind in _KINDS_WITH_GENERATED_IDS


def _find_names_in_properties(arn_format: str, record: ResourceState) -> list[str]:
    """Return the names in properties named after the ARN kind, such as `Roles` or `FunctionName`."""
    kind = _normalize_name(_get_arn_kind(arn_format))
    if not kind:
        return []
    names = _list_property_values(record, (kind, f"{kind}s", f"{kind}name", f"{kind}id"))
    if kind == "loggroup":
        return sorted(set(names))  # A slash is part of the name.
    # A value can be an ARN or a URL, which ends with the name.
    last = (name.rpartition("/")[2].rpartition(":")[2] for name in names)
    return sorted({str(name) for name in last if name})


def _fill_format(arn_format: str, names: Sequence[str]) -> str:
    """Fill the last placeholders with `names` and the earlier ones with `*`."""
    pieces = arn_format.split("{}")
    placeholder_count = len(pieces) - 1
    values = [WILDCARD] * (placeholder_count - len(names)) + [
        _escape_name(name) for name in names[-placeholder_count:]
    ]
    return "".join(piece + name for piece, name in zip(pieces, [*values, ""], strict=True))


def _escape_name(name: str) -> str:
    """Escape characters that IAM treats as wildcards or policy variables."""
    return _IAM_SPECIAL_CHARS.sub(lambda match: f"${{{match[0]}}}", name)


def _get_recorded_arns(record: ResourceState) -> set[str]:
    """Return the recorded texts that may be the resource's ARN. One with a wildcard would match others."""
    values = [record.physical_id, *record.attributes.values()]
    # The `Arn` attribute of a log group ends with `:*`.
    texts = {value.removesuffix(":*") for value in values if isinstance(value, str)}
    return {text for text in texts if not _IAM_SPECIAL_CHARS.search(text)}


def _get_arn_kind(arn: str) -> str:
    """Return `role` for `arn:aws:iam::1:role/x`, or an empty string if the ARN has only a name."""
    resource = arn.split(":", 5)[-1].lstrip("/")
    kind = re.split(r"[/:]", resource, maxsplit=1)
    if len(kind) > 1:
        return kind[0]
    return ""


def _normalize_name(text: str) -> str:
    return re.sub(r"[^a-z0-9]", "", text.lower())


@cache
def _compile_format(arn_format: str) -> re.Pattern[str]:
    return re.compile(".+".join(re.escape(piece) for piece in arn_format.split("{}")))


@cache
def _load_formats() -> dict[str, tuple[str, ...]]:
    path = Path(driftwarden.resources.__file__).with_name("iam_arns.json")
    loaded: dict[str, list[str]] = json.loads(path.read_text(encoding="utf-8"))
    return {action: tuple(formats) for action, formats in loaded.items()}
