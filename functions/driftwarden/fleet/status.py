"""Loads the status of all watched stacks, and finds the unwatched ones in the caller's account.

Terms:
- Watched: the configuration lists the stack or an ancestor, or a fleet has discovered it.
- Excluded: the rule file stops the fleets from scanning it. Its last findings are still shown.
- Summary: the `FleetReport` that a fleet's last run stored. It has a row for each stack.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta

from driftwarden.aws.clients import Clients
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.errors import DriftwardenError
from driftwarden.core.formatting.timestamps import parse_timestamp
from driftwarden.core.model import SourceKind, StackId, StackRef
from driftwarden.core.rules.exclusions import Exclusion, find_exclusion
from driftwarden.findings.rules import IGNORE_EFFECT, RuleRecord
from driftwarden.fleet.collect import StoredResults, load_summaries
from driftwarden.fleet.deployment import Deployment, FleetScanTarget, StackScanTarget, has_own_name
from driftwarden.fleet.listing import WHOLE_SOURCE, StackListing, list_source_stacks
from driftwarden.fleet.report import (
    DESTROYED_RETENTION,
    FleetReport,
    StackRow,
    UnreadableSource,
    UnwatchedItem,
)
from driftwarden.fleet.rows import mark_excluded
from driftwarden.fleet.sources import StateSource
from driftwarden.reports.storage.keys import RULE_RECORDS, build_fleet_key
from driftwarden.reports.storage.s3 import ReportBucket


@dataclass(slots=True)
class EstateStatus:
    """The parts of a `FleetReport`, before filters are applied."""

    rows: list[StackRow] = field(default_factory=list)
    unreadable: list[UnreadableSource] = field(default_factory=list)
    unwatched: list[UnwatchedItem] = field(default_factory=list)
    unwatched_scope: str = ""
    exclusions: list[Exclusion] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)


def load_status(reports: ReportBucket, deployment: Deployment | None, now: datetime) -> EstateStatus:
    """Load the rows of the listed, discovered and excluded stacks, and the gaps that the fleets found.

    Without a `deployment`, every stack and fleet in the bucket counts as watched.

    Raises:
        PublishError: The report storage could not be read.
    """
    status = EstateStatus()
    summaries = load_summaries(reports)
    results = StoredResults(reports)
    if deployment:
        fleets = {build_fleet_key(f.name, "latest.json"): f for f in deployment.list_targets(FleetScanTarget)}
        summaries = {key: summary for key, summary in summaries.items() if key in fleets}
        status.unreadable += _find_stopped_fleets(fleets, summaries, now)

    exclusions = {item.scope: item for summary in summaries.values() for item in summary.exclusions}
    status.exclusions += exclusions.values()
    cached = [row for summary in summaries.values() for row in summary.stacks]
    status.rows = _load_rows(results, cached, status.exclusions, deployment, now)

    # Several fleets can report the same item.
    status.unreadable += dict.fromkeys(item for summary in summaries.values() for item in summary.unreadable)
    status.unwatched += dict.fromkeys(item for summary in summaries.values() for item in summary.unwatched)
    status.warnings += dict.fromkeys(text for summary in summaries.values() for text in summary.warnings)
    return status


def _load_rows(
    results: StoredResults,
    cached: list[StackRow],
    exclusions: list[Exclusion],
    deployment: Deployment | None,
    now: datetime,
) -> list[StackRow]:
    """Return a row for each watched or excluded stack, and for any other stack with a recent result."""
    listed = set()
    if deployment:
        listed = {target.stack_id for target in deployment.list_targets(StackScanTarget)}
    watched = listed | {row.stack_id for row in cached}

    excluded = set()
    recent = set()
    for stack, modified_at in results.modified.items():
        if stack in watched or listed.intersection(stack.with_ancestors):
            watched.add(stack)
        elif find_exclusion(exclusions, stack):
            excluded.add(stack)
        elif not deployment or now - modified_at < DESTROYED_RETENTION:
            # Results outlive their stacks, and no summary caches those of a stack that is no longer watched.
            recent.add(stack)

    rows = []
    for row in results.collect_rows(watched | excluded | recent, cached, now):
        # An unreadable history keeps its problem, because it may have open findings.
        if row.stack_id in excluded and row.updated_at:
            rows.append(mark_excluded(row))
        else:
            rows.append(row)
    return rows


def find_unused_rules(reports: ReportBucket, status: EstateStatus) -> Iterator[str]:
    """Yield a warning for each ignore rule that matches in no stack, once all were scanned with its file.

    Raises:
        PublishError: The report storage could not be read.
    """
    rows = [row for row in status.rows if not (row.destroyed_at or row.is_excluded)]
    if not rows or status.unreadable or any(row.problem for row in rows):
        return
    used = {key for row in rows for key in row.used_rules}
    oldest = min(row.scanned_at for row in rows)
    keys = (entry["Key"] for entry in reports.list_objects(RULE_RECORDS))
    records = map_concurrently(lambda key: reports.load(key, RuleRecord), keys)
    for record in filter(None, records):
        # If a stack was last scanned before the file changed, a new rule may still match there.
        if record.changed_at > oldest:
            continue
        for key, text in record.rules.items():
            if text.startswith(IGNORE_EFFECT) and key not in used:
                yield f"a rule in {record.uri} matches nothing in any watched stack: {text}"


def _find_stopped_fleets(
    fleets: Mapping[str, FleetScanTarget], summaries: Mapping[str, FleetReport], now: datetime
) -> Iterator[UnreadableSource]:
    for key, fleet in fleets.items():
        problem = "No run has finished"
        if key in summaries:
            last_run = summaries[key].generated_at
            if now - parse_timestamp(last_run) <= 2 * timedelta(minutes=fleet.interval_minutes):
                continue
            problem += f" since {last_run}"
        reason = f"{problem}, so stacks may be missing or outdated."
        yield UnreadableSource(source=f"fleet {fleet.name}", reason=reason)


def check_account(
    status: EstateStatus, clients: Clients, state: StateSource, regions: Collection[str], deployment: str
) -> None:
    """List the caller's stacks, to add those that nothing scans and mark those destroyed since their scan.

    Args:
        status: Updated in place.
        clients: Clients for the account to check.
        state: A cdkd state location to list besides those of the scanned stacks.
        regions: Regions to list besides those of the scanned stacks, or `all`.
        deployment: Name of the deployment, whose own stacks are not counted.
    """
    account = clients.account_id
    local = [row for row in status.rows if row.account == account and not row.destroyed_at]
    if "all" in regions:
        regions = ["*"]
    else:
        regions = sorted({row.region for row in local}.union(regions))

    sources = {state}
    sources.update(_get_region_source(region) for region in regions)
    for row in local:
        if source := _get_row_source(row):
            sources.add(source)
    listings = {source: _list_stacks(source, clients) for source in sorted(sources, key=repr)}

    errors = dict.fromkeys(error for listing in listings.values() for error in listing.problems.values())
    for error in errors:
        status.unreadable.append(UnreadableSource(source=f"the stacks of account {account}", reason=error))
    places = ", ".join(regions).replace("*", "all regions")
    status.unwatched_scope = f"account {account} ({places})"
    if errors:
        status.unwatched_scope = f"part of {status.unwatched_scope}"

    for ref in _find_unscanned(listings, local):
        is_excluded = find_exclusion(status.exclusions, StackId.from_ref(ref, account))
        if not is_excluded and not has_own_name(ref, deployment):
            status.unwatched.append(
                UnwatchedItem(
                    kind="stack", account=account, name=ref.name, region=ref.region, source=ref.source
                )
            )
    _mark_destroyed(status, listings, local)


def _find_unscanned(listings: Mapping[StateSource, StackListing], rows: list[StackRow]) -> Iterator[StackRef]:
    """Yield the listed stacks that have no row, and no ancestor with one."""
    scanned = {row.stack_id.ref for row in rows}
    existing = {ref for listing in listings.values() for ref in listing.refs}
    for ref in sorted(existing):
        if scanned.isdisjoint(replace(ref, name=name) for name in ref.lineage):
            yield ref


def _mark_destroyed(
    status: EstateStatus, listings: Mapping[StateSource, StackListing], rows: list[StackRow]
) -> None:
    """Mark those of `rows` that a complete listing lacks."""
    existing = {source: set(listing.refs) for source, listing in listings.items() if not listing.problems}
    destroyed = {row.stack_id for row in rows if _is_destroyed(row, existing)}
    for index, row in enumerate(status.rows):
        if row.stack_id in destroyed:
            status.rows[index] = row.model_copy(update={"destroyed_at": row.scanned_at})


def _is_destroyed(row: StackRow, existing: Mapping[StateSource, set[StackRef]]) -> bool:
    source = _get_row_source(row)
    # Unreadable legacy state is listed without a region.
    refs = (StackRef(row.stack, region, row.source) for region in (row.region, ""))
    return source is not None and source in existing and existing[source].isdisjoint(refs)


def _get_region_source(region: str) -> StateSource:
    return StateSource(kind=SourceKind.CLOUDFORMATION, state_prefix="", include=(("*", region),))


def _get_row_source(row: StackRow) -> StateSource | None:
    """Return where a scan last read the stack, or None if none did."""
    if row.state_uri and row.source == SourceKind.CLOUDFORMATION:
        return _get_region_source(row.region)
    # cdkd's state is below `s3://BUCKET/PREFIX/STACK/`.
    bucket, _, key = row.state_uri.removeprefix("s3://").partition("/")
    prefix, found, _ = key.rpartition(f"/{row.stack}/")
    if not found:
        return None
    return StateSource(state_bucket=bucket, state_prefix=prefix, include=())


def _list_stacks(source: StateSource, clients: Clients) -> StackListing:
    try:
        return list_source_stacks(source, clients)
    except DriftwardenError as error:
        return StackListing((), {WHOLE_SOURCE: str(error)})
