"""Cross-region references that a nested stack inherits from its ancestors."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any, TypeAlias

from driftwarden.core.errors import StateError, StateNotFound
from driftwarden.core.formatting.names import format_stack_name
from driftwarden.core.model import StackRef, StackState
from driftwarden.state.schema import UNKNOWN_REGION, StackBody

StateFetcher: TypeAlias = Callable[[StackRef], Mapping[str, Any]]
"""Returns a stack's decoded state document, or raises StateError."""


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
    # The parent's name is file content and is not echoed.
    child = f"stack {format_stack_name(state.ref)}"
    while ref is not None and ref not in seen:
        seen.add(ref)
        subject = f"The record of {child} names a parent stack (parentStack, parentRegion)"
        try:
            body = StackBody.model_validate(fetch(ref))
        except StateNotFound:
            warnings.append(f"{subject} that has no state, so its cross-region references are unknown.")
            break
        except StateError as error:
            regions.add(UNKNOWN_REGION)
            warnings.append(
                f"{subject} whose state could not be read ({type(error).__name__}), so secret references "
                "without a region are refused. Scan the parent stack to see why."
            )
            break
        regions |= {ref.region, *body.get_source_regions()}
        ref = body.get_parent(ref.region)
        child = f"an ancestor of {format_stack_name(state.ref)}"
    return replace(
        state,
        foreign_regions=frozenset(regions - {state.ref.region}),
        warnings=(*state.warnings, *warnings),
    )
