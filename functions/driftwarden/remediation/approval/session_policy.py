"""IAM session policies that limit a revert to the approved resources and their update actions.

A session's permissions are the intersection of its role and its policy (IAM User Guide, "Session policies"),
so these policies can only restrict. If a resource's ARN cannot be derived from its state, the action is
allowed on `*` and only the role limits it.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any, Final

import driftwarden.resources
from driftwarden.core.errors import GateError
from driftwarden.core.model import ResourceState
from driftwarden.remediation.permissions import MAX_SESSION_POLICY_CHARS, list_write_actions

WILDCARD: Final = "*"
_MAX_ARN_KINDS: Final = 6
_MAX_FALLBACK_FORMATS: Final = 2
_PASS_ROLE: Final = "iam:PassRole"  # noqa: S105
_ROLE_ARN: Final = re.compile(r"arn:[^:]+:iam::\d{12}:role/[^*?]+")
_IAM_SPECIAL_CHARS: Final = re.compile(r"[*?$]")


@dataclass(frozen=True, slots=True, kw_only=True)
class ArnScope:
    """The partition, region and account used to build resource ARNs."""

    partition: str
    region: str
    account: str


@dataclass(frozen=True, slots=True, kw_only=True)
class RevertSession:
    """A session policy, as compact JSON, and the resources that it covers."""

    logical_ids: tuple[str, ...]
    policy: str


def build_sessions(
    records: Sequence[ResourceState], scope: ArnScope, *, extra_actions: Iterable[str] = ()
) -> tuple[RevertSession, ...]:
    """Pack resources, in order, into sessions whose policies fit the STS size limit.

    Args:
        records: Resources to update. Each is assigned to exactly one session.
        scope: Location of the resources.
        extra_actions: Configured actions for Cloud Control handlers, and iam:PassRole.

    Raises:
        GateError: The policy for a single resource exceeds the limit.
    """
    extra_actions = tuple(extra_actions)
    groups: list[list[ResourceState]] = []
    for record in records:
        if (
            groups
            and len(_build_policy([*groups[-1], record], scope, extra_actions)) <= MAX_SESSION_POLICY_CHARS
        ):
            groups[-1].append(record)
        else:
            groups.append([record])
    return tuple(
        RevertSession(
            logical_ids=tuple(record.logical_id for record in group),
            policy=_build_policy_within_limit(group, scope, extra_actions),
        )
        for group in groups
    )


def build_grants(
    record: ResourceState, scope: ArnScope, extra_actions: Iterable[str] = ()
) -> dict[str, tuple[str, ...]]:
    """Map each IAM action needed to update a resource to its ARNs, or to `*`.

    Pass live values in `record.observed` to also cover the resources that the revert detaches.
    """
    arns = {
        action: _resolve_arns(action, record, scope) for action in list_write_actions([record.resource_type])
    }
    arns_by_action = {
        action: tuple(sorted(action_arns)) for action, action_arns in arns.items() if action_arns
    }
    for action in extra_actions:
        arns_by_action[action] = _find_role_arns(record) if action == _PASS_ROLE else (WILDCARD,)
    return arns_by_action


def _build_policy(records: Iterable[ResourceState], scope: ArnScope, extra_actions: Sequence[str]) -> str:
    arns_by_action: dict[str, set[str]] = {}
    for record in records:
        for action, arns in build_grants(record, scope, extra_actions).items():
            arns_by_action.setdefault(action, set()).update(arns)
    actions_by_arns: dict[tuple[str, ...], list[str]] = {}
    for action, resource_arns in arns_by_action.items():
        key = (WILDCARD,) if WILDCARD in resource_arns else tuple(sorted(resource_arns))
        actions_by_arns.setdefault(key, []).append(action)
    statements = [
        {"Effect": "Allow", "Action": _unwrap_single(sorted(actions)), "Resource": _unwrap_single(arns)}
        for arns, actions in sorted(actions_by_arns.items())
    ]
    return json.dumps({"Version": "2012-10-17", "Statement": statements}, separators=(",", ":"))


def _build_policy_within_limit(
    records: Sequence[ResourceState], scope: ArnScope, extra_actions: Sequence[str]
) -> str:
    policy = _build_policy(records, scope, extra_actions)
    if len(policy) > MAX_SESSION_POLICY_CHARS:
        names = ", ".join(record.logical_id for record in records)
        raise GateError(
            f"The session policy for {names} has {len(policy)} characters; the limit is "
            f"{MAX_SESSION_POLICY_CHARS}. No action was taken. Shorten extra_write_actions of the stack."
        )
    return policy


def _unwrap_single(values: Sequence[str]) -> Any:
    return values[0] if len(values) == 1 else list(values)


def _resolve_arns(action: str, record: ResourceState, scope: ArnScope) -> set[str]:
    formats = [
        arn_format.replace("{p}", scope.partition).replace("{r}", scope.region).replace("{a}", scope.account)
        for arn_format in _load_formats().get(action, (WILDCARD,))
    ]
    if formats == [WILDCARD]:
        return {WILDCARD}
    own_formats = _select_own_formats(formats, record)
    resource_arns = {
        arn
        for arn in _get_recorded_arns(record)
        if any(_compile_format(arn_format).fullmatch(arn) for arn_format in own_formats)
    }
    if not resource_arns:
        resource_arns = {
            _fill_format(arn_format, name)
            for arn_format in own_formats
            for name in _find_placeholder_values(arn_format, record)
        }
    if not resource_arns:
        # Never fall back to `*` for IAM actions, or for a physical id that contains a wildcard.
        pattern = _IAM_SPECIAL_CHARS.search(record.physical_id)
        return set() if pattern or action.startswith("iam:") else {WILDCARD}
    if len(resource_arns) > _MAX_ARN_KINDS:
        return {WILDCARD}
    if action.startswith("logs:"):
        resource_arns |= {f"{arn}:*" for arn in resource_arns}
    return (
        resource_arns
        if "tag" in action.lower()
        else resource_arns | _build_related_arns(formats, own_formats)
    )


def _build_related_arns(formats: Sequence[str], own_formats: Sequence[str]) -> set[str]:
    """Return wildcard ARNs for the other resource kinds that an action is authorized against.

    They have no effect without the grant on the resource itself.
    """
    kinds = {_get_arn_kind(arn_format) for arn_format in own_formats}
    others = {
        _fill_format(arn_format, ()) for arn_format in formats if _get_arn_kind(arn_format) not in kinds
    }
    return others if len(formats) <= _MAX_ARN_KINDS else set()


def _select_own_formats(formats: Sequence[str], record: ResourceState) -> list[str]:
    """Select the resource's own ARN formats, using its type name, other actions or properties."""
    named = [arn_format for arn_format in formats if _matches_type_name(arn_format, record)]
    longest = max((len(_get_arn_kind(arn_format)) for arn_format in named), default=0)
    by_name = [arn_format for arn_format in named if len(_get_arn_kind(arn_format)) == longest]
    by_actions = [
        arn_format
        for arn_format in formats
        if _get_arn_kind(arn_format) in _get_primary_kinds(record.resource_type)
    ]
    if len(by_actions) == 1 and not any(
        _get_arn_kind(arn_format) == _get_arn_kind(by_actions[0]) for arn_format in by_name
    ):
        return by_actions
    by_property = [arn_format for arn_format in formats if _find_names_in_properties(arn_format, record)]
    return by_name or by_property or (list(formats) if len(formats) <= _MAX_FALLBACK_FORMATS else [])


def _matches_type_name(arn_format: str, record: ResourceState) -> bool:
    kind = _normalize_name(_get_arn_kind(arn_format))
    return bool(kind) and kind in _normalize_name(record.resource_type.rpartition("::")[2])


@cache
def _get_primary_kinds(resource_type: str) -> frozenset[str]:
    """Return the ARN kinds of the type's write actions that support exactly one kind."""
    single = (_load_formats().get(action, ()) for action in list_write_actions([resource_type]))
    return frozenset(_get_arn_kind(formats[0]) for formats in single if len(formats) == 1) - {"", WILDCARD}


def _find_placeholder_values(arn_format: str, record: ResourceState) -> Iterator[tuple[str, ...]]:
    """Yield values for a format's placeholders, from a property or the physical id."""
    variables = arn_format.count("{}")
    if not variables:
        yield ()
        return
    if not _matches_type_name(arn_format, record):
        values = _find_names_in_properties(arn_format, record)
        yield from ((name,) for name in values)
        if values or ":iam:" in arn_format:
            return
    identifier = record.physical_id
    if identifier.startswith("arn:"):
        return
    if identifier.startswith(("http://", "https://")):
        identifier = identifier.rpartition("/")[2]
    if ":ssm:" in arn_format:
        identifier = identifier.lstrip("/")
    identifier = identifier.removeprefix(f"{_get_arn_kind(arn_format)}/")
    parts = tuple(identifier.split("|"))
    if len(parts) > 1:
        parts = tuple(part for part in parts if any(char.isalpha() for char in part))
    if variables == 1:
        path = str(record.properties.get("Path") or "/").strip("/")
        prefix = f"{path}/" if ":iam:" in arn_format and path else ""
        yield from ((prefix + part,) for part in parts)
    elif parts:
        yield parts[-variables:]


def _find_names_in_properties(arn_format: str, record: ResourceState) -> list[str]:
    """Return the names in properties named after the ARN kind, such as `Roles` or `FunctionName`."""
    kind = _normalize_name(_get_arn_kind(arn_format))
    values = [
        value
        for properties in (record.properties, record.observed or {})
        for key, value in properties.items()
        if kind and key.lower() in (kind, f"{kind}s", f"{kind}name", f"{kind}id")
    ]
    names = [item for value in values for item in (value if isinstance(value, list) else [value])]
    last = (name.rpartition("/")[2].rpartition(":")[2] for name in names if isinstance(name, str))
    return sorted({str(name) for name in last if name})


def _fill_format(arn_format: str, names: Sequence[str]) -> str:
    """Fill the last placeholders with `names` and the earlier ones with `*`."""
    pieces = arn_format.split("{}")
    variables = len(pieces) - 1
    values = [WILDCARD] * (variables - len(names)) + [_escape_name(name) for name in names[-variables:]]
    return "".join(piece + name for piece, name in zip(pieces, [*values, ""], strict=True))


def _escape_name(name: str) -> str:
    """Escape characters that IAM treats as wildcards or policy variables."""
    return _IAM_SPECIAL_CHARS.sub(lambda match: f"${{{match[0]}}}", name)


def _get_recorded_arns(record: ResourceState) -> set[str]:
    texts = [record.physical_id, *record.attributes.values()]
    arns = {text for text in texts if isinstance(text, str) and text.startswith("arn:")}
    return {arn for arn in arns if not _IAM_SPECIAL_CHARS.search(arn)} | {
        arn.removesuffix(":*") for arn in arns
    }


def _find_role_arns(record: ResourceState) -> tuple[str, ...]:
    texts = _iter_strings([record.properties, record.observed or {}])
    return tuple(sorted({text for text in texts if _ROLE_ARN.fullmatch(text)})) or (WILDCARD,)


def _iter_strings(value: Any) -> Iterator[str]:
    if isinstance(value, str):
        yield str(value)
    elif isinstance(value, dict | list | tuple):
        for item in value.values() if isinstance(value, dict) else value:
            yield from _iter_strings(item)


def _get_arn_kind(arn: str) -> str:
    """Return `role` for `arn:aws:iam::1:role/x`, or an empty string if the ARN has only a name."""
    resource = arn.split(":", 5)[-1].lstrip("/")
    kind = re.split(r"[/:]", resource, maxsplit=1)
    return kind[0] if len(kind) > 1 else ""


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
