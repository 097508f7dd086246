"""Ids, responses and tag requests that ECS clusters and services share."""

from collections.abc import Callable
from typing import Any

from driftwarden.core.errors import ReadError
from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.converters import capitalize_keys
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.responses import EmptyResponseError
from driftwarden.resources.spec.writes import TagWrite


def split_id(context: ResourceRead) -> list[str]:
    """Return the parts of an id with the cluster first. Cloud Control puts the service ARN first."""
    return sorted(context.id_parts, key=lambda part: ":service/" in part)


def get_resource_name(context: ResourceRead) -> str:
    """Return the name of the cluster or service."""
    return split_id(context)[-1].rpartition("/")[2]


def build_extractor(operation: str, field: str, name: str) -> Callable[[Any, ResourceRead], Any]:
    """Build a `result_path` function for a Describe response, which reports errors under `failures`.

    A deleted cluster or service is first DEPROVISIONING or DRAINING, and then stays visible for a while as
    INACTIVE (Amazon ECS API Reference, Cluster and DeleteService).
    """

    def read(response: Any, _: ResourceRead) -> Any:
        items = response.get(field)
        if items and items[0].get(name):
            if items[0].get("status") in {"DEPROVISIONING", "DRAINING", "INACTIVE"}:
                return ABSENT
            return items[0]

        reasons = [str(failure.get("reason", "")) for failure in response.get("failures") or ()]
        failure = next((reason for reason in reasons if reason != "MISSING"), None)
        if failure is not None:
            raise ReadError(
                f"ecs:{operation} failed with {failure or 'no reason'}. Run the scan again.",
                operation=f"ecs:{operation}",
                code=failure,
            )
        if items or (items is None and not reasons):
            raise EmptyResponseError(f"ecs:{operation}", field)
        return ABSENT

    return read


def build_tag_write(arn: str) -> TagWrite:
    """Build the tag requests for the resource whose ARN is in the template `arn`."""
    return TagWrite("TagResource", "UntagResource", {"resourceArn": arn}, serialize_tags=capitalize_keys())
