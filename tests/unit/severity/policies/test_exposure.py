"""A policy is rated as a whole and on its resource, and AWS's accounts only for their published use."""

from typing import Any

import pytest

from driftwarden.core.difference import Difference
from driftwarden.severity.classify import StackClassifier, classify_change
from driftwarden.severity.reverts.revert_concerns import iter_concerns
from tests.support.scanners import make_record, scan_offline

OWN = "111122223333"
STRANGER = "777788889999"
LOAD_BALANCING = "127311923021"
BUCKET = "arn:aws:s3:::assets"
OFFICE = {"NotIpAddress": {"aws:SourceIp": "203.0.113.0/28"}}
READ = {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": f"{BUCKET}/*"}
LIMIT = {**READ, "Effect": "Deny", "Action": "s3:*", "Condition": OFFICE}
OWN_READ = {**READ, "Principal": {"AWS": OWN}}
INVOKE = {**READ, "Action": "execute-api:Invoke", "Resource": "execute-api:/*"}
API_LIMIT = {**INVOKE, "Effect": "Deny", "Condition": OFFICE}


@pytest.fixture(autouse=True)
def _skip_raw_responses(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("driftwarden.scan.resource.scanner.fill_unmodeled_fields", lambda *args: args[2])


def build_policy(name: str, statements: list[Any]) -> dict[str, Any]:
    if not statements:
        return {}
    return {name: {"Version": "2012-10-17", "Statement": statements}}


def rate(kind: str, declared: dict[str, Any], live: dict[str, Any]) -> str:
    (report,) = scan_offline((make_record(kind, declared), live), strict=True, undeclared="drift")
    return min((finding.severity.level for finding in report.findings), key=lambda level: level.rank).value


def rate_policy(kind: str, name: str, before: list[Any], after: list[Any], **others: Any) -> str:
    return rate(kind, others | build_policy(name, before), others | build_policy(name, after))


def rate_bucket(before: list[Any], after: list[Any]) -> str:
    return rate_policy("S3::BucketPolicy", "PolicyDocument", before, after, Bucket="assets")


def limit(operator: str, key: str, value: Any, **others: Any) -> dict[str, Any]:
    return {**LIMIT, "Condition": {**others, operator: {key: value}}}


def negate(statement: dict[str, Any], name: str, value: Any) -> dict[str, Any]:
    return {key: item for key, item in statement.items() if key != name} | {f"Not{name}": value}


class TestDeny:
    @pytest.mark.parametrize(
        "deny",
        [
            LIMIT,
            {**READ, "Effect": "Deny"},
            negate({**READ, "Effect": "Deny"}, "Principal", {"AWS": OWN}),
            limit("StringNotEquals", "aws:SourceVpce", "vpce-1a", **OFFICE),
            limit("StringNotEqualsIfExists", "aws:PrincipalOrgID", "o-abc"),
            limit("StringNotLike", "aws:userId", ["AROAEXAMPLE:*", OWN]),
            limit("ArnNotLike", "aws:PrincipalArn", f"arn:aws:iam::{OWN}:role/*"),
            limit("BoolIfExists", "aws:PrincipalIsAWSService", "false", **OFFICE),
        ],
    )
    def test_limit_counts_only_while_both_policies_have_it(self, deny: Any) -> None:
        assert rate_bucket([deny], [deny, READ]) == "high"
        assert rate_bucket([OWN_READ], [OWN_READ, deny, READ]) == "critical"
        assert rate_bucket([deny, READ], [READ]) == "critical"
        assert rate_bucket([deny, OWN_READ], [OWN_READ]) == "high"

    @pytest.mark.parametrize(
        "deny",
        [
            {**LIMIT, "Action": "s3:PutObject"},
            {**LIMIT, "Resource": f"{BUCKET}/private/*"},
            {**LIMIT, "Resource": BUCKET},
            {**LIMIT, "Principal": {"AWS": OWN}},
            {**LIMIT, "Principal": {"Service": "*"}},
            negate(LIMIT, "Action", "s3:Get*"),
            negate(LIMIT, "Resource", f"{BUCKET}/a*"),
            negate(LIMIT, "Principal", "*"),
            limit("Bool", "aws:SecureTransport", "false", **OFFICE),
            limit("Bool", "aws:ViaAWSService", "false", **OFFICE),
            limit("Bool", "aws:PrincipalIsAWSService", "false", **OFFICE),
            limit("StringNotEquals", "aws:Referer", "a", **OFFICE),
            limit("StringNotEquals", "aws:UserAgent", "a"),
            limit("IpAddress", "aws:SourceIp", "203.0.113.0/28"),
            limit("NotIpAddress", "aws:SourceIp", ["203.0.113.0/28", "::/0"]),
            limit("NotIpAddress", "aws:SourceIp", [f"{first}.0.0.0/8" for first in range(1, 224)]),
            limit("NotIpAddress", "aws:VpcSourceIp", "10.0.0.0/16"),
            limit("ForAnyValue:StringNotEquals", "aws:SourceVpce", "vpce-1a"),
            limit("StringNotLike", "aws:SourceVpce", "vpce-*"),
            limit("StringNotLike", "aws:PrincipalAccount", "????????????"),
            limit("StringNotEquals", "aws:PrincipalAccount", [OWN, "anonymous"]),
            limit("StringNotEquals", "aws:PrincipalAccount", "${aws:PrincipalAccount}"),
            limit("ArnNotLike", "aws:PrincipalArn", "arn:aws:iam::*:role/admin"),
            limit("ArnNotLike", "aws:SourceArn", "arn:aws:s3:::*"),
        ],
    )
    def test_deny_that_anyone_can_avoid_is_no_limit(self, deny: Any) -> None:
        assert rate_bucket([deny], [deny, READ]) == "critical"
        assert rate_bucket([LIMIT, READ], [deny, READ]) == "critical"

    def test_second_address_is_critical_only_with_a_new_grant(self) -> None:
        wider = limit("NotIpAddress", "aws:SourceIp", ["203.0.113.0/28", "198.51.100.7/32"])
        assert rate_bucket([LIMIT, READ], [wider, READ]) == "high"
        assert rate_bucket([LIMIT], [wider, READ]) == "critical"
        assert rate_bucket([wider], [LIMIT, READ]) == "high"

    @pytest.mark.parametrize(
        ("deny", "level"),
        [
            ({**LIMIT, "Resource": f"{BUCKET}/private/*"}, "critical"),
            (negate(LIMIT, "Resource", f"{BUCKET}/public/*"), "critical"),
            (limit("Bool", "aws:ViaAWSService", "false", **OFFICE), "critical"),
            ({**LIMIT, "Resource": f"{BUCKET}/*.key"}, "high"),
            (negate(LIMIT, "Action", "s3:Get*"), "high"),
            (limit("Bool", "aws:SecureTransport", "false"), "medium"),
        ],
    )
    def test_removal_is_critical_if_any_part_becomes_public(self, deny: Any, level: str) -> None:
        grant = {**READ, "Resource": f"{BUCKET}/*.pdf"}
        assert rate_bucket([deny, grant], [grant]) == level

    @pytest.mark.parametrize(
        ("deny", "level"),
        [
            (limit("StringEquals", "s3:ExistingObjectTag/private", "yes"), "critical"),
            (limit("StringEquals", "aws:PrincipalType", "Anonymous"), "critical"),
            (limit("StringNotEquals", "aws:Referer", "a"), "critical"),
            (limit("Bool", "aws:SecureTransport", "true"), "critical"),
            (limit("IpAddress", "aws:SourceIp", "203.0.113.0/28"), "high"),
            (limit("NumericLessThan", "s3:TlsVersion", "1.2"), "high"),
            ({**OWN_READ, "Effect": "Deny"}, "high"),
        ],
    )
    def test_removed_deny_that_is_no_limit_is_critical_if_it_stopped_strangers(
        self, deny: Any, level: str
    ) -> None:
        assert rate_bucket([deny, READ], [READ]) == level
        assert rate_bucket([LIMIT, deny, READ], [LIMIT, READ]) != "critical"

    def test_deny_that_is_no_limit_exposes_only_what_it_no_longer_denies(self) -> None:
        first, second, both = (
            limit("StringEquals", "s3:ExistingObjectTag/a", tags) for tags in ("b", "c", ["b", "c"])
        )
        assert rate_bucket([both, READ], [first, READ]) == "critical"
        office = {**first, "Condition": first["Condition"] | OFFICE}
        assert rate_bucket([first, READ], [office, READ]) == "high"
        assert rate_bucket([first, READ], [{**first, "Principal": {"AWS": OWN}}, READ]) == "critical"
        assert rate_bucket([both, READ], [first, second, READ]) == "medium"
        assert rate_bucket([first, READ], [{**both, "Action": "s3:Get*"}, READ]) == "high"

    def test_limit_that_replaces_the_expected_one_does_not_count(self) -> None:
        other = limit("NotIpAddress", "aws:SourceIp", "198.51.100.7/32")
        narrower = limit("NotIpAddress", "aws:SourceIp", "203.0.113.1/32")
        assert rate_bucket([LIMIT, READ], [other, READ]) == "critical"
        assert rate_bucket([{**READ, "Effect": "Deny"}, READ], [other, READ]) == "critical"
        assert rate_bucket([LIMIT, READ], [narrower, READ]) == "low"

    def test_exemption_of_services_counts_only_as_expected(self) -> None:
        deny = limit("Bool", "aws:ViaAWSService", "false", **OFFICE)
        never = limit("BoolIfExists", "aws:ViaAWSService", "true", **deny["Condition"])
        wider = limit("StringNotEquals", "aws:SourceVpce", "vpce-1a", **deny["Condition"])
        assert rate_bucket([deny, READ], [never, READ]) == "critical"
        assert rate_bucket([deny, READ], [wider, READ]) == "high"

    def test_one_more_calling_service_is_not_public(self) -> None:
        services = ["athena.amazonaws.com", "dynamodb.amazonaws.com"]
        one, both = (
            limit("ForAllValues:StringNotEquals", "aws:CalledVia", names, **OFFICE)
            for names in (services[:1], services)
        )
        assert rate_bucket([one, READ], [both, READ]) == "high"

    @pytest.mark.parametrize("missing", ["Action", "Resource"])
    def test_deny_that_kms_ignores_is_no_limit(self, missing: str) -> None:
        grant = {**READ, "Action": "kms:Decrypt", "Resource": "*"}
        deny = {**grant, "Effect": "Deny", "Condition": OFFICE}
        ignored = {key: value for key, value in deny.items() if key != missing}
        assert rate_policy("KMS::Key", "KeyPolicy", [deny], [deny, grant]) == "high"
        assert rate_policy("KMS::Key", "KeyPolicy", [deny, grant], [ignored, grant]) == "critical"
        assert rate_policy("KMS::Key", "KeyPolicy", [ignored], [ignored, grant]) == "critical"

    def test_limited_grant_is_checked_for_other_accounts(self) -> None:
        assert rate_bucket([LIMIT], [LIMIT, {**READ, "Principal": {"AWS": ["*", STRANGER]}}]) == "critical"

    def test_deny_of_another_policy_is_no_limit(self) -> None:
        first = build_policy("Policy", [LIMIT])
        change = Difference(path=("Copies",), expected=[first], live=[first, build_policy("Policy", [READ])])
        assert classify_change(change, "AWS::DynamoDB::GlobalTable").level == "critical"

    def test_trust_policy_is_rated_as_a_whole(self) -> None:
        grant = {"Effect": "Allow", "Principal": {"AWS": "*"}, "Action": "sts:AssumeRole"}
        deny = {**grant, "Effect": "Deny", "Condition": OFFICE}
        federated = {**grant, "Principal": {"AWS": "*", "Federated": "accounts.google.com"}}
        role = ("IAM::Role", "AssumeRolePolicyDocument")
        assert rate_policy(*role, [deny], [deny, grant]) == "high"
        assert rate_policy(*role, [deny], [deny, federated]) == "critical"
        assert rate_policy(*role, [deny, grant], [grant]) == "critical"

    def test_deny_replaces_only_the_one_that_stopped_the_same_strangers(self) -> None:
        def deny_tag(value: str, **others: Any) -> dict[str, Any]:
            return limit("StringEquals", "s3:ExistingObjectTag/class", value, **others)

        after = [READ, deny_tag("draft", **OFFICE)]
        assert rate_bucket([READ, deny_tag("draft")], after) == "high"
        assert rate_bucket([READ, deny_tag("draft"), deny_tag("internal")], after) == "critical"

    def test_revert_that_restores_a_limited_grant_reopens_access(self) -> None:
        edit = Difference(path=("PolicyDocument", "Statement"), expected=[LIMIT, READ], live=[LIMIT])
        assert any(item.mark == "REOPENS ACCESS" for item in iter_concerns(edit, "AWS::S3::BucketPolicy", {}))


class TestResource:
    @pytest.mark.parametrize(
        ("endpoint", "before", "after", "level"),
        [
            ("REGIONAL", [], [INVOKE, API_LIMIT], "high"),
            ("PRIVATE", [], [INVOKE, API_LIMIT], "critical"),
            ("PRIVATE", [], [INVOKE], "critical"),
            ("REGIONAL", [{**INVOKE, "Principal": {"AWS": OWN}}], [INVOKE, API_LIMIT], "critical"),
            ("REGIONAL", [INVOKE, API_LIMIT], [], "critical"),
            ("PRIVATE", [INVOKE, API_LIMIT], [], "high"),
            ("REGIONAL", [{**INVOKE, "Resource": "execute-api:/prod/GET/health"}], [], "high"),
            ("REGIONAL", [{**INVOKE, "Condition": OFFICE}], [], "high"),
            ("REGIONAL", [INVOKE], [], "low"),
            ("REGIONAL", [{**INVOKE, "Principal": {"AWS": OWN}}], [], "high"),
        ],
    )
    def test_api_is_open_without_a_policy_unless_private(
        self, endpoint: str, before: Any, after: Any, level: str
    ) -> None:
        types = {"Types": [endpoint]}
        assert (
            rate_policy("ApiGateway::RestApi", "Policy", before, after, EndpointConfiguration=types) == level
        )

    def test_api_is_not_open_if_only_the_live_one_is_private(self) -> None:
        live = {"EndpointConfiguration": {"Types": ["PRIVATE"]}} | build_policy("Policy", [INVOKE, API_LIMIT])
        assert rate("ApiGateway::RestApi", {"Name": "a"}, {"Name": "a", **live}) == "critical"

    def test_removed_deny_matches_the_expanded_arn_of_an_api(self) -> None:
        grant = {**INVOKE, "Resource": f"arn:aws:execute-api:us-east-1:{OWN}:a1b2c3/*"}
        assert rate_policy("ApiGateway::RestApi", "Policy", [grant, API_LIMIT], [grant]) == "critical"

    def test_deny_for_another_api_is_no_limit(self) -> None:
        other = f"arn:aws:execute-api:us-east-1:{OWN}:other1/*"
        policy = [{**INVOKE, "Resource": [other, "execute-api:/*"]}, {**API_LIMIT, "Resource": other}]
        assert rate_policy("ApiGateway::RestApi", "Policy", [], policy, Name="a") == "critical"

    def test_relative_deny_limits_a_grant_that_lists_several_apis(self) -> None:
        arns = [f"arn:aws:execute-api:us-east-1:{OWN}:{api}/*" for api in ("a1b2c3", "d4e5f6")]
        policy = [{**INVOKE, "Resource": arns}, API_LIMIT]
        assert rate_policy("ApiGateway::RestApi", "Policy", [], policy, Name="a") == "high"

    def test_domain_is_private_only_if_it_is_in_a_vpc_on_both_sides(self) -> None:
        vpc = {"VPCOptions": {"SubnetIds": ["subnet-1a"]}}
        before = build_policy("AccessPolicies", [OWN_READ])
        after = build_policy("AccessPolicies", [READ])
        assert rate("OpenSearchService::Domain", vpc | before, vpc | after) == "high"
        assert rate("OpenSearchService::Domain", vpc | before, after) == "critical"
        assert rate("OpenSearchService::Domain", before, vpc | after) == "critical"

    def test_endpoint_is_never_public_but_can_admit_a_stranger(self) -> None:
        endpoint = ("EC2::VPCEndpoint", "PolicyDocument")
        foreign = {**READ, "Resource": f"arn:aws:s3:us-east-1:{STRANGER}:accesspoint/a"}
        assert rate_policy(*endpoint, [OWN_READ], [READ]) == "high"
        assert rate_policy(*endpoint, [READ, LIMIT], [READ]) == "high"
        assert rate_policy(*endpoint, [READ], [READ, foreign]) == "critical"

    @pytest.mark.parametrize(("action", "level"), [("ClientMount", "high"), ("*", "critical")])
    def test_only_the_clients_of_a_file_system_need_the_vpc(self, action: str, level: str) -> None:
        grant = {**READ, "Action": f"elasticfilesystem:{action}", "Resource": "*"}
        assert rate_policy("EFS::FileSystem", "FileSystemPolicy", [], [grant], Encrypted=True) == level


LOGS = {
    "Effect": "Allow",
    "Principal": {"AWS": f"arn:aws:iam::{LOAD_BALANCING}:root"},
    "Action": "s3:PutObject",
    "Resource": f"{BUCKET}/web/AWSLogs/{OWN}/*",
}
INSIGHTS = "arn:aws:lambda:us-east-1:580247275435:layer:LambdaInsightsExtension:56"


class TestAwsAccounts:
    def test_log_delivery_is_an_ordinary_grant(self) -> None:
        assert rate_bucket([OWN_READ], [OWN_READ, LOGS]) == "high"

    @pytest.mark.parametrize(
        "edit",
        [
            {"Action": ["s3:PutObject", "s3:GetObject"]},
            {"Action": "s3:PutObject*"},
            {"Resource": [LOGS["Resource"], f"{BUCKET}/*"]},
            {"Resource": f"{BUCKET}/AWSLogs/*"},
            {"Resource": f"{BUCKET}/AWSLogs/{STRANGER}/*"},
            {"Resource": f"{BUCKET}/*/AWSLogs/{OWN}/*"},
            {"Resource": f"{BUCKET}/AWSLogs/{STRANGER}/AWSLogs/{OWN}/*"},
            {"Principal": {"AWS": [LOAD_BALANCING, STRANGER]}},
            {"Principal": {"AWS": "580247275435"}},
        ],
    )
    def test_any_other_grant_is_critical_even_beside_log_delivery(self, edit: Any) -> None:
        assert rate_bucket([OWN_READ], [OWN_READ, LOGS | edit]) == "critical"
        assert rate_bucket([LOGS], [LOGS, LOGS | edit]) == "critical"

    def test_trusted_owner_of_the_logs_is_named_as_lowering_the_rating(self) -> None:
        classifier = StackClassifier({}, {OWN})
        edit = Difference(path=("PolicyDocument", "Statement"), expected=[], live=[LOGS])
        severity = classifier.classify(edit, "AWS::S3::BucketPolicy", {})
        assert classifier.list_lowering_accounts(edit, severity) == [OWN]

    @pytest.mark.parametrize(
        ("edit", "level"),
        [
            ({"Layers": [INSIGHTS]}, "high"),
            ({"Layers": ["arn:aws:lambda:eu-west-1:336392948345:layer:AWSSDKPandas-Python312:1"]}, "high"),
            ({"Layers": ["arn:aws:lambda:us-east-1:615299751070:layer:AWSOpenTelemetryDistroJs:9"]}, "high"),
            ({"Layers": [INSIGHTS, INSIGHTS.replace("580247275435", STRANGER)]}, "critical"),
            ({"Layers": [INSIGHTS.replace("580247275435", LOAD_BALANCING)]}, "critical"),
            ({"Environment": {"Variables": {"Layers": INSIGHTS}}}, "critical"),
            ({"DeadLetterConfig": {"TargetArn": "arn:aws:sqs:us-east-1:580247275435:a"}}, "critical"),
        ],
    )
    def test_layer_account_is_known_only_in_layers(self, edit: Any, level: str) -> None:
        assert rate("Lambda::Function", {"Handler": "a"}, {"Handler": "a", **edit}) == level
