"""Passes a run's creations and retained resources to the scanner, through each region's watchlist.

A placeholder stack is a member of the fleet only while it has resources, or something to decide. Any other
region costs no request.
"""

from collections import defaultdict
from collections.abc import Iterable
from typing import Final, NamedTuple

from coordinate_fleet.event import FleetEvent
from coordinate_fleet.problems import redact_message
from driftwarden.cloudtrail.event_sources import get_event_region
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import PublishError
from driftwarden.core.formatting.timestamps import (
    format_timestamp,
    get_current_time,
    has_elapsed,
    is_before,
    parse_timestamp,
    shift_timestamp,
    subtract_windows,
)
from driftwarden.core.rules.exclusions import find_exclusion
from driftwarden.core.stacks import StackId
from driftwarden.core.unmanaged import MAX_RETRY_TIME
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.storage.store import load_history
from driftwarden.fleet.discovery.comparison import InventoryChanges
from driftwarden.fleet.discovery.definition import FleetDefinition
from driftwarden.fleet.discovery.inventory import CreationSearch, FleetMember, StackInventory
from driftwarden.fleet.discovery.marks import RUN_OVERLAP
from driftwarden.fleet.discovery.sources import StateSource
from driftwarden.reports.document import Notice
from driftwarden.secrets.text.references import MASK
from driftwarden.storage.s3 import ReportBucket
from driftwarden.unmanaged.watchlist import (
    REVISION,
    WATCHED_TYPES,
    UnmanagedResource,
    Watchlist,
    locate_watchlist,
)
from runtime.function import log_error

_NEEDS_SCAN: Final = ""
"""No history has this revision."""


class _Region(NamedTuple):
    search: CreationSearch
    member: FleetMember | None


class PlaceholderPlanner:
    """Decides which placeholder stacks a run has. Pass each stack's history to `collect`, then call `plan`.

    Args:
        event: The run.
        bucket: The reports bucket.
        sources: The fleet's state sources.
        previous: The inventory of the previous run.
        changes: What this run has discovered, without placeholder stacks.
    """

    def __init__(
        self,
        event: FleetEvent,
        bucket: ReportBucket,
        sources: Iterable[StateSource],
        previous: StackInventory,
        changes: InventoryChanges,
    ) -> None:
        current = changes.inventory
        self._fleet = FleetDefinition.model_validate(event.fleet)
        self._is_enabled = self._fleet.reports_unmanaged and event.settings.is_frequent
        self._bucket = bucket
        self._sources = {source.account: source for source in sources}
        self._now = get_current_time()
        self._retained_since = previous.retained_since or previous.listed_at
        self._listed_at = current.listed_at
        self._exclusions = current.exclusions
        self._searches = {search.stack_id: search for search in previous.creation_searches}
        self._members = {m.stack_id: m for m in previous.members if m.ref.is_placeholder}
        self._marks = {StackId.for_unmanaged(m.account, m.region): m for m in current.marks}
        self._retained: dict[StackId, list[UnmanagedResource]] = defaultdict(list)
        self._unread = {member.stack_id for member in (*changes.destroyed, *changes.discovered)}

        revisions = {member.stack_id: member.revision for member in previous.members}
        self._deployed_accounts = {
            m.account for m in current.members if revisions.get(m.stack_id) != m.revision
        }
        self._unlisted_accounts = {member.account for member in current.members if member.is_unlisted}
        self._readable_accounts = {m.account for m in current.marks}.union(current.listed_accounts)

    def collect(self, history: FindingHistory) -> None:
        """Note what a stack has left behind since the last run that read all histories. Thread-safe."""
        self._unread.discard(history.stack_id)
        for item in history.retained:
            if item.left_at is None or is_before(item.left_at, self._retained_since):
                continue
            if item.type in WATCHED_TYPES and MASK not in item.physical_id:
                stack = StackId.for_unmanaged(history.account, get_event_region(item.type, history.region))
                resource = UnmanagedResource(
                    type=item.type,
                    physical_id=item.physical_id,
                    since=format_timestamp(item.left_at),
                    former_stack=history.stack,
                    has_secrets=item.has_secrets,
                )
                self._retained[stack].append(resource)

    def plan(self) -> InventoryChanges:
        """Update the watchlists, and return an inventory of only the placeholder stacks and the searches."""
        stacks = {*self._marks, *self._retained, *self._members}
        for stack, search in self._searches.items():
            if search.windows or search.retained or stack.account in self._unlisted_accounts:
                stacks.add(stack)
        selected = {stack for stack in stacks if self._is_enabled and stack.account in self._sources}
        watched = [stack for stack in sorted(selected) if not find_exclusion(self._exclusions, stack)]

        regions = map_concurrently(self._plan_region, watched)
        members = [region.member for region in regions if region.member]
        retained_since = self._listed_at
        if self._unread:
            retained_since = self._retained_since
        inventory = StackInventory(
            fleet=self._fleet.name,
            members=members,
            marks=list(self._marks.values()),
            creation_searches=[region.search for region in regions],
            retained_since=retained_since,
        )
        return InventoryChanges(
            inventory=inventory,
            discovered=tuple(member for member in members if not member.is_unlisted),
            new=(),
            unselected=tuple(sorted(self._members.keys() - selected)),
        )

    def list_notices(self, searches: Iterable[CreationSearch]) -> list[Notice]:
        """List a notice for each gap that the previous run did not have."""
        known = {stack for stack, search in self._searches.items() if search.gap}
        new = [search for search in searches if search.gap and search.stack_id not in known]
        return [Notice(kind="coverageLost", message=search.gap) for search in new]

    def _plan_region(self, stack: StackId) -> _Region:
        due = self._collect_due_work(stack)
        search, member = _Region(due, self._members.get(stack))
        # Apart from this step, only a scan changes a watchlist. A new search may find that of an earlier one.
        if due.windows or due.retained or (member and member.due_since) or stack not in self._searches:
            try:
                search, member = self._update_watchlist(due)
            except PublishError as error:
                search = due.model_copy(update={"watchlist_error": log_error(error)})
                member = self._build_member(stack, _NEEDS_SCAN)

        if marks := self._marks.get(stack):
            # Consecutive runs overlap. This run's scan reads whatever the due windows have.
            new = [part for window in marks.creations for part in subtract_windows(window, due.windows)]
            search = search.model_copy(update={"windows": [*search.windows, *new]})
            if marks.problem:
                search = self._name_gap(search, search.searched_until, f"{marks.problem}.")
        if member:
            member = self._build_member(stack, member.revision)
        return _Region(search, member)

    def _collect_due_work(self, stack: StackId) -> CreationSearch:
        """Return the previous run's search with the retained resources, and any time that runs missed."""
        first = CreationSearch(
            account=stack.account, region=stack.region, searched_until=format_timestamp(self._now)
        )
        search = self._searches.get(stack, first)
        update: dict[str, object] = {
            "retained": [*search.retained, *self._retained.get(stack, ())],
            "watchlist_error": "",
        }
        if stack in self._marks or stack.account not in self._unlisted_accounts:
            update["gap"] = ""  # Otherwise this run cannot tell, and a later one would announce it again.
        marks = self._marks.get(stack)
        if marks and marks.covered and not marks.problem:
            covered_since, update["searched_until"] = marks.covered
            if covered_since > search.searched_until:
                missed = (shift_timestamp(search.searched_until, -RUN_OVERLAP), covered_since)
                update["windows"] = [*search.windows, missed]
        return search.model_copy(update=update)

    def _update_watchlist(self, due: CreationSearch) -> _Region:
        stack = due.stack_id

        def add_work(old: Watchlist) -> Watchlist:
            # Fleets of different regions share the list of the region that logs IAM.
            has_regional_work = bool(old.windows) and not old.is_global_only
            is_global_only = not (has_regional_work or self._fleet.selects_region(stack.region))
            return old.add_work(due.windows, due.retained).model_copy(
                update={"is_global_only": is_global_only}
            )

        stored = locate_watchlist(self._bucket, stack)
        # A member has a list, so one that seems to be missing may only be denied.
        load = stored.load_or_create if stack in self._members else stored.load
        watchlist = load().update(add_work).content
        search = due.model_copy(update={"windows": [], "retained": [], "omitted": watchlist.omitted})
        if watchlist.problem:
            search = self._name_gap(search, watchlist.waiting_since, watchlist.problem)
        return _Region(search, self._find_member(stack, watchlist))

    def _find_member(self, stack: StackId, watchlist: Watchlist) -> FleetMember | None:
        if watchlist.needs_scan(self._now):
            return self._build_member(stack, _NEEDS_SCAN)
        previous = self._members.get(stack)
        try:
            history = load_history(self._bucket, stack).content
        except PublishError as error:
            log_error(error)
            return previous

        if previous and is_before(history.updated_at, previous.due_since):  # The last scan left no result.
            return self._build_member(stack, _NEEDS_SCAN)
        if watchlist.resources or history.open_findings or history.failed_storage:
            return self._build_member(stack, REVISION)
        return None

    def _build_member(self, stack: StackId, revision: str) -> FleetMember:
        source = self._sources[stack.account]
        if stack.account in self._deployed_accounts:
            revision = _NEEDS_SCAN  # The deploy may have imported a resource.
        due_since = None
        if previous := self._members.get(stack):
            due_since = previous.due_since
        return FleetMember(
            account=stack.account,
            region=stack.region,
            stack=stack.name,
            source=stack.source,
            role_arn=source.role_arn or "",
            state_bucket=source.state_bucket,
            state_prefix=source.state_prefix,
            owner=source.get_owner(stack.name),
            is_unlisted=stack.account not in self._readable_accounts,
            revision=revision,
            due_since=due_since,
        )

    def _name_gap(self, search: CreationSearch, since: str, reason: str) -> CreationSearch:
        if not since or not has_elapsed(parse_timestamp(since), self._now, MAX_RETRY_TIME):
            return search
        gap = (
            f"Resources created outside any stack in {search.region} of account {search.account} "
            f"since {since} may be unreported. {reason} The fleet keeps trying."
        )
        return search.model_copy(update={"gap": redact_message(gap)})
