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
        live_map = live or {}
        for name, value in desired.items():
            yield from build_patch_operations(
                f"{pointer}/{escape_pointer_token(name)}", value, live_map.get(name)
            )
        extra = sorted(
            name for name in live_map.keys() - desired.keys() if not isinstance(live_map[name], Mapping)
        )
        yield from ({"op": "remove", "path": f"{pointer}/{escape_pointer_token(name)}"} for name in extra)
    elif isinstance(desired, list):
        desired_items, live_items = set(desired), set(live or ())
        for op, items in (("add", desired_items - live_items), ("remove", live_items - desired_items)):
            yield from (_build_list_operation(op, pointer, item) for item in sorted(items))
    else:
        is_new = live is None and pointer.rpartition("/")[0] in _ADDED_MAPS
        yield {"op": "add" if is_new else "replace", "path": pointer, "value": number.write(desired)}


def _build_list_operation(op: str, pointer: str, item: str) -> PatchOperation:
    if pointer in _KEYED_LISTS:
        return {"op": op, "path": f"{pointer}/{escape_pointer_token(item)}", "value": ""}
    return {"op": op, "path": pointer, "value": item}
