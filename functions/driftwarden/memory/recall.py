"""Compares unrecorded live values with the snapshot from an earlier scan."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Any, Final

from driftwarden.compare import Context, compare
from driftwarden.examine import Examination, Undeclared
from driftwarden.frozen import dataclass
from driftwarden.memory.document import Memory, Remembered
from driftwarden.memory.sealing import Seal, displayed, kept
from driftwarden.memory.unrecorded import unrecorded
from driftwarden.model import ABSENT, Change, Finding, Outcome, Path, Recalled, StackState
from driftwarden.secrets import conceal
from driftwarden.version import __version__
from driftwarden.wording.plain_json import dumps

MOST_VALUES: Final = 200_000
"""A resource whose values exceed this size as JSON is not captured."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Recollection:
    """Findings extended with changes since the snapshot, in input order, and the snapshot to store."""

    findings: tuple[Finding, ...]
    memory: Memory


def recall(
    memory: Memory | None,
    state: StackState,
    examinations: Iterable[Examination],
    *,
    context: Context,
    undeclared: Undeclared,
    seal: Seal,
    now: str,
) -> Recollection:
    """Compare scan results with the snapshot and build the updated snapshot.

    A snapshot from another deployment is discarded. Resources that were not read keep their entries. Values
    stay as first captured, so a change is reported for as long as it persists.
    """
    known = memory.resources if memory and memory.state_etag == state.origin.etag else {}
    same_tool = memory is not None and memory.tool == __version__
    findings: list[Finding] = []
    resources = dict(known)
    for examination in examinations:
        finding, record = examination.finding, examination.record
        before = known.get(record.logical_id)
        values = _values(examination, seal)
        if values is not None:
            moved = _moved(before, values, examination, context)
            finding = _told(finding, moved, before.since if before else "", undeclared)
            resources[record.logical_id] = _remembered(before, values, moved, now, same_tool=same_tool)
        findings.append(finding)
    after = Memory(
        tool=__version__,
        stack=state.ref.name,
        region=state.ref.region,
        state_etag=state.origin.etag,
        key=memory.key if memory else "",
        resources=resources,
    )
    return Recollection(findings=tuple(findings), memory=after)


def _values(examination: Examination, seal: Seal) -> dict[str, Any] | None:
    """Return the unrecorded values with secrets hashed, or None if unread or too large."""
    record, bound, reading = examination.record, examination.bound, examination.reading
    if examination.live is None or bound is None or reading is None:
        return None
    beside = {name: reading.get(path) for name, path in reading.spec.beside.items()}
    told = {name: value for name, value in beside.items() if value is not ABSENT}
    found = unrecorded(record, {**examination.live, **told})
    values: dict[str, Any] = {}
    for name, value in found.items():
        (change,) = conceal((Change(path=(name,), aws=value),), bound, record)
        stored = kept(value, change.aws if change.path == (name,) else ABSENT, seal)
        if stored is not ABSENT:
            values[name] = stored
    return values if len(dumps(values)) <= MOST_VALUES else None


def _moved(
    before: Remembered | None, values: Mapping[str, Any], examination: Examination, context: Context
) -> tuple[Change, ...]:
    """Return the changes since the snapshot that the finding does not already report."""
    if before is None:
        return ()
    now = _as_far_as(before.values, values)
    if now == before.values:
        return ()
    remembered = replace(examination.record, properties={}, observed=before.values)
    found = compare(remembered, before.values, now, context)
    finding = examination.finding
    told = [change.path for change in (*finding.changes, *finding.appeared)]
    return tuple(
        Change(path=change.path, state=displayed(change.state), aws=displayed(change.aws))
        for change in (*found.changes, *found.appeared)
        if not any(_overlap(change.path, path) for path in told)
    )


def _as_far_as(remembered: Mapping[str, Any], values: Mapping[str, Any]) -> dict[str, Any]:
    """Drop keys that the snapshot lacks, because a newer reader may return more fields."""
    return {
        name: _as_far_as(remembered[name], value)
        if isinstance(value, Mapping) and isinstance(remembered[name], Mapping) and remembered[name]
        else value
        for name, value in values.items()
        if name in remembered
    }


def _told(finding: Finding, moved: tuple[Change, ...], since: str, undeclared: Undeclared) -> Finding:
    if not moved or undeclared == "ignore":
        return finding
    recalled = tuple(Recalled(path=change.path, since=since) for change in moved)
    if undeclared == "report":
        return replace(finding, appeared=(*finding.appeared, *moved), recalled=recalled)
    return replace(finding, outcome=Outcome.DRIFTED, changes=(*finding.changes, *moved), recalled=recalled)


def _remembered(
    before: Remembered | None,
    values: Mapping[str, Any],
    moved: Iterable[Change],
    now: str,
    *,
    same_tool: bool,
) -> Remembered:
    """Add newly seen keys to a resource's snapshot.

    Another tool version may read values differently, so after an upgrade only the values already reported as
    changed are kept.
    """
    paths = [list(change.path) for change in moved]
    if before is None:
        older: Mapping[str, Any] = {}
    elif same_tool:
        older = before.values
    else:
        older = _only(before.values, [tuple(path) for path in before.moved])
        paths = before.moved
    return Remembered(
        since=before.since if before and (older or not values) else now,
        values=_joined(values, older),
        moved=paths,
    )


def _joined(new: Mapping[str, Any], old: Mapping[str, Any]) -> dict[str, Any]:
    """Merge recursively. Old values win, and empty old maps stay empty."""
    return {
        **{name: value for name, value in new.items() if name not in old},
        **{
            name: _joined(new[name], value)
            if isinstance(value, Mapping) and value and isinstance(new.get(name), Mapping)
            else value
            for name, value in old.items()
        },
    }


def _only(values: Mapping[str, Any], paths: Iterable[Path]) -> dict[str, Any]:
    wanted = tuple(paths)
    found: dict[str, Any] = {}
    for name, value in values.items():
        below = [path[1:] for path in wanted if path[:1] == (name,)]
        if () in below or (below and not isinstance(value, Mapping)):
            found[name] = value
        elif below:
            found[name] = _only(value, below)
    return found


def _overlap(one: Path, other: Path) -> bool:
    shared = min(len(one), len(other))
    return one[:shared] == other[:shared]
