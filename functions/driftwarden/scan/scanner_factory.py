"""Creates the `ResourceScanner` of each stack from the settings of a scan."""

from collections.abc import Sequence
from dataclasses import replace

from driftwarden.aws.clients import Clients
from driftwarden.core.model import StackState
from driftwarden.core.rules.ignore_rules import TrustedAccount
from driftwarden.core.stacks import StackId
from driftwarden.properties.rules.context import ComparisonContext
from driftwarden.read.access import ReadAccess
from driftwarden.read.children import AccountListings
from driftwarden.read.code import AssetHashes
from driftwarden.read.quotas import RateLimiter
from driftwarden.read.scheduler import ReadScheduler
from driftwarden.scan.evaluate.critical_overrides import create_override_check
from driftwarden.scan.resource.scanner import ResourceScanner
from driftwarden.scan.resource.secret_holders import read_recorded_holders
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.snapshots.open_findings.acceptances import find_accepted_captures
from driftwarden.secrets.resolve.resolvers import ReferenceResolver


def create_scanners(
    states: Sequence[StackState],
    clients: Clients,
    resolver: ReferenceResolver,
    settings: ScanSettings,
    rate_limiter: RateLimiter | None = None,
) -> list[ResourceScanner]:
    """Create a scanner per stack. For a partial scan, also collect the unselected resources' secrets."""
    rate_limiter = rate_limiter or RateLimiter()
    scheduler = ReadScheduler()
    listings = AccountListings(states)
    hashes = AssetHashes()
    scanners = []
    for state in states:
        scanner = create_resource_scanner(state, clients, resolver, rate_limiter, settings, scheduler)
        scanners.append(replace(scanner, account_listings=listings, asset_hashes=hashes))
    for scanner in scanners:
        read_recorded_holders(scanner, settings.only)
    return scanners


def create_resource_scanner(
    state: StackState,
    clients: Clients,
    resolver: ReferenceResolver,
    rate_limiter: RateLimiter,
    settings: ScanSettings,
    scheduler: ReadScheduler | None = None,
) -> ResourceScanner:
    """Create the scanner for one stack. Calls sts:GetCallerIdentity unless the account id is cached.

    Args:
        state: The stack to scan.
        clients: Clients for the stack's account.
        resolver: Resolves dynamic references in the baseline.
        rate_limiter: Shared with other scans in the same account.
        settings: The snapshot, the selection and the ignore rules are not used.
        scheduler: Runs concurrent reads. Defaults to a new one.
    """
    region = state.ref.region
    stack = StackId.from_ref(state.ref, clients.account_id)
    accepted_captures = {}
    if settings.follows_cdkd:
        accepted_captures = find_accepted_captures(state)
    return ResourceScanner(
        state=state,
        access=ReadAccess(
            region=region, clients=clients, rate_limiter=rate_limiter, scheduler=scheduler or ReadScheduler()
        ),
        resolver=resolver,
        context=ComparisonContext(
            region=region,
            account_id=clients.account_id,
            stack=state.ref.name,
            siblings=state.records,
            leftovers=state.leftovers,
            other_stacks=state.other_stacks,
            ignore_undeclared=settings.undeclared == "ignore",
        ),
        policy=settings.policy,
        accepted_captures=accepted_captures,
        counts_unset_values=settings.counts_unset_values,
        removes_additions=settings.removes_additions,
        records_decisions=settings.records_decisions,
        allows_partial_reads=settings.allows_partial_reads,
        omits_costly_reads=settings.omits_costly_reads,
        list_members=settings.list_members,
        trusted_accounts=[rule.trusted_id for rule in settings.ignore if isinstance(rule, TrustedAccount)],
        has_critical_override=create_override_check(settings.ignore, stack),
    )
