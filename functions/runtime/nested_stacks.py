"""Discovery of nested stacks, shared by the scanner and the planner."""

from contextlib import suppress

from driftwarden.core.errors import StateError
from driftwarden.core.stacks import StackRef
from driftwarden.state.source import StackSource
from runtime.function import logger


def find_nested_stacks(store: StackSource, ref: StackRef) -> list[StackRef]:
    """Return the stacks nested in `ref`. If listing fails, return the children that its state records."""
    try:
        return list(store.list_nested(ref))
    except StateError as error:
        logger.warning("Failed to list nested stacks: %s", error)
    return [
        StackRef(f"{ref.name}~{record.logical_id}", ref.region, ref.source)
        for record in store.load(ref).records.values()
        if record.resource_type == "AWS::CloudFormation::Stack"
    ]


def list_descendants(store: StackSource, root: StackRef) -> list[StackRef]:
    """Return the stacks nested in `root` at any depth. An unreadable one is listed without its children."""
    with suppress(StateError):
        return sorted(store.list_nested(root))
    found = set(find_nested_stacks(store, root))
    for child in sorted(found):
        with suppress(StateError):
            found.update(list_descendants(store, child))
    return sorted(found)
