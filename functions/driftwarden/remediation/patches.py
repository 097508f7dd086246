"""Build the `patchOperations` of API Gateway update requests."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from driftwarden.core.property_paths import escape_pointer_token
from driftwarden.resources.spec.converters import number

PatchOperation = dict[str, str]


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
        yield from (
            {"op": "add", "path": pointer, "value": item} for item in sorted(desired_items - live_items)
        )
        yield from (
            {"op": "remove", "path": pointer, "value": item} for item in sorted(live_items - desired_items)
        )
    else:
        yield {"op": "replace", "path": pointer, "value": number.write(desired)}
