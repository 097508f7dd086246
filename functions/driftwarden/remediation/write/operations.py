"""Build and send the requests of a declared `Write` or `TagWrite`.

AWS update APIs take their values in different ways, and `Write.body` says which way applies. For example, two
attributes of a resource have drifted. SQS takes both in one `SetQueueAttributes` request, while SNS needs one
`SetTopicAttributes` request for each. API Gateway takes a list of `patchOperations`.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from itertools import batched
from typing import Any, Final

from driftwarden.core.errors import UpdateWithheld
from driftwarden.core.model import ABSENT
from driftwarden.core.property_paths import escape_pointer_token
from driftwarden.remediation.write.declarations import (
    get_removed_paths,
    get_serializer,
    get_tag_fields,
    get_written_properties,
    has_value_placeholder,
    map_request_fields,
)
from driftwarden.remediation.write.requests import build_request, serialize_value
from driftwarden.remediation.write.update import UpdateContext, is_unset
from driftwarden.resources.spec.converters import number
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.responses import get_path
from driftwarden.resources.spec.writes import AnyWrite, RequestBody, TagWrite, Write

PatchOperation = dict[str, str]

_ADDED_MAPS: Final = ("/requestModels", "/requestParameters", "/requestTemplates")
"""Maps whose missing keys need `add`. Others, such as stage variables, accept only `replace`.

This and `_KEYED_LISTS` follow Terraform's aws_api_gateway_method, _integration, _rest_api and _stage.
"""

_KEYED_LISTS: Final = ("/binaryMediaTypes", "/cacheKeyParameters")
"""The lists whose elements are named in the path, not in the value."""


@dataclass(frozen=True, slots=True)
class _RequestValue:
    """The serialized `value` of the property at the dotted `path`, and the request `member` that takes it."""

    path: str
    member: str
    value: Any = field(repr=False)


def send_tags(write: TagWrite, update: UpdateContext) -> None:
    """Remove the extra tags, and then set the missing and changed ones."""
    name = next(iter(get_written_properties(update.spec, write)))
    if name not in update.drifted:
        return

    run_check(write, update)
    to_set, to_remove = update.diff_tags(name)
    params = update.fill(write.params)
    tags_path, keys_path = get_tag_fields(update.spec, write)
    if to_remove:
        update.call(
            write.untag,
            build_request(update, write.untag, params, {keys_path: write.serialize_keys(to_remove)}),
        )
    if not to_set:
        return
    for batch in batched(sorted(to_set.items()), write.max_tags or len(to_set), strict=False):
        pairs = serialize_value(write.serialize_tags, [{"Key": key, "Value": value} for key, value in batch])
        update.call(write.tag, build_request(update, write.tag, params, {tags_path: pairs}))


def send_write(write: Write, update: UpdateContext) -> None:
    """Send the requests of one write, in the form that `Write.body` describes."""
    # The write may be the delete call of a property that must be unset. That request has no values.
    if any(update.differs(path) and update.is_unset(path) for path in get_removed_paths(update.spec, write)):
        send_request(write, update, update.fill(write.params), {})
    if write.body is RequestBody.CUSTOM:
        if any(map(update.differs, get_written_properties(update.spec, write))):
            send_request(write, update, update.fill(write.params), {})
        return

    values = list(_iter_request_values(write, update))
    if write.body is RequestBody.ONE_PROPERTY_PER_REQUEST:
        for item in values:
            with record_withheld(update, item.path):
                _send_one(write, update, item.member, item.value)
    elif write.body is RequestBody.PATCH_OPERATIONS and values:
        run_check(write, update)
        if operations := list(_iter_patch_operations(write, update, values)):
            send_request(write, update, update.fill(write.params), {write.request_path: operations})
    elif values:
        send_request(write, update, update.fill(write.params), {item.member: item.value for item in values})


def _iter_request_values(write: Write, update: UpdateContext) -> Iterator[_RequestValue]:
    """Yield the serialized property values for a write's request, each with its request field.

    These are the drifted properties. If the API needs the unchanged properties too (`resends_unchanged`),
    their live values are included. Properties in `update.omitted` are skipped.
    """
    targets = map_request_fields(update.spec, write)
    send_all = write.resends_unchanged and any(update.differs(path) for path in targets)
    for path, target in targets.items():
        drifted = update.differs(path)
        if path in update.omitted or not (drifted or send_all):
            continue
        if drifted:
            value = update.get_desired(path)
        else:
            value = get_path(update.live, path)
        serialized = _serialize(write, update.spec.properties[path], target.serialize, value)
        if serialized is not ABSENT:
            yield _RequestValue(path, target.member, serialized)


def _serialize(write: Write, prop: Prop, convert: Callable[[Any], Any], value: Any) -> Any:
    """Convert a property's value to its form in an API request, or return ABSENT to leave it out.

    An absent or empty value becomes the property's `reset_value`, unless the request replaces the whole
    configuration, in which case leaving the value out resets it.
    """
    if is_unset(value):
        if write.body is RequestBody.ALL_CONFIGURED_PROPERTIES:
            return ABSENT
        value = prop.reset_value
    if value is ABSENT or value is None:
        return value
    return convert(value)


def _iter_patch_operations(
    write: Write, update: UpdateContext, values: Iterable[_RequestValue]
) -> Iterator[PatchOperation]:
    for item in values:
        path = item.path
        convert = get_serializer(update.spec, path)
        live = _serialize(write, update.spec.properties[path], convert, get_path(update.live, path))
        if live is ABSENT:
            live = None
        yield from build_patch_operations(item.member.rstrip("/"), item.value, live)


def _send_one(write: Write, update: UpdateContext, member: str, value: Any) -> None:
    params = update.fill(write.params, member=member, value=value)
    if has_value_placeholder(write.params):
        send_request(write, update, params, {})
    else:
        send_request(write, update, params, {member: value})


def send_request(write: Write, update: UpdateContext, params: Any, values: Mapping[str, Any]) -> None:
    """Run the write's check, send one request, and wait until AWS has applied it if the write says so.

    `params` identify the resource, and `values` are the fields to set, by dotted path. Nothing is sent if the
    write's `finalize_request` returns an empty request.
    """
    run_check(write, update)
    request: Mapping[str, Any] = build_request(update, write.operation, params, values)
    if write.finalize_request:
        request = write.finalize_request(update, dict(request))
        if not request:
            return
    response = update.call(write.operation, request, already_applied_codes=write.already_applied_codes)
    if write.wait_until:
        update.wait(write.wait_until)
    if write.wait_for:
        write.wait_for(update, response)


def run_check(write: AnyWrite, update: UpdateContext) -> None:
    """Run the check that a write declares, if any. It raises an error to stop the write."""
    if write.check:
        write.check(update)


@contextmanager
def record_withheld(update: UpdateContext, *paths: str) -> Iterator[None]:
    """Catch `UpdateWithheld`, so that the other writes continue, and record it in `update.withheld`.

    That error means that a request was not sent because it had a mask or an unresolved reference in place of
    a real value. It is recorded for the top-level property of each drifted path in `paths`.
    """
    try:
        yield
    except UpdateWithheld as error:
        names = {path.partition(".")[0] for path in paths if update.differs(path)}
        update.withheld.update(dict.fromkeys(sorted(names), str(error)))


def build_patch_operations(pointer: str, desired: Any, live: Any) -> Iterator[PatchOperation]:
    """Yield the API Gateway patch operations that change `live` into `desired` at a JSON pointer.

    None removes a value. Scalars are sent as strings. Lists are treated as sets, with additions first. Map
    entries that only `live` has are removed, unless they are nested objects.
    """
    if desired == live:
        return
    if desired is None:
        yield {"op": "remove", "path": pointer}
    elif isinstance(desired, Mapping):
        yield from _iter_map_operations(pointer, desired, live or {})
    elif isinstance(desired, list):
        desired_items = set(desired)
        live_items = set(live or ())
        for item in sorted(desired_items - live_items):
            yield _build_list_operation("add", pointer, item)
        for item in sorted(live_items - desired_items):
            yield _build_list_operation("remove", pointer, item)
    elif live is None and pointer.rpartition("/")[0] in _ADDED_MAPS:
        yield {"op": "add", "path": pointer, "value": number.write(desired)}
    else:
        yield {"op": "replace", "path": pointer, "value": number.write(desired)}


def _iter_map_operations(
    pointer: str, desired: Mapping[str, Any], live: Mapping[str, Any]
) -> Iterator[PatchOperation]:
    for name, value in desired.items():
        yield from build_patch_operations(f"{pointer}/{escape_pointer_token(name)}", value, live.get(name))
    for name in sorted(live.keys() - desired.keys()):
        if not isinstance(live[name], Mapping):
            yield {"op": "remove", "path": f"{pointer}/{escape_pointer_token(name)}"}


def _build_list_operation(op: str, pointer: str, item: str) -> PatchOperation:
    if pointer in _KEYED_LISTS:
        return {"op": op, "path": f"{pointer}/{escape_pointer_token(item)}", "value": ""}
    return {"op": op, "path": pointer, "value": item}
