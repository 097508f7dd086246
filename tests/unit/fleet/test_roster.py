"""Tests for fleet stack discovery."""

from __future__ import annotations

from collections.abc import Sequence

import pytest

from driftwarden.errors import ConfigurationError
from driftwarden.fleet.places import Place, places_of
from driftwarden.fleet.roster import Changes, Member, Roster, in_turn, taken
from driftwarden.model import StackId, StackRef

ACCOUNTS = ("111122223333", "444455556666")
ROLES = [f"arn:aws:iam::{account}:role/driftwarden-reader" for account in ACCOUNTS]
States = dict[str, Sequence[StackRef] | str]


def places(**more: object) -> list[Place]:
    return places_of({"name": "shops", "role_arns": ROLES, **more}, {})


def run(states: States, before: Roster | None = None, **more: object) -> Changes:
    """Run discovery. A string in place of an account's stacks is raised as an error."""

    def listed(place: Place) -> Sequence[StackRef]:
        found = states[str(place.role_arn).split(":")[4]]
        if isinstance(found, str):
            raise ConfigurationError(found)
        return found

    return taken("shops", places(**more), listed, before or Roster(fleet="shops"))


def ref(name: str, region: str = "eu-west-1") -> StackRef:
    return StackRef(name, region)


def test_one_name_in_two_accounts_is_two_stacks() -> None:
    changes = run({account: [ref("Shop")] for account in ACCOUNTS})
    assert changes.new == tuple(StackId(account, "eu-west-1", "Shop") for account in ACCOUNTS)
    assert [one.role_arn for one in changes.found] == ROLES
    assert not changes.worth_telling


def test_patterns_filter_stacks_and_assign_owners() -> None:
    names = [
        ref("Shop-pay"),
        ref("Shop-web"),
        ref("Shop-web-preview"),
        ref("Other"),
        ref("Shop-us", "us-east-1"),
    ]
    changes = run(
        {ACCOUNTS[0]: names, ACCOUNTS[1]: []},
        include=["Shop-*"],
        exclude=["*-preview"],
        regions=["eu-*"],
        owner="team-shop",
        owners={"Shop-pay*": "team-payments"},
    )
    assert {one.stack: one.owner for one in changes.found} == {
        "Shop-pay": "team-payments",
        "Shop-web": "team-shop",
    }


def test_removed_stack_is_reported_once() -> None:
    first = run({ACCOUNTS[0]: [ref("Shop"), ref("Old")], ACCOUNTS[1]: []})
    second = run({ACCOUNTS[0]: [ref("Shop")], ACCOUNTS[1]: []}, first.roster)
    assert second.vanished == (StackId(ACCOUNTS[0], "eu-west-1", "Old"),)
    assert second.worth_telling
    assert not run({ACCOUNTS[0]: [ref("Shop")], ACCOUNTS[1]: []}, second.roster).worth_telling


def test_failing_role_is_reported_once_and_keeps_stacks() -> None:
    first = run({ACCOUNTS[0]: [ref(f"Shop{n}") for n in range(50)], ACCOUNTS[1]: [ref("Web")]})
    second = run({ACCOUNTS[0]: "The role could not be assumed.", ACCOUNTS[1]: [ref("Web")]}, first.roster)
    (gap,) = second.roster.gaps
    assert (gap.place, gap.reason) == (f"fleet shops, role {ROLES[0]}", "The role could not be assumed.")
    assert second.new_gaps == (gap,)
    assert second.vanished == ()
    assert [one.stack for one in second.found] == ["Web"]
    assert len(second.roster.members) == 51
    third = run({ACCOUNTS[0]: "The role could not be assumed.", ACCOUNTS[1]: [ref("Web")]}, second.roster)
    assert (third.new_gaps, third.vanished) == ((), ())


def test_state_without_region_does_not_affect_others() -> None:
    first = run({ACCOUNTS[0]: [ref("Legacy", ""), ref("Old")], ACCOUNTS[1]: []})
    assert [gap.place for gap in first.new_gaps] == [f"fleet shops, role {ROLES[0]}, stack Legacy"]
    assert run({ACCOUNTS[0]: [ref("Legacy", "")], ACCOUNTS[1]: []}, first.roster).vanished == (
        StackId(ACCOUNTS[0], "eu-west-1", "Old"),
    )


def test_duplicate_stack_is_scanned_once_and_reported() -> None:
    both = [*places(state_bucket="one"), *places(state_bucket="two")]
    changes = taken("shops", both, lambda _: [ref("Shop")], Roster(fleet="shops"))
    assert [one.state_bucket for one in changes.found] == ["one", "one"]
    assert [gap.reason for gap in changes.new_gaps] == [
        "It is recorded in one/cdkd and two/cdkd. Only the first is compared; exclude the other."
    ] * 2


def test_failure_reason_is_redacted() -> None:
    def fails(_: Place) -> Sequence[StackRef]:
        raise ConfigurationError("token hunter2-hunter2")

    changes = taken(
        "shops",
        places(),
        fails,
        Roster(fleet="shops"),
        safe=lambda text: text.replace("hunter2-hunter2", "***"),
    )
    assert b"hunter2" not in changes.roster.json_bytes()


def test_inventory_round_trips() -> None:
    roster = run({ACCOUNTS[0]: [ref("Shop")], ACCOUNTS[1]: "denied"}).roster
    assert Roster.model_validate_json(roster.json_bytes()) == roster


@pytest.mark.parametrize("shares", [(3, 1, 2), (1, 0, 0), (0, 0, 0), (5, 5, 5)])
def test_members_are_interleaved_by_account(shares: tuple[int, ...]) -> None:
    members = [
        Member(account=str(account), region="eu-west-1", stack=f"S{n}", role_arn="r", state_prefix="cdkd")
        for account, share in enumerate(shares)
        for n in range(share)
    ]
    ordered = list(in_turn(members))
    assert sorted(ordered, key=lambda one: (one.account, one.stack)) == members
    first_round = [one.account for one in ordered[: sum(share > 0 for share in shares)]]
    assert len(set(first_round)) == len(first_round)
