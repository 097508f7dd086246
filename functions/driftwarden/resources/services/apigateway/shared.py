"""Declarations shared by the REST API types."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Final

from driftwarden.resources.spec.protocols import ResourceUpdate
from driftwarden.resources.spec.types import Write

NOT_FOUND_CODES: Final = ("NotFoundException",)
REST_API: Final = "{props.RestApiId}"


def build_patch_write(
    operation: str, params: Mapping[str, str], check: Callable[[ResourceUpdate], None] | None = None
) -> Write:
    """Declare an API Gateway update that takes `patchOperations`."""
    return Write(operation, params, style="changes", request_path="patchOperations", check=check)
