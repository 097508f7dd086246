"""Which stacks a deployment watches, and why it does not watch another."""

from collections.abc import Collection, Iterator, Sequence
from fnmatch import fnmatchcase
from functools import cached_property

from driftwarden.aws.clients import Clients
from driftwarden.core.advice import DEFAULT_DEPLOYMENT, format_cli_command
from driftwarden.core.errors import StackNotWatched
from driftwarden.core.finding_ids import is_finding_id
from driftwarden.core.formatting.names import format_count
from driftwarden.core.formatting.timestamps import format_optional_timestamp
from driftwarden.core.stack_query import StackQuery
from driftwarden.core.stacks import SourceKind, StackId, list_lineage
from driftwarden.deployment.lookup import Deployment, FleetScanTarget, StackScanTarget
from driftwarden.fleet.discovery.definition import FleetDefinition
from driftwarden.fleet.discovery.inventory import StackInventory
from driftwarden.fleet.discovery.listing import list_readable_stacks
from driftwarden.fleet.discovery.sources import StateSource, build_region_source
from driftwarden.state.keys import DEFAULT_PREFIX
from driftwarden.storage.keys import FLEETS, HISTORIES
from driftwarden.storage.s3 import ReportBucket


class WatchedStacks:
    """The listed and the discovered stacks. Members raise `PublishError` if the bucket cannot be read.

    Without a deployment, the listed stacks are unknown, and every fleet in the bucket counts.
    """

    def __init__(self, reports: ReportBucket, deployment: Deployment | None) -> None:
        self.reports = reports
        self.deployment = deployment
        self.listed: dict[StackId, StackScanTarget] = {}
        if deployment:
            self.listed = {target.stack_id: target for target in deployment.list_targets(StackScanTarget)}

    @cached_property
    def fleets(self) -> dict[str, FleetScanTarget]:
        """The fleets by name."""
        if self.deployment:
            return {fleet.name: fleet for fleet in self.deployment.list_targets(FleetScanTarget)}
        names = (entry["Key"].split("/")[1] for entry in self.reports.list_objects(FLEETS))
        return {
            name: FleetScanTarget(name=name, arn="", manual_arn="", scanner_arn="", interval_minutes=0)
            for name in names
        }

    @cached_property
    def inventories(self) -> dict[str, StackInventory | None]:
        """What each fleet's last run discovered, if it has run."""
        return {name: fleet.load_inventory(self.reports) for name, fleet in self.fleets.items()}

    @cached_property
    def discovered(self) -> dict[StackId, FleetScanTarget]:
        """The fleet of each discovered stack."""
        fleets = {}
        for inventory in filter(None, self.inventories.values()):
            for member in inventory.members:
                fleets[member.stack_id] = self.fleets[inventory.fleet]
        return fleets

    def find_target(self, stack: StackId) -> StackScanTarget | FleetScanTarget | None:
        """Return the scanner of the stack or of its nearest listed ancestor, or else its fleet."""
        for candidate in stack.with_ancestors:
            if candidate in self.listed:
                return self.listed[candidate]
        return self.discovered.get(stack)

    def format_command(self, *arguments: str) -> str:
        """Return a CLI command line that addresses the deployment."""
        if self.deployment:
            return self.deployment.format_command(*arguments)
        return format_cli_command(DEFAULT_DEPLOYMENT, *arguments)

    def build_unknown_error(self, query: StackQuery) -> StackNotWatched:
        """Return the error for a query that matches no watched stack. It says why, and what to do."""
        known = {*self.listed, *self.discovered, *self.reports.list_stacks(HISTORIES)}
        if stack := self._find_existing(query, known):
            return StackNotWatched(" ".join(self._explain_existing(stack)))
        others = [stack for stack in known if not query.matches(stack)]
        sentences = [query.describe_unknown(others)]
        if not is_finding_id(query.name):
            sentences.extend(self.explain_unwatched(query))
        return StackNotWatched(" ".join(sentences))

    def _find_existing(self, query: StackQuery, known: Collection[StackId]) -> StackId | None:
        """Return a matching stack of the deployment's account, from the regions that it has stacks in."""
        if self.deployment is None or is_finding_id(query.name):
            return None
        clients = self.deployment.clients
        regions = {stack.region for stack in known if stack.account == clients.account_id and stack.region}
        stacks = _list_existing_stacks(clients, query, query.regions or {clients.region, *regions})
        return next(iter(stacks), None)

    def _explain_existing(self, stack: StackId) -> Iterator[str]:
        yield f"{stack.description} exists, but is not watched."
        yield from self.explain_unwatched(StackQuery.from_stack(stack))
        arguments = f"{stack.ref.root.name} --stack-region {stack.region}"
        if self.listed and not self.find_target(stack):
            yield f"`driftwarden init {arguments}` says how to add it."
        yield f"`driftwarden drift {arguments}` checks it for drift once."

    def explain_unwatched(self, query: StackQuery) -> Iterator[str]:
        """Yield sentences that say why no stack of this name is watched, and what to do."""
        root = list_lineage(query.name)[-1]
        if root != query.name and any(stack.name == root for stack in self.listed):
            yield f"If it is new, `{self.format_command('scan', root)}` finds it through its parent."
        elif self.listed:
            yield "It is not one of the stacks that the configuration file lists."
        for name, inventory in self.inventories.items():
            scan = f"`{self.format_command('scan', name)}`"
            if not (inventory and inventory.listed_at):
                yield f"Fleet {name} has not discovered it yet. {scan} starts a scan of that fleet now."
            elif reason := _find_mismatch(inventory, query):
                yield f"Fleet {name} {reason}."
            else:
                yield from _explain_missing(inventory, query)
                yield f"If the stack is new, the next scan of its fleet discovers it. {scan} starts one now."


def _find_mismatch(inventory: StackInventory, query: StackQuery) -> str:
    """Return why the fleet skips such a stack, or "" if it may select it."""
    fleet = FleetDefinition.model_validate(inventory.selection)
    lineage = list_lineage(query.name)

    def matches(values: Sequence[str], patterns: Sequence[str]) -> bool:
        """Return whether any value matches. A part that the query leaves empty rules nothing out."""
        return not any(values) or any(fnmatchcase(value, glob) for value in values for glob in patterns)

    if not matches(lineage, fleet.include):
        return f"selects only the names {', '.join(fleet.include)}"
    if not matches(query.regions, fleet.regions):
        return f"selects only the regions {', '.join(fleet.regions)}"
    if not matches([query.source or ""], fleet.kinds):
        return f"selects only {fleet.source} stacks"
    for rule in inventory.exclusions:
        parts = ((lineage, rule.stack), (query.regions, rule.region), ([query.account], rule.account))
        if all(matches(values, [pattern]) for values, pattern in parts):
            return f"excludes {rule.scope}: {rule.reason.rstrip('.')}"
    is_unreadable = any(query.account == gap.account for gap in inventory.gaps)
    if query.account and query.account not in inventory.listed_accounts and not is_unreadable:
        return f"does not cover account {query.account}"
    return ""


def _explain_missing(inventory: StackInventory, query: StackQuery) -> Iterator[str]:
    regions = FleetDefinition.model_validate(inventory.selection).regions
    if "*" in regions:
        places = "all enabled regions"
    else:
        places = f"only {', '.join(regions)}"
    yield (
        f"Fleet {inventory.fleet} did not find it at {format_optional_timestamp(inventory.listed_at)}. "
        f"It searches {places} of {format_count(len(inventory.listed_accounts), 'account')}."
    )
    if gaps := [gap for gap in inventory.gaps if query.account in ("", gap.account)]:
        locations = format_count(len(gaps), "location")
        yield f"{locations} could not be read, such as {gaps[0].location}: {gaps[0].reason}"


def _list_existing_stacks(clients: Clients, query: StackQuery, regions: Collection[str]) -> list[StackId]:
    """Return the caller's stacks that match, in these regions and cdkd's default bucket. Skip what fails."""
    state = StateSource(kind=SourceKind.CDKD, state_prefix=DEFAULT_PREFIX, include=(), is_required=False)
    sources = [state, *map(build_region_source, sorted(set(regions)))]
    refs = {ref for source in sources for ref in list_readable_stacks(source, clients).refs}
    return sorted(filter(query.matches, (StackId.from_ref(ref, clients.account_id) for ref in refs)))
