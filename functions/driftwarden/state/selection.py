"""Selection of a source's stacks by name, pattern or construct path."""

from collections.abc import Callable, Sequence

from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.construct_paths import has_default_name
from driftwarden.core.stack_query import StackQuery
from driftwarden.core.stacks import StackId, StackRef

_MAX_CONCURRENT_SEARCHES = 8


def select_stacks(
    stacks: Sequence[StackRef], name: str, region: str | None, *, nested: bool
) -> tuple[StackRef, ...]:
    """Select from a listing. See `StackSource.select`."""
    query = StackQuery(name)
    if region:
        query = StackQuery(name, regions=[region])
    matches = sorted(ref for ref in stacks if query.matches(StackId.from_ref(ref, "")))

    selected = []
    for match in matches:
        selected.append(match)
        if nested:
            selected += sorted(ref for ref in stacks if ref.is_nested_in(match))
    return tuple(dict.fromkeys(selected))


def search_stacks[S: (StackRef, StackId), T](
    stacks: Sequence[S], path: str, search: Callable[[S], T]
) -> dict[S, T]:
    """Search stacks for a construct path, and return the results that are not empty or False.

    Each stack costs a request, so those that the CDK would name after `path` are tried first.
    """
    for is_likely in (True, False):
        group = [stack for stack in stacks if has_default_name(stack.name, path) is is_likely]
        results = zip(group, map_concurrently(search, group, _MAX_CONCURRENT_SEARCHES), strict=True)
        if found := {stack: result for stack, result in results if result}:
            return found
    return {}
