"""This release reads the objects of all since 0.6.0. See also `test_upgrades.py` in `findings` and `gate`."""

from __future__ import annotations

import json
import re
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from driftwarden.aws.clients import get_default_clients
from driftwarden.core.errors import UnsupportedVersion
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.unconfirmed import UnconfirmedRevert
from driftwarden.core.versioned import InvalidObjectError, VersionedModel
from driftwarden.findings.log.event import FindingEvent
from driftwarden.findings.model.facts import AccountRecord
from driftwarden.findings.model.history import FindingHistory
from driftwarden.findings.notices.rules import RuleRecord
from driftwarden.findings.storage.scan_lease import _StoredLease
from driftwarden.fleet.discovery.alert_state import AlertState
from driftwarden.fleet.discovery.inventory import StackInventory
from driftwarden.fleet.report.document import FleetReport
from driftwarden.notifications.digest.queue import ChangeBatch
from driftwarden.notifications.digest.state import DigestState
from driftwarden.reports.document import ScanReport
from driftwarden.reports.storage.keys import DIGEST_QUEUE, DIGEST_STATE_KEY, ORGANIZATION_KEY, UNMANAGED
from driftwarden.reports.storage.organization import OrganizationAccounts
from driftwarden.scan.cloudtrail.change_events.resource_index import ResourceIndex
from driftwarden.scan.snapshots.storage.document import StackSnapshot
from driftwarden.state.acceptances import AcceptanceDocument
from driftwarden.state.bucket import StateBucket
from driftwarden.state.ownership.index_format import _Header
from driftwarden.state.unconfirmed import UnconfirmedDocument, save_unconfirmed
from driftwarden.unmanaged.watchlist import Watchlist
from driftwarden.version import __version__
from scripts.generate.json_schemas import DOCUMENT_MODELS
from tests.support.handlers.fleet import ACCOUNTS, FleetHarness, fleet
from tests.support.handlers.member_account import MemberAccount, account
from tests.support.handlers.organization import FIRST, SECOND, Organization, organization
from tests.support.handlers.scanner import ScannerHarness
from tests.support.sources import SOURCES
from tests.support.stored_objects import (
    DIRECTORY,
    RELEASES,
    UNKNOWN_FIELD,
    add_unknown_fields,
    load_objects,
    read_bucket,
    record_objects,
)

__all__ = ["account", "fleet", "organization"]

INVENTORY, FLEET_REPORT = "fleets/shops/inventory.json", "fleets/shops/latest.json"
ALERT_STATE = "fleets/shops/alerts.json"
MODELS: dict[str, type[VersionedModel]] = {
    **{f"{name}s/": model for name, model in DOCUMENT_MODELS.items()},
    **dict.fromkeys(("acceptances/", "cdkd/_driftwarden/acceptances/"), AcceptanceDocument),
    **dict.fromkeys(("latest/", "reports/"), ScanReport),
    "accounts/": AccountRecord,
    "events/": FindingEvent,
    "findings/": FindingHistory,
    "names/": ResourceIndex,
    "ownership/": _Header,
    "rules/": RuleRecord,
    "running/": _StoredLease,
    "snapshots/": StackSnapshot,
    "unconfirmed/": UnconfirmedDocument,
    UNMANAGED: Watchlist,
    DIGEST_QUEUE: ChangeBatch,
    DIGEST_STATE_KEY: DigestState,
    INVENTORY: StackInventory,
    FLEET_REPORT: FleetReport,
    ALERT_STATE: AlertState,
    ORGANIZATION_KEY: OrganizationAccounts,
}
"""By key prefix. The longest one that matches applies."""

UNRELEASED: tuple[type[VersionedModel], ...] = ()
"""No release has written these yet. Move them to `MODELS` when you record the objects of the next one."""


def find_prefix(key: str) -> str:
    return max(filter(key.startswith, MODELS), key=len, default="")


def check_compatibility(model: type[VersionedModel], content: dict[str, Any]) -> None:
    """Check that an object with an unknown field is read, and that a newer version of it is refused."""
    extended = model.parse(json.dumps(content | {UNKNOWN_FIELD: 1}).encode())
    is_written_by_command = model in (AcceptanceDocument, UnconfirmedDocument)
    assert (UNKNOWN_FIELD in json.loads(extended.to_json_bytes())) is is_written_by_command
    with pytest.raises(InvalidObjectError, match="newer version"):
        model.parse(json.dumps(content | {"schemaVersion": 99}).encode())


def test_every_stored_object_is_listed() -> None:
    declared = re.findall(
        r"^class (\w+)\((?:VersionedModel|FactRecord)\b", "\n".join(SOURCES.values()), re.MULTILINE
    )
    listed = {base.__name__ for model in (*MODELS.values(), *UNRELEASED) for base in model.__mro__}
    assert set(declared) - listed == set()


@pytest.mark.parametrize(("key", "step"), [(INVENTORY, "discover"), (FLEET_REPORT, "summarize")])
def test_fleet_never_replaces_a_newer_object(fleet: FleetHarness, key: str, step: str) -> None:
    fleet.deploy(ACCOUNTS[0], "Shop")
    fleet.run_step("discover")
    fleet.run_step("summarize")
    record_objects("fleet", {k: v for k, v in read_bucket(fleet.harness).items() if k.startswith("fleets/")})
    newer = b'{"schemaVersion": 99}'
    fleet.harness.s3.put_object(Bucket="reports", Key=key, Body=newer)
    with pytest.raises(UnsupportedVersion, match=f"{key} was written by a newer version"):
        fleet.run_step(step)
    assert fleet.harness.body(key).encode() == newer


@pytest.mark.parametrize("release", sorted({*RELEASES, __version__}))
def test_fleet_run_of_any_release_can_be_redriven(fleet: FleetHarness, release: str) -> None:
    """A redrive sends the stored scan events to the scanner that is deployed by then."""
    fleet.deploy(ACCOUNTS[0], "Shop")
    fleet.event_overrides = {"ownerTag": "team", "connections": {"attribution": False}}
    fleet.run_step("discover")
    record_objects(
        "run", {k: v for k, v in read_bucket(fleet.harness).items() if k.endswith("/stacks.jsonl")}
    )
    (events,) = load_objects(release, "run").values()
    event = json.loads(events)
    if "deadline" in event:
        # The recorded deadline has passed, and a late event is left to the next run.
        event["deadline"] = format_timestamp(datetime.now(UTC) + timedelta(hours=1))
    fleet.harness.invoke(event)
    assert fleet.run_step("summarize")["totals"]["byLevel"]["good"] == 1


def test_fleet_stores_the_accounts_of_its_organization(organization: Organization) -> None:
    organization.discover()
    body = organization.fleet.harness.body(ORGANIZATION_KEY).encode()
    record_objects("organization", {ORGANIZATION_KEY: body})
    assert OrganizationAccounts.parse(body).accounts == [FIRST, SECOND]


def test_account_record_with_an_unknown_field_is_used(account: MemberAccount) -> None:
    harness = account.harness
    account.scan_all()
    (key,) = (key for key in harness.stored() if key.startswith("accounts/"))
    record_objects("account", {key: harness.body(key).encode()})
    harness.s3.put_object(
        Bucket="reports", Key=key, Body=json.dumps(harness.report(key) | {UNKNOWN_FIELD: 1})
    )
    account.role_denied = False
    assert [alert["change"] for alert in account.scan_all()] == ["resolved"]


@pytest.mark.parametrize("release", RELEASES)
def test_account_that_any_release_found_inaccessible_is_alerted_once(
    account: MemberAccount, release: str
) -> None:
    for key, body in load_objects(release, "account").items():
        account.harness.s3.put_object(Bucket="reports", Key=key, Body=body)
    # The recorded alert is old, so its reminder is due.
    news = [alert["kind"] for alert in account.scan_all() if not alert["repeat"]]
    assert news == []
    assert not [key for key in account.harness.stored() if "/replaced/" in key]
    assert account.scan_all() == []


def test_unconfirmed_reverts_keep_unknown_fields(harness: ScannerHarness) -> None:
    def save(logical_id: str) -> None:
        now = format_timestamp(datetime.now(UTC))
        revert = UnconfirmedRevert(logical_id=logical_id, path=("Tags",), applied_at=now, due_at=now)
        save_unconfirmed(bucket, key, [revert])

    key = "unconfirmed/123456789012/us-east-1/Shop.json"
    bucket = StateBucket(get_default_clients(), "reports", owner_confirmed=True)
    save("Orders")
    record_objects("revert", read_bucket(harness))
    extended = add_unknown_fields(UnconfirmedDocument.parse(harness.body(key).encode()))
    harness.s3.put_object(Bucket="reports", Key=key, Body=extended.to_json_bytes())
    save("Returns")
    assert harness.body(key).count(UNKNOWN_FIELD) == 2


@pytest.mark.parametrize("release", sorted({*RELEASES, __version__}))
@pytest.mark.parametrize("prefix", MODELS)
def test_object_is_read_unless_its_version_is_newer(release: str, prefix: str) -> None:
    bodies = [
        body.partition(b"\n")[0] if key.endswith(".jsonl") else body
        for scenario in (DIRECTORY / release).iterdir()
        for key, body in load_objects(release, scenario.name).items()
        if find_prefix(key) == prefix
    ]
    assert bodies or release != __version__, "record this release's objects, as releasing.md describes"
    for content in map(json.loads, bodies):
        check_compatibility(MODELS[prefix], content)
