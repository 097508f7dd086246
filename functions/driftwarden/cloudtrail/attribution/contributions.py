"""Decides who wrote each part of a policy or list, so that a writer is remembered while their part is live.

A policy is written as a whole, so its last writer may only have kept a statement. For example, Mallory adds a
statement, and Bob adds another. Mallory's request is the first that has her statement, so it is hers, also
when a pipeline rewrites the policy a week later.
"""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace
from typing import Final

from driftwarden.core.grouping import group_by
from driftwarden.findings.model.author import Author, AuthorQuery, Contribution, Writer
from driftwarden.findings.tracking.value_parts import UNCOUNTED, select_edited_parts

_MAX_CONTRIBUTIONS: Final = 20

ShownWrite = tuple[Writer, Collection[str] | None]
"""A write, and the parts that its request has. None if the request does not show that."""


def assign_parts(writes: Sequence[ShownWrite], query: AuthorQuery) -> tuple[Contribution, ...]:
    """Return who added each of `query.parts`, from the writes since the last scan, oldest first.

    A value without parts has contributions only if several sessions of one role may have set it.
    """
    if not query.parts:
        sessions = {writer.session: writer for writer, _ in writes if not writer.is_earlier}
        if len(sessions) == len({key for key, _ in sessions}):
            return ()
        return limit_contributions([Contribution(writer=writer) for writer in sessions.values()])

    contributions = []
    for writers, parts in group_by(query.parts, lambda part: _list_candidates(part, writes)).items():
        is_uncertain = len({writer.key for writer in writers}) > 1
        for writer in writers:
            named = replace(writer, certainty="resource only") if is_uncertain else writer
            contributions.append(Contribution(writer=named, parts=tuple(parts)))
        # What a first scan finds can be years old. It must not block a rule with `by` for good.
        if not writers and query.after:
            contributions.append(Contribution(parts=tuple(parts)))
    return limit_contributions(contributions)


def _list_candidates(part: str, writes: Sequence[ShownWrite]) -> tuple[Writer, ...]:
    """List who may have added a part: the writers after the last request without it, up to one with it."""
    candidates: list[Writer] = []
    is_written = False
    for writer, shown in writes:
        if shown is not None and part not in shown:
            candidates = []
            is_written = False
        elif not is_written:
            is_written = shown is not None
            # Its certainty is about the whole value, which a later write may have extended.
            if is_written and writer.certainty == "resource only":
                candidates.append(replace(writer, certainty="operation"))
            else:
                candidates.append(writer)
    if not candidates:  # A request can spell a statement differently, or have a secret that is masked.
        candidates = [writer for writer, _ in writes if not writer.is_earlier]
    # Someone who only wrote to the resource is a bystander if another writer set the property.
    named = [writer for writer in candidates if writer.certainty != "resource only" or writer.is_earlier]
    return tuple({writer.session: writer for writer in named or candidates}.values())


def keep_contributions(earlier: Iterable[Contribution], parts: Collection[str]) -> list[Contribution]:
    """Return what a value with these parts has kept of the contributions to an earlier value."""
    kept = []
    for item in earlier:
        left = tuple(part for part in item.parts if part in parts or (parts and part == UNCOUNTED))
        if UNCOUNTED in parts:
            left = item.parts
        if left:
            kept.append(replace(item, parts=left, is_kept=True))
    return kept


def add_kept(author: Author, kept: Sequence[Contribution]) -> Author:
    """Return an author with these `kept` contributions in place of any that it has."""
    own = [item for item in author.contributions if not item.is_kept]
    return replace(author, contributions=limit_contributions([*kept, *own]))


def has_unknown_part(parts: set[str], kept: Iterable[Contribution]) -> bool:
    """Return whether no contribution has one of the `parts` that a value has kept of an earlier value."""
    return bool(select_edited_parts(parts).difference(*(item.parts for item in kept)))


def limit_contributions(contributions: Sequence[Contribution]) -> tuple[Contribution, ...]:
    """Return one contribution for each session or, if those are too many, for each principal.

    A caller can invent any number of sessions. The parts of any surplus get an unknown writer, so that they
    still keep an ignore rule from applying.
    """
    merged = _merge(contributions, by_session=True)
    if len(merged) > _MAX_CONTRIBUTIONS:
        merged = _merge(merged, by_session=False)
    surplus = [replace(item, writer=None, query=None) for item in merged[_MAX_CONTRIBUTIONS:]]
    return (*merged[:_MAX_CONTRIBUTIONS], *_merge(surplus, by_session=False))


def _merge(contributions: Sequence[Contribution], *, by_session: bool) -> list[Contribution]:
    def identify(item: Contribution) -> object:
        session = by_session and item.writer and item.writer.session
        return item.writer and item.writer.key, session, item.is_kept, item.query

    merged = []
    for group in group_by(contributions, identify).values():
        writer = group[0].writer
        if writer and len({item.writer and item.writer.session for item in group}) > 1:
            writer = replace(writer, certainty="resource only")
        parts = tuple(sorted({part for item in group for part in item.parts}))
        merged.append(replace(group[0], writer=writer, parts=parts))
    return merged
