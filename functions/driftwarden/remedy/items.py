"""Update list properties through APIs that add and remove individual elements."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from driftwarden.errors import UpdateFailed
from driftwarden.model import ABSENT
from driftwarden.remedy.requests import together, written
from driftwarden.remedy.update import Update
from driftwarden.resources.answers import dig
from driftwarden.resources.spec import Items, Prop


def change(write: Items, update: Update, path: str, prop: Prop) -> None:
    """Add missing or changed elements, then remove extra ones. Raises UpdateFailed if a request fails."""
    wrong, extra = (_sent(prop, elements) for elements in _difference(write, update, path))
    if not write.remove:
        if not wrong:
            raise UpdateFailed(f"the baseline has no value to restore for the extra {path} entries")
        extra = []
    if write.add == write.remove:
        changes = {write.at: wrong, _removal(write): [_name(write, one) for one in extra]}
        _call(write, update, write.add, {member: some for member, some in changes.items() if some})
    elif write.many:
        for some in _parts(wrong, write.many):
            _call(write, update, write.add, {write.at: some})
        for some in _parts([_name(write, one) for one in extra], write.many):
            _call(write, update, write.remove, {_removal(write): some})
    else:
        for one in wrong:
            _add(write, update, one, extra)
        for one in extra:
            _remove(write, update, one)


def _difference(write: Items, update: Update, path: str) -> tuple[list[Any], list[Any]]:
    if write.key:
        return update.entries(path, write.key)
    sides = (dig(bag, path) for bag in (update.desired, update.live))
    desired, live = ([] if elements in (ABSENT, None) else elements for elements in sides)
    return [one for one in desired if one not in live], [one for one in live if one not in desired]


def _sent(prop: Prop, elements: list[Any]) -> list[Any]:
    made: list[Any] = written(prop.send, elements) if prop.send and elements else elements
    return made


def _parts(elements: list[Any], most: bool | int) -> Iterator[list[Any]]:
    size = len(elements) if most is True else most
    return (elements[start : start + size] for start in range(0, len(elements), size or 1))


def _add(write: Items, update: Update, one: Any, extra: list[Any]) -> None:
    request = {write.at: one} if write.at else one
    try:
        _call(write, update, write.add, request)
    except UpdateFailed as failed:
        if not extra or not write.full or failed.code != write.full:
            raise
        _remove(write, update, extra.pop())
        _call(write, update, write.add, request)


def _remove(write: Items, update: Update, one: Any) -> None:
    _call(write, update, write.remove, {_removal(write): _name(write, one)})


def _call(write: Items, update: Update, operation: str, members: Mapping[str, Any]) -> None:
    request = together(update, operation, update.fill(write.params), members)
    update.call(operation, request, done=write.gone if operation == write.remove else ())
    if write.ready:
        update.wait(write.ready)


def _removal(write: Items) -> str:
    return write.remove_at or write.key or write.at


def _name(write: Items, one: Any) -> Any:
    return one[write.key] if write.key else one
