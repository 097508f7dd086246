"""Semantic comparison of IAM policies and other JSON documents."""

import json
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.core.model import UNKNOWN, ResourceState
from driftwarden.properties.canonical.policy import normalize_policy
from driftwarden.properties.rules.context import ComparisonResult

Diff = Callable[..., ComparisonResult]
MakeSibling = Callable[..., ResourceState]


ROLE = "arn:aws:iam::111122223333:role/reader"
BUCKET = "arn:aws:s3:::invoices"


def build_policy(**changes: Any) -> Any:
    statement = {
        "Sid": "Read",
        "Effect": "Allow",
        "Principal": {"AWS": ROLE},
        "Action": ["s3:GetObject", "s3:ListBucket"],
        "Resource": [BUCKET, f"{BUCKET}/*"],
        "Condition": {"StringEquals": {"aws:SourceAccount": "111122223333"}},
    }
    return {"Version": "2012-10-17", "Statement": [{**statement, **changes}]}


def diff_policies(diff: Diff, template: Any, live: Any, **context: Any) -> Any:
    kind = "AWS::S3::BucketPolicy"
    return diff(kind, {"PolicyDocument": template}, {"PolicyDocument": live}, **context).changes


EQUIVALENT = {
    "one element or a list of one": (build_policy(Action="s3:Get*"), build_policy(Action=["s3:Get*"])),
    "a statement that is not in a list": (
        build_policy(),
        {"Version": "2012-10-17", "Statement": build_policy()["Statement"][0]},
    ),
    "the order of actions": (build_policy(), build_policy(Action=["s3:ListBucket", "s3:GetObject"])),
    "the order of resources": (build_policy(), build_policy(Resource=[f"{BUCKET}/*", BUCKET])),
    "the case of actions": (build_policy(), build_policy(Action=["S3:getobject", "s3:LISTBucket"])),
    "an action named twice": (build_policy(Action=["s3:Get*"]), build_policy(Action=["s3:Get*", "s3:Get*"])),
    "an account and its root": (
        build_policy(Principal={"AWS": "444455556666"}),
        build_policy(Principal={"AWS": "arn:aws:iam::444455556666:root"}),
    ),
    "everybody": (build_policy(Principal="*"), build_policy(Principal={"AWS": "*"})),
    "booleans in conditions": (
        build_policy(Condition={"Bool": {"aws:SecureTransport": False}}),
        build_policy(Condition={"Bool": {"aws:SecureTransport": ["false"]}}),
    ),
    "an empty condition and none": (
        {"Statement": [{"Effect": "Allow", "Action": "a:b", "Condition": {}}]},
        {"Statement": [{"Effect": "Allow", "Action": "a:b"}]},
    ),
    "an object and its JSON text": (build_policy(), json.dumps(build_policy()).replace("/", "\\/")),
}

DIFFERENT = {
    "a wider action": build_policy(Action=["s3:*", "s3:ListBucket"]),
    "one action more": build_policy(Action=["s3:GetObject", "s3:ListBucket", "s3:PutObject"]),
    "another resource": build_policy(Resource=["*"]),
    "the case of a resource": build_policy(Resource=[BUCKET.upper(), f"{BUCKET}/*"]),
    "deny for allow": build_policy(Effect="Deny"),
    "another principal": build_policy(Principal={"AWS": "*"}),
    "a service for an account": build_policy(Principal={"Service": ROLE}),
    "a NotAction for an Action": {
        "Version": "2012-10-17",
        "Statement": [
            {"NotAction" if k == "Action" else k: v for k, v in build_policy()["Statement"][0].items()}
        ],
    },
    "a changed aws: condition": build_policy(
        Condition={"StringEquals": {"aws:SourceAccount": "444455556666"}}
    ),
    "a laxer condition operator": build_policy(
        Condition={"StringLike": {"aws:SourceAccount": "111122223333"}}
    ),
    "no condition": {
        "Version": "2012-10-17",
        "Statement": [{k: v for k, v in build_policy()["Statement"][0].items() if k != "Condition"}],
    },
    "an older policy language": {**build_policy(), "Version": "2008-10-17"},
    "one statement more": {
        "Version": "2012-10-17",
        "Statement": [*build_policy()["Statement"], {"Effect": "Allow", "Action": "*", "Resource": "*"}],
    },
}


@pytest.mark.parametrize("case", EQUIVALENT)
def test_equivalent_policy_is_clean(diff: Diff, case: str) -> None:
    left, right = EQUIVALENT[case]
    assert diff_policies(diff, left, right) == ()
    assert diff_policies(diff, right, left) == ()


@pytest.mark.parametrize("case", DIFFERENT)
def test_different_policy_is_drift(diff: Diff, case: str) -> None:
    for observed in (None, {"PolicyDocument": build_policy()}):
        assert diff_policies(diff, build_policy(), DIFFERENT[case], observed=observed)


@pytest.mark.parametrize("case", EQUIVALENT)
def test_normalization_is_idempotent(case: str) -> None:
    once = normalize_policy(EQUIVALENT[case][0])
    assert normalize_policy(once) == once


def test_statement_order_is_ignored(diff: Diff) -> None:
    both = [*build_policy()["Statement"], *build_policy(Effect="Deny", Sid="No")["Statement"]]
    assert diff_policies(diff, {"Statement": both}, {"Statement": both[::-1]}) == ()


def test_change_path_names_the_policy_element(diff: Diff) -> None:
    (change,) = diff_policies(diff, build_policy(), DIFFERENT["deny for allow"])
    assert change.path == ("PolicyDocument", "Statement")
    assert change.expected == build_policy()["Statement"]


def test_omitted_resource_means_the_attached_resource(diff: Diff) -> None:
    def policy_for(**resource: str) -> dict[str, Any]:
        statement = {"Effect": "Allow", "Principal": {"AWS": ROLE}, "Action": "elasticfilesystem:ClientMount"}
        return {"FileSystemPolicy": {"Statement": [statement | resource]}}

    own = "arn:aws:elasticfilesystem:eu-west-1:111122223333:file-system/subject"
    kind, template = "AWS::EFS::FileSystem", policy_for()
    assert diff(kind, template, policy_for(Resource=own)).changes == ()
    for other in (f"{own}2", "*", own.replace("111122223333", "444455556666")):
        assert diff(kind, template, policy_for(Resource=other)).changes


def test_emptied_condition_operator_is_drift(diff: Diff) -> None:
    assert diff_policies(diff, build_policy(), build_policy(Condition={"StringEquals": {}}))


class TestPrincipalIds:
    UNIQUE = "AROAEXAMPLEREADER0001"

    def build_role(self, neighbour: MakeSibling) -> Any:
        return neighbour("AWS::IAM::Role", attributes={"Arn": ROLE, "RoleId": self.UNIQUE})

    def test_recorded_role_id_matches_its_arn(self, diff: Diff, make_sibling: MakeSibling) -> None:
        live = build_policy(Principal={"AWS": self.UNIQUE})
        assert diff_policies(diff, build_policy(), live, neighbours=(self.build_role(make_sibling),)) == ()

    def test_unknown_role_id_is_drift(self, diff: Diff, make_sibling: MakeSibling) -> None:
        live = build_policy(Principal={"AWS": "AROAEXAMPLEGONE99999"})
        assert diff_policies(diff, build_policy(), live, neighbours=(self.build_role(make_sibling),))
        assert diff_policies(diff, build_policy(), build_policy(Principal={"AWS": self.UNIQUE}))

    def test_origin_access_identity_matches_its_canonical_id(
        self, diff: Diff, make_sibling: MakeSibling
    ) -> None:
        oai = make_sibling(
            "AWS::CloudFront::CloudFrontOriginAccessIdentity",
            physical_id="E2EXAMPLE",
            attributes={"S3CanonicalUserId": "c0ffee"},
        )
        declared = build_policy(Principal={"CanonicalUser": "c0ffee"})
        prefix = "arn:aws:iam::cloudfront:user/CloudFront Origin Access Identity "
        same, other = (build_policy(Principal={"AWS": prefix + name}) for name in ("E2EXAMPLE", "E9OTHER"))
        assert diff_policies(diff, declared, same, neighbours=(oai,)) == ()
        assert diff_policies(diff, declared, other, neighbours=(oai,))


def test_unknown_value_hides_no_other_policy_edit(diff: Diff) -> None:
    unknown = build_policy(Condition={"StringEquals": {"sts:ExternalId": UNKNOWN}})
    live = build_policy(Condition={"StringEquals": {"sts:ExternalId": "x-1"}})
    assert diff_policies(diff, unknown, live) == ()
    assert diff_policies(
        diff, unknown, build_policy(Effect="Deny", Condition=live["Statement"][0]["Condition"])
    )


class TestOtherDocuments:
    def test_json_formatting_and_key_order_are_ignored(self, diff: Diff) -> None:
        left, right = '{"A": 1, "B": [1, 2]}', '{"B":[1,2],"A":1}'
        kind = "AWS::CloudWatch::Dashboard"
        assert diff(kind, {"DashboardBody": left}, {"DashboardBody": right}).changes == ()
        assert diff(kind, {"DashboardBody": left}, {"DashboardBody": '{"A":1,"B":[2,1]}'}).changes

    def test_user_text_is_compared_verbatim(self, diff: Diff) -> None:
        for name, kind in (("Value", "AWS::SSM::Parameter"), ("SecretString", "AWS::SecretsManager::Secret")):
            assert diff(kind, {name: '{"a": 1}'}, {name: '{"a":1}'}).changes

    def test_event_patterns_detect_type_changes_and_added_keys(self, diff: Diff) -> None:
        pattern, kind = {"detail": {"code": [5]}}, "AWS::Events::Rule"
        assert diff(kind, {"EventPattern": pattern}, {"EventPattern": json.dumps(pattern)}).changes == ()
        for other in ({"detail": {"code": ["5"]}}, {**pattern, "source": ["a"]}):
            assert diff(kind, {"EventPattern": pattern}, {"EventPattern": other}).changes
