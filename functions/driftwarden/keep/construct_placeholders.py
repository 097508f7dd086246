"""Name constructs in place of generated ids, in the values that are shown to the author of a CDK app."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Any

from driftwarden.core.model import ResourceState
from driftwarden.core.property_paths import map_leaves
from driftwarden.keep.identifiers import DISTINCTIVE


def insert_construct_paths(value: Any, records: Iterable[ResourceState]) -> Any:
    """Replace ids and ARNs with `<Shop/Jobs/Resource>` and `<Shop/Jobs/Resource.Arn>`."""
    placeholders = _build_placeholders(records)
    longest_first = sorted(placeholders, key=len, reverse=True)
    alternatives = "|".join(map(re.escape, longest_first))
    pattern = re.compile(rf"(?<![\w.-])({alternatives})(?![\w-])")

    def replace_ids(leaf: Any) -> Any:
        if not isinstance(leaf, str):
            return leaf
        return pattern.sub(lambda match: placeholders.get(match[0], ""), leaf)

    return map_leaves(value, replace_ids)


def _build_placeholders(records: Iterable[ResourceState]) -> dict[str, str]:
    """Return the placeholder for each id and ARN of the resources."""
    placeholders = {}
    # A policy can have the id of its resource. Policies come first, so that the resource overwrites them.
    for record in sorted(records, key=lambda record: not record.resource_type.endswith("Policy")):
        construct = record.construct_path or record.logical_id
        for attribute, text in record.attributes.items():
            if attribute.endswith("Arn") and isinstance(text, str):
                placeholders[text] = f"<{construct}.{attribute}>"
        placeholders[record.source_id or record.physical_id] = f"<{construct}>"
    return {text: placeholder for text, placeholder in placeholders.items() if DISTINCTIVE.fullmatch(text)}
