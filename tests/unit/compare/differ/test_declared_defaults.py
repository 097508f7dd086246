"""A template may spell out a default that AWS or the reader omits."""

from typing import Any

import pytest

from tests.support.compare.deployed import ACCOUNT, REGION, Deployed

ALL_TRAFFIC = {"IpProtocol": "-1", "CidrIp": "0.0.0.0/0"}
NO_RECOVERY = {"PointInTimeRecoveryEnabled": False}
BUS = f"arn:aws:events:{REGION}:{ACCOUNT}:event-bus/"


@pytest.mark.parametrize(
    ("kind", "name", "default", "other", "returned"),
    [
        ("AutoScaling::AutoScalingGroup", "MaxInstanceLifetime", "0", 86400, None),
        ("DynamoDB::Table", "TableClass", "STANDARD", "STANDARD_INFREQUENT_ACCESS", None),
        (
            "DynamoDB::Table",
            "PointInTimeRecoverySpecification",
            NO_RECOVERY | {"RecoveryPeriodInDays": 35},
            {"PointInTimeRecoveryEnabled": True},
            NO_RECOVERY,
        ),
        (
            "EC2::SecurityGroup",
            "SecurityGroupEgress",
            [ALL_TRAFFIC | {"FromPort": -1, "ToPort": 65535}],
            [ALL_TRAFFIC | {"IpProtocol": "tcp", "FromPort": 1, "ToPort": 2}],
            [ALL_TRAFFIC],
        ),
        (
            "ElasticLoadBalancingV2::LoadBalancer",
            "MinimumLoadBalancerCapacity",
            {"CapacityUnits": 0},
            {"CapacityUnits": 100},
            None,
        ),
        ("Events::Rule", "EventBusName", BUS + "default", BUS + "orders", None),
        ("SecretsManager::Secret", "KmsKeyId", "alias/aws/secretsmanager", "alias/own", ""),
    ],
)
def test_only_the_default_may_be_omitted(
    kind: str, name: str, default: Any, other: Any, returned: Any
) -> None:
    live = {} if returned is None else {name: returned}
    for capture in (None, live):
        assert not Deployed(kind, {name: default}).scan(capture, live)[0]
    assert Deployed(kind, {name: other}).scan(None, live)[0] == {name}


TLS = {"TlsConfig": {"ServerNameToVerify": "example.com"}}
PRIVATE = {"ConnectionType": "VPC_LINK"}


@pytest.mark.parametrize(
    ("kind", "declared", "live", "alerts"),
    [
        ("Logs::LogGroup", {"LogGroupClass": "DELIVERY"}, {"RetentionInDays": 1}, set()),
        ("Logs::LogGroup", {"LogGroupClass": "STANDARD"}, {"RetentionInDays": 1}, {"RetentionInDays"}),
        ("Chatbot::SlackChannelConfiguration", {"SlackChannelId": "G01"}, {"SlackChannelId": "C01"}, set()),
        (
            "Chatbot::SlackChannelConfiguration",
            {"SlackChannelId": "G01"},
            {"SlackChannelId": "C02"},
            {"SlackChannelId"},
        ),
        ("ApiGatewayV2::Integration", TLS, {"TlsConfig": None}, set()),
        ("ApiGatewayV2::Integration", TLS | PRIVATE, {"TlsConfig": None}, {"TlsConfig"}),
    ],
)
def test_only_the_value_that_the_service_chooses_is_expected(
    kind: str, declared: dict[str, Any], live: dict[str, Any], alerts: set[str]
) -> None:
    live = {name: value for name, value in (declared | live).items() if value is not None}
    for capture in (None, declared):
        assert Deployed(kind, declared).scan(capture, live)[0] == alerts


@pytest.mark.parametrize(("cluster", "alerts"), [("app", set()), ("other", {"AutoMinorVersionUpgrade"})])
def test_cluster_may_show_the_upgrade_setting_of_its_instance(cluster: str, alerts: set[str]) -> None:
    off = {"AutoMinorVersionUpgrade": False}
    deployed = Deployed("RDS::DBCluster", {}, {"RDS::DBInstance": off | {"DBClusterIdentifier": cluster}})
    assert deployed.scan(None, off)[0] == alerts


def build_policy(effect: str) -> dict[str, Any]:
    return {"Statement": [{"Effect": effect, "Principal": "*", "Action": "s3:GetObject", "Resource": "*"}]}


@pytest.mark.parametrize(
    ("kind", "name", "values"),
    [
        ("IAM::InstanceProfile", "Roles", (["app"], ["App"], ["App2"])),
        ("IAM::ManagedPolicy", "Users", (["ann"], ["Ann"], ["Bob"])),
        ("IAM::User", "Groups", (["staff"], ["Staff"], ["Admins"])),
        ("S3::BucketPolicy", "PolicyDocument", tuple(map(build_policy, ("deny", "Deny", "Allow")))),
    ],
)
def test_aws_may_correct_the_letter_case(kind: str, name: str, values: Any) -> None:
    declared, returned, edited = ({name: value} for value in values)
    assert not Deployed(kind, declared).scan(None, returned)[0]
    assert Deployed(kind, declared).scan(None, edited)[0] == {name}
