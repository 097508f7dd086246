"""Tells an incomplete answer of Cloud Control from the removal of values.

For example, it returns only the id of a replication group while ElastiCache modifies that group. Nobody can
remove a property that the schema requires, so an answer that lacks one says nothing about the others either.
"""

from collections.abc import Mapping

from driftwarden.core.model import Properties
from driftwarden.core.property_paths import is_within
from driftwarden.resources.schema.store import get_schema


def explain_incomplete_answer(type_name: str, model: Properties, known: Properties, *, was_read: bool) -> str:
    """Return why a result of GetResource does not describe the whole resource, or "" if it does.

    Args:
        type_name: The resource's type.
        model: The properties in the answer.
        known: The properties that the resource is known to have.
        was_read: Whether `known` is an earlier answer. If it is a template, the handler may be one that never
            returns a required property, so the answer must lack another one too.
    """
    schema = get_schema(type_name)
    if schema is None:
        return ""
    has_settings = any(name not in schema.identifier and (name,) not in schema.read_only for name in model)
    unreturned = [*schema.write_only, *((name,) for name in schema.identifier)]
    if has_settings and not was_read:
        unreturned += (*schema.create_only, *schema.deprecated)
    missing = [
        name
        for name, value in known.items()
        if value and name not in model and not is_within((name,), unreturned)
    ]
    if has_settings and not was_read and len(missing) == 1:
        return ""

    required = []
    for name in missing:
        shape = schema.root.get_field(name)
        # A handler may omit a list or map that was emptied. Among other settings, that goes for any object.
        is_container = isinstance(known[name], list | Mapping)
        may_be_emptied = is_container and (has_settings or not shape.properties)
        if shape.required and not may_be_emptied:
            required.append(name)
    if not required:
        return ""
    return (
        f"Cloud Control's answer is incomplete: it lacks the required {required[0]}. AWS may be modifying "
        "the resource. Try again when it has finished"
    )
