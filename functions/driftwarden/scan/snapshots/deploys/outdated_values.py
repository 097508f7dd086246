"""Keeps a running stack update from causing findings about the values that it has not reached yet.

A new template is visible as soon as its stack update starts. If it closes port 22, the security group still
allows that port for a while, and so differs from the template. That security group rule is merely outdated.
It is not an edit, because the last scan before the update recorded it as correct
(`values/correct_values.py`).
"""

from collections.abc import Callable, Mapping
from dataclasses import replace
from datetime import datetime
from functools import cache, partial
from typing import Final

from driftwarden.core.difference import Difference
from driftwarden.core.findings import Gap, Kind
from driftwarden.core.model import ABSENT, PropertyPath, StackState
from driftwarden.scan.resource.result import ComparedResource, ReconciledResource
from driftwarden.scan.snapshots.origin import DeploySignal, OriginFinder
from driftwarden.scan.snapshots.storage.document import ResourceSnapshot
from driftwarden.scan.snapshots.values.correct_values import (
    NONE_CORRECT,
    build_attachments_key,
    build_property_key,
    get_nonempty_values,
    hash_unordered,
)
from driftwarden.scan.snapshots.values.deploy_snapshots import identify_resource
from driftwarden.secrets.output.declaration_hashes import hash_declaration

_REASON: Final = (
    "a stack update is running and may not have reached this value, which had no drift before the update"
)


def list_outdated_paths(
    result: ComparedResource, stored: ResourceSnapshot | None, state: StackState, origins: OriginFinder
) -> tuple[PropertyPath, ...]:
    """List the differences that a stack update may just not have reached yet.

    Their live value had no drift in the last scan outside a stack update, as the hashes in `stored` show.
    While an update is running, `omit_outdated_values` keeps them from counting as drift.
    """
    paths = []
    hash_property = cache(partial(_hash_property, result))
    for item in result.differences:
        if item.suppression:
            continue
        signal = find_leftover_signal(item, result, stored, state, hash_property)
        if origins.find(result, [item], signal).is_deploy:
            paths.append(item.path)
    return tuple(paths)


def find_leftover_signal(
    item: Difference,
    result: ComparedResource,
    stored: ResourceSnapshot | None,
    state: StackState,
    hash_property: Callable[[str], str] | None = None,
) -> DeploySignal:
    """Return `CORRECT_BEFORE` if a live value is left over from before the stack update, or else `NONE`.

    The value must have had no drift before the update. It does not count if the update has since replaced the
    resource or applied a new declaration of the property, because someone must then have put the value back.
    """
    if not (stored and stored.deployment) or stored.correct_values is None:
        return DeploySignal.NONE
    if not was_correct(item, result, stored.correct_values, hash_property):
        return DeploySignal.NONE
    record = state.records[result.record.logical_id]
    before = stored.deployment
    if identify_resource(record, state.origin) != before.identity:
        return DeploySignal.NONE

    # A rollback restores the old value. It moves `resolved_at` back to the creation of the stack.
    is_updated = False
    if before.deployed_at and record.resolved_at:
        is_updated = record.resolved_at > datetime.fromisoformat(before.deployed_at)
    name = item.path[:1]
    if is_updated and hash_declaration(record, name) != before.declarations.get(str(name[0]), ""):
        return DeploySignal.NONE
    return DeploySignal.CORRECT_BEFORE


def has_correct_hash(stored: ResourceSnapshot, name: str) -> bool:
    """Return whether the snapshot records what a property was when it last had no drift.

    The record is either a hash of the value, or the fact that the property was unset.
    """
    return (
        stored.correct_values is not None
        and stored.correct_values.get(build_property_key(name)) != NONE_CORRECT
    )


def omit_outdated_values(result: ReconciledResource) -> ReconciledResource:
    """List each value that a running stack update has yet to change as not compared, instead of as drift."""
    kept = []
    gaps = list(result.resource.gaps)
    for item in result.differences:
        if item.suppression or item.path not in result.outdated_paths:
            kept.append(item)
        else:
            gaps.append(Gap(path=result.compared.mask_path(item), reason=_REASON))
    return replace(result, differences=tuple(kept), resource=replace(result.resource, gaps=tuple(gaps)))


def was_correct(
    item: Difference,
    result: ComparedResource,
    correct: Mapping[str, str],
    hash_property: Callable[[str], str] | None = None,
) -> bool:
    """Return whether a difference's live value, or its absence, had no drift in an earlier scan.

    `correct` has the hashes of that scan's drift-free values. `hash_property` is an optional cached function
    that hashes a live property, so that several differences need not hash it again.
    """
    name = str(item.path[0])
    hashes = correct.get(build_property_key(name))
    attached = correct.get(build_attachments_key(name), "")
    if item.kind is Kind.ADDITION:
        addition = result.get_addition(item.path)
        return addition is not None and hash_unordered(addition.listed) in attached
    hash_property = hash_property or partial(_hash_property, result)
    whole = hash_property(name)
    if not whole:
        return hashes is None  # Without an entry, the property was unset then too.
    parts = [whole]
    if item.parent:
        parts.append(hash_unordered(item.live))
    return any(part in f"{hashes} {attached}" for part in parts)


def _hash_property(result: ComparedResource, name: str) -> str:
    """Return the hash of a live property, or "" if it is unset."""
    value = get_nonempty_values(result).get(name, ABSENT)
    if value is ABSENT:
        return ""
    return hash_unordered(value)
