"""Compares the stacks that exist in the caller's account with those that have scan results."""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace

from driftwarden.aws.clients import Clients
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.rules.exclusions import find_exclusion
from driftwarden.core.stacks import SourceKind, StackId, StackRef
from driftwarden.deployment.lookup import has_own_name
from driftwarden.fleet.discovery.listing import StackListing, list_readable_stacks
from driftwarden.fleet.discovery.sources import StateSource, build_region_source
from driftwarden.status.document import StackRow, UnreadableLocation, UnwatchedItem
from driftwarden.status.loader import EstateStatus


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
    own_rows = [row for row in status.rows if row.account == account and not row.destroyed_at]
    own_rows = [row for row in own_rows if not row.ref.is_placeholder]
    scanned = {row.stack_id.ref for row in own_rows}
    scanned |= {stack.ref for stack in status.skipped if stack.account == account}
    if "all" in regions:
        regions = ["*"]
    else:
        regions = sorted({ref.region for ref in scanned if not ref.is_placeholder}.union(regions))

    # Naming a nested stack takes its parent's resources, which viewers and responders cannot list.
    sources = _list_sources(state, regions, own_rows)
    found = map_concurrently(lambda source: list_readable_stacks(source, clients, only_roots=True), sources)
    listings = dict(zip(sources, found, strict=True))

    errors = dict.fromkeys(error for listing in listings.values() for error in listing.problems.values())
    for error in errors:
        status.unreadable.append(
            UnreadableLocation(location=f"the stacks of account {account}", reason=error)
        )
    places = ", ".join(regions).replace("*", "all regions")
    status.unwatched_scope = f"account {account} ({places})"
    if errors:
        status.unwatched_scope = f"part of {status.unwatched_scope}"

    for ref in _find_unscanned(listings, scanned):
        is_excluded = find_exclusion(status.exclusions, StackId.from_ref(ref, account))
        if not is_excluded and not has_own_name(ref, deployment):
            status.unwatched.append(
                UnwatchedItem(
                    kind="stack", account=account, name=ref.name, region=ref.region, source=ref.source
                )
            )
    _mark_destroyed(status, listings, own_rows)


def _list_sources(
    state: StateSource, regions: Collection[str], own_rows: list[StackRow]
) -> list[StateSource]:
    """List the given cdkd location, CloudFormation in each region, and where the stacks were last read."""
    sources = {state}
    sources.update(build_region_source(region) for region in regions)
    for row in own_rows:
        if source := _get_row_source(row):
            sources.add(source)
    return sorted(sources, key=repr)


def _find_unscanned(
    listings: Mapping[StateSource, StackListing], scanned: set[StackRef]
) -> Iterator[StackRef]:
    """Yield the existing stacks that are not scanned, and have no ancestor that is."""
    existing = {ref for listing in listings.values() for ref in listing.refs}
    for ref in sorted(existing):
        if scanned.isdisjoint(replace(ref, name=name) for name in ref.lineage):
            yield ref


def _mark_destroyed(
    status: EstateStatus, listings: Mapping[StateSource, StackListing], rows: list[StackRow]
) -> None:
    """Mark those of `rows` that a complete listing lacks."""
    # A stack that its parent has retained still has a `ParentId`, but is scanned under its own name.
    existing = {
        source: {*listing.refs, *listing.nested}
        for source, listing in listings.items()
        if not listing.problems
    }
    destroyed = {row.stack_id for row in rows if _is_destroyed(row, existing)}
    for index, row in enumerate(status.rows):
        if row.stack_id in destroyed:
            status.rows[index] = row.model_copy(update={"destroyed_at": row.scanned_at})


def _is_destroyed(row: StackRow, existing: Mapping[StateSource, set[StackRef]]) -> bool:
    source = _get_row_source(row)
    name = row.stack
    if row.source == SourceKind.CLOUDFORMATION:
        name = row.ref.lineage[-1]
    # Unreadable legacy state is listed without a region.
    refs = (StackRef(name, region, row.source) for region in (row.region, ""))
    return source is not None and source in existing and existing[source].isdisjoint(refs)


def _get_row_source(row: StackRow) -> StateSource | None:
    """Return where a scan last read the stack, or None if none did."""
    if row.state_uri and row.source == SourceKind.CLOUDFORMATION:
        return build_region_source(row.region)
    # cdkd's state is below `s3://BUCKET/PREFIX/STACK/`.
    bucket, _, key = row.state_uri.removeprefix("s3://").partition("/")
    prefix, found, _ = key.rpartition(f"/{row.stack}/")
    if not found:
        return None
    return StateSource(kind=SourceKind.CDKD, state_bucket=bucket, state_prefix=prefix, include=())
