"""Declarations shared by the REST API types."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Final

from driftwarden.resources.contexts import Update
from driftwarden.resources.spec import Write

GONE: Final = ("NotFoundException",)
REST_API: Final = "{props.RestApiId}"


def patched(
    operation: str, params: Mapping[str, str], check: Callable[[Update], None] | None = None
) -> Write:
    """Declare an API Gateway update that takes `patchOperations`."""
    return Write(operation, params, style="changes", under="patchOperations", check=check)
