"""Decide which edited statements of a policy a revert spares.

A request for the policy's finding undoes one author's edit, so a colleague's hotfix stays. A stack's revert
that holds the policy back, because it may be incident response, still removes its critical grants.

The plan stores the spared positions. Whatever plans an approved revert again takes them from there, and not
from CloudTrail, so that exactly the approved policy is written.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Final, TypeAlias

from driftwarden.core.errors import PublishError
from driftwarden.core.findings import Finding, Suppression, SuppressionKind
from driftwarden.core.grouping import group_by
from driftwarden.core.model import PropertyPath
from driftwarden.core.selector import NOT_SELECTED
from driftwarden.findings.model.author import Author, Writer
from driftwarden.findings.model.value_hashes import has_redacted_value
from driftwarden.findings.revert_groups import identify_author
from driftwarden.findings.tracking.value_parts import (
    hash_denials,
    hash_lost_denials,
    hash_lost_grants,
    hash_minor_parts,
    hash_parts,
    hash_statements,
)
from driftwarden.remediation.model.items import ItemKey, PlanItem
from driftwarden.remediation.model.plan import PlanContent
from driftwarden.remediation.plan.authors import EditAuthors
from driftwarden.remediation.plan.containment import REPLACES
from driftwarden.remediation.plan.halves import list_inseparable
from driftwarden.remediation.plan.partners import Planner
from driftwarden.remediation.safeguards.policy_edits import StatementEdits
from driftwarden.remediation.safeguards.target_values import choose_target
from driftwarden.scan.resource.result import EvaluatedDifference, EvaluatedResource
from driftwarden.scan.stack import StackScanDetails
from driftwarden.secrets.output.shown import hide
from driftwarden.severity.policies.elements import Statement, extract_statements, is_allow, matches_action
from driftwarden.severity.policies.scope import StatementIndex

_Spared: TypeAlias = Mapping[ItemKey, Collection[int]]
_UNDONE: Final = Suppression(kind=SuppressionKind.NOT_SELECTED, reason=NOT_SELECTED)


def spare_other_authors(
    scan: StackScanDetails, requested: Iterable[Finding], authors: EditAuthors
) -> StackScanDetails:
    """Return the scan in which each requested policy spares the statements of other people."""
    spared = {}
    for key, finding, edit in _iter_edits(scan, {ItemKey(item.logical_id, item.path) for item in requested}):
        positions = _AuthorSplit(edit, finding, authors).choose_spared()
        if edit.can_spare(positions):
            spared[key] = positions
    return _mark_scan(scan, spared)


def plan_critical_grants(
    scan: StackScanDetails, create_plan: Planner, is_held: Callable[[PlanItem], bool]
) -> tuple[StackScanDetails, PlanContent]:
    """Plan a stack's revert in which a policy that would be held back loses its critical grants.

    Returns:
        The scan in which those policies spare their other edits, and its plan.
    """
    whole = create_plan(scan)
    held = {ItemKey(name, item.path_segments) for name, item in whole.list_items() if is_held(item)}
    spared = {}
    for key, _, edit in _iter_edits(scan, held):
        if critical := edit.list_critical_grants(scan.scanner):
            positions = _spare_all_but(edit, critical)
            if edit.can_spare(positions):
                spared[key] = positions

    while spared:
        marked = _mark_scan(scan, spared)
        plan = create_plan(marked)
        sent = {ItemKey(name, item.path_segments) for name, item in plan.list_items() if not is_held(item)}
        if sent >= spared.keys():
            # The missing statements stay missing, so what may have replaced them must still wait.
            waiting = {key for edit in list_inseparable(whole, spared) for key in edit.removals}
            return marked, plan.add_safeguards(dict.fromkeys(waiting & sent - spared.keys(), REPLACES))
        spared = {key: positions for key, positions in spared.items() if key in sent}
    return scan, whole


def spare_as_planned(scan: StackScanDetails, plan: PlanContent) -> StackScanDetails:
    """Return a new scan of a plan's stack, in which each policy spares what the plan does."""
    items = group_by(plan.list_items(), lambda pair: pair[0])
    results = (
        spare_as_in_items(result, [item for _, item in items.get(result.record.logical_id, ())])
        for result in scan.results
    )
    return replace(scan, results=tuple(results))


def spare_as_in_items(result: EvaluatedResource, items: Iterable[PlanItem]) -> EvaluatedResource:
    """Like `spare_as_planned`, for one resource. A policy that has its planned value needs no revert.

    If a policy has yet another value, the positions mean nothing, but its plan no longer applies anyway.
    """
    partial = {item.path_segments: item for item in items if item.spared}
    if not partial:
        return result
    pairs = []
    for difference, finding in result.pairs:
        item = partial.get(finding.path)
        if item and not finding.suppression and item.is_planned_value(finding.live):
            pairs.append(
                EvaluatedDifference(
                    replace(difference, suppression=_UNDONE), replace(finding, suppression=_UNDONE)
                )
            )
        else:
            pairs.append(EvaluatedDifference(difference, finding))
    return _mark(replace(result, pairs=tuple(pairs)), {path: item.spared for path, item in partial.items()})


def _mark_scan(scan: StackScanDetails, spared: _Spared) -> StackScanDetails:
    by_resource = group_by(spared, lambda key: key.logical_id)
    results = (
        _mark(result, {key.path: spared[key] for key in by_resource.get(result.record.logical_id, ())})
        for result in scan.results
    )
    return replace(scan, results=tuple(results))


def _mark(result: EvaluatedResource, spared: Mapping[PropertyPath, Collection[int]]) -> EvaluatedResource:
    if not spared:
        return result
    pairs = (
        EvaluatedDifference(replace(difference, spared=tuple(sorted(spared.get(finding.path, ())))), finding)
        for difference, finding in result.pairs
    )
    return replace(result, pairs=tuple(pairs))


def _iter_edits(
    scan: StackScanDetails, keys: Collection[ItemKey]
) -> Iterator[tuple[ItemKey, Finding, StatementEdits]]:
    """Yield the policies among these findings that have more than one added or missing statement."""
    for result in scan.results:
        for difference, finding in result.pairs:
            if (key := ItemKey(finding.logical_id, finding.path)) not in keys or not finding.path:
                continue
            edit = StatementEdits.split(result.compared, choose_target(result, scan.scanner, difference))
            if edit and len(edit.added) + len(edit.missing) > 1:
                yield key, finding, edit


def _spare_all_but(edit: StatementEdits, grants: Collection[int]) -> set[int]:
    """Spare all but these grants, and the missing statements whose return allows nothing new."""
    kept = {position: item for position, item in edit.added.items() if position not in grants}
    allowed = StatementIndex(edit.live)
    return kept.keys() | {
        position
        for position, item in edit.missing.items()
        if _shares_sid(item, kept.values()) or (is_allow(item) and not allowed.covers(item))
    }


def _shares_sid(statement: Statement, others: Iterable[Statement]) -> bool:
    """A policy cannot have two statements with one `Sid`."""
    return "Sid" in statement and any(other.get("Sid") == statement["Sid"] for other in others)


class _AuthorSplit:
    """Tells the statements of the author of a policy's most severe change from those of other people."""

    def __init__(self, edit: StatementEdits, finding: Finding, authors: EditAuthors) -> None:
        self._edit = edit
        self._finding = finding
        self._authors = authors
        self._scope = authors.scan.scanner
        self._parts = hash_parts(finding)
        self._shown = extract_statements(hide(finding).live)

    def choose_spared(self) -> set[int]:
        """Return the positions of the added and missing statements that stay as they are."""
        edit = self._edit
        if len(self._shown) != len(edit.live):
            return set()  # A mask hides the statements.
        critical = edit.list_critical_grants(self._scope)
        author = self._authors.find(ItemKey(self._finding.logical_id, self._finding.path))
        if author is None or not (leaders := author.list_suspects(self._hash_minor(critical))):
            return set()
        leading = set(map(identify_author, leaders))
        foreign = _collect_parts(author, bool) - _collect_parts(author, lambda name: name in {"", *leading})

        def is_foreign(parts: set[str]) -> bool:
            return bool(parts) and parts <= foreign

        spared = theirs = {position for position in edit.added if is_foreign(self._hash_added(position))}
        if any(not is_allow(item) and position not in spared for position, item in edit.added.items()):
            # The `Deny` that is removed may be what contains another person's grant.
            spared = {position for position in spared if not is_allow(edit.added[position])}
        spared = spared - critical

        lifted = {
            position
            for position, item in edit.missing.items()
            if is_foreign(hash_lost_denials(item) & self._parts)
            and not edit.is_critical_without(self._scope, position)
        }
        # A statement that goes may have replaced a missing one, which must then return.
        revoked = self._list_revoked(spared, leaders) if spared == theirs else set()
        return spared | lifted | revoked | self._list_replaced(spared)

    def _list_revoked(self, spared: Collection[int], leaders: Collection[Writer]) -> set[int]:
        """Return the missing `Allow` statements that only other people removed, and what they left of one."""
        edit = self._edit
        live = hash_statements(edit.live)
        lost = {
            i: hash_lost_grants(item, live) for i, item in edit.missing.items() if _can_stay_missing(item)
        }
        if not any(lost.values()):
            return set()
        # The history names only one session of an automated role, so another session is not another author.
        leading = {name for writer in leaders for name in (identify_author(writer), writer.key)}
        foreign = {
            part
            for part, writers in self._authors.find_removers(
                self._finding, set().union(*lost.values())
            ).items()
            if all(leading.isdisjoint((identify_author(writer), writer.key)) for writer in writers)
        }
        undone = {i: hash_statements(item) for i, item in edit.added.items() if i not in spared}
        revoked: set[int] = set()
        for position, parts in lost.items():
            if not parts or not parts <= foreign or edit.is_critical_without(self._scope, position):
                continue
            declared = edit.missing[position]
            grants = hash_statements(declared)
            remains = {other for other, own in undone.items() if not own.isdisjoint(grants)}
            # If what is left of it was also widened, that goes, and only the declared one can replace it.
            if all(StatementIndex([declared]).covers(edit.added[other]) for other in remains):
                revoked |= {position, *remains}
        return revoked

    def _hash_added(self, position: int) -> set[str]:
        return hash_statements(self._shown[position]) & self._parts

    def _list_unscanned_denials(self) -> set[int]:
        """Return the `Deny` statements that were added after the last scan, and so after any alert."""
        try:
            tracked = self._authors.tracked.get(self._finding.id)
        except PublishError:
            return set()
        if tracked is None or not tracked.is_open or has_redacted_value(tracked.live_hash, self._finding):
            return set()
        return {
            position
            for position, item in self._edit.added.items()
            if not is_allow(item) and not self._hash_added(position).issubset(tracked.value.denials)
        }

    def _hash_minor(self, critical: Collection[int]) -> set[str]:
        """Return the parts that are not the most severe change."""
        finding = self._finding
        # No command was offered for a `Deny` that is newer than the last scan.
        minor = hash_minor_parts(finding).union(*map(self._hash_added, self._list_unscanned_denials()))
        if critical:  # The finding rates only whole statements, and not one that was edited in place.
            minor = self._parts.difference(*map(self._hash_added, critical))
        # Of a grant and a `Deny` that are equally severe, the grant is the one to undo.
        if self._parts - minor - (denials := hash_denials(finding)):
            minor |= denials
        return minor

    def _list_replaced(self, spared: Collection[int]) -> set[int]:
        """Return the missing statements of which a spared statement is the edited form."""
        edit = self._edit
        kept = [edit.added[position] for position in spared]
        removed = StatementIndex(item for position, item in edit.added.items() if position not in spared)
        return {
            position
            for position, item in edit.missing.items()
            if _shares_sid(item, kept)
            or (is_allow(item) and not removed.covers(item) and any(_overlaps(item, other) for other in kept))
        }


def _can_stay_missing(statement: Statement) -> bool:
    """KMS rejects a key policy that locks its writer out, and the intruder's grant would then stay."""
    administers_key = "Principal" in statement and matches_action(statement, "kms:putkeypolicy")
    return is_allow(statement) and not administers_key


def _overlaps(first: Statement, second: Statement) -> bool:
    return StatementIndex([first]).covers(second) or StatementIndex([second]).covers(first)


def _collect_parts(author: Author, matches: Callable[[str], bool]) -> set[str]:
    """Return the parts of the contributors whose `identify_author` matches. That is "" for an unknown one."""
    parts: set[str] = set()
    for item in author.contributions:
        name = ""
        if item.writer and item.writer.certainty != "resource only":
            name = identify_author(item.writer)
        if matches(name):
            parts.update(item.parts)
    return parts
