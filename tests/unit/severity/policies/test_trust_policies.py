"""A trust policy is rated by who can now assume the role."""

from typing import Any

import pytest

from driftwarden.core.difference import Difference
from driftwarden.severity.classify import classify_change

GITHUB = "token.actions.githubusercontent.com"
ASSUME = "sts:AssumeRoleWithWebIdentity"
TAGS = {"Action": [ASSUME, "sts:TagSession"]}
MAIN = "repo:acme/shop:ref:refs/heads/main"
RELEASE = "repo:acme/shop:ref:refs/heads/release/2"
WITH_IDS = "repo:acme@1/shop@2:ref:refs/heads/main"

BRANCH = ("high", "another branch of a trusted repository can assume this role")
SESSION_TAGS = ("high", "trusted callers can set session tags")
EVERY_REPOSITORY = ("critical", "every GitHub repository can assume this role")
OTHER_OWNER = ("critical", "another GitHub owner can assume this role")
FEDERATED = ("critical", "additional federated identities can assume this role")


def trust(
    *subjects: str, issuer: str = GITHUB, operator: str = "StringLike", **claims: Any
) -> dict[str, Any]:
    claims = {"aud": "sts.amazonaws.com", **claims}
    condition = {"StringEquals": {f"{issuer}:{name}": value for name, value in claims.items() if value}}
    if subjects:
        condition.setdefault(operator, {})[f"{issuer}:sub"] = list(subjects)
    provider = {"Federated": f"arn:aws:iam::111122223333:oidc-provider/{issuer}"}
    return {"Effect": "Allow", "Principal": provider, "Action": ASSUME, "Condition": condition}


def rate(before: list[Any], after: list[Any]) -> tuple[str, str]:
    change = Difference(path=("AssumeRolePolicyDocument", "Statement"), expected=before, live=after)
    severity = classify_change(change, "AWS::IAM::Role")
    return severity.level.value, severity.reason


@pytest.mark.parametrize(
    ("expected", "added", "rating"),
    [
        (MAIN, RELEASE, BRANCH),
        ("repo:acme/shop:environment:prod", RELEASE, BRANCH),
        ("repo:acme/*:ref:refs/heads/main", RELEASE, BRANCH),
        (WITH_IDS, "repo:acme@1/shop@2:ref:refs/heads/next", BRANCH),
        (WITH_IDS, "repo:acme@1/shop@9:ref:refs/heads/main", FEDERATED),
        (WITH_IDS, "repo:acme@9/shop@2:ref:refs/heads/main", OTHER_OWNER),
        (WITH_IDS, MAIN, FEDERATED),
        (MAIN, WITH_IDS, FEDERATED),
        (MAIN, "repo:acme/shop:ref:refs/heads/*", FEDERATED),
        (MAIN, "repo:acme/shop:ref:refs/heads/v?", FEDERATED),
        (MAIN, "repo:acme/shop:ref:refs/tags/v1", FEDERATED),
        (MAIN, "repo:acme/shop:environment:prod", FEDERATED),
        (MAIN, "repo:acme/shop:pull_request", FEDERATED),
        (MAIN, "repo:acme/shop2:ref:refs/heads/main", FEDERATED),
        (MAIN, "repo:acme/*", FEDERATED),
        (MAIN, "repo:acme*", OTHER_OWNER),
        (MAIN, "repo:*/shop:*", OTHER_OWNER),
        (MAIN, "repo:mallory/shop:ref:refs/heads/main", OTHER_OWNER),
        (MAIN, "repo:*:ref:refs/heads/main", EVERY_REPOSITORY),
        (MAIN, "repo:*/*", EVERY_REPOSITORY),
        (MAIN, "*", EVERY_REPOSITORY),
        (MAIN, "repo:*:environment:prod", EVERY_REPOSITORY),
        (MAIN, "*:acme/shop:*", FEDERATED),
    ],
)
def test_added_subject_is_rated_by_whom_it_admits(expected: str, added: str, rating: Any) -> None:
    assert rate([trust(expected)], [trust(expected, added)]) == rating
    assert rate([trust(expected)], [trust(expected), trust(added)]) == rating


@pytest.mark.parametrize(
    ("live", "rating"),
    [
        ([trust()], EVERY_REPOSITORY),
        ([trust(RELEASE), trust("repo:mallory/a:*"), trust()], EVERY_REPOSITORY),
        ([trust(RELEASE, "repo:mallory/a:*")], OTHER_OWNER),
        ([trust(repository_owner_id="1")], FEDERATED),
        ([trust(MAIN, operator="StringNotLike")], FEDERATED),
        ([trust(MAIN, operator="StringLikeIfExists")], FEDERATED),
        ([trust(MAIN, RELEASE, operator="ForAllValues:StringLike")], FEDERATED),
        ([trust(MAIN, RELEASE, operator="ForAnyValue:StringLike")], BRANCH),
        ([trust(MAIN, aud="")], FEDERATED),
        ([trust(MAIN, RELEASE, aud=["sts.amazonaws.com", "other"])], FEDERATED),
        ([trust(RELEASE, aud="")], FEDERATED),
        ([trust(RELEASE, operator="StringEquals")], BRANCH),
        ([trust(RELEASE, issuer="gitlab.com")], FEDERATED),
        ([trust(RELEASE, issuer=f"{GITHUB}.example.com")], FEDERATED),
        ([trust(MAIN) | TAGS], SESSION_TAGS),
        ([trust(MAIN, RELEASE) | TAGS], BRANCH),
        ([trust() | TAGS], EVERY_REPOSITORY),
        ([trust(MAIN), trust() | {"Action": "sts:TagSession"}], FEDERATED),
        ([trust(MAIN) | {"Action": "sts:*"}], FEDERATED),
    ],
)
def test_only_a_branch_or_session_tags_are_below_critical(live: Any, rating: Any) -> None:
    assert rate([trust(MAIN)], live) == rating


def test_branch_of_another_provider_is_critical() -> None:
    before, after = (trust(*subjects, issuer="gitlab.com") for subjects in ([MAIN], [MAIN, RELEASE]))
    assert rate([before], [after]) == FEDERATED
    assert rate([before], [before | TAGS]) == SESSION_TAGS


def test_subject_that_admitted_nobody_makes_no_repository_trusted() -> None:
    assert rate([trust("repo:acme/shop:*", operator="StringEquals")], [trust(MAIN)]) == FEDERATED


def test_merged_subjects_admit_nobody_new() -> None:
    assert rate([trust(MAIN), trust(RELEASE)], [trust(MAIN, RELEASE)])[0] == "medium"


def test_removed_deny_admits_federated_identities() -> None:
    deny = trust(MAIN, operator="StringNotLike") | {"Effect": "Deny"}
    assert rate([trust(), deny], [trust()]) == FEDERATED
    assert rate([trust(), deny | {"Action": "sts:TagSession"}], [trust()])[0] == "high"
    assert rate([trust(MAIN)], [trust(), deny]) == FEDERATED


@pytest.mark.parametrize(("added", "level"), [(RELEASE, "high"), ("repo:acme/shop:*", "critical")])
def test_deny_may_exempt_another_branch(added: str, level: str) -> None:
    before, after = (
        trust(*subjects, operator="StringNotLike") | {"Effect": "Deny"}
        for subjects in ([MAIN], [MAIN, added])
    )
    assert rate([trust(), before], [trust(), after])[0] == level


def test_session_tags_for_a_trusted_account_add_no_account() -> None:
    account = {"Effect": "Allow", "Principal": {"AWS": "111122223333"}, "Action": "sts:AssumeRole"}
    assert rate([account], [account | {"Action": ["sts:AssumeRole", "sts:TagSession"]}]) == SESSION_TAGS


def test_required_subject_narrows_the_trust() -> None:
    assert rate([trust(MAIN, operator="ForAllValues:StringLike")], [trust(MAIN)])[0] == "low"


def test_other_condition_for_a_trusted_account_adds_no_account() -> None:
    account = {"Effect": "Allow", "Principal": {"AWS": "111122223333"}, "Action": "sts:AssumeRole"}
    before, after = (account | {"Condition": {"StringEquals": {"sts:ExternalId": value}}} for value in "ab")
    assert rate([before], [after]) == ("high", "the trust policy's conditions admit other requests")
