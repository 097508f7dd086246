"""Path lookup in API responses, and errors for missing resources."""

from collections.abc import Mapping
from typing import Any

from driftwarden.core.errors import ReadError
from driftwarden.core.model import ABSENT


class ResourceDeletedError(Exception):
    """AWS reported that the resource does not exist. See `DeletedResource` for the arguments."""

    def __init__(self, parent: Mapping[str, Any] | None = None, *, is_scheduled: bool = False) -> None:
        super().__init__()
        self.parent = parent
        self.is_scheduled = is_scheduled


class NotAddressableError(Exception):
    """The state entry lacks an identifier that the main call needs."""


class EmptyResponseError(ReadError):
    """A successful response does not contain the resource."""

    def __init__(self, operation: str, missing_field: str) -> None:
        super().__init__(
            f"{operation} returned a response without {missing_field}. Run the scan again.",
            operation=operation,
            code="UnexpectedAnswer",
        )


class InconsistentNotFoundError(EmptyResponseError):
    """A secondary call did not find a resource that the main call found. This does not prove deletion."""

    def __init__(self, operation: str, code: str) -> None:
        ReadError.__init__(
            self,
            f"{operation} returned {code} for a resource that another call just found. Run the scan again.",
            operation=operation,
            code=code,
        )


class PhysicalId(str):
    """A physical id whose composite parts can be indexed in a path (`id.0`)."""

    __slots__ = ("parts",)
    parts: list[str]

    def __new__(cls, value: str, parts: list[str]) -> PhysicalId:
        instance = super().__new__(cls, value)
        instance.parts = parts
        return instance


def get_path(value: Any, path: str) -> Any:
    """Look up a nested value.

    Args:
        value: Nested mappings and lists.
        path: Dotted keys and indexes, such as `Vpcs.0.VpcId`. An empty path selects `value`.

    Returns:
        The value at the path, or ABSENT if it is missing or None.
    """
    segments = []
    if path:
        segments = path.split(".")

    for segment in segments:
        if isinstance(value, PhysicalId):
            value = value.parts
        if isinstance(value, Mapping):
            value = value.get(segment, ABSENT)
        elif isinstance(value, list) and segment.isdigit() and int(segment) < len(value):
            value = value[int(segment)]
        else:
            return ABSENT
    if value is None:
        return ABSENT
    return value


def get_list(value: Any, path: str) -> list[Any]:
    """Return the list at a dotted path, or an empty list if the path is missing or has another type."""
    found = get_path(value, path)
    if isinstance(found, list):
        return found
    return []
