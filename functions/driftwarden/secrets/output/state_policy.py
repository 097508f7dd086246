"""Decide which values must not be written to the state file.

A value is rejected if the state has a mask or reference at, above or below its path, or if it contains a
mask, a reference, a known secret or a likely credential. Path matching ignores case and list indexes and
follows aliases and substitutions. One secret therefore blocks a whole list: continuing to report drift is
safer than storing a secret.
"""

from collections.abc import Iterator, Mapping
from typing import Any

from driftwarden.core.model import ABSENT, PropertyPath, ResourceState
from driftwarden.core.property_paths import overlaps, truncate_at_list
from driftwarden.secrets.by_form.credentials import mask_credentials
from driftwarden.secrets.by_form.suspected import mask_suspected_secrets
from driftwarden.secrets.by_path.aliases import casefold_path, get_aliases, get_substitution_targets
from driftwarden.secrets.by_path.placeholders import REFERENCE_PREFIX, find_new_placeholder
from driftwarden.secrets.by_value.redact import Redactor
from driftwarden.secrets.text.embedded import parse_json_document
from driftwarden.secrets.text.references import MASK


def check_state_write(
    record: ResourceState, path: PropertyPath, current: Any, value: Any, redactor: Redactor
) -> str:
    """Check whether a live value may be written to a resource's baseline.

    Args:
        record: The resource's entry in the state file.
        path: The property path to write.
        current: The value now recorded at that path.
        value: The new value, or ABSENT to remove the property.
        redactor: Contains the stack's known secrets.

    Returns:
        A user-facing reason if the write is rejected, otherwise an empty string.
    """
    if overlaps(_normalize_path(path), find_secret_paths(record)):
        return (
            "the state has a secret reference or a mask at this path. Use --revert, or change the "
            "reference in the template and deploy"
        )
    if redactor.redact_path(path) != path:
        return (
            "a key in the path contains a secret, which must not be written to the state. Put a dynamic "
            "reference into the template and deploy"
        )
    if value is ABSENT:
        return ""

    if _has_new_placeholder(path, value, current):
        return (
            "the value in AWS looks like a mask or a reference, so it cannot be written to the state. Use "
            "--revert"
        )
    masked = mask_credentials(value, path, record.resource_type, lambda _: MASK)
    masked = mask_suspected_secrets(masked, path, lambda _: MASK)
    if masked != value or redactor.redact(value) != value:
        return (
            "the value in AWS may be a secret, which must not be written to the state. Put a dynamic "
            "reference into the template and deploy"
        )
    return ""


def _has_new_placeholder(path: PropertyPath, value: Any, current: Any) -> bool:
    if path:
        value = {path[-1]: value}
        current = {path[-1]: current}
    return find_new_placeholder(value, current) is not None


def find_secret_paths(record: ResourceState) -> frozenset[PropertyPath]:
    """Return the paths of masks and references in the template and the capture, with their aliases."""
    paths = {_normalize_path(leaf) for leaf in record.no_echo_leaves}
    for properties in (record.properties, record.cdkd_capture or {}):
        paths.update(_normalize_path(path) for path in _iter_placeholder_paths(properties, ()))

    aliases: list[PropertyPath] = []
    for path in paths:
        if path:
            aliases += _iter_alias_paths(record.resource_type, str(path[0]), path[1:])
    return frozenset((*paths, *aliases))


def _iter_alias_paths(resource_type: str, name: str, subpath: PropertyPath) -> Iterator[PropertyPath]:
    for other in get_aliases(resource_type, name):
        yield (other.casefold(), *subpath)
    for document in get_substitution_targets(resource_type, name):
        yield (document.casefold(),)


def _iter_placeholder_paths(value: Any, path: PropertyPath) -> Iterator[PropertyPath]:
    if isinstance(value, str):
        document = parse_json_document(value)
        nested_paths = list(_iter_placeholder_paths(document, path))
        yield from nested_paths
        if not nested_paths and (value == MASK or REFERENCE_PREFIX in value):
            yield path
    elif isinstance(value, Mapping):
        for key, item in value.items():
            if MASK in key or REFERENCE_PREFIX in key:
                yield path
            yield from _iter_placeholder_paths(item, (*path, key))
    elif isinstance(value, list | tuple):
        for item in value:
            yield from _iter_placeholder_paths(item, (*path, 0))


def _normalize_path(path: PropertyPath) -> PropertyPath:
    """Case-fold a path and cut it at the first list index, because lists may be reordered."""
    return casefold_path(truncate_at_list(path))
