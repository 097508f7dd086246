"""Finds the secrets that a resource may have although its stack's template does not show them.

For example, an update removes a NoEcho value from a policy, and fails before it reaches the role. The
template no longer marks the value as secret, but the role's last event has `****` there. The reverse also
happens: a rollback restores the template, and skips a resource that already has a new secret.

CloudFormation masks only the stack's own NoEcho parameters. If a parent passes a secret to another parameter,
the events have it in plaintext, so each value that the template does not give may be that secret.
"""

from typing import Any, NamedTuple

from driftwarden.core.errors import StateError
from driftwarden.core.model import ResourceState
from driftwarden.core.property_paths import iter_leaves, iter_strings, map_leaves
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.properties.canonical.scalars import stringify_scalar
from driftwarden.resources.spec.siblings import mapping_or_empty
from driftwarden.secrets.by_path.placeholders import REFERENCE_PREFIX
from driftwarden.state.cloudformation.api import Item
from driftwarden.state.cloudformation.contents import StackContents
from driftwarden.state.cloudformation.description import StackDescription
from driftwarden.state.template.inputs import ALL_PARAMETERS
from driftwarden.state.template.unknowns import CLOUDFORMATION_MASK


class WrittenSecrets(NamedTuple):
    """The properties of those writes to a resource that had a secret. They are masked as in a stack event."""

    versions: list[Item]
    is_complete: bool


def find_written_secrets(
    record: ResourceState, stack: StackDescription, contents: StackContents, *, has_unmasked: bool
) -> WrittenSecrets:
    """Read the writes since the last successful operation. With `has_unmasked`, they can show a secret."""
    try:
        # Once a rollback is complete, the template shows what was last deployed.
        texts = contents.list_written_json(record.logical_id, includes_deployed=not stack.is_stable)
    except StateError:
        return WrittenSecrets([], is_complete=False)

    versions = []
    is_complete = True
    for text in filter(None, texts):
        properties = try_parse_json(text)
        if not isinstance(properties, dict):
            is_complete = False  # A secret can be in the part that is missing.
            continue
        if has_unmasked:
            properties = _mask_undeclared(properties, record)
        if any(map(_is_masked, iter_strings(properties))):
            versions.append(properties)
    return WrittenSecrets(versions, is_complete)


def list_written_parameters(written: WrittenSecrets) -> set[str]:
    """Return the parameters to which the writes to a nested stack passed a secret, or `ALL_PARAMETERS`."""
    if not written.is_complete:
        return {ALL_PARAMETERS}
    return {
        name
        for properties in written.versions
        for name, value in mapping_or_empty(properties.get("Parameters")).items()
        if _is_masked(str(value))
    }


def _is_masked(text: str) -> bool:
    return CLOUDFORMATION_MASK in text or REFERENCE_PREFIX in text


def _mask_undeclared(properties: Item, record: ResourceState) -> Any:
    """An event has numbers and booleans as text."""
    declared = {stringify_scalar(leaf) for _, leaf in iter_leaves(record.properties)}

    def mask(leaf: Any) -> Any:
        if stringify_scalar(leaf) in declared:
            return leaf
        return CLOUDFORMATION_MASK

    return map_leaves(properties, mask)
