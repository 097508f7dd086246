"""Tests for the four-eyes checks based on CloudTrail identities."""

from __future__ import annotations

import json
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any

import pytest
from botocore.exceptions import ClientError

from driftwarden.errors import IdentityUnknown, NotAllowed
from driftwarden.gate.identity import People, caller, identity_of

STS = "arn:aws:sts::111122223333:assumed-role"
IAM = "arn:aws:iam::111122223333"
NOW = datetime(2025, 1, 31, 8, 15, tzinfo=UTC)
EXECUTION = "arn:aws:states:eu-central-1:111122223333:execution:Driftwarden-decide:x"


def user(name: str) -> dict[str, Any]:
    return {"type": "IAMUser", "arn": f"{IAM}:user/{name}"}


def session(role: str, name: str, source: str = "", *, path: str = "") -> dict[str, Any]:
    context = {"sessionIssuer": {"arn": f"{IAM}:role/{path}{role}"}} | (
        {"sourceIdentity": source} if source else {}
    )
    return {"type": "AssumedRole", "arn": f"{STS}/{role}/{name}", "sessionContext": context}


def sso(role: str, name: str) -> dict[str, Any]:
    return session(f"AWSReservedSSO_{role}", name, path="aws-reserved/sso.amazonaws.com/eu-central-1/")


def federated(name: str, by: str) -> dict[str, Any]:
    context = {"sessionIssuer": {"type": "IAMUser", "arn": f"{IAM}:user/{by}"}}
    arn = "arn:aws:sts::111122223333:federated-user"
    return {"type": "FederatedUser", "arn": f"{arn}/{name}", "sessionContext": context}


EVERYBODY = People(groups={})
PERSONAL = People(groups={}, personal=[f"{STS}/Ops/*", f"{STS}/Leads/*", f"{IAM}:user/robot"])


def check(people: People, first: dict[str, Any], *others: dict[str, Any]) -> None:
    requester, *approvers = (identity_of(one, people.personal) for one in (first, *others))
    people.check(requester, approvers)


@pytest.mark.parametrize(
    ("first", "second", "apart"),
    [
        (user("ann"), user("bob"), True),
        (user("ann"), user("ann"), False),
        (sso("Ops_1", "ann@x"), sso("Ops_1", "bob@x"), True),
        (sso("Ops_1", "ann@x"), sso("Leads_2", "ann@x"), False),
        (federated("bob", by="ann"), user("ann"), False),
        (federated("bob", by="ann"), federated("eve", by="ann"), False),
        (federated("bob", by="ann"), user("bob"), True),
        (user("ann"), sso("Ops_1", "bob@x"), False),
    ],
)
def test_requester_and_approver_must_be_distinct(
    first: dict[str, Any], second: dict[str, Any], apart: bool
) -> None:
    if apart:
        check(EVERYBODY, first, second)
        return
    with pytest.raises(NotAllowed, match="may be the same person"):
        check(EVERYBODY, first, second)


@pytest.mark.parametrize(
    "hat",
    [
        session("Admin", "bob"),
        session("Admin", "bob", "bob"),
        session("AWSReservedSSO_Mine", "bob@x"),
        {"type": "AWSService", "invokedBy": "events.amazonaws.com"},
        {"type": "Root", "arn": f"{IAM}:root"},
    ],
    ids=[
        "another role",
        "a source identity of one's choice",
        "a role named like IAM Identity Center's",
        "a rule",
        "the account's root",
    ],
)
def test_shared_principal_is_rejected(hat: dict[str, Any]) -> None:
    """One person could request as a user and then approve in a role session with any name."""
    for pair in ((user("ann"), hat), (hat, user("ann")), (hat, hat)):
        with pytest.raises(NotAllowed, match="does not identify an individual"):
            check(EVERYBODY, *pair)


@pytest.mark.parametrize(
    ("first", "second", "apart"),
    [
        (session("Ops", "ann"), session("Leads", "bob"), True),
        (session("Ops", "ann"), session("Ops", "bob"), False),
        (session("Ops", "x", "ann"), session("Ops", "y", "bob"), True),
        (session("Ops", "x", "ann"), session("Leads", "y", "ann"), False),
        (user("robot"), sso("Ops_1", "ann@x"), True),
        (session("Ops", "x"), sso("Ops_1", "ann@x"), True),
    ],
)
def test_personal_identities_count_as_individuals(
    first: dict[str, Any], second: dict[str, Any], apart: bool
) -> None:
    if apart:
        check(PERSONAL, first, second)
        return
    with pytest.raises(NotAllowed, match="may be the same person"):
        check(PERSONAL, first, second)


@pytest.mark.parametrize(
    ("allowed", "may"),
    [
        ([], True),
        ([f"{STS}/Leads/*"], True),
        ([f"{STS}/Other/*", f"{IAM}:user/*"], False),
        ([f"{STS}/Leads/bob"], False),
    ],
    ids=["everybody", "the role", "others", "a name that any session can have"],
)
def test_only_configured_approvers_count(allowed: list[str], may: bool) -> None:
    people = replace(PERSONAL, approvers=allowed)
    if may:
        check(people, user("ann"), session("Leads", "bob"))
        return
    with pytest.raises(NotAllowed, match="not an allowed approver"):
        check(people, user("ann"), session("Leads", "bob"))


class Trail:
    """Fake CloudTrail that returns two pages and records the request."""

    def __init__(self, *events: dict[str, Any], error: Exception | None = None) -> None:
        self.pages: list[dict[str, Any]] = [
            {"Events": []},
            {"Events": [{"CloudTrailEvent": json.dumps(e)} for e in events]},
        ]
        self.error = error
        self.request: dict[str, Any] = {}

    def reader(self, service: str) -> Trail:
        assert service == "cloudtrail"
        return self

    def get_paginator(self, name: str) -> Trail:
        assert name == "lookup_events"
        return self

    def paginate(self, **asked: Any) -> list[dict[str, Any]]:
        self.request = asked
        if self.error:
            raise self.error
        return self.pages


def event(execution: str, who: dict[str, Any]) -> dict[str, Any]:
    return {"responseElements": {"executionArn": execution}, "userIdentity": who}


def test_caller_is_matched_by_execution_arn() -> None:
    denied = {"responseElements": None, "userIdentity": user("eve")}
    trail: Any = Trail(denied, event(f"{EXECUTION}2", user("eve")), event(EXECUTION, user("ann")))
    assert caller(trail, EXECUTION, NOW) == user("ann")
    assert trail.request["StartTime"] < NOW < trail.request["EndTime"]


def test_repeated_start_does_not_change_caller() -> None:
    """StartExecution succeeds for both callers, and CloudTrail lists the newest event first."""
    trail: Any = Trail(event(EXECUTION, user("eve")), event(EXECUTION, user("ann")))
    assert caller(trail, EXECUTION, NOW) == user("ann")


@pytest.mark.parametrize(
    "trail",
    [
        Trail(),
        Trail(error=ClientError({"Error": {"Code": "AccessDenied", "Message": "no"}}, "LookupEvents")),
    ],
)
def test_missing_event_or_failed_lookup_raises(trail: Any) -> None:
    with pytest.raises(IdentityUnknown):
        caller(trail, EXECUTION, NOW)


def test_identity_without_arn_raises() -> None:
    with pytest.raises(IdentityUnknown):
        identity_of({"type": "Unknown"})
