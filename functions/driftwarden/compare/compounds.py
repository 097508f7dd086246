"""Combine the differences in the members of a `Compound` into one, and separate them again."""

from collections.abc import Iterable, Sequence
from dataclasses import replace

from driftwarden.compare.changed_fields import find_unequal_fields
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Kind
from driftwarden.core.model import ABSENT, Properties, PropertyPath, ResourceState
from driftwarden.properties.rules.elements import get_property
from driftwarden.resources.registry import get_compound
from driftwarden.resources.spec.compound import Compound


def combine_members(
    record: ResourceState, live: Properties | None, differences: Sequence[Difference]
) -> tuple[Difference, ...]:
    """Return a resource's differences, with one in place of those in the members of its compound.

    Both values of that difference have all members, because a port means nothing without its source.
    """
    compound = get_compound(record.resource_type)
    if not (compound and live and compound.applies_to(record)):
        return tuple(differences)

    paths: list[PropertyPath] = [(name,) for name in compound.members]
    declared = []
    defaulted = []
    others = []
    for item in differences:
        if item.suppression or item.path not in paths:
            others.append(item)
        elif item.kind is not Kind.UNDECLARED:
            declared.append(item)
        elif (default := get_property(record.resource_type, item.path).spec.default) is not ABSENT:
            # For example, a rule for all protocols gets ports together with its new protocol.
            defaulted.append(replace(item, expected=default, revertible=True))
        else:
            others.append(item)
    if not declared:
        return tuple(differences)
    return (_combine(compound, live, [*declared, *defaulted]), *others)


def _combine(compound: Compound, live: Properties, parts: Sequence[Difference]) -> Difference:
    unhashed = None
    if any(part.unhashed for part in parts):
        unhashed = _combine(compound, live, [part.unhashed or part for part in parts])
    whole = replace(
        parts[0],
        path=(compound.name,),
        expected=compound.select({**live, **{str(part.path[0]): part.expected for part in parts}}),
        live=compound.select({**live, **{str(part.path[0]): part.live for part in parts}}),
        parts=tuple(parts),
        severity=None,
        revertible=all(part.revertible for part in parts),
        unhashed=unhashed,
    )
    return whole.with_fields(find_unequal_fields(whole.expected, whole.live))


def separate_members(differences: Iterable[Difference]) -> tuple[Difference, ...]:
    """Undo `combine_members`. Each member gets the evidence of its compound."""
    separated = []
    for item in differences:
        members = [replace(part, evidence=item.evidence) for part in item.parts]
        separated += members or [item]
    return tuple(separated)
