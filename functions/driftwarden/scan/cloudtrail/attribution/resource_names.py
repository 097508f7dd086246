"""Decides by names whether a CloudTrail record is about a resource.

A request can use a name, an ARN or a URL, so ids are split into lowercase names before they are compared.
A composite physical id joins its parts with `|`.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.model import ResourceState
from driftwarden.core.property_paths import iter_strings
from driftwarden.resources.spec.types import ResourceType
from driftwarden.scan.cloudtrail.attribution.events import get_resource_references
from driftwarden.scan.cloudtrail.attribution.operations import get_field
from driftwarden.scan.cloudtrail.event_history import Record

_NAME_SEPARATOR: Final = re.compile(r"[:/|]")


def mentions_resource(record: Record, resource: ResourceState) -> bool:
    """Return whether a record has the resource's name in any spelling, and those of its parents.

    For example, the ECS service `prod/web` is neither `test/web` nor `prod/api`.
    """
    references = iter_strings([get_resource_references(record), record.get("responseElements")])
    words = {word for text in references for word in _NAME_SEPARATOR.split(text.lower())}
    # A request can omit the default cluster or event bus.
    words |= {"default", ""}
    return all(words.issuperset(_split_name(part)) for part in resource.physical_id.lower().split("|"))


def targets_other_resource(
    request: Mapping[str, Any], declaration: ResourceType, resource: ResourceState
) -> bool:
    """Return whether one of the type's `logged_id_fields` has another name than the resource's id."""
    names = [name for part in resource.physical_id.lower().split("|") for name in _split_name(part)]
    # An id can lack the parent's name, as the older ARN of an ECS service does.
    for field in declaration.logged_id_fields[-len(names) :]:
        target = get_field(request, field).lower().rpartition("/")[2]
        if target and set(names).isdisjoint(target.split(":")):
            return True
    return False


def _split_name(identifier: str) -> list[str]:
    """Return the names in an id, ARN or URL, such as the cluster and the name of a service."""
    if identifier.startswith(("http://", "https://")):
        return [identifier.rpartition("/")[2]]
    if not identifier.startswith("arn:"):
        return _NAME_SEPARATOR.split(identifier)
    # The ARN of a secret ends with six random characters, which a request can omit.
    arn = re.sub(r"(:secret:.+)-\w{6}$", r"\1", identifier)
    resource_part = arn.split(":", 5)[-1]  # After `arn:partition:service:region:account:`.
    names = _NAME_SEPARATOR.split(resource_part)
    # The first of several is the resource's type.
    return names[1:] or names
