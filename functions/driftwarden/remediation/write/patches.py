"""Build the `patchOperations` of API Gateway update requests."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from driftwarden.core.property_paths import escape_pointer_token
from driftwarden.resources.spec.converters import number

PatchOperation = dict[str, str]

_ADDED_MAPS: Final = ("/requestModels", "/requestParameters", "/requestTemplates")
"""Maps whose missing keys need `add`. Others, such as stage variables, accept only `replace`.

This and `_KEYED_LISTS` follow Terraform's aws_api_gateway_method, _integration, _rest_api and _stage.
"""

_KEYED_LISTS: Final = ("/binaryMediaTypes", "/cacheKeyParameters")
"""The lists whose elements are named in the path, not in the value."""


def build_patch_operations(pointer: str, desired: Any, live: Any) -> Iterator[PatchOperation]:
    """Yield the operations that change `live` into `desired`.

    None removes a value. Scalars are sent as strings. Lists are treated as sets, with additions first. Extra
    map entries are removed, except nested objects that the baseline does not have.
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
