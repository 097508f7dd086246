"""Execute the writes that a resource type declares, and determine which properties they support."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any

from driftwarden.errors import UpdateWithheld
from driftwarden.model import ABSENT
from driftwarden.remedy import items, patches
from driftwarden.remedy.requests import together, written
from driftwarden.remedy.update import Update, is_unset
from driftwarden.resources.answers import dig
from driftwarden.resources.convert import Converter
from driftwarden.resources.spec import AnyWrite, By, Items, Prop, ResourceType, Tags, Write, as_is

Member = tuple[str, Callable[[Any], Any]]


def push(update: Update) -> None:
    """Execute the type's writes in declaration order.

    A write that contains a mask or reference is skipped and recorded in `update.withheld`.

    Raises:
        UpdateFailed: A write failed. Earlier writes are not rolled back.
    """
    for write in update.spec.writes:
        with _noted(update, *_paths(update, write)):
            if isinstance(write, By):
                if any(map(update.differs, _paths(update, write))):
                    _checked(write, update)
                    write.run(update)
            elif isinstance(write, Tags):
                _tag(write, update)
            elif isinstance(write, Items):
                _change_items(write, update)
            elif write.when is None or write.when(update):
                _write(write, update)


def _checked(write: Write | Items | By, update: Update) -> None:
    if write.check:
        write.check(update)


def _paths(update: Update, write: AnyWrite) -> Iterable[str]:
    if isinstance(write, By) and write.every:
        return update.drifted
    return (*written_by(update.spec, write), *removed_by(update.spec, write))


@contextmanager
def _noted(update: Update, *paths: str) -> Iterator[None]:
    try:
        yield
    except UpdateWithheld as error:
        names = {path.partition(".")[0] for path in paths if update.differs(path)}
        update.withheld |= dict.fromkeys(sorted(names), str(error))


def unwritable(spec: ResourceType, top: str, desired: Mapping[str, Any]) -> str:
    """Return why the top-level property `top` cannot be set to its desired value, or ""."""
    if any(isinstance(write, By) and write.every for write in spec.writes):
        return ""
    parts = [prop for path, prop in spec.properties.items() if path.partition(".")[0] == top]
    if not any(prop.writes or prop.remove for prop in parts):
        return f"AWS offers no update of {top} in place"
    if is_unset(desired.get(top, ABSENT)) and not any(map(_can_unset, parts)):
        return f"{top} was not set when it was recorded, and AWS offers no way to unset it"
    return ""


def written_by(spec: ResourceType, write: AnyWrite) -> dict[str, Prop]:
    """Return the properties that a write sends, by dotted path."""
    return {path: prop for path, prop in spec.properties.items() if write in prop.writes}


def removed_by(spec: ResourceType, write: AnyWrite) -> list[str]:
    """Return the dotted paths of the properties that a delete call unsets."""
    return [path for path, prop in spec.properties.items() if prop.remove is write]


def members(spec: ResourceType, write: Write) -> dict[str, Member]:
    """Map property paths to (request field, serializer). Raises LookupError if a serializer is missing."""
    if write.style == "bare":
        return {}
    above = "/" if write.style == "changes" else f"{write.under}." if write.under else ""
    return {
        path: (prop.to or above + spec.spelled(path), write_half(spec, path))
        for path, prop in written_by(spec, write).items()
    }


def write_half(spec: ResourceType, path: str) -> Callable[[Any], Any]:
    """Return a property's serializer. Raises LookupError if it only declares a read conversion."""
    prop = spec.properties[path]
    convert = prop.send or prop.convert
    if isinstance(convert, Converter):
        return convert.write
    if prop.send or (convert is as_is and not prop.read):
        return convert
    raise LookupError(f"{spec.name}: {path} has no serializer; set `serialize`")


def _can_unset(prop: Prop) -> bool:
    return prop.remove is not None or any(_unsets(write, prop) for write in prop.writes)


def _unsets(write: AnyWrite, prop: Prop) -> bool:
    if isinstance(write, Write):
        return write.style in {"whole", "put", "bare"} or prop.when_unset is not ABSENT
    return write.unsets if isinstance(write, By) else not isinstance(write, Items) or bool(write.remove)


def _change_items(write: Items, update: Update) -> None:
    for path, prop in written_by(update.spec, write).items():
        if update.differs(path):
            _checked(write, update)
            items.change(write, update, path, prop)


def _tag(write: Tags, update: Update) -> None:
    of = next(iter(written_by(update.spec, write)))
    if of not in update.drifted:
        return
    wrong, extra = update.tag_changes(of)
    named = update.fill(write.params)
    if extra:
        update.call(write.untag, together(update, write.untag, named, {write.keys_at: write.keys(extra)}))
    if wrong:
        pairs = written(write.pairs, [{"Key": key, "Value": value} for key, value in sorted(wrong.items())])
        update.call(write.tag, together(update, write.tag, named, {write.pairs_at: pairs}))


def _write(write: Write, update: Update) -> None:
    if any(update.differs(path) and update.unset(path) for path in removed_by(update.spec, write)):
        _send(write, update, update.fill(write.params), {})
    if write.style == "bare":
        if any(map(update.differs, written_by(update.spec, write))):
            _send(write, update, update.fill(write.params), {})
        return
    values = dict(_values(write, update))
    if write.style == "each":
        for path, (member, value) in values.items():
            with _noted(update, path):
                _send_one(write, update, member, value)
    elif write.style == "changes" and values:
        _checked(write, update)
        if listed := list(_changes(write, update, values)):
            _send(write, update, update.fill(write.params), {write.under: listed})
    elif values:
        _send(write, update, update.fill(write.params), dict(values.values()))


def _values(write: Write, update: Update) -> Iterator[tuple[str, tuple[str, Any]]]:
    """Yield (property path, (request field, value)) for each value that the write must send."""
    targets = members(update.spec, write)
    whole = write.style in {"whole", "put"} and any(update.differs(path) for path in targets)
    for path, (member, convert) in targets.items():
        drifted = update.differs(path)
        if not drifted and not whole:
            continue
        value = update.wanted(path) if drifted else dig(update.live, path)
        made = _made(write, update.spec.properties[path], convert, value)
        if made is not ABSENT:
            yield path, (member, made)


def _made(write: Write, prop: Prop, convert: Callable[[Any], Any], value: Any) -> Any:
    """Return the request form of a value, or ABSENT to omit it."""
    if is_unset(value):
        value = ABSENT if write.style == "put" else prop.when_unset
    return value if value is ABSENT or value is None else convert(value)


def _changes(
    write: Write, update: Update, values: Mapping[str, tuple[str, Any]]
) -> Iterator[patches.Operation]:
    for path, (pointer, wanted) in values.items():
        convert = write_half(update.spec, path)
        found = _made(write, update.spec.properties[path], convert, dig(update.live, path))
        yield from patches.operations(pointer.rstrip("/"), wanted, None if found is ABSENT else found)


def _send_one(write: Write, update: Update, member: str, value: Any) -> None:
    params = update.fill(write.params, member=member, value=value)
    _send(write, update, params, {} if places_value(write.params) else {member: value})


def places_value(params: Any) -> bool:
    """Return whether a request template contains `{value}` at any depth."""
    if isinstance(params, Mapping):
        return any(map(places_value, params.values()))
    return any(map(places_value, params)) if isinstance(params, list) else params == "{value}"


def _send(write: Write, update: Update, params: Any, values: Mapping[str, Any]) -> None:
    _checked(write, update)
    request: Mapping[str, Any] = together(update, write.operation, params, values)
    if write.complete:
        request = write.complete(update, dict(request))
        if not request:
            return
    update.call(write.operation, request, done=write.done)
    if write.ready:
        update.wait(write.ready)
