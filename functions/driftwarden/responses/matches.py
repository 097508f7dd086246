"""Finds the findings that ignore rules hide, for review before the rule file changes."""

from collections.abc import Sequence
from datetime import UTC, datetime
from itertools import chain

from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.findings import SuppressionKind
from driftwarden.core.rules.ignore_rules import IgnoreRule
from driftwarden.core.stacks import SourceKind, StackId, StateLocation
from driftwarden.findings.model.finding import FindingState
from driftwarden.responses.rule_lookup import RuleLookup
from driftwarden.responses.rule_matching import matches_location
from driftwarden.responses.selection import FindingSelector, SelectedFinding
from driftwarden.responses.session import ResponseSession
from driftwarden.responses.stored import StoredFinding
from driftwarden.state.control import ControlStore
from driftwarden.storage.keys import HISTORIES
from driftwarden.storage.latest import load_reports_at
from driftwarden.storage.s3 import ReportBucket


def find_matches(
    session: ResponseSession, selector: FindingSelector, rules: Sequence[IgnoreRule], *, is_ignored: bool
) -> list[SelectedFinding]:
    """Return the open or the ignored findings that the rules match, whichever rule file their stacks use."""
    lookup = RuleLookup(rules)
    matches = []
    if selector.reports:
        # Many rules can name the same stacks.
        scopes = {(rule.stack, rule.account, rule.region): rule for rule in rules}.values()
        scanned = selector.reports.list_stacks(HISTORIES)
        stacks = [stack for stack in scanned if any(rule.matches_stack(stack) for rule in scopes)]
        matches = _search_histories(
            session, selector, selector.reports, stacks, lookup, is_ignored=is_ignored
        )

    known = {item.id for item in matches}
    wanted = SuppressionKind.RULE if is_ignored else None
    for item in selector.scanned:
        kind = None
        if item.suppression:
            kind = item.suppression.kind
        if kind is wanted and item.id not in known and lookup.list_hiding(item):
            matches.append(item)
    return matches


def _search_histories(
    session: ResponseSession,
    selector: FindingSelector,
    bucket: ReportBucket,
    stacks: Sequence[StackId],
    rules: RuleLookup,
    *,
    is_ignored: bool,
) -> list[SelectedFinding]:
    """A report is loaded only if a rule matches a finding's location."""

    def load(stack: StackId) -> list[StoredFinding]:
        stored = selector.reload_history(bucket, stack)
        if stored.error:
            session.out.warn(
                f"the findings of {stack.description} are missing from this preview, because its record of "
                f"earlier findings {stored.error}."
            )
        history = stored.content
        if history.destroyed_at:
            return []
        candidates = history.open_findings
        if is_ignored:
            candidates = [item for item in history.suppressed if item.state is FindingState.IGNORED]

        located = []
        for tracked in candidates:
            item = SelectedFinding.from_history(StoredFinding(stack, history, None, tracked))
            if any(matches_location(rule, item) for rule in rules.list_candidates(item)):
                located.append(tracked)

        times = (tracked.timeline.last_seen for tracked in located)
        reports = load_reports_at(bucket, stack, times, selector.latest_reports.get(stack))
        return [StoredFinding(stack, history, reports[item.timeline.last_seen], item) for item in located]

    # Only this thread knows whether the caller has asked for hidden values.
    items = map(SelectedFinding.from_history, chain.from_iterable(map_concurrently(load, stacks)))
    return [item for item in items if rules.list_hiding(item)]


def select_ignored(control: ControlStore, findings: Sequence[SelectedFinding]) -> list[SelectedFinding]:
    """Return those of a stack's findings that a stored rule covers today. Raises StateError."""
    today = datetime.now(UTC).date()
    stored = control.load_rule_file().rules
    rules = RuleLookup(
        rule for rule in stored if isinstance(rule, IgnoreRule) and not rule.has_expired(today)
    )
    return [item for item in findings if rules.list_hiding(item)]


def locate_rules(session: ResponseSession, stored: StoredFinding) -> StateLocation | SourceKind | None:
    """Return a key that is equal for stacks that use the same rule file."""
    if session.ignore_file:
        return None
    return stored.state_location or stored.stack.source
