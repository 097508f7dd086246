"""Find the captured rules and policies that neither the stack declares nor AWS creates.

cdkd captures everything that is attached to a resource during a deploy, including what was added by hand.
Expecting that would hide it, and a revert would restore it after its removal.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from driftwarden.compare.canonical.document import try_parse_json
from driftwarden.compare.canonical.policy import is_policy
from driftwarden.compare.context import ComparisonContext
from driftwarden.compare.differ import ResourceDiffer
from driftwarden.compare.elements import get_property
from driftwarden.compare.undeclared import find_undeclared
from driftwarden.core.model import ABSENT, Path, Properties, ResourceState
from driftwarden.core.property_paths import get_value
from driftwarden.resources.spec.siblings import list_or_empty


def find_captured_attachments(
    record: ResourceState, capture: Properties, context: ComparisonContext
) -> Iterator[tuple[Path, Any]]:
    """Yield the path of each undeclared property that holds such attachments, and its value without them.

    Args:
        record: The resource's state. The yielded values are parts of its observed properties, or ABSENT.
        capture: Those properties with dynamic references resolved.
        context: The stack, whose other resources may declare an attachment.
    """
    differ = ResourceDiffer.from_record(replace(record, observed=None), record.properties, context)
    for path in sorted(differ.root.rules.detachable):
        captured = list_or_empty(get_value(capture, path))
        if captured and get_value(record.properties, path) is ABSENT:
            prop = get_property(record.resource_type, path)
            defaults = list_or_empty(prop.get_default(resource=capture))
            unowned = differ.remove_sibling_values(prop, [], captured)
            kept = [
                recorded
                for recorded, item in zip(get_value(record.baseline, path), captured, strict=False)
                if item not in unowned
                or any(differ.matches_template(prop.element, d, item) for d in defaults)
            ]
            if len(kept) < len(captured):
                yield path, kept
    policies = {
        (name,)
        for name, value in capture.items()
        if name not in record.properties
        and is_policy(try_parse_json(value))
        and not differ.root.get_child(name).shape.required
    }
    if policies:
        yield from ((item.path, ABSENT) for item in find_undeclared(differ, capture) if item.path in policies)
