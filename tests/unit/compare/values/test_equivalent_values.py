"""Equivalent formats of single values, each with a similar value that is drift."""

from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.core.model import ResourceState
from driftwarden.properties.rules.context import ComparisonResult

Diff = Callable[..., ComparisonResult]
MakeSibling = Callable[..., ResourceState]


ROLE = "arn:aws:iam::111122223333:role/team/crawler"
KEY = "arn:aws:kms:eu-west-1:111122223333:key/aaaaaaaa-0000-4000-8000-000000000001"
CROSS_ACCOUNT_KEY = "arn:aws:kms:eu-west-1:444455556666:key/aaaaaaaa-0000-4000-8000-000000000001"
TASKS = "arn:aws:ecs:eu-west-1:111122223333:task-definition/"
SECRET = "arn:aws:secretsmanager:eu-west-1:111122223333:secret:git"
GROUP = "arn:aws:logs:eu-west-1:111122223333:log-group:/sfn/refunds"

# (type, property, declared, equivalent live value, drifted live value)
EQUIVALENCE_CASES = [
    ("AWS::SQS::Queue", "DelaySeconds", 5, "5", "50"),
    ("AWS::SQS::Queue", "DelaySeconds", "5.0", 5, 6),
    ("AWS::SQS::Queue", "FifoQueue", "true", True, False),
    ("AWS::SNS::Topic", "DisplayName", "007", "007", "7"),
    ("AWS::EC2::SecurityGroupIngress", "IpProtocol", "6", "tcp", "-1"),
    ("AWS::EC2::SecurityGroupIngress", "IpProtocol", "UDP", "17", "tcp"),
    ("AWS::EC2::SecurityGroupIngress", "IpProtocol", 58, "icmpv6", "icmp"),
    ("AWS::EC2::SecurityGroupIngress", "CidrIp", "10.20.1.0/16", "10.20.0.0/16", "10.20.1.0/24"),
    ("AWS::EC2::SecurityGroupIngress", "CidrIpv6", "2001:DB8:0:0::/32", "2001:db8::/32", "2001:db8::/33"),
    ("AWS::Route53::RecordSet", "Name", "*.Apps.example.org", r"\052.apps.example.org.", "apps.example.org."),
    ("AWS::Route53::RecordSet", "HostedZoneId", "Z0EXAMPLE", "/hostedzone/Z0EXAMPLE", "Z1EXAMPLE"),
    ("AWS::ApiGateway::DomainName", "DomainName", "Api.Example.com", "api.example.com.", "api.example.org"),
    ("AWS::RDS::DBInstance", "EngineVersion", "8.0", "8.0.45", "8.4"),
    ("AWS::RDS::DBInstance", "EngineVersion", "1", "1.2", "15.6"),
    ("AWS::RDS::DBInstance", "PreferredMaintenanceWindow", "Mon:03:00-Mon:04:00", "mon:03:00-mon:04:00",
     "tue:03:00-tue:04:00"),
    ("AWS::Glue::Crawler", "Role", ROLE, "crawler", "other"),
    ("AWS::Glue::Crawler", "Role", ROLE, "team/crawler", "team"),
    ("AWS::Glue::Crawler", "Role", "crawler", ROLE, ROLE.replace("111122223333", "444455556666")),
    ("AWS::Lambda::Permission", "Principal", "444455556666", "arn:aws:iam::444455556666:root",
     "777788889999"),
    ("AWS::ECS::Service", "TaskDefinition", "web", f"{TASKS}web:7",
     f"{TASKS}worker:7"),
    ("AWS::ECS::Service", "TaskDefinition", "web:6", f"{TASKS}web:6",
     f"{TASKS}web:7"),
    ("AWS::SageMaker::CodeRepository", "GitConfig", {"SecretArn": SECRET}, {"SecretArn": f"{SECRET}-AbCdEf"},
     {"SecretArn": f"{SECRET}s-AbCdEf"}),
    ("AWS::CloudTrail::Trail", "KMSKeyId", "alias/audit", KEY, CROSS_ACCOUNT_KEY),
    ("AWS::SNS::Topic", "KmsMasterKeyId", KEY.split("/")[1], KEY, CROSS_ACCOUNT_KEY),
    ("AWS::Logs::SubscriptionFilter", "DestinationArn", f"{GROUP}:*", GROUP, f"{GROUP}2"),
    ("AWS::SES::EmailIdentity", "EmailIdentity", "Shop.example.org", "shop.example.org", "shop.example.com"),
    ("AWS::Synthetics::Canary", "Name", "probe", "probe", "Probe2"),
    ("AWS::Scheduler::Schedule", "ScheduleExpression", "rate(60 minutes)", "rate(1 hour)", "rate(6 hours)"),
    ("AWS::Scheduler::Schedule", "StartDate", "2030-01-01T00:00:00Z", "2030-01-01T00:00:00.000+00:00",
     "2030-01-01T00:00:01Z"),
    ("AWS::DMS::Endpoint", "EndpointType", "source", "SOURCE", "target"),
    ("AWS::Neptune::DBCluster", "DBClusterIdentifier", "Mixed-Case", "mixed-case", "other-case"),
    ("AWS::SSM::Parameter", "Value", "???", "éàü", "eau"),
    ("AWS::Glue::Job", "GlueVersion", 5.0, "5.0", "4.0"),
    ("AWS::DMS::DataMigration", "MigrationProjectIdentifier", "move",
     "arn:aws:dms:eu-west-1:111122223333:migration-project:move",
     "arn:aws:dms:eu-west-1:111122223333:migration-project:other"),
    ("AWS::SSM::Document", "Content", "mainSteps:\n- timeout: 60\n", '{"mainSteps": [{"timeout": 60}]}',
     '{"mainSteps": [{"timeout": 6}]}'),
    ("AWS::Organizations::Policy", "Content", '{"Statement": [], "Version": "2012-10-17"}',
     '{"Version":"2012-10-17","Statement":[]}', '{"Version":"2008-10-17","Statement":[]}'),
    ("AWS::EventSchemas::Schema", "Content", '{"openapi": "3.0.0", "paths": {}}',
     '{"paths":{},"openapi":"3.0.0"}', '{"paths":{},"openapi":"3.1.0"}'),
    ("AWS::VpcLattice::Service", "CustomDomainName", "Api.example.com", "api.example.com", "api.example.org"),
    ("AWS::Logs::LogAnomalyDetector", "LogGroupArnList", [f"{GROUP}:*"], [GROUP], [f"{GROUP}2"]),
    ("AWS::ECS::TaskDefinition", "Cpu", "1 vCPU", "1024", "2048"),
    ("AWS::ECS::TaskDefinition", "Memory", "0.5GB", "512", "1024"),
    ("AWS::EMRServerless::Application", "MaximumCapacity", {"Cpu": "4 vCPU"}, {"Cpu": "4vCPU"},
     {"Cpu": "8vCPU"}),
    ("AWS::IAM::OIDCProvider", "Url", "https://token.example.com", "token.example.com", "evil.example.com"),
    ("AWS::ElastiCache::CacheCluster", "EngineVersion", "6.x", "6.2.6", "7.0.7"),
    ("AWS::RDS::DBInstance", "DBParameterGroupName", "Shop-Group", "shop-group", "shop-group2"),
    ("AWS::Glue::Database", "DatabaseInput", {"Name": "Lake"}, {"Name": "lake"}, {"Name": "lake2"}),
    ("AWS::Budgets::Budget", "Budget", {"TimePeriod": {"Start": "2024-01-01T00:00:00Z"}},
     {"TimePeriod": {"Start": "1704067200"}}, {"TimePeriod": {"Start": "1704067207"}}),
    ("AWS::CloudFront::PublicKey", "PublicKeyConfig",
     {"EncodedKey": "-----BEGIN PUBLIC KEY-----\r\nQUJD\r\n-----END PUBLIC KEY-----"},
     {"EncodedKey": "-----BEGIN PUBLIC KEY-----\nQUJD\n-----END PUBLIC KEY-----\n"},
     {"EncodedKey": "-----BEGIN PUBLIC KEY-----\nQUJE\n-----END PUBLIC KEY-----\n"}),
    ("AWS::Synthetics::Canary", "ArtifactS3Location", "s3://bucket/path", "bucket/path", "bucket/other"),
    ("AWS::ApiGateway::Method", "HttpMethod", "get", "GET", "PUT"),
    ("AWS::CertificateManager::Certificate", "SubjectAlternativeNames", ["WWW.example.org", "example.org"],
     ["example.org", "www.example.org"], ["example.org", "www.example.com"]),
]  # fmt: skip


@pytest.mark.parametrize(("resource_type", "name", "declared", "same", "other"), EQUIVALENCE_CASES)
def test_equivalent_value_is_clean_and_different_value_is_drift(
    diff: Diff, resource_type: str, name: str, declared: Any, same: Any, other: Any
) -> None:
    assert diff(resource_type, {name: declared}, {name: same}).changes == ()
    assert diff(resource_type, {name: declared}, {name: other}).changes


def test_only_latest_platform_version_matches_any_version(diff: Diff) -> None:
    kind, live = "AWS::ECS::Service", {"PlatformVersion": "1.4.0"}
    assert diff(kind, {"PlatformVersion": "LATEST"}, live).changes == ()
    assert diff(kind, {"PlatformVersion": "1.3.0"}, live).changes


SIMILAR_STRINGS = [
    ("0042", "42"),
    ("true", "True"),
    ("1", "1.0"),
    ("caf?", "café"),
    ("10.1.2.3/8", "10.0.0.0/8"),
    ("rate(60 minutes)", "rate(1 hour)"),
    ("crawler", ROLE),
    ('{"a": 1}', '{"a":1}'),
    ("alias/aws/sns", KEY),
]


@pytest.mark.parametrize(("before", "after"), SIMILAR_STRINGS)
def test_environment_variables_are_compared_exactly(diff: Diff, before: str, after: str) -> None:
    def function(text: str) -> dict[str, object]:
        return {"Environment": {"Variables": {"SETTING": text}}}

    for observed in (None, function(before)):
        assert diff("AWS::Lambda::Function", function(before), function(after), observed=observed).changes


def test_numeric_environment_variable_equals_its_string(diff: Diff) -> None:
    template, live = ({"Environment": {"Variables": {"PORT": port}}} for port in (8080, "8080"))
    assert diff("AWS::Lambda::Function", template, live).changes == ()


def test_question_marks_match_only_fully_non_ascii_text(
    diff: Diff,
) -> None:
    kind, lost, live = "AWS::Lambda::Function", {"Description": "????"}, {"Description": "éàüö"}
    assert diff(kind, lost, live).changes == ()
    assert diff(kind, lost, live, observed=lost).changes
    for before, after in (("caf?", "café"), ("?", "é"), ("????", "éàü"), ("????", "abcd"), ("aaaa", "????")):
        assert diff(kind, {"Description": before}, {"Description": after}).changes


def test_declared_alias_matches_only_its_target_key(diff: Diff, make_sibling: MakeSibling) -> None:
    alias = make_sibling("AWS::KMS::Alias", properties={"AliasName": "alias/shop", "TargetKeyId": KEY})
    template = {"KmsMasterKeyId": "alias/shop"}
    assert diff("AWS::SNS::Topic", template, {"KmsMasterKeyId": KEY}, neighbours=(alias,)).changes == ()
    for observed in (None, template):
        other = {"KmsMasterKeyId": KEY[:-1] + "2"}
        assert diff("AWS::SNS::Topic", template, other, observed=observed, neighbours=(alias,)).changes


def test_captured_alias_is_compared_exactly(diff: Diff) -> None:
    before = {"KmsMasterKeyId": "alias/aws/sns"}
    assert diff("AWS::SNS::Topic", before, {"KmsMasterKeyId": KEY}, observed=before).changes


def test_a_key_of_another_account_is_drift(diff: Diff) -> None:
    before, after = ({"SSESpecification": {"KMSMasterKeyId": key}} for key in (KEY, CROSS_ACCOUNT_KEY))
    assert diff("AWS::DynamoDB::Table", {}, after, observed=before).changes


def test_headers_ignore_case_and_order_but_origins_keep_case(diff: Diff) -> None:
    template = {"CorsConfiguration": {"AllowHeaders": ["X-Team", "Accept"], "AllowOrigins": ["https://a/X"]}}
    same = {"CorsConfiguration": {"AllowHeaders": ["accept", "x-team"], "AllowOrigins": ["https://a/X"]}}
    other = {"CorsConfiguration": {"AllowHeaders": ["accept", "x-team"], "AllowOrigins": ["https://a/x"]}}
    assert diff("AWS::ApiGatewayV2::Api", template, same).changes == ()
    assert diff("AWS::ApiGatewayV2::Api", template, other).changes


def test_only_disabled_object_may_be_absent(diff: Diff) -> None:
    template = {"SSESpecification": {"SSEEnabled": False}}
    assert diff("AWS::DynamoDB::Table", template, {}).changes == ()
    assert diff("AWS::DynamoDB::Table", template, {"SSESpecification": {"SSEEnabled": True}}).changes
    assert diff("AWS::DynamoDB::Table", {"SSESpecification": {"SSEEnabled": True}}, {}).changes


def test_ports_are_ignored_only_for_portless_protocols(diff: Diff) -> None:
    def changes(protocol: str, declared: int, live: int) -> Any:
        sides = (
            {
                "SecurityGroupEgress": [
                    {"CidrIp": "::/0", "IpProtocol": protocol, "FromPort": port, "ToPort": port}
                ]
            }
            for port in (declared, live)
        )
        return diff("AWS::EC2::SecurityGroup", *sides).changes

    assert changes("-1", 0, -1) == ()
    assert changes("50", 0, -1) == ()
    assert changes("-1", 0, 22)
    for protocol in ("tcp", "17", "icmp", "58"):
        assert changes(protocol, 8, -1)


def test_transform_must_reproduce_live_value(diff: Diff) -> None:
    template = {"AuthenticationStrategy": "Simple"}
    assert diff("AWS::AmazonMQ::Broker", template, {"AuthenticationStrategy": "SIMPLE"}).changes == ()
    assert diff("AWS::AmazonMQ::Broker", template, {"AuthenticationStrategy": "LDAP"}).changes
    mongo, kind = {"MongoDbSettings": {"AuthMechanism": "mongodb-cr"}}, "AWS::DMS::Endpoint"
    assert diff(kind, mongo, {"MongoDbSettings": {"AuthMechanism": "mongodb_cr"}}).changes == ()
    assert diff(kind, mongo, {"MongoDbSettings": {"AuthMechanism": "scram_sha_1"}}).changes


def test_transform_does_not_hide_removal(diff: Diff) -> None:
    before = {"SecurityGroupIngress": [{"IpProtocol": "tcp", "CidrIp": "10.0.0.0/8"}]}
    after = {"SecurityGroupIngress": [{"CidrIp": "10.0.0.0/8"}]}
    assert diff("AWS::EC2::SecurityGroup", before, after, observed=before).changes


def test_key_pair_comment_is_replaced_by_key_name(diff: Diff) -> None:
    template = {"KeyName": "ops", "PublicKeyMaterial": "ssh-rsa AAAA me@host"}
    for live, drifted in (
        ("ssh-rsa AAAA ops\n", False),
        ("ssh-rsa AAAA you", True),
        ("ssh-rsa BBBB ops", True),
    ):
        result = diff("AWS::EC2::KeyPair", template, {"KeyName": "ops", "PublicKeyMaterial": live})
        assert bool(result.changes) is drifted


def test_appsync_rounds_an_expiry_down_to_the_hour(diff: Diff) -> None:
    template = {"ApiId": "a", "Expires": 1700001234}
    assert diff("AWS::AppSync::ApiKey", template, {"ApiId": "a", "Expires": 1699999200}).changes == ()
    assert diff("AWS::AppSync::ApiKey", template, {"ApiId": "a", "Expires": 1700001241}).changes


def test_asterisks_match_only_credentials(diff: Diff) -> None:
    def pipeline(**settings: str) -> dict[str, object]:
        action = {"Name": "Fetch", "RunOrder": 1, "Configuration": settings}
        return {"Stages": [{"Name": "Source", "Actions": [action]}]}

    kind = "AWS::CodePipeline::Pipeline"
    assert diff(kind, pipeline(OAuthToken="mine"), pipeline(OAuthToken="****")).changes == ()
    assert diff(kind, pipeline(OAuthToken="mine"), pipeline(OAuthToken="yours")).changes
    assert diff(kind, pipeline(Branch="main"), pipeline(Branch="****")).changes


def test_only_service_linked_role_may_replace_declared_role(diff: Diff) -> None:
    kind, linked = (
        "AWS::ApplicationAutoScaling::ScalableTarget",
        "role/aws-service-role/ecs.amazonaws.com/Scaling",
    )
    for live, drifted in ((ROLE.replace("role/team/crawler", linked), False), (f"{ROLE}2", True)):
        assert bool(diff(kind, {"RoleARN": ROLE}, {"RoleARN": live}).changes) is drifted


def test_custom_attribute_prefix_is_ignored(diff: Diff) -> None:
    def pool(name: str, mutable: bool) -> dict[str, object]:
        return {"Schema": [{"Name": name, "AttributeDataType": "String", "Mutable": mutable}]}

    kind = "AWS::Cognito::UserPool"
    assert diff(kind, pool("team", True), pool("custom:team", True)).changes == ()
    assert diff(kind, pool("team", True), pool("custom:team", False)).changes
    assert diff(kind, pool("team", True), pool("custom:tribe", True)).changes


TASK_SETTINGS = '{"Logging": {"EnableLogging": true}, "Tables": [1, 2]}'


@pytest.mark.parametrize(
    ("live", "drifted"),
    [
        ('{"Tables":[1,2],"Logging":{"EnableLogging":true,"Group":"x"},"Errors":{}}', False),
        ('{"Tables":[1,2],"Logging":{"EnableLogging":"true"}}', True),
        ('{"Tables":[2,1],"Logging":{"EnableLogging":true}}', True),
        ('{"Tables":[1,2]}', True),
    ],
)
def test_service_completed_document_is_compared_by_declared_keys(
    diff: Diff, live: str, drifted: bool
) -> None:
    template, after = ({"ReplicationTaskSettings": text} for text in (TASK_SETTINGS, live))
    assert bool(diff("AWS::DMS::ReplicationTask", template, after).changes) is drifted
    observed = diff("AWS::DMS::ReplicationTask", template, after, observed=template)
    assert bool(observed.changes) is drifted


def test_waf_header_name_ignores_case(diff: Diff) -> None:
    def acl(field: str, name: str) -> dict[str, object]:
        match = {"ByteMatchStatement": {"FieldToMatch": {field: {"Name": name}}, "SearchString": "x"}}
        return {"Rules": [{"Name": "agents", "Priority": 0, "Statement": match}]}

    kind = "AWS::WAFv2::WebACL"
    assert diff(kind, acl("SingleHeader", "User-Agent"), acl("SingleHeader", "user-agent")).changes == ()
    assert diff(kind, acl("SingleHeader", "User-Agent"), acl("SingleHeader", "referer")).changes


def test_group_name_is_case_sensitive_outside_database_services(diff: Diff) -> None:
    before, after = {"TargetGroupName": "Shop"}, {"TargetGroupName": "shop"}
    assert diff("AWS::Unheard::Of", before, after).changes


def test_transform_does_not_hide_flag_change(diff: Diff) -> None:
    before, after = {"Encrypted": False}, {"Encrypted": True}
    for observed in (None, before):
        assert diff("AWS::EFS::FileSystem", before, after, observed=observed).changes
