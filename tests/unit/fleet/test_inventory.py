"""Tests for fleet stack discovery."""

from __future__ import annotations

from collections.abc import Sequence

from driftwarden.core.errors import ConfigurationError
from driftwarden.core.model import StackId, StackRef
from driftwarden.fleet.inventory import (
    FleetMember,
    InventoryChanges,
    StackInventory,
    group_by_region,
    refresh_inventory,
)
from driftwarden.fleet.listing import StackListing
from driftwarden.fleet.sources import StateSource, build_fleet_sources

ACCOUNTS = ("111122223333", "444455556666")
ROLES = [f"arn:aws:iam::{account}:role/driftwarden-reader" for account in ACCOUNTS]
States = dict[str, Sequence[StackRef] | str]


def make_sources(**overrides: object) -> list[StateSource]:
    return build_fleet_sources({"name": "shops", "source": "cdkd", "role_arns": ROLES, **overrides}, {})


def discover(states: States, before: StackInventory | None = None, **overrides: object) -> InventoryChanges:
    """Run discovery. A string in place of an account's stacks is raised as an error."""

    def list_stacks(source: StateSource) -> StackListing:
        listing = states[str(source.role_arn).split(":")[4]]
        if isinstance(listing, str):
            raise ConfigurationError(listing)
        return StackListing(listing)

    previous = before.mark_alerted() if before else StackInventory(fleet="shops")
    return refresh_inventory("shops", make_sources(**overrides), list_stacks, previous)


def make_ref(name: str, region: str = "eu-west-1") -> StackRef:
    return StackRef(name, region)


def test_one_name_in_two_accounts_is_two_stacks() -> None:
    changes = discover({account: [make_ref("Shop")] for account in ACCOUNTS})
    assert changes.new == tuple(StackId(account, "eu-west-1", "Shop") for account in ACCOUNTS)
    assert [member.role_arn for member in changes.discovered] == ROLES
    assert not changes.needs_notification


def test_patterns_filter_stacks_and_assign_owners() -> None:
    names = [
        make_ref("Shop-pay"),
        make_ref("Shop-web"),
        make_ref("Shop-web-preview"),
        make_ref("Other"),
        make_ref("Shop-us", "us-east-1"),
    ]
    changes = discover(
        {ACCOUNTS[0]: names, ACCOUNTS[1]: []},
        include=["Shop-*"],
        exclude=["*-preview"],
        regions=["eu-*"],
        owner="team-shop",
        owners={"Shop-pay*": "team-payments"},
    )
    assert {member.stack: member.owner for member in changes.discovered} == {
        "Shop-pay": "team-payments",
        "Shop-web": "team-shop",
    }


def test_removed_stack_is_reported_once() -> None:
    first = discover({ACCOUNTS[0]: [make_ref("Shop"), make_ref("Old")], ACCOUNTS[1]: []})
    second = discover({ACCOUNTS[0]: [make_ref("Shop")], ACCOUNTS[1]: []}, first.inventory)
    assert second.removed == (StackId(ACCOUNTS[0], "eu-west-1", "Old"),)
    assert second.needs_notification
    assert not discover(
        {ACCOUNTS[0]: [make_ref("Shop")], ACCOUNTS[1]: []}, second.inventory
    ).needs_notification


def test_failing_role_is_reported_once_and_keeps_stacks() -> None:
    first = discover({ACCOUNTS[0]: [make_ref(f"Shop{n}") for n in range(50)], ACCOUNTS[1]: [make_ref("Web")]})
    second = discover(
        {ACCOUNTS[0]: "The role could not be assumed.", ACCOUNTS[1]: [make_ref("Web")]}, first.inventory
    )
    (failure,) = second.inventory.gaps
    assert (failure.source, failure.reason) == (
        f"fleet shops, role {ROLES[0]}",
        "The role could not be assumed.",
    )
    assert second.new_failures == (failure,)
    assert second.removed == ()
    assert [member.stack for member in second.discovered] == ["Web"]
    assert len(second.inventory.members) == 51
    third = discover(
        {ACCOUNTS[0]: "The role could not be assumed.", ACCOUNTS[1]: [make_ref("Web")]}, second.inventory
    )
    assert (third.new_failures, third.removed) == ((), ())


def test_state_without_region_does_not_affect_others() -> None:
    first = discover({ACCOUNTS[0]: [make_ref("Legacy", ""), make_ref("Old")], ACCOUNTS[1]: []})
    assert [failure.source for failure in first.new_failures] == [
        f"fleet shops, role {ROLES[0]}, stack Legacy"
    ]
    assert discover({ACCOUNTS[0]: [make_ref("Legacy", "")], ACCOUNTS[1]: []}, first.inventory).removed == (
        StackId(ACCOUNTS[0], "eu-west-1", "Old"),
    )


def test_duplicate_stack_is_scanned_once_and_reported() -> None:
    both = [*make_sources(state_bucket="one"), *make_sources(state_bucket="two")]
    changes = refresh_inventory(
        "shops", both, lambda _: StackListing([make_ref("Shop")]), StackInventory(fleet="shops")
    )
    assert [member.state_bucket for member in changes.discovered] == ["one", "one"]
    assert [failure.reason for failure in changes.new_failures] == [
        "It is recorded in one/cdkd and two/cdkd. Only the first is compared; exclude the other."
    ] * 2


def test_failure_reason_is_redacted() -> None:
    def fails(_: StateSource) -> StackListing:
        raise ConfigurationError("token hunter2-hunter2")

    changes = refresh_inventory(
        "shops",
        make_sources(),
        fails,
        StackInventory(fleet="shops"),
        redact=lambda text: text.replace("hunter2-hunter2", "***"),
    )
    assert b"hunter2" not in changes.inventory.to_json_bytes()


def test_inventory_round_trips() -> None:
    inventory = discover({ACCOUNTS[0]: [make_ref("Shop")], ACCOUNTS[1]: "denied"}).inventory
    assert StackInventory.model_validate_json(inventory.to_json_bytes()) == inventory


def test_members_are_grouped_by_account_and_region_with_the_largest_first() -> None:
    locations = [("1", "eu-west-1"), ("2", "eu-west-1"), ("1", "us-east-1"), ("2", "eu-west-1")]
    members = [
        FleetMember(account=account, region=region, stack=f"S{n}", role_arn="r", state_prefix="cdkd")
        for n, (account, region) in enumerate(locations)
    ]
    groups = group_by_region(members).values()
    assert [[member.stack for member in group] for group in groups] == [["S1", "S3"], ["S0"], ["S2"]]
