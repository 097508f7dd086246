"""Cross-region references that a nested stack inherits from its ancestors."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any, Final, TypeAlias

from driftwarden.core.errors import StateError, StateNotFound
from driftwarden.core.formatting.names import format_stack_name
from driftwarden.core.model import StackRef, StackState
from driftwarden.state.schema import UNKNOWN_REGION, StackBody

StateFetcher: TypeAlias = Callable[[StackRef], Mapping[str, Any]]
"""Returns a stack's decoded state document, or raises StateError."""


_SELF_AND_PARENT: Final = 2
"""Number of stacks visited when the direct parent is loaded."""


def add_ancestor_regions(state: StackState, fetch: StateFetcher) -> StackState:
    """Return `state` with its ancestors' regions added to `foreign_regions`.

    A parent passes values down as parameters, so a nested stack may contain values from any region that an
    ancestor is in or reads from. An unreadable ancestor adds UNKNOWN_REGION; a deleted one adds only a
    warning.
    """
    regions = set(state.foreign_regions)
    warnings: list[str] = []
    seen = {state.ref}
    ref = state.parent
    while ref is not None and ref not in seen:
        seen.add(ref)
        try:
            body = StackBody.model_validate(fetch(ref))
        except StateNotFound:
            warnings.append(
                f"{_describe_child(seen, state)} names a parent stack (parentStack, "
                f"parentRegion) that has no state, "
                "so its cross-region references are unknown."
            )
            break
        except StateError as error:
            regions.add(UNKNOWN_REGION)
            warnings.append(
                f"{_describe_child(seen, state)} names a parent stack (parentStack, "
                f"parentRegion) whose state could "
                f"not be read ({type(error).__name__}), so secret references without a region are refused. "
                "Scan the parent stack to see why."
            )
            break
        regions |= {ref.region, *body.get_source_regions()}
        ref = body.get_parent(ref.region)
    return replace(
        state,
        foreign_regions=frozenset(regions - {state.ref.region}),
        warnings=(*state.warnings, *warnings),
    )


def _describe_child(seen: set[StackRef], state: StackState) -> str:
    """Describe the stack that refers to a parent. The parent's name is file content and is not echoed."""
    if len(seen) == _SELF_AND_PARENT:
        return f"The record of stack {format_stack_name(state.ref)}"
    return f"The record of an ancestor of {format_stack_name(state.ref)}"
