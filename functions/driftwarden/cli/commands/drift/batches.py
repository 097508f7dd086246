"""Load the states of many stacks a few at a time, and divide them into batches that fit in memory."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Final

from driftwarden.cli.lookup.states import MAX_CONCURRENT_LOADS, load_states
from driftwarden.cli.session import CommandSession
from driftwarden.core.findings import StackReport
from driftwarden.core.model import StackState
from driftwarden.core.stacks import StackRef
from driftwarden.scan.settings import ScanSettings

RESOURCES_PER_BATCH: Final = 2_000
"""Large enough to keep every service busy, small enough to fit in memory."""
_EARLY_SHARE: Final = 1 / 16
"""With previews, this share of the stacks is read before the others are loaded.

CloudFormation's quota allows about five loads a second, which would delay the first result. The share is
small, because the reads of these stacks cannot overlap with those of the others.
"""
_MAX_EARLY_STACKS: Final = 4


@dataclass(frozen=True, slots=True, kw_only=True)
class SourceStacks:
    """The stacks to scan of one source, in order."""

    session: CommandSession
    refs: Sequence[StackRef]
    settings: ScanSettings


@dataclass(frozen=True, slots=True)
class LoadedGroup:
    """Stacks that are read together. One with unreadable state is already a report."""

    stacks: list[StackState | StackReport]
    ends_batch: bool


def load_groups(stacks: SourceStacks, *, has_previews: bool, raise_errors: bool) -> Iterator[LoadedGroup]:
    """Load the states, and end a batch after about `RESOURCES_PER_BATCH` resources.

    A batch is yielded as one group. With `has_previews`, the first batch can come in two groups, so that its
    first few stacks are scanned early.
    """
    refs = stacks.refs
    if stacks.settings.only:
        # An unknown logical id must fail before any scan starts.
        yield LoadedGroup(load_states(stacks.session, refs, raise_errors=raise_errors), ends_batch=True)
        return

    early_count = 0
    if has_previews:
        early_count = min(int(len(refs) * _EARLY_SHARE), _MAX_EARLY_STACKS)
    # For 40 stacks with 2 early ones, the boundaries are 0, 2, 16, 32 and 40.
    boundaries = sorted({*range(0, len(refs), MAX_CONCURRENT_LOADS), early_count, len(refs)})

    group: list[StackState | StackReport] = []
    resources = 0
    for start, end in pairwise(boundaries):
        loaded = load_states(stacks.session, refs[start:end], raise_errors=raise_errors)
        group += loaded
        resources += sum(len(stack.records) for stack in loaded if isinstance(stack, StackState))
        if end == early_count:
            yield LoadedGroup(group, ends_batch=False)
            group = []
        elif resources >= RESOURCES_PER_BATCH or end == len(refs):
            yield LoadedGroup(group, ends_batch=True)
            group = []
            resources = 0
