"""Tests for the four-eyes checks based on CloudTrail identities."""

from dataclasses import replace
from datetime import UTC, datetime
from typing import Any

import pytest

from driftwarden.core.errors import IdentityUnknown, NotAllowed
from driftwarden.gate.approver_policy import ApproverPolicy
from driftwarden.gate.identity import look_up_execution_caller, parse_identity
from tests.support.scan.fake_cloudtrail import DENIED, FakeCloudTrail
from tests.support.tables import table

STS = "arn:aws:sts::111122223333:assumed-role"
IAM = "arn:aws:iam::111122223333"
NOW = datetime(2025, 1, 31, 8, 15, tzinfo=UTC)
EXECUTION = "arn:aws:states:eu-central-1:111122223333:execution:Driftwarden-decide:x"


def make_user(name: str) -> dict[str, Any]:
    return {"type": "IAMUser", "arn": f"{IAM}:user/{name}"}


def make_session(role: str, name: str, source: str = "", *, path: str = "") -> dict[str, Any]:
    context = {"sessionIssuer": {"arn": f"{IAM}:role/{path}{role}"}} | (
        {"sourceIdentity": source} if source else {}
    )
    return {"type": "AssumedRole", "arn": f"{STS}/{role}/{name}", "sessionContext": context}


def make_sso_session(role: str, name: str) -> dict[str, Any]:
    return make_session(f"AWSReservedSSO_{role}", name, path="aws-reserved/sso.amazonaws.com/eu-central-1/")


def make_federated_user(name: str, by: str) -> dict[str, Any]:
    context = {"sessionIssuer": {"type": "IAMUser", "arn": f"{IAM}:user/{by}"}}
    arn = "arn:aws:sts::111122223333:federated-user"
    return {"type": "FederatedUser", "arn": f"{arn}/{name}", "sessionContext": context}


DEFAULT_POLICY = ApproverPolicy()
PERSONAL_POLICY = ApproverPolicy(personal_identities=[f"{STS}/Ops/*", f"{STS}/Leads/*", f"{IAM}:user/robot"])


def check(policy: ApproverPolicy, first: dict[str, Any], *others: dict[str, Any]) -> None:
    requester, *approvers = (parse_identity(item, policy.personal_identities) for item in (first, *others))
    policy.check(requester, approvers)


@pytest.mark.parametrize(
    ("first", "second", "distinct"),
    [
        (make_user("ann"), make_user("bob"), True),
        (make_user("ann"), make_user("ann"), False),
        (make_sso_session("Ops_1", "ann@x"), make_sso_session("Ops_1", "bob@x"), True),
        (make_sso_session("Ops_1", "ann@x"), make_sso_session("Leads_2", "ann@x"), False),
        (make_federated_user("bob", by="ann"), make_user("ann"), False),
        (make_federated_user("bob", by="ann"), make_federated_user("eve", by="ann"), False),
        (make_federated_user("bob", by="ann"), make_user("bob"), True),
        (make_user("ann"), make_sso_session("Ops_1", "bob@x"), False),
    ],
)
def test_requester_and_approver_must_be_distinct(
    first: dict[str, Any], second: dict[str, Any], distinct: bool
) -> None:
    if distinct:
        check(DEFAULT_POLICY, first, second)
        return
    with pytest.raises(NotAllowed, match="may be the same person"):
        check(DEFAULT_POLICY, first, second)


@pytest.mark.parametrize(
    "principal",
    [
        make_session("Admin", "bob"),
        make_session("Admin", "bob", "bob"),
        make_session("AWSReservedSSO_Mine", "bob@x"),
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
def test_shared_principal_is_rejected(principal: dict[str, Any]) -> None:
    """One person could request as a user and then approve in a role session with any name."""
    for pair in ((make_user("ann"), principal), (principal, make_user("ann")), (principal, principal)):
        with pytest.raises(NotAllowed, match="does not identify an individual"):
            check(DEFAULT_POLICY, *pair)


@pytest.mark.parametrize(
    ("first", "second", "distinct"),
    [
        (make_session("Ops", "ann"), make_session("Leads", "bob"), True),
        (make_session("Ops", "ann"), make_session("Ops", "bob"), False),
        (make_session("Ops", "x", "ann"), make_session("Ops", "y", "bob"), False),
        (make_session("Ops", "x"), make_session("Ops", "x", "bob"), False),
        (make_session("Ops", "x", "ann"), make_session("Leads", "y", "bob"), True),
        (make_session("Ops", "x", "ann"), make_session("Leads", "y", "ann"), False),
        (make_user("robot"), make_sso_session("Ops_1", "ann@x"), True),
        (make_session("Ops", "x"), make_sso_session("Ops_1", "ann@x"), True),
    ],
)
def test_personal_identities_count_as_individuals(
    first: dict[str, Any], second: dict[str, Any], distinct: bool
) -> None:
    if distinct:
        check(PERSONAL_POLICY, first, second)
        return
    with pytest.raises(NotAllowed, match="may be the same person"):
        check(PERSONAL_POLICY, first, second)


@pytest.mark.parametrize(
    ("allowed", "accepted"),
    [
        ([], True),
        ([f"{STS}/Leads/*"], True),
        ([f"{STS}/Other/*", f"{IAM}:user/*"], False),
        ([f"{STS}/Leads/bob"], False),
    ],
    ids=["everybody", "the role", "others", "a name that any session can have"],
)
def test_only_configured_approvers_count(allowed: list[str], accepted: bool) -> None:
    policy = replace(PERSONAL_POLICY, approvers=allowed)
    if accepted:
        check(policy, make_user("ann"), make_session("Leads", "bob"))
        return
    with pytest.raises(NotAllowed, match="not an allowed approver"):
        check(policy, make_user("ann"), make_session("Leads", "bob"))


def make_event(execution: str, identity: dict[str, Any]) -> dict[str, Any]:
    return {"responseElements": {"executionArn": execution}, "userIdentity": identity}


def test_caller_is_matched_by_execution_arn() -> None:
    denied = {"responseElements": None, "userIdentity": make_user("eve")}
    trail = FakeCloudTrail(
        EventName=[
            [],
            [denied, make_event(f"{EXECUTION}2", make_user("eve")), make_event(EXECUTION, make_user("ann"))],
        ]
    )
    assert look_up_execution_caller(trail.clients, EXECUTION, NOW) == make_user("ann")
    assert trail.requests[0]["StartTime"] < NOW < trail.requests[0]["EndTime"]


def test_repeated_start_does_not_change_caller() -> None:
    """StartExecution succeeds for both callers, and CloudTrail lists the newest event first."""
    trail = FakeCloudTrail(
        EventName=[[], [make_event(EXECUTION, make_user("eve")), make_event(EXECUTION, make_user("ann"))]]
    )
    assert look_up_execution_caller(trail.clients, EXECUTION, NOW) == make_user("ann")


@pytest.mark.parametrize(
    "trail",
    [
        FakeCloudTrail(),
        FakeCloudTrail(EventName=[DENIED]),
    ],
)
def test_missing_event_or_failed_lookup_raises(trail: FakeCloudTrail) -> None:
    with pytest.raises(IdentityUnknown):
        look_up_execution_caller(trail.clients, EXECUTION, NOW)


def test_identity_without_arn_raises() -> None:
    with pytest.raises(IdentityUnknown):
        parse_identity({"type": "Unknown"})


@pytest.mark.parametrize("kind", ["user", "federated", "identity center"])
def test_renamed_user_is_the_same_person(kind: str) -> None:
    def make(name: str, unique_id: str) -> dict[str, Any]:
        if kind == "identity center":
            return {**make_sso_session("Ops_1", name), "onBehalfOf": {"userId": unique_id}}
        user = {**make_user(name), "principalId": unique_id}
        federated = {**make_federated_user("session", by=name), "sessionContext": {"sessionIssuer": user}}
        return user if kind == "user" else federated

    check(DEFAULT_POLICY, make("ann", "1"), make("bob", "2"))
    with pytest.raises(NotAllowed, match="may be the same person"):
        check(DEFAULT_POLICY, make("ann", "1"), make("bob", "1"))


def test_two_people_can_approve() -> None:
    check(DEFAULT_POLICY, make_user("ann"), make_user("bob"), make_user("eve"))


def test_one_person_cannot_approve_twice() -> None:
    with pytest.raises(NotAllowed, match="so they count once"):
        check(DEFAULT_POLICY, make_user("ann"), make_user("bob"), make_user("bob"))


def test_two_sessions_of_a_personal_role_are_one_approver() -> None:
    sessions = (make_session("Ops", "x", "bob"), make_user("eve"), make_session("Ops", "y", "zoe"))
    with pytest.raises(NotAllowed, match="so they count once"):
        check(PERSONAL_POLICY, make_user("ann"), *sessions)


def test_listed_role_of_identity_center_is_one_person() -> None:
    policy = ApproverPolicy(personal_identities=[f"{STS}/AWSReservedSSO_Ops_1/*"])
    ann = make_sso_session("Ops_1", "ann")
    check(policy, ann, make_sso_session("Leads_2", "bob"))
    for other in (make_sso_session("Ops_1", "bob"), make_sso_session("Leads_2", "ann"), make_user("bob")):
        with pytest.raises(NotAllowed, match="may be the same person"):
            check(policy, ann, other)


def test_federated_user_without_an_issuer_arn_is_not_an_individual() -> None:
    """The caller chooses a federated user's name, so that name cannot stand in."""
    caller = make_federated_user("bob", by="ann") | {"sessionContext": {"sessionIssuer": {"type": "IAMUser"}}}
    with pytest.raises(NotAllowed, match="does not identify an individual"):
        check(DEFAULT_POLICY, make_user("ann"), caller)


@table(
    "requested_by, decided_by",
    {
        "same user": (f"{IAM}:user/ann", f"{IAM}:user/ann"),
        "shared role": (f"{STS}/Admin/a", f"{STS}/Admin/b"),
        "personal role": (f"{STS}/Ops/a", f"{STS}/Ops/b"),
        "two permission sets": (f"{STS}/AWSReservedSSO_A/ann", f"{STS}/AWSReservedSSO_B/ann"),
    },
)
def test_reported_names_show_one_person(requested_by: str, decided_by: str) -> None:
    with pytest.raises(NotAllowed, match="your own user or role"):
        PERSONAL_POLICY.refuse_self_approval(requested_by, decided_by)


@table(
    "requested_by, decided_by",
    {
        "no requester": (None, "ann"),
        "no approver": ("ann", None),
        "two users": (f"{IAM}:user/ann", f"{IAM}:user/bob"),
        "two personal roles": (f"{STS}/Ops/a", f"{STS}/Leads/a"),
    },
)
def test_reported_names_leave_the_check_to_cloudtrail(
    requested_by: str | None, decided_by: str | None
) -> None:
    PERSONAL_POLICY.refuse_self_approval(requested_by, decided_by)
