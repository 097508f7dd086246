"""Loads a stack's state and scans its resources."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import ConfigurationError
from driftwarden.core.ignore_rules import FileRule
from driftwarden.core.model import StackRef, StackReport, StackState
from driftwarden.scan.attribution.attributor import Attributor
from driftwarden.scan.snapshots import SnapshotStore
from driftwarden.scan.stack import ScanSettings, scan_stacks
from driftwarden.secrets.redact import Redactor
from driftwarden.state.deploy_race import rescan_if_deployed
from driftwarden.state.keys import DEFAULT_PREFIX
from driftwarden.state.store import StateStore
from runtime.scan_event import ScanEvent
from scan_stack.nested import find_nested_stacks
from scan_stack.partial import SkippedScan, postpone_if_deploying, select_resources
from scan_stack.session import create_resource_clients, create_state_clients
from scan_stack.shards import ShardPlan, needs_sharding, select_shard_resources


@dataclass(frozen=True, slots=True)
class CompletedScan:
    """The results of a scan, and an attributor that uses the same state and credentials."""

    report: StackReport
    attributor: Attributor | None
    rules: tuple[FileRule, ...] = ()


def run_scan(
    event: ScanEvent,
    redactor: Redactor,
    snapshots: SnapshotStore,
    default_clients: Clients,
    nested: list[StackRef],
) -> CompletedScan | SkippedScan | ShardPlan:
    """Compare the requested resources with the recorded state and the snapshot.

    A full scan appends the stack's nested stacks to `nested`, even if its own state is unreadable.

    Returns:
        The results, a `SkippedScan`, or a `ShardPlan` if the stack is too large for one invocation.

    Raises:
        StateError: The state is missing or unusable.
        ConfigurationError: The credentials or the role do not work.
    """
    state_clients = create_state_clients(event, default_clients)
    store = StateStore(state_clients, bucket=event.state_bucket, prefix=event.state_prefix or DEFAULT_PREFIX)
    if skipped := postpone_if_deploying(
        event, store.describe_active_lock(event.ref) if event.touched else ""
    ):
        return skipped
    with ThreadPoolExecutor(2) as pool:
        loading_rules = pool.submit(_load_rules, store)
        loading = pool.submit(store.load, event.ref)
        if event.nested and not event.shard and not event.touched:
            nested.extend(find_nested_stacks(store, event.ref))
        state = loading.result()
    selector = select_resources(event, state)
    if isinstance(selector, SkippedScan):
        return selector
    rules, rule_problem = loading_rules.result()
    settings = ScanSettings(
        undeclared=event.undeclared,
        strict=True,
        compare_snapshot=snapshots.compare,
        ignore=rules,
        only=selector,
    )
    clients = create_resource_clients(event, state.records.values(), state_clients)
    if needs_sharding(event, state):
        return ShardPlan(event=event, state=state, settings=settings, store=store, clients=clients)
    if event.shard:
        settings = replace(settings, only=select_shard_resources(event.shard, state))

    def scan_state(state: StackState) -> StackReport:
        (report,) = scan_stacks([state], clients, settings=settings, redactor=redactor)
        return snapshots.report_integrity(snapshots.add_warning(report))

    report = scan_state(state)
    if not event.shard:
        # Shards skip this step: they must all use the same state version to be merged.
        state, report = rescan_if_deployed(state, report, store, scan_state)
    if not report.during_deployment:
        report = replace(report, during_deployment=store.describe_active_lock(event.ref))
    if skipped := postpone_if_deploying(event, report.during_deployment):
        return skipped
    problems = (*report.corrupt_objects, rule_problem, state.acceptances_error)
    report = replace(report, corrupt_objects=tuple(filter(None, problems)))
    attributor = Attributor(state=state, scan_resources=lambda _: report, clients=clients)
    return CompletedScan(report, attributor, rules)


def _load_rules(store: StateStore) -> tuple[tuple[FileRule, ...], str]:
    """Return the ignore file's rules and any error. An invalid file must not stop every stack's scans."""
    try:
        return store.load_ignore_rules(), ""
    except ConfigurationError as error:
        return (), f"The ignore file is invalid, so no rule applies until it is fixed: {error}"
