"""The discovery step of a fleet run."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from pydantic import ValidationError

from driftwarden.clients import Clients, own_clients, session_name
from driftwarden.delivery.topic import publish_alert
from driftwarden.fleet.places import Place, places_of
from driftwarden.fleet.roster import Member, Roster, in_turn, taken
from driftwarden.model import StackRef
from driftwarden.reports_bucket.bucket import ReportBucket
from driftwarden.reports_bucket.conditional import held
from driftwarden.reports_bucket.keys import fleet_key, run_key
from driftwarden.state.store import StateStore
from driftwarden.wording.plain_json import dumps
from oversee_fleet.event import FleetEnvironment, FleetEvent
from oversee_fleet.notice import notice
from runtime.function import logger, redactor


def discover(event: FleetEvent, environment: FleetEnvironment) -> dict[str, Any]:
    """Write one scan event per stack to S3, and report removed stacks and unreadable sources.

    Returns:
        `found`, the number of stacks, and the `bucket` and key (`stacks`) of the JSON Lines file.

    Raises:
        PublishError: An S3 or SNS call failed.
    """
    clients = own_clients()
    bucket = ReportBucket(clients, environment.reports_bucket, owner=environment.reports_bucket_owner)
    name, places = str(event.fleet["name"]), places_by_role(event, environment)
    before = roster_of(bucket, name)
    changes = taken(name, places, partial(_stacks, name), before, safe=redactor.safe_text)
    items = b"".join(dumps(_scan(one, event)) + b"\n" for one in in_turn(changes.found))
    stacks = run_key(name, event.run, "stacks.jsonl")
    bucket.put(stacks, items, "application/jsonl")
    if changes.worth_telling:
        publish_alert(clients, environment.alerts_topic_arn, notice(changes, event.run, redactor))
    # Saved last, so that a failed notification is sent again by the next run.
    bucket.put(fleet_key(name, "roster.json"), changes.roster.json_bytes())
    logger.info("Discovered %d stacks", len(changes.found), extra={"new": len(changes.new)})
    return {"found": len(changes.found), "bucket": bucket.name, "stacks": stacks}


def places_by_role(event: FleetEvent, environment: FleetEnvironment) -> list[Place]:
    """Return the fleet's state sources, using this account's reader role where none is configured."""
    return [
        place if place.role_arn else replace(place, role_arn=environment.own_reader_arn)
        for place in places_of(event.fleet, event.defaults)
    ]


def roster_of(bucket: ReportBucket, fleet: str) -> Roster:
    """Load the stored inventory, or return an empty one if it is missing or malformed."""
    body = held(bucket, fleet_key(fleet, "roster.json")).body
    try:
        return Roster.model_validate_json(body or b"")
    except ValidationError:
        return Roster(fleet=fleet)


def _stacks(fleet: str, place: Place) -> Sequence[StackRef]:
    clients = Clients(role_arn=place.role_arn, session_name=session_name("discover", fleet))
    return StateStore(clients, bucket=place.state_bucket, prefix=place.state_prefix).list_stacks()


def _scan(one: Member, event: FleetEvent) -> dict[str, Any]:
    return {
        "stack": one.stack,
        "region": one.region,
        "roleArn": one.role_arn,
        "statePrefix": one.state_prefix,
        "undeclared": event.undeclared,
        "shardResources": event.shard_resources,
        **({"stateBucket": one.state_bucket} if one.state_bucket else {}),
        **({"owner": one.owner} if one.owner else {}),
        **({"ownerTag": event.owner_tag} if event.owner_tag else {}),
        **({"digest": True} if event.digest else {}),
        **({"connections": event.connections} if event.connections else {}),
    }
