"""Stored objects of other releases. See also `test_upgrades.py` in `findings` and `gate`."""

import json
from datetime import UTC, datetime

import pytest

from driftwarden.aws.clients import get_default_clients
from driftwarden.core.errors import UnsupportedVersion
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.unconfirmed import UnconfirmedRevert
from driftwarden.state.bucket import StateBucket
from driftwarden.state.unconfirmed import UnconfirmedDocument, save_unconfirmed
from driftwarden.storage.keys import ORGANIZATION_KEY
from driftwarden.storage.organization import OrganizationAccounts
from tests.support.handlers.fleet import ACCOUNTS, FleetHarness, fleet
from tests.support.handlers.member_account import MemberAccount, account
from tests.support.handlers.organization import FIRST, SECOND, Organization, organization
from tests.support.handlers.scanner import ScannerHarness
from tests.support.stored_objects import UNKNOWN_FIELD, add_unknown_fields

__all__ = ["account", "fleet", "organization"]

INVENTORY, FLEET_REPORT = "fleets/shops/inventory.json", "fleets/shops/latest.json"


@pytest.mark.parametrize(("key", "step"), [(INVENTORY, "discover"), (FLEET_REPORT, "summarize")])
def test_fleet_never_replaces_a_newer_object(fleet: FleetHarness, key: str, step: str) -> None:
    fleet.deploy(ACCOUNTS[0], "Shop")
    fleet.run_step("discover")
    fleet.run_step("summarize")
    newer = b'{"schemaVersion": 99}'
    fleet.harness.s3.put_object(Bucket="reports", Key=key, Body=newer)
    with pytest.raises(UnsupportedVersion, match=f"{key} was written by a newer version"):
        fleet.run_step(step)
    assert fleet.harness.body(key).encode() == newer


def test_fleet_stores_the_accounts_of_its_organization(organization: Organization) -> None:
    organization.discover()
    body = organization.fleet.harness.body(ORGANIZATION_KEY).encode()
    assert OrganizationAccounts.parse(body).accounts == [FIRST, SECOND]


def test_account_record_with_an_unknown_field_is_used(account: MemberAccount) -> None:
    harness = account.harness
    account.scan_all()
    (key,) = (key for key in harness.stored() if key.startswith("accounts/"))
    harness.s3.put_object(
        Bucket="reports", Key=key, Body=json.dumps(harness.report(key) | {UNKNOWN_FIELD: 1})
    )
    account.role_denied = False
    assert [alert["change"] for alert in account.scan_all()] == ["resolved"]


def test_outage_in_an_account_record_of_version_1_is_not_repeated(account: MemberAccount) -> None:
    harness = account.harness
    account.scan_all()
    (key,) = (key for key in harness.stored() if key.startswith("accounts/"))
    harness.s3.put_object(
        Bucket="reports", Key=key, Body=json.dumps(harness.report(key) | {"schemaVersion": 1})
    )
    assert account.scan_all() == []
    account.role_denied = False
    assert [alert["change"] for alert in account.scan_all()] == ["resolved"]


def test_unconfirmed_reverts_keep_unknown_fields(harness: ScannerHarness) -> None:
    def save(logical_id: str) -> None:
        now = format_timestamp(datetime.now(UTC))
        revert = UnconfirmedRevert(logical_id=logical_id, path=("Tags",), applied_at=now, due_at=now)
        save_unconfirmed(bucket, key, [revert])

    key = "unconfirmed/123456789012/us-east-1/Shop.json"
    bucket = StateBucket(get_default_clients(), "reports", owner_confirmed=True)
    save("Orders")
    extended = add_unknown_fields(UnconfirmedDocument.parse(harness.body(key).encode()))
    harness.s3.put_object(Bucket="reports", Key=key, Body=extended.to_json_bytes())
    save("Returns")
    assert harness.body(key).count(UNKNOWN_FIELD) == 2
