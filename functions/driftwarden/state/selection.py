"""Selection of stacks by command-line name, pattern and region."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from fnmatch import fnmatchcase

from driftwarden.errors import StateNotFound, UsageError
from driftwarden.model import StackRef
from driftwarden.wording.names import shown, stack_name

_MOST_LISTED = 20
_FEW = 5


def select_stacks(
    stacks: Sequence[StackRef],
    *,
    names: Sequence[str] = (),
    every: bool = False,
    region: str | None = None,
) -> tuple[StackRef, ...]:
    """Select the stacks that a command operates on.

    Args:
        stacks: All stacks in the state bucket.
        names: Names or glob patterns. If empty, the bucket's only stack is selected.
        all_stacks: Whether to select every stack (`--all`).
        region: Restricts the selection to one region.

    Returns:
        The stacks in the order of `names`. Multiple matches are sorted by name and region.

    Raises:
        UsageError: The arguments are ambiguous or conflict.
        StateNotFound: No stack matches.
    """
    if names and every:
        raise UsageError("Stack names and --all exclude each other: give one of them.")
    if not stacks:
        raise StateNotFound(
            "The state bucket holds no stack. Deploy one, or check the bucket and the prefix."
        )
    if every:
        return _in_region(stacks, region)
    found: dict[StackRef, None] = {}
    for name in names or (_the_only_name(stacks),):
        chosen = _matching(stacks, name, region) if is_pattern(name) else (_one(stacks, name, region),)
        found.update(dict.fromkeys(chosen))
    return tuple(found)


def is_pattern(name: str) -> bool:
    """Return whether the name contains glob characters, which stack names cannot contain."""
    return any(char in name for char in "*?[")


def _matching(stacks: Sequence[StackRef], pattern: str, region: str | None) -> tuple[StackRef, ...]:
    named = [ref for ref in stacks if fnmatchcase(ref.name, pattern)]
    if not named:
        raise StateNotFound(f"No stack's name matches {shown(pattern)}. {_suggestion(stacks, pattern)}")
    return _in_region(named, region)


def _in_region(stacks: Sequence[StackRef], region: str | None) -> tuple[StackRef, ...]:
    chosen = tuple(sorted(ref for ref in stacks if region is None or _may_lie_in(ref, region)))
    if not chosen:
        regions = _listing({ref.region for ref in stacks})
        raise StateNotFound(f"No stack has state in {shown(region)}. There is state in: {regions}.")
    return chosen


def _the_only_name(stacks: Sequence[StackRef]) -> str:
    names = {ref.name for ref in stacks}
    if len(names) > 1:
        listing = _listing(map(stack_name, sorted(stacks)))
        raise UsageError(
            f"The state bucket holds several stacks: {listing}. Name the ones to use, or give --all."
        )
    return names.pop()


def _one(stacks: Sequence[StackRef], name: str, region: str | None) -> StackRef:
    records = [ref for ref in stacks if ref.name == name]
    if not records:
        raise StateNotFound(f"There is no state for stack {shown(name)}. {_suggestion(stacks, name)}")
    chosen = [ref for ref in records if region is None or _may_lie_in(ref, region)]
    regions = _listing(ref.region for ref in records)
    if not chosen:
        raise StateNotFound(
            f"Stack {shown(name)} has no state in {shown(region)}. It has state in: {regions}. "
            "Give one of them as --stack-region."
        )
    if len(chosen) > 1:
        raise UsageError(f"Stack {shown(name)} has state in several regions: {regions}. Give --stack-region.")
    return chosen[0]


def _may_lie_in(ref: StackRef, region: str) -> bool:
    """Also match legacy state without a region, so that loading it reports how to migrate."""
    return ref.region in {region, ""}


def _suggestion(stacks: Sequence[StackRef], name: str) -> str:
    return suggestion(name, {ref.name for ref in stacks}, "There is state for")


def suggestion(name: str, names: Collection[str], there_is: str) -> str:
    """Return a "Did you mean" sentence, or `fallback_label` and a few of `names` if none is similar."""
    # Imported lazily: scheduled scans do not need it.
    import difflib

    by_folded = {one.casefold(): one for one in names}
    close = difflib.get_close_matches(name.casefold(), by_folded, n=3)
    if close:
        return f"Did you mean: {_listing(by_folded[folded] for folded in close)}?"
    return f"{there_is}: {_listing(names, _FEW) or 'nothing'}."


def _listing(values: Iterable[str], most: int = _MOST_LISTED) -> str:
    texts = sorted(shown(value) for value in values)
    more = f" and {len(texts) - most} more" if len(texts) > most else ""
    return ", ".join(texts[:most]) + more
