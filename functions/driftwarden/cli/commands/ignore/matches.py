"""Finds and prints the stored findings that ignore rules hide, for review before the rule file changes.

A `StoredFinding` has two parts. `tracked` comes from the finding history, and gives the location. `finding`
comes from a report, and gives the values. A report is loaded only if the location matches.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from fnmatch import fnmatchcase
from functools import cache, partial
from itertools import chain
from typing import Final

from driftwarden.cli.lookup.findings import StoredFinding
from driftwarden.cli.output.table import format_table
from driftwarden.cli.session import CommandSession, StateLocation
from driftwarden.compare.rules.elements import get_property, has_ordered_elements
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.formatting.paths import matches_path, parse_path
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.grouping import group_by
from driftwarden.core.model import ABSENT, ResourceState, SeverityLevel, SourceKind, StackId
from driftwarden.core.roles import shorten_role
from driftwarden.core.rules.ignore_rules import IgnoreRule
from driftwarden.core.rules.value_patterns import iter_matches
from driftwarden.findings.model.finding import FindingState, TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.storage.store import load_history
from driftwarden.reports.display import format_difference, format_levels
from driftwarden.reports.storage.keys import HISTORIES
from driftwarden.reports.storage.latest import load_report_at
from driftwarden.reports.storage.s3 import ReportBucket
from driftwarden.secrets.output.findings import strip_fingerprints

_COLUMNS: Final = ("severity", "account", "region", "stack", "finding", "author", "change")
_MAX_ROWS: Final = 50


def print_effect_of_adding(
    session: CommandSession, bucket: ReportBucket, rules: Sequence[IgnoreRule], target: StoredFinding
) -> None:
    """List the open findings that new rules in the rule file of `target` would hide."""
    found = _find_matches(session, bucket, rules, lambda history: history.open_findings)
    by_rule_file = group_by(found, locate_rules)
    _print_matches(session, by_rule_file.pop(locate_rules(target), []), "that this rule would hide")

    for others in by_rule_file.values():
        first = others[0]
        if first.finding:
            example = first.finding.id
        else:
            example = first.stack.description
        session.out.warn(
            f"{len(others):,} more stay open, because their stacks use another rule file. Repeat the command "
            f"for {example}."
        )


def print_effect_of_removing(
    session: CommandSession, bucket: ReportBucket, rules: Sequence[IgnoreRule], target: StoredFinding
) -> None:
    """List the findings that these rules in the rule file of `target` hide now."""
    found = _find_matches(session, bucket, rules, _list_ignored)
    matches = [item for item in found if locate_rules(item) == locate_rules(target)]
    _print_matches(session, matches, "that these rules hide")


def _list_ignored(history: FindingHistory) -> list[TrackedFinding]:
    return [item for item in history.suppressed if item.state is FindingState.IGNORED]


def _find_matches(
    session: CommandSession,
    bucket: ReportBucket,
    rules: Sequence[IgnoreRule],
    list_findings: Callable[[FindingHistory], Iterable[TrackedFinding]],
) -> list[StoredFinding]:
    """Return the findings that the rules match, also in the stacks that use another rule file."""

    def search(stack: StackId) -> list[StoredFinding]:
        history = _load_history_or_warn(session, bucket, stack)
        if history.destroyed_at:
            return []

        load_report = cache(partial(load_report_at, bucket, stack))
        matches = []
        for tracked in list_findings(history):
            if not any(_matches_location(rule, stack, tracked) for rule in rules):
                continue
            stored = StoredFinding(stack, history, load_report(tracked.timeline.last_seen), tracked)
            if any(hides_finding(rule, stored) for rule in rules):
                matches.append(stored)
        return matches

    scanned = bucket.list_stacks(HISTORIES)
    stacks = [stack for stack in scanned if any(fnmatchcase(stack.name, rule.stack) for rule in rules)]
    return list(chain.from_iterable(map_concurrently(search, stacks)))


def _matches_location(rule: IgnoreRule, stack: StackId, item: TrackedFinding) -> bool:
    """Return whether a rule can match a finding or a part of it, whatever its value."""
    path = parse_path(item.path)
    record = ResourceState(
        logical_id=item.logical_id,
        resource_type=item.type,
        physical_id=item.resource.physical_id,
        properties={},
        construct_path=item.resource.construct_path,
    )
    return (
        bool(path)
        and fnmatchcase(stack.name, rule.stack)
        and rule.matches_resource(record)
        and matches_path(rule.path[: len(path)], path)
    )


def hides_finding(rule: IgnoreRule, stored: StoredFinding) -> bool:
    """Return whether a rule matches a finding or a part of it. Without its report, assume that it does."""
    if _has_hidden_element(rule, stored):
        return True
    if not (stored.tracked and _matches_location(rule, stored.stack, stored.tracked)):
        return False
    if rule.by and not is_written_by(stored, rule.by):
        return False
    finding = stored.finding
    if finding is None:
        return True
    if not rule.max_severity.is_at_least(finding.severity.highest_level):
        return False

    # The rule's path can lead into the finding's value, for example to one key of a map.
    inner_path = rule.path[len(finding.path) :]
    for _, value in iter_matches(strip_fingerprints(finding.live), inner_path):
        if inner_path and value is ABSENT:
            continue
        if rule.matches_live(value):
            return True
    return False


def _has_hidden_element(rule: IgnoreRule, stored: StoredFinding) -> bool:
    """Return whether the last scan used a rule for an element of an ordered list, such as a layer.

    Such a rule can name a position or the value of the whole list, which the finding does not show.
    """
    tracked = stored.tracked
    if tracked is None or tracked.suppression is None or tracked.suppression.by != rule.suppression.by:
        return False
    list_path = parse_path(tracked.path)[:-1]
    if not has_ordered_elements(get_property(tracked.type, list_path)):
        return False
    return _matches_location(replace(rule, path=rule.path[: len(list_path)]), stored.stack, tracked)


def is_written_by(stored: StoredFinding, role: str) -> bool:
    """Return whether a rule with `by = role` hides the finding's value, once its author is confirmed."""
    tracked = stored.tracked
    if tracked is None:
        return False
    return tracked.tool_role == shorten_role(role, stored.stack.account)


def _print_matches(session: CommandSession, matches: Sequence[StoredFinding], effect: str) -> None:
    levels = format_levels(item.tracked.level for item in matches if item.tracked) or "none"
    stacks = len({item.stack for item in matches})
    session.out.print_line(f"Findings {effect}, as of the last scans: {levels}, in {stacks:,} stack(s).")

    rows = [_build_row(item, item.tracked) for item in matches if item.tracked]
    rows.sort(key=lambda row: SeverityLevel(row["severity"]).rank)
    session.out.print_lines(format_table(_COLUMNS, rows[:_MAX_ROWS]))
    if len(rows) > _MAX_ROWS:
        session.out.print_line(f"and {len(rows) - _MAX_ROWS:,} more")


def _build_row(stored: StoredFinding, tracked: TrackedFinding) -> dict[str, str]:
    row = {
        "severity": tracked.level,
        "account": stored.stack.account,
        "region": stored.stack.region,
        "stack": stored.stack.name,
        "finding": f"{tracked.logical_id}:{tracked.path}",
        "author": escape_controls(tracked.author_description),
    }
    if finding := stored.finding:
        row["change"] = format_difference(finding)
    return row


def locate_rules(stored: StoredFinding) -> StateLocation | None:
    """Return where a stack's rule file is: beside cdkd's state, or None for the control bucket."""
    if stored.stack.source is not SourceKind.CDKD:
        return None
    return stored.state_location


def _load_history_or_warn(session: CommandSession, bucket: ReportBucket, stack: StackId) -> FindingHistory:
    """Return the finding history of a stack. One that is unreadable counts as empty, with a warning."""
    stored = load_history(bucket, stack)
    if stored.error:
        session.out.warn(f"{stack.description} is not listed, because its finding history {stored.error}.")
    return stored.record
