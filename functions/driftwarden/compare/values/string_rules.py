"""Decide how the strings of a property are compared: exactly, ignoring case, or as a kind such as a URL."""

from functools import cache

from driftwarden.properties.rules import name_rules
from driftwarden.properties.rules.properties import WILDCARD, PropertyContext
from driftwarden.resources.spec.comparison import ComparisonKind


def is_verbatim_text(prop: PropertyContext) -> bool:
    """Return whether AWS stores a string verbatim, so that it must match exactly."""
    if prop.spec.kind is None:
        return name_rules.OPAQUE.search(prop.name) is not None
    return prop.spec.kind is ComparisonKind.TEXT


def get_value_kind(prop: PropertyContext) -> ComparisonKind | None:
    """Return the kind of string, from the spec, the schema or the name. None for a plain string."""
    if isinstance(prop.spec.kind, ComparisonKind):
        return prop.spec.kind
    if prop.is_free_form or is_verbatim_text(prop):
        return None
    if prop.shape.is_resource_reference:
        return ComparisonKind.RESOURCE
    if prop.shape.format in name_rules.KINDS_BY_FORMAT:
        return name_rules.KINDS_BY_FORMAT[prop.shape.format]
    dotted_path = "".join(f".{step}" for step in prop.schema_path if step != WILDCARD)
    return _infer_kind(dotted_path)


@cache
def _infer_kind(dotted_path: str) -> ComparisonKind | None:
    for pattern, kind in name_rules.KINDS_BY_NAME:
        if pattern.search(dotted_path):
            return kind
    return None


def allows_version_prefix(prop: PropertyContext) -> bool:
    """Return whether a template may declare only the start of a version, such as 8.0 for 8.0.36."""
    return prop.spec.kind is ComparisonKind.VERSION or prop.name.endswith("EngineVersion")


def is_case_insensitive(prop: PropertyContext) -> bool:
    """Match an enum, a header name, or a value that the service stores in lowercase."""
    if prop.is_free_form:
        return False
    is_header = prop.schema_path[-2:] in name_rules.HEADER_NAMES
    return prop.shape.case_insensitive or is_header or _is_stored_in_lowercase(prop)


def _is_stored_in_lowercase(prop: PropertyContext) -> bool:
    """Match an identifier or a time window of a database service."""
    _, _, service_and_type = prop.rules.schema.name.partition("::")
    service, _, _ = service_and_type.partition("::")
    if service not in name_rules.LOWER_CASING_SERVICES:
        return False
    return bool(name_rules.DATABASE_NAME.search(prop.name) or name_rules.WINDOW.search(prop.name))
