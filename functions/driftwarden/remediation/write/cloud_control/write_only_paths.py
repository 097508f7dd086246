"""Choose the write-only values, which AWS never returns, that a Cloud Control update sends again."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from driftwarden.compare.rules import WILDCARD
from driftwarden.compare.template import is_declared
from driftwarden.compare.type_rules import get_type_rules
from driftwarden.core.model import ResourceState
from driftwarden.core.property_paths import is_within
from driftwarden.resources.schema import SchemaPath, Shape, TypeSchema
from driftwarden.resources.spec.update_handler import UpdateHandler

_PASSWORD: Final = re.compile(r"Passwords?$")


class WriteOnlyPaths(NamedTuple):
    """The write-only values that an update should send again, by whether AWS would accept them."""

    sendable: list[SchemaPath]
    unsendable: list[SchemaPath]


def select_write_only_paths(
    record: ResourceState, schema: TypeSchema, handler: UpdateHandler
) -> WriteOnlyPaths:
    """Return the declared write-only paths, except those that must not be sent again."""
    create_only = [path for path in schema.create_only if is_declared(record.properties, path)]
    paths = WriteOnlyPaths(sendable=[], unsendable=[])
    for path in schema.write_only:
        if not is_declared(record.properties, path) or _is_excluded(path, schema, handler):
            continue
        if is_within(path[:-1], schema.write_only):
            continue  # A field of a write-only object is sent together with that object.

        if any(is_within(inner, [path]) for inner in create_only):
            paths.unsendable.append(path)  # AWS rejects any operation that adds a create-only value.
        else:
            paths.sendable.append(path)
    return paths


def _is_excluded(path: SchemaPath, schema: TypeSchema, handler: UpdateHandler) -> bool:
    rules = get_type_rules(schema.name)
    not_resent = [tuple(name.split(".")) for name in handler.not_resent]
    if is_within(path, (*schema.create_only, *schema.conditional_create_only, *not_resent)):
        return True

    changes_at_run_time = path in {*rules.service_written, *rules.autoscaled_by, *rules.controlled_by}
    is_returned_under_other_name = path[0] in rules.alternate_names
    return changes_at_run_time or is_returned_under_other_name or _is_optional_password(path, schema.root)


def _is_optional_password(path: SchemaPath, root: Shape) -> bool:
    """Match a password that a service keeps if it is omitted. Sending it would undo a rotation."""
    shape = root
    for name in path:
        if name == WILDCARD:
            shape = shape.element
        else:
            shape = shape.get_field(name)
    return bool(_PASSWORD.search(path[-1])) and not shape.required
