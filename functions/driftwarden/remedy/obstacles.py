"""Find what blocks a revert or makes it risky, before any request is sent."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Any, TypeAlias

from driftwarden.compare import Context
from driftwarden.compare.rules import rules_of
from driftwarden.compare.siblings import moved
from driftwarden.model import ABSENT, Properties, Record
from driftwarden.remedy.desired import Desired
from driftwarden.remedy.steps import Refusal
from driftwarden.remedy.update import operations_of
from driftwarden.remedy.writes import unwritable, written_by
from driftwarden.resources.answers import dig
from driftwarden.resources.caution import Caution
from driftwarden.resources.registry import reader_of
from driftwarden.resources.spec import AnyWrite, By, Prop, ResourceType, Write
from driftwarden.schema import SchemaPath, schema_of
from driftwarden.wording.paths import dotted

Obstacle: TypeAlias = tuple[Refusal, str]


def obstacles(record: Record, desired: Desired, live: Properties, context: Context) -> dict[str, Obstacle]:
    """Return (refusal kind, reason) by name for each top-level property that cannot be reverted."""
    found = {
        **_no_update(record, desired),
        **_refused(record, desired, live, context),
        **_fixed(record, desired, live),
    }
    return {**_bound_to(reader_of(record), found, desired.drifted), **found}


def _fixed(record: Record, desired: Desired, live: Properties) -> dict[str, Obstacle]:
    return {
        pattern[0]: (
            Refusal.UPDATE_NOT_SUPPORTED,
            f"{dotted(pattern)} can only be set when the resource is created",
        )
        for pattern in sorted(rules_of(record.resource_type).create_only, reverse=True)
        if pattern[0] in desired.drifted and _differs(desired.values, live, pattern)
    }


def _no_update(record: Record, desired: Desired) -> dict[str, Obstacle]:
    spec = reader_of(record)
    if not spec.writes:
        reason = "resources of this type cannot be updated in place"
        return dict.fromkeys(desired.drifted, (Refusal.UPDATE_NOT_SUPPORTED, reason))
    found = ((key, unwritable(spec, key, desired.values)) for key in sorted(desired.drifted))
    return {key: (Refusal.UPDATE_NOT_SUPPORTED, reason) for key, reason in found if reason}


def _refused(record: Record, desired: Desired, live: Properties, context: Context) -> dict[str, Obstacle]:
    """Find properties that AWS may be able to update but that are unsafe to revert."""
    found = {}
    cautions = list(_applicable(reader_of(record), lambda prop: prop.refuse, desired, live))
    for path, text in reversed(cautions):
        found[path.partition(".")[0]] = Refusal.REFUSED, f"{path}: {text}"
    for pattern in moved(record, context):
        if pattern[0] in desired.drifted and _moves(desired.values, live, pattern):
            why = f"{dotted(pattern)} is set by scaling, which a revert would undo"
            found[pattern[0]] = Refusal.REFUSED, why
    return found


def _bound_to(
    spec: ResourceType, refused: Mapping[str, Obstacle], drifted: frozenset[str]
) -> dict[str, Obstacle]:
    """Find properties that must be sent in the same request as a blocked one."""
    found: dict[str, Obstacle] = {}
    for write in spec.writes:
        if not _is_one_request(write):
            continue
        names = {path.partition(".")[0] for path in written_by(spec, write)} & drifted
        for first in sorted(names & refused.keys())[:1]:
            reason = f"{operations_of(write)[0].operation} sends it together with {first}, which is refused"
            found |= {name: (Refusal.REFUSED, f"{name}: {reason}") for name in names - refused.keys()}
    return found


def _is_one_request(write: AnyWrite) -> bool:
    """Return whether a write's properties are inseparable. Custom writes are assumed to be."""
    if isinstance(write, By):
        return not write.every
    return isinstance(write, Write) and (write.style in {"whole", "put"} or write.complete is not None)


def risks(record: Record, desired: Desired, live: Properties) -> tuple[str, ...]:
    """Return the warnings that the plan shows for this update."""
    cautions = _applicable(reader_of(record), _warning, desired, live)
    known = tuple(f"{path}: {text}" for path, text in cautions)
    conditional = [
        f"{dotted(pattern)}: AWS may not be able to change it without a replacement"
        for pattern in _conditional(record)
        if pattern[0] in desired.drifted and _differs(desired.values, live, pattern)
    ]
    return (*known, *conditional)


def losses(record: Record, desired: Desired, live: Properties) -> tuple[str, ...]:
    """Return a description of each data loss that this update would cause."""
    return tuple(text for _, text in _applicable(reader_of(record), _loss, desired, live))


def _warning(prop: Prop) -> str | Caution:
    return prop.warn


def _loss(prop: Prop) -> str | Caution:
    return prop.warn if isinstance(prop.warn, Caution) and prop.warn.loses else ""


def _applicable(
    spec: ResourceType, said: Callable[[Prop], str | Caution], desired: Desired, live: Properties
) -> Iterator[tuple[str, str]]:
    for path, prop in spec.properties.items():
        caution = said(prop)
        if not caution or path.partition(".")[0] not in desired.drifted:
            continue
        ours, theirs = dig(desired.values, path), dig(live, path)
        if ours is ABSENT:
            ours = prop.when_unset
        if ours == theirs:
            continue
        if isinstance(caution, str):
            yield path, caution
        elif (caution.comes_true if said is _warning else caution.when)(ours, theirs):
            yield path, caution.text


def _conditional(record: Record) -> tuple[SchemaPath, ...]:
    schema = schema_of(record.resource_type)
    return schema.conditional_create_only if schema else ()


def _differs(desired: Mapping[str, Any], live: Properties, pattern: SchemaPath) -> bool:
    """Compare at a schema path. Paths inside lists never differ, because elements cannot be paired."""
    return "*" not in pattern and dig(desired, ".".join(pattern)) != dig(live, ".".join(pattern))


def _moves(desired: Mapping[str, Any], live: Properties, pattern: SchemaPath) -> bool:
    ours, theirs = (dict(_numbers(bag, pattern, ())) for bag in (desired, live))
    return any(ours[where] != theirs[where] for where in ours.keys() & theirs.keys())


def _numbers(
    value: Any, pattern: SchemaPath, where: tuple[Any, ...]
) -> Iterator[tuple[tuple[Any, ...], Any]]:
    """Yield (location, value) for each match of a schema path. List elements are keyed by IndexName."""
    if not pattern:
        yield where, value
    elif pattern[0] == "*":
        for item in value if isinstance(value, list) else ():
            name = item.get("IndexName") if isinstance(item, Mapping) else None
            yield from _numbers(item, pattern[1:], (*where, name))
    elif isinstance(value, Mapping) and value.get(pattern[0], ABSENT) is not ABSENT:
        yield from _numbers(value[pattern[0]], pattern[1:], (*where, pattern[0]))
