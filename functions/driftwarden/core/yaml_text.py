"""Parse untrusted YAML."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any


def try_parse_yaml(text: str) -> Any:
    """Parse a YAML mapping or sequence. Return any other string unchanged.

    Scalars remain strings. Documents with aliases are not parsed, because alias expansion ("billion laughs")
    would let anyone who can edit the document stall a scan.
    """
    import yaml

    try:
        has_aliases = any(isinstance(event, yaml.AliasEvent) for event in yaml.parse(text, yaml.BaseLoader))
        document = text if has_aliases else yaml.load(text, yaml.BaseLoader)  # noqa: S506 - builds only strings
    except (yaml.YAMLError, RecursionError):
        return text
    return document if isinstance(document, Mapping | list) else text
