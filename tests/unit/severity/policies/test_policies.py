"""Severity of IAM policy changes."""

import json
from typing import Any

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT
from driftwarden.core.severity import SeverityLevel
from driftwarden.severity.classify import classify_change

OWN_ACCOUNT = {
    "Effect": "Allow",
    "Principal": {"AWS": "111122223333"},
    "Action": "sqs:SendMessage",
    "Resource": "*",
}
IAM = "arn:aws:iam::111122223333"
ALL_BUT_S3 = {"Effect": "Allow", "NotAction": "s3:*", "Resource": "*"}
DENY_IAM = {"Effect": "Deny", "Action": "iam:*", "Resource": "*"}
DENY_OTHER_ROLES = {"Effect": "Deny", "Action": "iam:*", "NotResource": f"{IAM}:role/app"}
WITH_MFA = {"Condition": {"Bool": {"aws:MultiFactorAuthPresent": "true"}}}


def allow(actions: Any, resources: Any = "*", **extra: Any) -> dict[str, Any]:
    return {"Effect": "Allow", "Action": actions, "Resource": resources, **extra}


def classify(kind: str, before: list[Any], after: list[Any], name: str = "PolicyDocument") -> tuple[str, str]:
    change = Difference(path=(name, "Statement"), expected=before, live=after)
    result = classify_change(change, f"AWS::{kind}")
    return result.rule, result.level.value


class TestResourcePolicy:
    def test_wildcard_principal_is_critical(self) -> None:
        public = {**OWN_ACCOUNT, "Principal": "*"}
        assert classify("SQS::QueuePolicy", [OWN_ACCOUNT], [public]) == ("P-RES-PUB", "critical")
        assert classify("S3::BucketPolicy", [], [{**public, "Action": "s3:GetObject"}]) == (
            "P-S3-POL-R",
            "critical",
        )
        assert classify("S3::BucketPolicy", [], [{**public, "Action": "s3:*"}]) == ("P-S3-POL-W", "critical")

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
        restricted = {**OWN_ACCOUNT, "Principal": "*", "Condition": condition}
        assert classify("SQS::QueuePolicy", [OWN_ACCOUNT], [OWN_ACCOUNT, restricted]) == ("P-RES-X", "high")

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
        loose = {**OWN_ACCOUNT, "Principal": {"AWS": "*"}, "Condition": condition}
        assert classify("SQS::QueuePolicy", [OWN_ACCOUNT], [OWN_ACCOUNT, loose]) == ("P-RES-PUB", "critical")

    def test_removed_source_condition_is_high(self) -> None:
        service = {**OWN_ACCOUNT, "Principal": {"Service": "sns.amazonaws.com"}}
        guarded = {**service, "Condition": {"ArnLike": {"aws:SourceArn": "arn:aws:sns:us-east-1:1:t"}}}
        assert classify("SQS::QueuePolicy", [guarded], [service]) == ("P-RES-SVC", "high")

    @pytest.mark.parametrize(
        ("edit", "rule"),
        [({}, "A-TRUST-GONE"), ({"Action": "sqs:*"}, "P-RES-X"), ({"Condition": {}}, "P-RES-X")],
    )
    def test_id_with_more_access_than_the_deleted_role_is_a_grant(self, edit: Any, rule: str) -> None:
        role = {"AWS": "arn:aws:iam::111122223333:role/ci"}
        before = {**OWN_ACCOUNT, "Principal": role, "Condition": {"Bool": {"aws:SecureTransport": "true"}}}
        after = {**before, "Principal": {"AWS": "AROAEXAMPLE1234567890"}, **edit}
        assert classify("SQS::QueuePolicy", [before], [after]) == (rule, "high")

    def test_wildcard_service_does_not_cover_other_principals(self) -> None:
        services = {**OWN_ACCOUNT, "Effect": "Deny", "Principal": {"Service": "*"}}
        assert classify("SQS::QueuePolicy", [{**services, "Principal": "*"}], [services]) == (
            "A-DENY",
            "high",
        )

    def test_cross_account_bucket_administration_is_high(self) -> None:
        foreign = {**OWN_ACCOUNT, "Principal": {"AWS": "999988887777"}, "Action": "s3:PutBucketPolicy"}
        assert classify("S3::BucketPolicy", [OWN_ACCOUNT], [OWN_ACCOUNT, foreign]) == ("P-S3-POL-X", "high")

    def test_removed_tls_requirement_is_medium(self) -> None:
        deny = {
            "Effect": "Deny",
            "Principal": "*",
            "Action": "s3:*",
            "Resource": "*",
            "Condition": {"Bool": {"aws:SecureTransport": "false"}},
        }
        assert classify("S3::BucketPolicy", [OWN_ACCOUNT, deny], [OWN_ACCOUNT]) == ("P-S3-TLS", "medium")


class TestIdentityPolicy:
    @pytest.mark.parametrize(
        ("statement", "rule", "level"),
        [
            (allow("*"), "A-ADMIN", "critical"),
            (allow("*:*"), "A-ADMIN", "critical"),
            (allow(["iam:PutRolePolicy"]), "A-ESC", "critical"),
            (allow("iam:AttachRolePolicy", "arn:aws:iam::1:role/x"), "A-ESC", "high"),
            (allow(["iam:PassRole", "lambda:CreateFunction", "lambda:InvokeFunction"]), "A-ESC", "critical"),
            (allow("s3:GetObject"), "A-DATA", "high"),
            (allow(["ec2:DescribeRegions", "s3:ListAllMyBuckets", "sqs:ListQ*"]), "A-WIDE", "medium"),
            (allow(["ec2:DescribeRegions", "sqs:PurgeQueue"]), "A-WIDE", "high"),
            (allow("secretsmanager:BatchGetSecretValue"), "A-DATA", "high"),
            (allow("ec2:DescribeInstanceAttribute"), "A-DATA", "high"),
            (allow("lambda:ListFunctions"), "A-DATA", "high"),
            (allow("ec2:Describe*"), "A-DATA", "high"),
            (allow("ec2:DescribeWhatIsNotReleasedYet"), "A-WIDE", "high"),
            (allow("*:List*"), "A-WIDE", "high"),
            (allow("sqs:*"), "A-SVCWILD", "high"),
            (allow("sqs:SendMessage", "arn:aws:sqs:us-east-1:1:q"), "A-WIDE", "high"),
            (allow(["iam:PassRole"]), "A-WIDE", "high"),
        ],
    )
    def test_added_statement_is_classified_by_its_actions(
        self, statement: Any, rule: str, level: str
    ) -> None:
        assert classify("IAM::Policy", [], [statement]) == (rule, level)

    @pytest.mark.parametrize(
        ("before", "after", "rule", "level"),
        [
            ([], [allow("*", "arn:*")], "A-ADMIN", "critical"),
            ([], [allow("*", "arn:aws:*:*:*:*")], "A-ADMIN", "critical"),
            ([], [allow("*:*", "arn:aws-cn:*:*:111122223333:*")], "A-ADMIN", "critical"),
            ([ALL_BUT_S3], [ALL_BUT_S3, allow("s3:*")], "A-ADMIN", "critical"),
            ([ALL_BUT_S3], [ALL_BUT_S3, allow("s3:Put*")], "A-WIDE", "high"),
            ([allow("*"), DENY_IAM], [allow("*")], "A-ADMIN", "critical"),
            ([allow("*"), DENY_IAM], [allow("*"), {**DENY_IAM, **WITH_MFA}], "A-ESC", "critical"),
            ([allow("iam:*"), DENY_IAM], [allow("iam:*")], "A-ESC", "critical"),
            ([allow("iam:*", **WITH_MFA)], [allow("iam:*")], "A-ESC", "critical"),
            ([], [ALL_BUT_S3], "A-ESC", "critical"),
            ([], [allow("iam:*", "arn:aws:iam::*")], "A-ESC", "critical"),
            ([], [allow("iam:AttachRolePolicy", f"{IAM}:role/*")], "A-ESC", "critical"),
            ([], [allow("iam:CreatePolicyVersion", f"{IAM}:policy/*")], "A-ESC", "critical"),
            ([], [allow("iam:AttachRolePolicy", f"{IAM}:role/app-*")], "A-ESC", "high"),
            ([], [allow("iam:AttachRolePolicy", f"{IAM}:user/*")], "A-ESC", "high"),
            ([], [allow("*", "arn:aws:s3:::*")], "A-ESC", "high"),
            ([DENY_OTHER_ROLES], [DENY_OTHER_ROLES, allow("iam:PutRolePolicy")], "A-ESC", "high"),
            (
                [DENY_OTHER_ROLES, allow("iam:PutRolePolicy")],
                [allow("iam:PutRolePolicy")],
                "A-ESC",
                "critical",
            ),
        ],
    )
    def test_administrator_access_is_critical_in_any_spelling(
        self, before: Any, after: Any, rule: str, level: str
    ) -> None:
        assert classify("IAM::Policy", before, after) == (rule, level)

    def test_organization_policy_grants_no_administrator_access(self) -> None:
        assert classify("Organizations::Policy", [allow("*"), DENY_IAM], [allow("*")]) == ("A-DENY", "high")

    @pytest.mark.parametrize(
        ("action", "level"),
        [("sqs:SendMessage", "low"), ("sqs:*", "low"), ("s3:GetObject", "high"), ("s*:Get*", "high")],
    )
    def test_not_action_covers_only_what_it_cannot_exclude(self, action: str, level: str) -> None:
        assert classify("IAM::Policy", [ALL_BUT_S3], [allow(action)])[1] == level

    def test_policy_that_loses_its_variables_is_not_narrowed(self) -> None:
        deny = {**DENY_IAM, "Resource": IAM + ":user/${aws:username}"}
        before = {"Version": "2012-10-17", "Statement": [deny, allow("sqs:*")]}
        change = Difference(path=("PolicyDocument",), expected=before, live={"Statement": [deny]})
        assert classify_change(change, "AWS::IAM::Policy").level is SeverityLevel.MEDIUM

    def test_only_the_new_actions_of_a_statement_are_rated(self) -> None:
        before, after = allow("s3:GetObject"), allow(["s3:GetObject", "ec2:DescribeRegions"])
        assert classify("IAM::Policy", [before], [after]) == ("A-WIDE", "medium")

    def test_masked_resource_does_not_cover_other_resources(self) -> None:
        before, after = allow("iam:PutRolePolicy", "***"), allow("iam:PutRolePolicy")
        assert classify("IAM::Policy", [before], [after]) == ("A-ESC", "critical")

    def test_added_inline_admin_policy_is_critical(self) -> None:
        inline = [{"PolicyName": "x", "PolicyDocument": {"Statement": [allow("*")]}}]
        change = Difference(path=("Policies",), expected=ABSENT, live=inline)
        assert classify_change(change, "AWS::IAM::Role").level is SeverityLevel.CRITICAL

    def test_json_string_policy_is_parsed(self) -> None:
        text = json.dumps({"Version": "2012-10-17", "Statement": allow("*")})
        change = Difference(path=("PolicyDocument",), expected="{}", live=text)
        assert classify_change(change, "AWS::IAM::ManagedPolicy").rule == "A-ADMIN"

    def test_narrower_actions_are_low(self) -> None:
        wide = allow(["S3:Get*", "s3:PutObject"])
        assert classify("IAM::Policy", [wide], [allow("s3:GetObject")]) == ("A-NARROW", "low")
        assert classify("IAM::Policy", [allow("s3:GetObject")], [wide])[1] == "high"

    def test_added_condition_is_low_and_removed_condition_is_high(self) -> None:
        unrestricted = allow("sqs:SendMessage")
        restricted = {**unrestricted, "Condition": {"StringEquals": {"aws:SourceVpc": "vpc-1"}}}
        assert classify("IAM::Policy", [unrestricted], [restricted]) == ("A-NARROW", "low")
        assert classify("IAM::Policy", [restricted], [unrestricted])[1] == "high"

    def test_removed_deny_is_high(self) -> None:
        deny = {"Effect": "Deny", "Action": "s3:DeleteObject", "Resource": "*"}
        assert classify("IAM::Policy", [deny], []) == ("A-DENY", "high")
        assert classify("IAM::Policy", [], [deny])[1] == "low"

    def test_existing_escalation_path_is_not_reported(self) -> None:
        existing = allow(["iam:PassRole", "lambda:*"])
        assert classify("IAM::Policy", [existing], [existing, allow("sqs:PurgeQueue")]) == ("A-WIDE", "high")

    def test_unconditional_deny_blocks_escalation(self) -> None:
        deny = {"Effect": "Deny", "Action": "iam:*", "Resource": "*"}
        assert classify("IAM::Policy", [deny], [deny, allow("iam:PutRolePolicy")])[0] != "A-ESC"

    @pytest.mark.parametrize(
        ("owner", "reason"),
        [
            ("aws", "all actions are denied"),
            (
                "111122223333",
                "a customer managed policy is attached: its statements were not read, "
                "so it may allow or deny anything",
            ),
        ],
    )
    def test_only_the_deny_all_policy_of_aws_is_known_to_grant_nothing(self, owner: str, reason: str) -> None:
        arn = f"arn:aws:iam::{owner}:policy/AWSDenyAll"
        change = Difference(path=("ManagedPolicyArns",), expected=[], live=[arn])
        result = classify_change(change, "AWS::IAM::Role")
        assert (result.reason, result.level.value) == (reason, "high")

    @pytest.mark.parametrize(
        ("arn", "rule", "level"),
        [
            ("arn:aws:iam::aws:policy/AdministratorAccess", "A-ADMIN", "critical"),
            ("arn:aws:iam::aws:policy/PowerUserAccess", "A-POWER", "high"),
            ("arn:aws:iam::111122223333:policy/mine", "A-WIDE", "high"),
        ],
    )
    def test_managed_policy_is_classified_by_name(self, arn: str, rule: str, level: str) -> None:
        change = Difference(path=("ManagedPolicyArns",), expected=[], live=[arn])
        result = classify_change(change, "AWS::IAM::Role")
        assert (result.rule, result.level.value) == (rule, level)
        detached = classify_change(
            Difference(path=("ManagedPolicyArns",), expected=[arn], live=[]), "AWS::IAM::Role"
        )
        assert detached.level is SeverityLevel.LOW


TRUST_STATEMENT = {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": "111122223333"}}


class TestTrustPolicy:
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
        new = {**TRUST_STATEMENT, "Principal": principal}
        result = classify("IAM::Role", [TRUST_STATEMENT], [TRUST_STATEMENT, new], "AssumeRolePolicyDocument")
        assert result == (rule, level)

    @pytest.mark.parametrize(
        ("principals", "rule"),
        [
            ([["AROAEXAMPLE1234567890"]], "A-TRUST-GONE"),
            ([["AROAEXAMPLE1234567890", "111122223333"]], "A-TRUST-GONE"),
            ([["AIDAEXAMPLE1234567890", "111122223333"]], "A-TRUST-ACC"),
            ([["AROAEXAMPLE1234567890", "AROAEXAMPLE1234567891"]], "A-TRUST-ACC"),
            ([["AROAEXAMPLE1234567890", "arn:aws:iam::111122223333:role/ci"]], "A-TRUST-ACC"),
            ([["AROAEXAMPLE1234567890", "999988887777"]], "A-TRUST-ACC"),
            ([["AROAEXAMPLE1234567890"], ["999988887777"]], "A-TRUST-ACC"),
            ([["AROAEXAMPLE1234567890", "*"]], "A-TRUST-ANY"),
        ],
    )
    def test_deleted_principal_is_no_grant_and_hides_none(self, principals: Any, rule: str) -> None:
        before = [
            {**TRUST_STATEMENT, "Principal": {"AWS": ["111122223333", "arn:aws:iam::111122223333:role/ci"]}}
        ]
        after = [{**TRUST_STATEMENT, "Principal": {"AWS": names}} for names in principals]
        assert classify("IAM::Role", before, after, "AssumeRolePolicyDocument")[0] == rule

    def test_removed_external_id_is_high(self) -> None:
        restricted = {**TRUST_STATEMENT, "Condition": {"StringEquals": {"sts:ExternalId": "x"}}}
        result = classify("IAM::Role", [restricted], [TRUST_STATEMENT], "AssumeRolePolicyDocument")
        assert result == ("A-TRUST-COND", "high")


class TestAdministrator:
    WITHOUT_MFA = DENY_IAM | {"Condition": {"BoolIfExists": {"aws:MultiFactorAuthPresent": "false"}}}
    DENY_NETWORKS = DENY_IAM | {"Action": "ec2:CreateVpc"}

    @pytest.mark.parametrize(
        "resource",
        [
            "arn:aws:*:*:${aws:PrincipalAccount}:*",
            "arn:a*:*:*:????????????:*",
            "arn:aws:iam::*:role/?*",
            "arn:aws:iam::*:***",
        ],
    )
    def test_other_spelling_of_every_role_is_critical(self, resource: str) -> None:
        assert classify("IAM::ManagedPolicy", [], [allow("*", resource)])[1] == "critical"

    def test_deny_of_iam_that_no_longer_applies_is_critical(self) -> None:
        assert self.rate(allow("*"), [self.WITHOUT_MFA], [self.DENY_NETWORKS]) == "critical"

    def test_deny_that_does_not_keep_an_administrator_from_iam_is_high(self) -> None:
        assert self.rate(ALL_BUT_S3, [self.WITHOUT_MFA], [self.DENY_NETWORKS]) == "high"
        assert self.rate(allow("*"), [self.WITHOUT_MFA, DENY_IAM], [DENY_IAM]) != "critical"
        functions = DENY_IAM | {"Action": "lambda:*", **WITH_MFA}
        assert self.rate(allow("*"), [functions, self.WITHOUT_MFA], [self.WITHOUT_MFA]) == "high"

    def rate(self, grant: Any, before: list[Any], after: list[Any]) -> str:
        return classify("IAM::ManagedPolicy", [grant, *before], [grant, *after])[1]


def test_deleted_role_does_not_hide_a_removed_deny() -> None:
    role, unique_id = (
        OWN_ACCOUNT | {"Principal": {"AWS": name}} for name in (f"{IAM}:role/a", "AROAEXAMPLE")
    )
    deny = OWN_ACCOUNT | {"Effect": "Deny"}
    assert classify("SQS::QueuePolicy", [role, deny], [unique_id]) == ("A-DENY", "high")
