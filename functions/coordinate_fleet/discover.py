"""The discovery step of a fleet run."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from functools import partial
from typing import Any

from coordinate_fleet.event import FleetEnvironment, FleetEvent
from coordinate_fleet.listings import collect_listings, load_inventory, resolve_sources
from coordinate_fleet.precedence import Precedence
from coordinate_fleet.problems import track_discovery
from coordinate_fleet.rule_file import record_rule_file
from coordinate_fleet.schedule import DueScan, compute_deadline, group_scans, plan_scans
from coordinate_fleet.sender import FleetSender
from driftwarden.core.concurrency import map_concurrently
from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.formatting.timestamps import format_timestamp, parse_timestamp
from driftwarden.core.model import StackId
from driftwarden.core.rules.exclusions import Exclusion, drop_expired, find_exclusion
from driftwarden.fleet.alert_state import locate_alert_state
from driftwarden.fleet.discovery import InventoryChanges, refresh_inventory
from driftwarden.fleet.inventory import FleetMember, MemberAccounts, StackInventory, build_scan_request
from driftwarden.fleet.listing import StackListing
from driftwarden.fleet.sources import StateSource
from driftwarden.notifications.updates import list_updates
from driftwarden.reports.storage.keys import build_fleet_key, build_run_key, build_stack_path
from driftwarden.reports.storage.s3 import ReportBucket
from runtime.function import log_error, logger


def discover(event: FleetEvent, environment: FleetEnvironment) -> dict[str, Any]:
    """Write a scan event for each stack that is due to S3, and store what cannot be watched.

    Returns:
        `found`, the number of scans, and the `bucket` and key (`regions`) of the list of their groups.

    Raises:
        PublishError: An S3 request failed.
    """
    bucket = environment.bucket
    name = event.name
    previous, corruption = load_inventory(bucket, name)
    accounts, listings, marks = collect_listings(event, environment, previous)
    precedence = _build_precedence(event, environment, accounts)
    rules = record_rule_file(event, environment)
    # If the rule file is unavailable, the settings of the previous run still apply.
    rule_settings = rules or previous
    exclusions = drop_expired(rule_settings.exclusions, datetime.now(UTC))

    selection = {key: event.fleet[key] for key in ("source", "include", "regions") if key in event.fleet}
    listed_at = format_timestamp(parse_timestamp(event.started))
    appeared_at = listed_at
    if selection != previous.selection:
        appeared_at = ""  # A stack that only another selection adds is not new.

    watched, excluded = _divide_known_stacks(previous, precedence, exclusions)
    selected = {
        source: _omit_skipped(precedence, exclusions, source, found) for source, found in listings.items()
    }
    changes = refresh_inventory(
        selected, previous.model_copy(update={"members": watched}), accounts, appeared_at
    )
    update = {
        "marks": marks,
        "exclusions": exclusions,
        "reminder_seconds": rule_settings.reminder_seconds,
        "excluded": excluded,
        "listed_at": listed_at,
        "selection": selection,
    }
    changes = replace(changes, inventory=changes.inventory.model_copy(update=update))
    due, inventory = plan_scans(event, bucket, changes, rules)
    groups = group_scans(event, due, len({member.account for member in changes.discovered}))
    regions_key = _write_scan_events(bucket, event, groups)
    _store_problems(event, environment, changes, corruption)
    # Saved last, so that the next run finds the same removed stacks if their notices were lost.
    bucket.put(build_fleet_key(name, "inventory.json"), inventory.to_json_bytes())
    logger.info("Discovered %d stacks", len(changes.discovered), extra={"new": len(changes.new)})
    return {"found": sum(map(len, groups)), "bucket": bucket.name, "regions": regions_key}


def _divide_known_stacks(
    previous: StackInventory, precedence: Precedence, exclusions: Sequence[Exclusion]
) -> tuple[list[FleetMember], list[FleetMember]]:
    """Return the stacks of the previous run that are watched now, and those that are excluded.

    Only a watched stack can count as removed. One that another scanner took over is in neither list.
    """
    watched = []
    excluded = []
    for member in (*previous.members, *previous.excluded):
        if precedence.skips(member.stack_id, member.state_bucket, member.state_prefix):
            continue
        if find_exclusion(exclusions, member.stack_id):
            excluded.append(member)
        else:
            watched.append(member)
    return watched, excluded


def _store_problems(
    event: FleetEvent, environment: FleetEnvironment, changes: InventoryChanges, corruption: str
) -> None:
    """Store the problems for the run's summary. If that fails, send them now, and let the scans start."""
    now = format_timestamp(datetime.now(UTC))
    state, error = locate_alert_state(environment.bucket, event.name).store_facts(
        lambda old: track_discovery(old, changes, corruption, event.run, now)
    )
    if error:
        log_error(error)
        sender = FleetSender(environment, event.settings, changes.inventory, now)
        updates = list_updates(state.record, now, routes=sender.routes)
        sender.send(state, [u for u in updates if u.change != "open"], sender.situation)


def _build_precedence(
    event: FleetEvent, environment: FleetEnvironment, accounts: MemberAccounts
) -> Precedence:
    preceding = (event.model_copy(update={"fleet": fleet}) for fleet in event.preceding_fleets)
    sources = [source for other in preceding for source in resolve_sources(other, environment, accounts)]
    return Precedence(event.listed_stacks, sources, environment.own_account)


def _omit_skipped(
    precedence: Precedence, exclusions: Sequence[Exclusion], source: StateSource, listing: StackListing
) -> StackListing:
    refs = []
    for ref in listing.refs:
        stack = StackId.from_ref(ref, source.account)
        is_skipped = precedence.skips(stack, source.state_bucket, source.state_prefix)
        if not is_skipped and not find_exclusion(exclusions, stack):
            refs.append(stack.ref)
    return replace(listing, refs=refs)


def _write_scan_events(bucket: ReportBucket, event: FleetEvent, groups: Sequence[Sequence[DueScan]]) -> str:
    """Write a file of scan events for each group, and return the key of their list.

    Each line of the list has the `bucket`, the file's `key` and the prefix for the `results`.
    """
    build_key = partial(build_run_key, event.name, event.run)
    deadline = compute_deadline(event)
    stacks = [build_stack_path(scan.member.stack_id) for group in groups for scan in group]
    bucket.put(build_key("requested.json"), dumps({"deadline": deadline, "stacks": stacks}))

    def write_group(number: int) -> dict[str, Any]:
        group = groups[number]
        folder = f"{group[0].member.account}/{number}"
        scans = []
        for scan in group:
            request: dict[str, Any] = build_scan_request(event.name, scan.member.stack_id)
            request["deadline"] = deadline
            if scan.services:
                request["services"] = scan.services
            scans.append(request)
        key = _put_lines(bucket, build_key(f"{folder}/stacks.jsonl"), scans)
        return {"bucket": bucket.name, "key": key, "results": build_key(f"{folder}/results")}

    return _put_lines(bucket, build_key("regions.jsonl"), map_concurrently(write_group, range(len(groups))))


def _put_lines(bucket: ReportBucket, key: str, items: Iterable[dict[str, Any]]) -> str:
    bucket.put(key, b"".join(dumps(item) + b"\n" for item in items), "application/jsonl")
    return key
