"""Execute the writes that a resource type declares, and determine which properties they support.

A `ListWrite` adds and removes elements, a `TagWrite` sets and removes tags, and a `CustomWrite` runs a
function. A plain `Write` calls one operation, and its `style` says what the request contains:

    patch: Only the drifted properties.
    whole: All properties of the write. Those without drift have their live values.
    put: The same, without the unset properties.
    each: One drifted property per request.
    bare: No property, as in a start or stop operation.
    changes: A list of patch operations, as API Gateway takes them.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from functools import partial
from itertools import groupby
from typing import Any

from driftwarden.compare.canonical.policy import is_policy
from driftwarden.core.errors import UpdateFailed, UpdateInProgress, UpdateWithheld
from driftwarden.core.model import ABSENT
from driftwarden.core.property_paths import iter_strings
from driftwarden.remediation.write import list_updates, patches
from driftwarden.remediation.write.requests import build_request, serialize_value
from driftwarden.remediation.write.update import UpdateContext, is_unset
from driftwarden.resources.cloud_control import SERVICE as CLOUD_CONTROL
from driftwarden.resources.registry import get_declaration
from driftwarden.resources.spec.converters import Converter, json_document
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.types import (
    AnyWrite,
    CustomWrite,
    ListWrite,
    Prop,
    ResourceType,
    TagWrite,
    Write,
    as_is,
)

RequestField = tuple[str, Callable[[Any], Any]]
_Removal = Callable[[], None]
"""Sends the requests that remove extra elements from a list."""


def apply_update(update: UpdateContext) -> None:
    """Execute the type's writes in declaration order.

    A write that contains a mask or reference is skipped and recorded in `update.withheld`.

    Raises:
        UpdateFailed: A write failed. Earlier writes are not rolled back, and later ones are skipped unless
            they are in `update.independent`.
        UpdateInProgress: Everything was sent, but AWS has not finished.
    """
    declaration = get_declaration(update.spec.name)
    is_deleted = not update.live
    if declaration and declaration.recreation and is_deleted:
        _recreate(declaration.recreation.writes, update.switch_declaration(declaration))
        return

    if declaration is not None and update.spec.service == CLOUD_CONTROL:
        _run_service_checks(update.switch_declaration(declaration))
        # Some properties are written through the service's own API instead.
        if names := update.drifted.intersection(declaration.update_handler.service_properties):
            # The patch is first, because it sends the live value of these properties.
            patch = update.limit_to(update.drifted - names)
            _run_writes(patch)
            update = patch.switch_declaration(declaration).limit_to(names)

    _run_writes(update)
    if update.has_timed_out:
        raise UpdateInProgress("it was still being updated when the wait timed out")


def _recreate(writes: Iterable[Write | CustomWrite], update: UpdateContext) -> None:
    """Put back a deleted attachment, such as a bucket policy, with all its desired properties."""
    fields = {}
    for name, value in update.desired.items():
        if is_unset(value):
            continue
        request_path = update.spec.properties.get(name, Prop()).request_path or name
        if is_policy(value):
            fields[request_path] = json_document.write(value)
        else:
            fields[request_path] = value

    for write in writes:
        if isinstance(write, CustomWrite):
            write.run(update)
        elif write.when is None or write.when(update):
            _send(write, update, update.fill(write.params), fields)


def _run_writes(update: UpdateContext) -> None:
    """Send the writes in order, except that adjacent lists send all their additions before any removal.

    For example, a role gets its inline policy back before it loses the managed policy that replaced it.
    """
    errors: list[UpdateFailed] = []
    for _, adjacent_writes in groupby(update.spec.writes, _defers_removals):
        removals: list[tuple[AnyWrite, _Removal]] = []
        for write in adjacent_writes:
            if not errors or _is_independent(write, update):
                with _record_failure(write, update, errors):
                    removals += ((write, remove) for remove in _start_write(write, update))

        for write, remove in removals:
            if not errors or _is_independent(write, update):
                with _record_failure(write, update, errors):
                    remove()

    if len(errors) == 1:
        raise errors[0]
    if errors:
        raise UpdateFailed("; ".join(map(str, errors)))


@contextmanager
def _record_failure(write: AnyWrite, update: UpdateContext, errors: list[UpdateFailed]) -> Iterator[None]:
    """Add a withheld write to `update.withheld`, and any other failure to `errors`, instead of raising."""
    try:
        with _record_withheld(update, *_list_paths(update, write)):
            yield
    except UpdateFailed as error:
        errors.append(error)


def _is_independent(write: AnyWrite, update: UpdateContext) -> bool:
    """Return whether a write is sent even after another has failed."""
    paths = filter(update.differs, _list_paths(update, write))
    return isinstance(write, ListWrite | CustomWrite) and all(path in update.independent for path in paths)


def _defers_removals(write: AnyWrite) -> bool:
    return isinstance(write, ListWrite) or (isinstance(write, CustomWrite) and write.remove is not None)


def _start_write(write: AnyWrite, update: UpdateContext) -> Iterator[_Removal]:
    """Send a write, except for the removals of a list. Yield those, to be sent later."""
    if isinstance(write, CustomWrite):
        if any(map(update.differs, _list_paths(update, write))):
            _run_check(write, update)
            write.run(update)
            if write.remove:
                yield partial(write.remove, update)
    elif isinstance(write, TagWrite):
        _update_tags(write, update)
    elif isinstance(write, ListWrite):
        for path, prop in get_written_properties(update.spec, write).items():
            if update.differs(path):
                _run_check(write, update)
                yield from list_updates.add_elements(write, update, path, prop)
    elif write.when is None or write.when(update):
        _write(write, update)


def _run_service_checks(update: UpdateContext) -> None:
    """Run the checks of the service requests that a Cloud Control handler sends on the caller's behalf."""
    for write in update.spec.writes:
        if isinstance(write, TagWrite):
            continue
        paths = _list_paths(update, write)
        if isinstance(write, Write) and write.sent_by_handler:
            paths = update.drifted  # The handler sends it with every update.
        if any(map(update.differs, paths)):
            _run_check(write, update)


def _run_check(write: Write | ListWrite | CustomWrite, update: UpdateContext) -> None:
    if write.check:
        write.check(update)


def _list_paths(update: UpdateContext, write: AnyWrite) -> Iterable[str]:
    if isinstance(write, CustomWrite) and write.writes_all_properties:
        return update.drifted
    return (*get_written_properties(update.spec, write), *get_removed_paths(update.spec, write))


@contextmanager
def _record_withheld(update: UpdateContext, *paths: str) -> Iterator[None]:
    try:
        yield
    except UpdateWithheld as error:
        names = {path.partition(".")[0] for path in paths if update.differs(path)}
        update.withheld.update(dict.fromkeys(sorted(names), str(error)))


def find_unwritable_reason(spec: ResourceType, top: str, desired: Mapping[str, Any]) -> str:
    """Return why the top-level property `top` cannot be set to its desired value, or ""."""
    if any(isinstance(write, CustomWrite) and write.writes_all_properties for write in spec.writes):
        return ""
    parts = [prop for path, prop in spec.properties.items() if path.partition(".")[0] == top]
    if not any(prop.writes or prop.remove for prop in parts):
        return f"Driftwarden has no write for {top}"
    if is_unset(desired.get(top, ABSENT)) and not any(map(_can_unset, parts)):
        return f"{top} was not set when it was recorded, and Driftwarden has no way to unset it"
    return ""


def get_written_properties(spec: ResourceType, write: AnyWrite) -> dict[str, Prop]:
    """Return the properties that a write sends, by dotted path."""
    return {path: prop for path, prop in spec.properties.items() if write in prop.writes}


def get_removed_paths(spec: ResourceType, write: AnyWrite) -> list[str]:
    """Return the dotted paths of the properties that a delete call unsets."""
    return [path for path, prop in spec.properties.items() if prop.remove is write]


def map_request_fields(spec: ResourceType, write: Write) -> dict[str, RequestField]:
    """Map property paths to (request field, serializer). Raises LookupError if a serializer is missing."""
    if write.style == "bare":
        return {}

    prefix = ""
    if write.style == "changes":
        prefix = "/"
    elif write.request_path:
        prefix = f"{write.request_path}."
    return {
        path: (prop.request_path or prefix + spec.to_api_name(path), get_serializer(spec, path))
        for path, prop in get_written_properties(spec, write).items()
    }


def get_serializer(spec: ResourceType, path: str) -> Callable[[Any], Any]:
    """Return a property's serializer. Raises LookupError if it only declares a read conversion."""
    prop = spec.properties[path]
    convert = prop.serialize or prop.convert
    if isinstance(convert, Converter):
        return convert.write
    if prop.serialize or (convert is as_is and not prop.read):
        return convert
    raise LookupError(f"{spec.name}: {path} has no serializer; set `serialize`")


def _can_unset(prop: Prop) -> bool:
    return prop.remove is not None or any(_unsets(write, prop) for write in prop.writes)


def _unsets(write: AnyWrite, prop: Prop) -> bool:
    """Return whether a write can take a property back to having no value."""
    if isinstance(write, Write):
        return write.style in {"whole", "put", "bare"} or prop.reset_value is not ABSENT
    if isinstance(write, CustomWrite):
        return write.can_unset
    return not isinstance(write, ListWrite) or bool(write.remove)


def get_tag_fields(spec: ResourceType, write: TagWrite) -> tuple[str, str]:
    """Return the dotted request fields for the tags to set and for the keys to remove."""
    return write.tags_path or spec.to_api_name("Tags"), write.keys_path or spec.to_api_name("TagKeys")


def _update_tags(write: TagWrite, update: UpdateContext) -> None:
    name = next(iter(get_written_properties(update.spec, write)))
    if name not in update.drifted:
        return

    to_set, to_remove = update.diff_tags(name)
    params = update.fill(write.params)
    tags_path, keys_path = get_tag_fields(update.spec, write)
    if to_remove:
        update.call(
            write.untag,
            build_request(update, write.untag, params, {keys_path: write.serialize_keys(to_remove)}),
        )
    if to_set:
        pairs = serialize_value(
            write.serialize_tags, [{"Key": key, "Value": value} for key, value in sorted(to_set.items())]
        )
        update.call(write.tag, build_request(update, write.tag, params, {tags_path: pairs}))


def _write(write: Write, update: UpdateContext) -> None:
    """Send the requests of one write, in the form that `Write.style` describes."""
    # The write may be the delete call of a property that must be unset. That request has no values.
    if any(update.differs(path) and update.is_unset(path) for path in get_removed_paths(update.spec, write)):
        _send(write, update, update.fill(write.params), {})
    if write.style == "bare":
        if any(map(update.differs, get_written_properties(update.spec, write))):
            _send(write, update, update.fill(write.params), {})
        return

    values = dict(_iter_request_values(write, update))
    if write.style == "each":
        for path, (member, value) in values.items():
            with _record_withheld(update, path):
                _send_one(write, update, member, value)
    elif write.style == "changes" and values:
        _run_check(write, update)
        if operations := list(_iter_patch_operations(write, update, values)):
            _send(write, update, update.fill(write.params), {write.request_path: operations})
    elif values:
        _send(write, update, update.fill(write.params), dict(values.values()))


def _iter_request_values(write: Write, update: UpdateContext) -> Iterator[tuple[str, tuple[str, Any]]]:
    """Yield (property path, (request field, value)) for each value that the write must send."""
    targets = map_request_fields(update.spec, write)
    send_all = write.style in {"whole", "put"} and any(update.differs(path) for path in targets)
    for path, (member, convert) in targets.items():
        drifted = update.differs(path)
        if path in update.omitted or not (drifted or send_all):
            continue
        if drifted:
            value = update.get_desired(path)
        else:
            value = get_path(update.live, path)
        serialized = _serialize(write, update.spec.properties[path], convert, value)
        if serialized is not ABSENT:
            yield path, (member, serialized)


def _serialize(write: Write, prop: Prop, convert: Callable[[Any], Any], value: Any) -> Any:
    """Return the request form of a value, or ABSENT to omit it."""
    if is_unset(value):
        if write.style == "put":
            return ABSENT
        value = prop.reset_value
    if value is ABSENT or value is None:
        return value
    return convert(value)


def _iter_patch_operations(
    write: Write, update: UpdateContext, values: Mapping[str, tuple[str, Any]]
) -> Iterator[patches.PatchOperation]:
    for path, (pointer, desired) in values.items():
        convert = get_serializer(update.spec, path)
        live = _serialize(write, update.spec.properties[path], convert, get_path(update.live, path))
        if live is ABSENT:
            live = None
        yield from patches.build_patch_operations(pointer.rstrip("/"), desired, live)


def _send_one(write: Write, update: UpdateContext, member: str, value: Any) -> None:
    params = update.fill(write.params, member=member, value=value)
    if has_value_placeholder(write.params):
        _send(write, update, params, {})
    else:
        _send(write, update, params, {member: value})


def has_value_placeholder(params: Any) -> bool:
    """Return whether a request template contains `{value}` at any depth."""
    return "{value}" in iter_strings(params)


def _send(write: Write, update: UpdateContext, params: Any, values: Mapping[str, Any]) -> None:
    _run_check(write, update)
    request: Mapping[str, Any] = build_request(update, write.operation, params, values)
    if write.finalize_request:
        request = write.finalize_request(update, dict(request))
        if not request:
            return
    update.call(write.operation, request, already_applied_codes=write.already_applied_codes)
    if write.wait_until:
        update.wait(write.wait_until)
