"""Conditions are compared by the requests that they admit, in the same way for Allow and Deny."""

from typing import Any

import pytest

from driftwarden.core.difference import Difference
from driftwarden.severity.classify import StackClassifier

OWN = "111122223333"
STRANGER = "777788889999"
PUBLIC = {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::a/*"}
GRANT = {**PUBLIC, "Principal": {"AWS": OWN}}
DENY = {**GRANT, "Effect": "Deny"}
MFA = "aws:MultiFactorAuthPresent"
TOPIC = f"arn:aws:sns:eu-west-1:{OWN}:orders"


def parse(text: str) -> dict[str, Any]:
    """Parse `operator key value...`, or several of them with `&` between."""
    conditions = (part.split() for part in text.split("&"))
    return {"Condition": {operator: {key: values} for operator, key, *values in conditions}}


def rate(before: list[Any], after: list[Any]) -> str:
    change = Difference(path=("PolicyDocument", "Statement"), expected=before, live=after)
    return StackClassifier({}, {OWN, "o-own"}).classify(change, "AWS::S3::BucketPolicy", {}).level.value


@pytest.mark.parametrize(
    ("narrow", "wide"),
    [
        ("StringEquals aws:PrincipalOrgID o-own", "StringEqualsIfExists aws:PrincipalOrgID o-own"),
        ("StringEquals aws:SourceVpc vpc-1", "ForAllValues:StringEquals AWS:sourcevpc vpc-1"),
        (f"Bool {MFA} false", f"BoolIfExists {MFA} False"),
        (f"Bool {MFA} true", f"Null {MFA} false"),
        (f"Null {MFA} true", f"BoolIfExists {MFA} false"),
        ("ForAllValues:StringEquals k a & Null k false", "ForAllValues:StringEquals k a"),
        ("ForAnyValue:StringEqualsIfExists k a", "ForAnyValue:StringEqualsIfExists k a b"),
        ("StringEquals k a", "StringEqualsIgnoreCase k A"),
        ("StringEquals k a*", "StringLike k a*"),
        ("StringLike k a?", "StringLike k a*"),
        ("StringLike k ab", "StringLike k a?"),
        ("StringLike k home/${aws:username}", "StringLike k home/*"),
        ("StringNotLike k a*", "StringNotEquals k ab"),
        ("StringEquals aws:SourceVpce vpce-1", "StringNotEquals aws:SourceVpce vpce-2"),
        (f"StringEquals aws:SourceArn {TOPIC}", f"ArnEquals aws:SourceArn arn:aws:sns:*:{OWN}:*"),
        ("ArnLike k arn:aws:sns:*:*:a", "StringLike k arn:aws:sns:*:*:a"),
        ("IpAddress aws:SourceIp 192.0.2.7", "IpAddress aws:SourceIp 192.0.2.0/24"),
        ("NotIpAddress aws:SourceIp 192.0.2.0/24", "NotIpAddress aws:SourceIp 192.0.2.7/32"),
        ("IpAddress aws:SourceIp 192.0.2.0/24", "NotIpAddress aws:SourceIp 198.51.100.0/24"),
        ("NumericLessThan k 900", "NumericLessThan k 3600"),
        ("NumericGreaterThan k 5", "NumericGreaterThanEquals k 5.0"),
        ("DateLessThan k 2026-01-01T00:00:00+02:00", "DateLessThan k 1767225600"),
    ],
)
def test_narrower_condition_narrows_an_allow_and_weakens_a_deny(narrow: str, wide: str) -> None:
    assert rate([GRANT | parse(wide)], [GRANT | parse(narrow)]) == "low"
    assert rate([GRANT | parse(narrow)], [GRANT | parse(wide)]) == "high"
    assert rate([DENY | parse(narrow)], [DENY | parse(wide)]) == "low"
    assert rate([DENY | parse(wide)], [DENY | parse(narrow)]) == "high"


@pytest.mark.parametrize(
    ("first", "second"),
    [
        ("StringEquals k a", "StringEquals other a"),
        ("StringEquals k a", "ForAllValues:StringEquals k a"),
        ("StringEquals k a", "StringNotEquals k b"),
        ("StringEquals k a*", "StringEquals k ab"),
        ("StringEqualsIgnoreCase k a", "StringLike k a*"),
        ("StringLike k ${*}", "StringLike k ${aws:username}"),
        ("StringLike k *name*", "StringLike k ${aws:username}"),
        ("StringLike k ?", "StringLike k ${aws:username}"),
        ("StringLike k 10.0.0.0/8", "StringLike k 10.1.0.0/16"),
        ("StringLike aws:SourceVpce vpce-1*", "StringNotEquals aws:SourceVpce vpce-12"),
        ("StringEquals k a", "ArnEquals k a"),
        ("StringNotLike aws:SourceArn arn:*:orders", f"StringEquals aws:SourceArn {TOPIC}"),
        ("ArnLike k arn:aws:*", f"ArnLike k {TOPIC}"),
        ("IpAddress aws:SourceIp ::/0", "IpAddress aws:SourceIp 192.0.2.7"),
        ("IpAddress aws:SourceIp 192.0.2.0/24", "NotIpAddress aws:SourceIp 192.0.2.7"),
        ("NumericLessThan k 5", "NumericLessThan k many"),
        ("ForAnyValue:StringEqualsIfExists k a", "Null k true"),
        ("NewOperator k a", "NewOperator k a b"),
    ],
)
def test_condition_that_may_admit_other_requests_is_not_narrower(first: str, second: str) -> None:
    assert rate([GRANT | parse(first)], [GRANT | parse(second)]) == "high"
    assert rate([GRANT | parse(second)], [GRANT | parse(first)]) == "high"


@pytest.mark.parametrize(
    ("operator", "level"), [("StringEquals", "medium"), ("ForAllValues:StringEquals", "high")]
)
def test_merged_statements_allow_the_same_if_their_values_are_alternatives(operator: str, level: str) -> None:
    separate = [GRANT | parse(f"{operator} k {value}") for value in "ab"]
    assert rate(separate, [GRANT | parse(f"{operator} k a b")]) == level
    assert rate(separate, [GRANT | parse(f"{operator} k a b c")]) == "high"


@pytest.mark.parametrize(
    ("values", "level"),
    [
        (f"s3:DataAccessPointAccount {OWN}", "high"),
        (f"s3:DataAccessPointAccount {STRANGER}", "critical"),
        (f"s3:DataAccessPointArn arn:aws:s3:eu-west-1:{OWN}:accesspoint/*", "high"),
        ("aws:PrincipalOrgPaths o-own/r-1/*", "high"),
        ("aws:PrincipalOrgPaths o-other/r-1/*", "critical"),
        ("aws:PrincipalOrgPaths o-*", "critical"),
        ("aws:SourceArn arn:aws:s3:*:*:shop", "high"),
        ("aws:SourceArn arn:aws:s3:::shop-*", "critical"),
        ("aws:SourceArn arn:aws:s3:*:*:accesspoint/shop", "critical"),
        (f"aws:userid {OWN}:* AROAEXAMPLE:*", "high"),
        (f"aws:userid {STRANGER}:*", "critical"),
        (f"aws:userid {STRANGER}:bob", "critical"),
        ("aws:userid *:bob", "critical"),
        ("aws:userid anonymous", "critical"),
        ("aws:PrincipalAccount ????????????", "critical"),
        ("lambda:FunctionUrlAuthType AWS_IAM", "critical"),
    ],
)
def test_same_callers_are_fixed_in_an_allow_and_a_deny(values: str, level: str) -> None:
    assert rate([], [PUBLIC | parse(f"StringLike {values}")]) == level
    if STRANGER not in values and "o-other" not in values:
        limit = {**PUBLIC, "Effect": "Deny"} | parse(f"StringNotLike {values}")
        assert rate([limit], [limit, PUBLIC]) == level


@pytest.mark.parametrize(
    ("condition", "level"),
    [
        ("ForAllValues:StringLike aws:PrincipalOrgPaths o-own/* & Null aws:PrincipalOrgPaths false", "high"),
        ("ForAllValues:StringLike aws:PrincipalOrgPaths o-own/* & Null aws:SourceVpc false", "critical"),
        ("ForAnyValue:StringLikeIfExists aws:PrincipalOrgPaths o-own/*", "critical"),
        (f"NumericGreaterThan aws:PrincipalAccount {OWN}", "critical"),
        ("IpAddress aws:SourceIp 11.0.0.0/8 12.0.0.0/8", "critical"),
    ],
)
def test_grant_is_public_if_a_stranger_may_pass(condition: str, level: str) -> None:
    assert rate([], [PUBLIC | parse(condition)]) == level


def test_account_under_if_exists_gets_access() -> None:
    before, after = (parse(f"StringEqualsIfExists aws:SourceAccount {OWN} {more}") for more in ("", STRANGER))
    assert rate([GRANT | before], [GRANT | after]) == "critical"


def test_lists_of_many_conditions_are_not_multiplied() -> None:
    lists = {f"key{index:02}": ["a", "b"] for index in range(40)}
    separate = [GRANT | parse(f"StringEquals key39 {value}") for value in "ab"]
    assert rate(separate, [GRANT | {"Condition": {"StringEquals": lists}}]) == "high"
