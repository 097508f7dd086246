"""Loads a stack's state and scans its resources."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

from driftwarden.attribution.inquiry import Inquiry
from driftwarden.clients import Clients
from driftwarden.frozen import dataclass
from driftwarden.memory import Keeper
from driftwarden.model import StackReport, StackState
from driftwarden.scan import ScanSettings, scan
from driftwarden.secrets.redact import Redactor
from driftwarden.state.keys import DEFAULT_PREFIX
from driftwarden.state.settled import settled
from driftwarden.state.store import StateStore
from scan_stack.event import ScanEvent
from scan_stack.part import Left, chosen, waits
from scan_stack.session import for_record, for_resources
from scan_stack.shards import Large, is_large, resources_of


@dataclass(frozen=True, slots=True)
class Scanned:
    """The results of a scan, and an attributor that uses the same state and credentials."""

    report: StackReport
    inquiry: Inquiry | None


def scan_one(event: ScanEvent, redactor: Redactor, keeper: Keeper, own: Clients) -> Scanned | Left | Large:
    """Compare the requested resources with the recorded state and the snapshot.

    Returns:
        The results, a `SkippedScan`, or a `ShardPlan` if the stack is too large for one invocation.

    Raises:
        StateError: The state is missing or unusable.
        ConfigurationError: The credentials or the role do not work.
    """
    record = for_record(event, own)
    store = StateStore(record, bucket=event.state_bucket, prefix=event.state_prefix or DEFAULT_PREFIX)
    if wait := waits(event, store.under_way(event.ref) if event.touched else ""):
        return wait
    with ThreadPoolExecutor(1) as aside:
        rules = aside.submit(store.ignore_rules)
        state = store.load(event.ref)
    only = chosen(event, state)
    if isinstance(only, Left):
        return only
    settings = ScanSettings(undeclared=event.undeclared, ignore=rules.result(), only=only)
    clients = for_resources(event, state.records.values(), record)
    if is_large(event, state):
        return Large(event=event, state=state, settings=settings, store=store, clients=clients)
    if event.shard:
        settings = replace(settings, only=resources_of(event.shard, state))

    def look(state: StackState) -> StackReport:
        (report,) = scan([state], clients, settings=settings, redactor=redactor, recall=keeper.recalled)
        return keeper.marked(report)

    report = look(state)
    if not event.shard:
        # Shards skip this step: they must all use the same state version to be merged.
        state, report = settled(state, report, store, look)
    if not report.during_deployment:
        report = replace(report, during_deployment=store.under_way(event.ref))
    if wait := waits(event, report.during_deployment):
        return wait
    return Scanned(report, Inquiry(state=state, look=lambda _: report, clients=clients))
