"""Declarations shared by the HTTP and WebSocket API types."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from driftwarden.model import ABSENT
from driftwarden.resources.contexts import Reading, Update

GONE: Final = ("NotFoundException",)
API_ID: Final = "{props.ApiId}"


def only_if(kind: str, value: str, member: str, default: Any = ABSENT) -> Callable[[Reading], Any]:
    """Build a reader that returns `field` only if the `discriminator` field equals `value`.

    AWS also returns some fields for API and authorizer types that do not support them.
    """

    def read(reading: Reading) -> Any:
        fits = reading.get(f"main.{kind}") == value
        return reading.get(f"main.{member}", default) if fits else ABSENT

    return read


def emptied(*names: str) -> Callable[[Update, dict[str, Any]], dict[str, Any]]:
    """Build a request finalizer that sends extra keys of these maps empty, since AWS keeps omitted keys."""

    def complete(update: Update, request: dict[str, Any]) -> dict[str, Any]:
        live = {name: update.get(f"main.{name}", {}) for name in names if name in request}
        gone = {name: {key: type(value)() for key, value in held.items()} for name, held in live.items()}
        return request | {name: nothing | request[name] for name, nothing in gone.items()}

    return complete
