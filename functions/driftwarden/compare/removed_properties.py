"""Find the declared properties that someone removed from a resource.

AWS omits many properties from its responses, so a missing one counts only if a read always returns it.
"""

from __future__ import annotations

from typing import Any

from driftwarden.compare.blocks import is_false_or_empty
from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.compare.canonical.policy import is_policy
from driftwarden.compare.rules import PropertyContext, get_record_context
from driftwarden.core.model import Properties, ResourceState


def find_removed(record: ResourceState, live: Properties) -> list[str]:
    """Return the names of the declared properties that `live` lacks although AWS returns them when set."""
    root = get_record_context(record)
    removed = []
    for name, value in record.properties.items():
        if name in live or name in root.rules.never_captured or root.rules.alternate_names.get(name) in live:
            continue
        if _is_removable(root.get_child(name), value):
            removed.append(name)
    return removed


def _is_removable(prop: PropertyContext, value: Any) -> bool:
    """Return whether the property can be unset, and the reader returns it whenever it is set."""
    rules = prop.rules
    if prop.shape.required or is_false_or_empty(value):
        return False
    if prop.name in rules.never_captured or prop.is_resource_tags or is_policy(try_parse_json(value)):
        # `service_readable` is empty for Cloud Control, which is assumed to return all of these.
        return prop.name in rules.service_readable or not rules.service_readable
    return prop.name in rules.service_readable and prop.spec.never_defaulted
