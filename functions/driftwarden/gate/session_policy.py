"""IAM session policies that limit a revert to the approved resources and their update actions.

A session's permissions are the intersection of its role and its policy (IAM User Guide, "Session policies"),
so these policies can only restrict. If a resource's ARN cannot be derived from its state, the action is
allowed on `*` and only the role limits it.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator, Sequence
from functools import cache
from pathlib import Path
from typing import Any, Final

import driftwarden.resources
from driftwarden.errors import GateError
from driftwarden.frozen import dataclass
from driftwarden.model import Record
from driftwarden.permissions import MOST_CHARACTERS, write_actions
from driftwarden.regex import regex

EVERYTHING: Final = "*"
_MOST_KINDS: Final = 6
_FEW: Final = 2
_PASSING: Final = "iam:PassRole"
_ROLE: Final = regex(r"arn:[^:]+:iam::\d{12}:role/[^*?]+")
_WILD: Final = regex(r"[*?$]")


@dataclass(frozen=True, slots=True, kw_only=True)
class Premises:
    """The partition, region and account used to build resource ARNs."""

    partition: str
    region: str
    account: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Session:
    """A session policy, as compact JSON, and the resources that it covers."""

    logical_ids: tuple[str, ...]
    policy: str


def sessions(
    records: Sequence[Record], premises: Premises, *, extra: Iterable[str] = ()
) -> tuple[Session, ...]:
    """Pack resources, in order, into sessions whose policies fit the STS size limit.

    Args:
        records: Resources to update. Each is assigned to exactly one session.
        scope: Location of the resources.
        extra_actions: Configured actions for Cloud Control handlers, and iam:PassRole.

    Raises:
        GateError: The policy for a single resource exceeds the limit.
    """
    extra = tuple(extra)
    made: list[list[Record]] = []
    for record in records:
        if made and len(_policy([*made[-1], record], premises, extra)) <= MOST_CHARACTERS:
            made[-1].append(record)
        else:
            made.append([record])
    return tuple(
        Session(
            logical_ids=tuple(record.logical_id for record in some), policy=_fitting(some, premises, extra)
        )
        for some in made
    )


def grants(record: Record, premises: Premises, extra: Iterable[str] = ()) -> dict[str, tuple[str, ...]]:
    """Map each IAM action needed to update a resource to its ARNs, or to `*`.

    Pass live values in `record.observed` to also cover the resources that the revert detaches.
    """
    arns = {action: _arns(action, record, premises) for action in write_actions([record.resource_type])}
    found = {action: tuple(sorted(some)) for action, some in arns.items() if some}
    for action in extra:
        found[action] = _roles(record) if action == _PASSING else (EVERYTHING,)
    return found


def _policy(records: Iterable[Record], premises: Premises, extra: Sequence[str]) -> str:
    where: dict[str, set[str]] = {}
    for record in records:
        for action, arns in grants(record, premises, extra).items():
            where.setdefault(action, set()).update(arns)
    together: dict[tuple[str, ...], list[str]] = {}
    for action, found in where.items():
        key = (EVERYTHING,) if EVERYTHING in found else tuple(sorted(found))
        together.setdefault(key, []).append(action)
    statements = [
        {"Effect": "Allow", "Action": _one(sorted(actions)), "Resource": _one(arns)}
        for arns, actions in sorted(together.items())
    ]
    return json.dumps({"Version": "2012-10-17", "Statement": statements}, separators=(",", ":"))


def _fitting(records: Sequence[Record], premises: Premises, extra: Sequence[str]) -> str:
    policy = _policy(records, premises, extra)
    if len(policy) > MOST_CHARACTERS:
        names = ", ".join(record.logical_id for record in records)
        raise GateError(
            f"The session policy for {names} has {len(policy)} characters; the limit is "
            f"{MOST_CHARACTERS}. No action was taken. Shorten extra_write_actions of the stack."
        )
    return policy


def _one(values: Sequence[str]) -> Any:
    return values[0] if len(values) == 1 else list(values)


def _arns(action: str, record: Record, premises: Premises) -> set[str]:
    formats = [
        each.replace("{p}", premises.partition)
        .replace("{r}", premises.region)
        .replace("{a}", premises.account)
        for each in _formats().get(action, (EVERYTHING,))
    ]
    if formats == [EVERYTHING]:
        return {EVERYTHING}
    own = _own(formats, record)
    found = {arn for arn in _known(record) if any(_pattern(each).fullmatch(arn) for each in own)}
    if not found:
        found = {_filled(each, name) for each in own for name in _names(each, record)}
    if not found:
        # Never fall back to `*` for IAM actions, or for a physical id that contains a wildcard.
        pattern = _WILD.search(record.physical_id)
        return set() if pattern or action.startswith("iam:") else {EVERYTHING}
    if len(found) > _MOST_KINDS:
        return {EVERYTHING}
    if action.startswith("logs:"):
        found |= {f"{arn}:*" for arn in found}
    return found if "tag" in action.lower() else found | _beside(formats, own)


def _beside(formats: Sequence[str], own: Sequence[str]) -> set[str]:
    """Return wildcard ARNs for the other resource kinds that an action is authorized against.

    They have no effect without the grant on the resource itself.
    """
    kinds = {_kind(each) for each in own}
    others = {_filled(each, ()) for each in formats if _kind(each) not in kinds}
    return others if len(formats) <= _MOST_KINDS else set()


def _own(formats: Sequence[str], record: Record) -> list[str]:
    """Select the resource's own ARN formats, using its type name, other actions or properties."""
    named = [each for each in formats if _is_named(each, record)]
    longest = max((len(_kind(each)) for each in named), default=0)
    by_name = [each for each in named if len(_kind(each)) == longest]
    by_actions = [each for each in formats if _kind(each) in _kinds(record.resource_type)]
    if len(by_actions) == 1 and not any(_kind(each) == _kind(by_actions[0]) for each in by_name):
        return by_actions
    by_property = [each for each in formats if _by_property(each, record)]
    return by_name or by_property or (list(formats) if len(formats) <= _FEW else [])


def _is_named(form: str, record: Record) -> bool:
    kind = _plain(_kind(form))
    return bool(kind) and kind in _plain(record.resource_type.rpartition("::")[2])


@cache
def _kinds(resource_type: str) -> frozenset[str]:
    """Return the ARN kinds of the type's write actions that support exactly one kind."""
    single = (_formats().get(action, ()) for action in write_actions([resource_type]))
    return frozenset(_kind(formats[0]) for formats in single if len(formats) == 1) - {"", EVERYTHING}


def _names(form: str, record: Record) -> Iterator[tuple[str, ...]]:
    """Yield values for a format's placeholders, from a property or the physical id."""
    variables = form.count("{}")
    if not variables:
        yield ()
        return
    if not _is_named(form, record):
        given = _by_property(form, record)
        yield from ((name,) for name in given)
        if given or ":iam:" in form:
            return
    identifier = record.physical_id
    if identifier.startswith("arn:"):
        return
    if identifier.startswith(("http://", "https://")):
        identifier = identifier.rpartition("/")[2]
    if ":ssm:" in form:
        identifier = identifier.lstrip("/")
    identifier = identifier.removeprefix(f"{_kind(form)}/")
    parts = tuple(identifier.split("|"))
    if len(parts) > 1:
        parts = tuple(part for part in parts if any(char.isalpha() for char in part))
    if variables == 1:
        path = str(record.properties.get("Path") or "/").strip("/")
        prefix = f"{path}/" if ":iam:" in form and path else ""
        yield from ((prefix + part,) for part in parts)
    elif parts:
        yield parts[-variables:]


def _by_property(form: str, record: Record) -> list[str]:
    """Return the names in properties named after the ARN kind, such as `Roles` or `FunctionName`."""
    kind = _plain(_kind(form))
    values = [
        value
        for bag in (record.properties, record.observed or {})
        for key, value in bag.items()
        if kind and key.lower() in (kind, f"{kind}s", f"{kind}name", f"{kind}id")
    ]
    names = [item for value in values for item in (value if isinstance(value, list) else [value])]
    last = (name.rpartition("/")[2].rpartition(":")[2] for name in names if isinstance(name, str))
    return sorted({str(name) for name in last if name})


def _filled(form: str, names: Sequence[str]) -> str:
    """Fill the last placeholders with `names` and the earlier ones with `*`."""
    pieces = form.split("{}")
    variables = len(pieces) - 1
    given = [EVERYTHING] * (variables - len(names)) + [_literal(name) for name in names[-variables:]]
    return "".join(piece + name for piece, name in zip(pieces, [*given, ""], strict=True))


def _literal(name: str) -> str:
    """Escape characters that IAM treats as wildcards or policy variables."""
    return _WILD.sub(lambda match: f"${{{match[0]}}}", name)


def _known(record: Record) -> set[str]:
    texts = [record.physical_id, *record.attributes.values()]
    arns = {text for text in texts if isinstance(text, str) and text.startswith("arn:")}
    return {arn for arn in arns if not _WILD.search(arn)} | {arn.removesuffix(":*") for arn in arns}


def _roles(record: Record) -> tuple[str, ...]:
    texts = _texts([record.properties, record.observed or {}])
    return tuple(sorted({text for text in texts if _ROLE.fullmatch(text)})) or (EVERYTHING,)


def _texts(value: Any) -> Iterator[str]:
    if isinstance(value, str):
        yield str(value)
    elif isinstance(value, dict | list | tuple):
        for item in value.values() if isinstance(value, dict) else value:
            yield from _texts(item)


def _kind(arn: str) -> str:
    """Return `role` for `arn:aws:iam::1:role/x`, or an empty string if the ARN has only a name."""
    resource = arn.split(":", 5)[-1].lstrip("/")
    kind = re.split(r"[/:]", resource, maxsplit=1)
    return kind[0] if len(kind) > 1 else ""


def _plain(text: str) -> str:
    return re.sub(r"[^a-z0-9]", "", text.lower())


@cache
def _pattern(form: str) -> re.Pattern[str]:
    return re.compile(".+".join(re.escape(piece) for piece in form.split("{}")))


@cache
def _formats() -> dict[str, tuple[str, ...]]:
    path = Path(driftwarden.resources.__file__).with_name("iam_arns.json")
    loaded: dict[str, list[str]] = json.loads(path.read_text(encoding="utf-8"))
    return {action: tuple(formats) for action, formats in loaded.items()}
