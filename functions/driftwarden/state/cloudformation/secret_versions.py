"""Finds the secrets that a resource may have although its stack's template does not show them.

For example, an update removes a NoEcho value from a policy, and fails before it reaches the role. The
template no longer marks the value as secret, but the role's last event has `****` there. The reverse also
happens: a rollback restores the template, and skips a resource that already has a new secret.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import replace

from driftwarden.core.errors import StateError
from driftwarden.core.model import ResourceState
from driftwarden.core.property_paths import iter_nodes
from driftwarden.resources.skipped import NESTED_STACK_TYPE
from driftwarden.secrets.text.references import REFERENCE_PATTERN
from driftwarden.state.cloudformation.api import Item
from driftwarden.state.cloudformation.contents import StackContents
from driftwarden.state.cloudformation.description import StackDescription
from driftwarden.state.cloudformation.loader import StackLoader
from driftwarden.state.template.unknowns import CLOUDFORMATION_MASK


def add_secret_versions(
    records: Mapping[str, ResourceState],
    loader: StackLoader,
    stack: StackDescription,
    contents: StackContents,
) -> dict[str, ResourceState]:
    """Return the records with their `secret_versions`. Reads events unless the last operation succeeded."""
    completed = dict(records)
    if stack.has_succeeded:
        return completed

    for name, record in records.items():
        if record.resource_type == NESTED_STACK_TYPE:
            continue
        versions = []
        with suppress(StateError):
            for properties in filter(_has_secret, _iter_written_properties(name, stack, contents)):
                versions.append(
                    loader.with_event_properties({name: properties}).resources.resolve_record(name)
                )
        completed[name] = replace(record, secret_versions=tuple(versions))
    return completed


def _iter_written_properties(name: str, stack: StackDescription, contents: StackContents) -> Iterator[Item]:
    """Yield the properties that a resource may have instead of the template's. Raises StateError."""
    written = contents.list_recent_properties(name)
    yield from written
    if not stack.is_stable:
        deployed = contents.find_deployed_properties(name)
        if deployed and deployed not in written:
            yield deployed


def _has_secret(properties: Item) -> bool:
    texts = (node for node in iter_nodes(properties, include_keys=True) if isinstance(node, str))
    return any(CLOUDFORMATION_MASK in text or REFERENCE_PATTERN.search(text) for text in texts)
