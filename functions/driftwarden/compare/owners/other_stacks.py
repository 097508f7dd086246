"""Find the resources of other stacks that refer to a resource and can attach something to it."""

from driftwarden.compare.owners.children import list_parent_names
from driftwarden.compare.owners.shared_property import EmptyStack
from driftwarden.core.model import ForeignResource, OtherStacks, ResourceState
from driftwarden.core.property_paths import iter_strings
from driftwarden.properties.rules.type_rules import get_type_rules
from driftwarden.resources.registry import find_parent_type
from driftwarden.resources.spec.children import parse_resource_name


def find_foreign_attachments(
    record: ResourceState, name: str, other_stacks: OtherStacks
) -> list[ForeignResource]:
    """Return the resources of other stacks that can attach rules, policies or children to a resource.

    Args:
        record: The target. Only resources whose properties refer to it are returned.
        name: Its top-level property or child collection, such as `SecurityGroupIngress`.
        other_stacks: The stacks to search. The first lookup may read the whole state bucket.
    """
    empty_stack = EmptyStack()
    for pattern, find_owned in get_type_rules(record.resource_type).owned_by.items():
        if pattern[0] == name:
            # Search only to learn which resource types it asks for.
            list(find_owned(record, empty_stack))
    parent = find_parent_type(record.resource_type)
    child_types: list[str] = []
    if parent:
        for collection in parent.children:
            if name in (collection.name, collection.unless_reported):
                child_types += (declaration.resource_type for declaration in collection.declared_by)

    names = list_parent_names(record)
    return [
        other
        for other in other_stacks.find_by_type(*empty_stack.requested_types, *child_types)
        if not names.isdisjoint(map(parse_resource_name, iter_strings(other.properties)))
    ]
