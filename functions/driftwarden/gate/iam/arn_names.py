"""Find the names that fill an ARN format, in the properties or the physical id of a resource.

The format `arn:aws:iam::111122223333:role/{}` has the kind `role` and one placeholder. For a role, the name
is its physical id. For an inline policy, the names are those in its `Roles`.
"""

import re
from collections.abc import Sequence
from typing import Final

from driftwarden.core.model import ResourceState
from driftwarden.gate.iam.arn_formats import get_arn_kind

_ONLY_WILDCARDS: Final = ()
"""Without names, each placeholder becomes `*`."""
_KINDS_WITH_GENERATED_IDS: Final = frozenset(
    {"db-proxy", "db-proxy-endpoint", "network-interface", "queryloggingconfig", "target-group"}
)
"""ARN kinds whose id is not the physical id. Unless the state has the ARN, any id is allowed."""


def list_property_values(record: ResourceState, names: Sequence[str]) -> list[str]:
    """Return the recorded and live strings in the properties with these lower-case names."""
    values = []
    for properties in (record.properties, record.cdkd_capture or {}):
        for key, value in properties.items():
            if key.lower() not in names:
                continue
            if isinstance(value, list):
                values.extend(value)
            else:
                values.append(value)
    return [value for value in values if isinstance(value, str) and value]


def matches_type_name(arn_format: str, record: ResourceState) -> bool:
    """Return whether the ARN's kind is a part of the type's name, as `cluster` is of `DBCluster`."""
    kind = _normalize_name(get_arn_kind(arn_format))
    return bool(kind) and kind in _normalize_name(record.resource_type.rpartition("::")[2])


def find_placeholder_values(arn_format: str, record: ResourceState) -> list[tuple[str, ...]]:
    """Return the names for a format's placeholders, with one tuple for each ARN to build."""
    if "{}" not in arn_format or _lacks_id(get_arn_kind(arn_format), record):
        return [_ONLY_WILDCARDS]
    if matches_type_name(arn_format, record) and not _is_named_after_parent(arn_format, record):
        return _split_physical_id(arn_format, record)
    return _find_parent_names(arn_format, record)


def _is_named_after_parent(arn_format: str, record: ResourceState) -> bool:
    """Match a type such as `NetworkAclEntry`, which has the id of its ACL in `NetworkAclId`."""
    kind = _normalize_name(get_arn_kind(arn_format))
    is_own_kind = _normalize_name(record.resource_type).endswith(kind)
    return not is_own_kind and bool(list_property_values(record, (f"{kind}id",)))


def _find_parent_names(arn_format: str, record: ResourceState) -> list[tuple[str, ...]]:
    """Return the names for the ARN of a parent, such as the role of an inline policy."""
    named: list[tuple[str, ...]] = [(name,) for name in find_names_in_properties(arn_format, record)]
    if ":iam:" in arn_format:
        return named
    if ":route53:" in arn_format:
        # A record set may have the id of its hosted zone only in its physical id.
        return named + _split_physical_id(arn_format, record)
    return named or _split_physical_id(arn_format, record)


def _split_physical_id(arn_format: str, record: ResourceState) -> list[tuple[str, ...]]:
    """Return the parts of the physical id that may fill a format's placeholders."""
    if record.physical_id.startswith("arn:"):
        return []

    # A composite id has several parts. Those without a letter, such as a version number, are no names.
    parts = tuple(_remove_id_prefix(arn_format, record.physical_id).split("|"))
    if len(parts) > 1:
        parts = tuple(part for part in parts if any(char.isalpha() for char in part))
    if not parts:
        return []

    placeholder_count = arn_format.count("{}")
    if placeholder_count > 1:
        return [parts[-placeholder_count:]]
    iam_path = str(record.properties.get("Path") or "/").strip("/")
    if ":iam:" in arn_format and iam_path:
        return [(f"{iam_path}/{part}",) for part in parts]
    return [(part,) for part in parts]


def _remove_id_prefix(arn_format: str, physical_id: str) -> str:
    """Remove what the ARN does not repeat: the start of a queue's URL, a parameter's slash, or the kind."""
    name = physical_id
    if name.startswith(("http://", "https://")):
        name = name.rpartition("/")[2]
    if ":ssm:" in arn_format:
        name = name.lstrip("/")
    return name.removeprefix(f"{get_arn_kind(arn_format)}/")


def _lacks_id(kind: str, record: ResourceState) -> bool:
    """Return whether only AWS knows the id in an ARN, as for a DNS record that has its zone's name."""
    if kind == "hostedzone" and "::RecordSet" in record.resource_type:
        starts_with_zone_id = record.physical_id.find("|") > 0
        return "HostedZoneId" not in record.properties and not starts_with_zone_id
    return kind in _KINDS_WITH_GENERATED_IDS


def find_names_in_properties(arn_format: str, record: ResourceState) -> list[str]:
    """Return the names in properties named after the ARN kind, such as `Roles` or `FunctionName`."""
    kind = _normalize_name(get_arn_kind(arn_format))
    if not kind:
        return []
    names = list_property_values(record, (kind, f"{kind}s", f"{kind}name", f"{kind}id"))
    if kind == "loggroup":
        return sorted(set(names))  # A slash is part of the name.
    # A value can be an ARN or a URL, which ends with the name.
    last = (name.rpartition("/")[2].rpartition(":")[2] for name in names)
    return sorted({str(name) for name in last if name})


def _normalize_name(text: str) -> str:
    return re.sub(r"[^a-z0-9]", "", text.lower())
