"""Declaration of requests that read many resources."""

from collections.abc import Callable, Mapping
from dataclasses import KW_ONLY, dataclass, field
from enum import Enum
from typing import Any, Final


class _Placeholder(Enum):
    ALL = "all resource names in the batch"


RESOURCE_NAMES: Final = _Placeholder.ALL
"""Placeholder in `BatchRead.params` for the list of resource names."""


@dataclass(frozen=True, slots=True, eq=False)
class BatchRead:
    """A request that prefetches the responses of many per-resource calls.

    Its result can only confirm that a resource is unchanged. Resources that differ or are missing are read
    again with their own calls, so a scan also works without permission for the batch.

    Attributes:
        operation: API operation name.
        params: Request parameters as in `Call`, including RESOURCE_NAMES. Resources share a request if their
            other parameters are equal.
        items_path: Dotted path of the item list. If empty, the whole response applies to every resource.
        item_name: Dotted path of the resource name in an item, or a function of the item.
        name: Template for a resource's name, as in `params`.
        max_names: Maximum names per request. 0 if the operation takes none and lists everything.
        min_resources: Fewer resources are read with their own calls. A batch for one saves none.
        response_builders: By operation, a function of (item, request) that builds the per-resource response,
            or returns ABSENT if it cannot. By default, the item becomes a one-item response of `operation`.
        joined_fields: Fields to take from another batch's item, by that batch's operation. Nothing is
            prefetched if that item is missing.
        paginate: Whether to follow all pages.
        service: boto3 service name, if it differs from the type's.
        action: IAM action, if it is not `prefix:operation`.
    """

    operation: str
    params: Mapping[str, Any]
    items_path: str
    item_name: str | Callable[[Any], Any]
    _: KW_ONLY
    name: Any = "{id}"
    max_names: int = 0
    min_resources: int = 2
    response_builders: Mapping[str, Callable[[Any, Mapping[str, Any]], Any]] = field(default_factory=dict)
    joined_fields: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    paginate: bool = False
    service: str = ""
    action: str = ""
