"""Severity of IAM policy changes."""

from __future__ import annotations

import json
from typing import Any

import pytest

from driftwarden.model import ABSENT, Change, Level
from driftwarden.severity.judge import judge

OURS = {"Effect": "Allow", "Principal": {"AWS": "111122223333"}, "Action": "sqs:SendMessage", "Resource": "*"}


def allow(actions: Any, resources: Any = "*", **more: Any) -> dict[str, Any]:
    return {"Effect": "Allow", "Action": actions, "Resource": resources, **more}


def told(kind: str, before: list[Any], after: list[Any], name: str = "PolicyDocument") -> tuple[str, str]:
    change = Change(path=(name, "Statement"), state=before, aws=after)
    found = judge(change, f"AWS::{kind}")
    return found.rule, found.level.value


class TestWhoMayCall:
    def test_wildcard_principal_is_critical(self) -> None:
        public = {**OURS, "Principal": "*"}
        assert told("SQS::QueuePolicy", [OURS], [public]) == ("P-RES-PUB", "critical")
        assert told("S3::BucketPolicy", [], [{**public, "Action": "s3:GetObject"}]) == (
            "P-S3-POL-R",
            "critical",
        )
        assert told("S3::BucketPolicy", [], [{**public, "Action": "s3:*"}]) == ("P-S3-POL-W", "critical")

    @pytest.mark.parametrize(
        "condition",
        [
            {"StringEquals": {"aws:SourceAccount": "111122223333"}},
            {"ArnLike": {"aws:SourceArn": "arn:aws:sns:us-east-1:111122223333:*"}},
            {"StringEquals": {"AWS:PrincipalOrgID": "o-abc"}},
            {"IpAddress": {"aws:SourceIp": ["10.0.0.0/8"]}},
        ],
    )
    def test_wildcard_with_caller_condition_is_high(self, condition: Any) -> None:
        bound = {**OURS, "Principal": "*", "Condition": condition}
        assert told("SQS::QueuePolicy", [OURS], [OURS, bound]) == ("P-RES-X", "high")

    @pytest.mark.parametrize(
        "condition",
        [
            {"Bool": {"aws:SecureTransport": "true"}},
            {"StringLike": {"aws:SourceArn": "arn:aws:sns:*:*:*"}},
            {"StringEqualsIfExists": {"aws:SourceAccount": "111122223333"}},
            {"StringNotEquals": {"aws:SourceAccount": "111122223333"}},
            {"ForAllValues:StringEquals": {"aws:PrincipalOrgID": "o-abc"}},
            {"IpAddress": {"aws:SourceIp": ["10.0.0.0/8", "0.0.0.0/0"]}},
            {"StringEquals": {"aws:PrincipalAccount": "${aws:SourceAccount}"}},
        ],
    )
    def test_wildcard_with_weak_condition_is_critical(self, condition: Any) -> None:
        loose = {**OURS, "Principal": {"AWS": "*"}, "Condition": condition}
        assert told("SQS::QueuePolicy", [OURS], [OURS, loose]) == ("P-RES-PUB", "critical")

    def test_removed_source_condition_is_high(self) -> None:
        service = {**OURS, "Principal": {"Service": "sns.amazonaws.com"}}
        guarded = {**service, "Condition": {"ArnLike": {"aws:SourceArn": "arn:aws:sns:us-east-1:1:t"}}}
        assert told("SQS::QueuePolicy", [guarded], [service]) == ("P-RES-SVC", "high")

    def test_cross_account_bucket_administration_is_high(self) -> None:
        foreign = {**OURS, "Principal": {"AWS": "999988887777"}, "Action": "s3:PutBucketPolicy"}
        assert told("S3::BucketPolicy", [OURS], [OURS, foreign]) == ("P-S3-POL-X", "high")

    def test_removed_tls_requirement_is_medium(self) -> None:
        deny = {
            "Effect": "Deny",
            "Principal": "*",
            "Action": "s3:*",
            "Resource": "*",
            "Condition": {"Bool": {"aws:SecureTransport": "false"}},
        }
        assert told("S3::BucketPolicy", [OURS, deny], [OURS]) == ("P-S3-TLS", "medium")


class TestWhatAnIdentityMayDo:
    @pytest.mark.parametrize(
        ("statement", "rule", "level"),
        [
            (allow("*"), "A-ADMIN", "critical"),
            (allow("*:*"), "A-ADMIN", "critical"),
            (allow(["iam:PutRolePolicy"]), "A-ESC", "critical"),
            (allow("iam:AttachRolePolicy", "arn:aws:iam::1:role/x"), "A-ESC", "high"),
            (allow(["iam:PassRole", "lambda:CreateFunction", "lambda:InvokeFunction"]), "A-ESC", "critical"),
            (allow("s3:*"), "A-DATA", "high"),
            (allow("sqs:*"), "A-SVCWILD", "high"),
            (allow("sqs:SendMessage", "arn:aws:sqs:us-east-1:1:q"), "A-WIDE", "high"),
            (allow(["iam:PassRole"]), "A-WIDE", "high"),
        ],
    )
    def test_added_statement_is_classified_by_its_actions(
        self, statement: Any, rule: str, level: str
    ) -> None:
        assert told("IAM::Policy", [], [statement]) == (rule, level)

    def test_added_inline_admin_policy_is_critical(self) -> None:
        inline = [{"PolicyName": "x", "PolicyDocument": {"Statement": [allow("*")]}}]
        change = Change(path=("Policies",), state=ABSENT, aws=inline)
        assert judge(change, "AWS::IAM::Role").level is Level.CRITICAL

    def test_json_string_policy_is_parsed(self) -> None:
        text = json.dumps({"Version": "2012-10-17", "Statement": allow("*")})
        change = Change(path=("PolicyDocument",), state="{}", aws=text)
        assert judge(change, "AWS::IAM::ManagedPolicy").rule == "A-ADMIN"

    def test_narrower_actions_are_low(self) -> None:
        wide = allow(["S3:Get*", "s3:PutObject"])
        assert told("IAM::Policy", [wide], [allow("s3:GetObject")]) == ("A-NARROW", "low")
        assert told("IAM::Policy", [allow("s3:GetObject")], [wide])[1] == "high"

    def test_added_condition_is_low_and_removed_condition_is_high(self) -> None:
        free = allow("sqs:SendMessage")
        tied = {**free, "Condition": {"StringEquals": {"aws:SourceVpc": "vpc-1"}}}
        assert told("IAM::Policy", [free], [tied]) == ("A-NARROW", "low")
        assert told("IAM::Policy", [tied], [free])[1] == "high"

    def test_removed_deny_is_high(self) -> None:
        deny = {"Effect": "Deny", "Action": "s3:DeleteObject", "Resource": "*"}
        assert told("IAM::Policy", [deny], []) == ("A-DENY", "high")
        assert told("IAM::Policy", [], [deny])[1] == "low"

    def test_existing_escalation_path_is_not_reported(self) -> None:
        had = allow(["iam:PassRole", "lambda:*"])
        assert told("IAM::Policy", [had], [had, allow("sqs:ListQueues")]) == ("A-WIDE", "high")

    def test_unconditional_deny_blocks_escalation(self) -> None:
        deny = {"Effect": "Deny", "Action": "iam:*", "Resource": "*"}
        assert told("IAM::Policy", [deny], [deny, allow("iam:PutRolePolicy")])[0] != "A-ESC"

    @pytest.mark.parametrize(
        ("arn", "rule", "level"),
        [
            ("arn:aws:iam::aws:policy/AdministratorAccess", "A-ADMIN", "critical"),
            ("arn:aws:iam::aws:policy/PowerUserAccess", "A-POWER", "high"),
            ("arn:aws:iam::111122223333:policy/mine", "A-WIDE", "high"),
        ],
    )
    def test_managed_policy_is_classified_by_name(self, arn: str, rule: str, level: str) -> None:
        change = Change(path=("ManagedPolicyArns",), state=[], aws=[arn])
        found = judge(change, "AWS::IAM::Role")
        assert (found.rule, found.level.value) == (rule, level)
        back = judge(Change(path=("ManagedPolicyArns",), state=[arn], aws=[]), "AWS::IAM::Role")
        assert back.level is Level.LOW


BASE = {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": "111122223333"}}


class TestWhoMayBecomeARole:
    @pytest.mark.parametrize(
        ("principal", "rule", "level"),
        [
            ("*", "A-TRUST-ANY", "critical"),
            ({"AWS": "999988887777"}, "A-TRUST-ACC", "high"),
            ({"Service": "ec2.amazonaws.com"}, "A-TRUST-ACC", "high"),
            ({"Federated": "token.actions.githubusercontent.com"}, "A-TRUST-OIDC", "critical"),
        ],
    )
    def test_added_principal_is_classified_by_kind(self, principal: Any, rule: str, level: str) -> None:
        new = {**BASE, "Principal": principal}
        found = told("IAM::Role", [BASE], [BASE, new], "AssumeRolePolicyDocument")
        assert found == (rule, level)

    def test_removed_external_id_is_high(self) -> None:
        tied = {**BASE, "Condition": {"StringEquals": {"sts:ExternalId": "x"}}}
        found = told("IAM::Role", [tied], [BASE], "AssumeRolePolicyDocument")
        assert found == ("A-TRUST-COND", "high")

    def test_wider_oidc_subject_is_critical(self) -> None:
        def federated(sub: str) -> dict[str, Any]:
            return {
                **BASE,
                "Principal": {"Federated": "token.actions.githubusercontent.com"},
                "Condition": {"StringLike": {"token.actions.githubusercontent.com:sub": sub}},
            }

        before, after = [federated("repo:shop/api:ref:refs/heads/main")], [federated("repo:shop/*")]
        found = told("IAM::Role", before, after, "AssumeRolePolicyDocument")
        assert found == ("A-TRUST-OIDC", "critical")
