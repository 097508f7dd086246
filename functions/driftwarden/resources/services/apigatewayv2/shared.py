"""Declarations shared by the HTTP and WebSocket API types."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.protocols import ResourceRead, ResourceUpdate

NOT_FOUND_CODES: Final = ("NotFoundException",)
API_ID: Final = "{props.ApiId}"


def read_only_if(
    discriminator: str, value: str, field: str, default: Any = ABSENT
) -> Callable[[ResourceRead], Any]:
    """Build a reader that returns `field` only if the `discriminator` field equals `value`.

    AWS also returns some fields for API and authorizer types that do not support them.
    """

    def read(context: ResourceRead) -> Any:
        applies = context.get(f"main.{discriminator}") == value
        return context.get(f"main.{field}", default) if applies else ABSENT

    return read


def clear_extra_keys(*names: str) -> Callable[[ResourceUpdate, dict[str, Any]], dict[str, Any]]:
    """Build a request finalizer that sends extra keys of these maps empty, since AWS keeps omitted keys."""

    def finalize(update: ResourceUpdate, request: dict[str, Any]) -> dict[str, Any]:
        live = {name: update.get(f"main.{name}", {}) for name in names if name in request}
        cleared = {
            name: {key: type(value)() for key, value in entries.items()} for name, entries in live.items()
        }
        return request | {name: blanks | request[name] for name, blanks in cleared.items()}

    return finalize
