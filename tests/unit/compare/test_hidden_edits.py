"""Edits next to a noise rule are reported, and service defaults are not."""

from typing import Any

import pytest

from tests.support.compare.deployed import ACCOUNT, REGION, Deployed

PUBLIC = {"Statement": [{"Effect": "Allow", "Principal": "*", "Action": "*"}]}
FOREIGN_KEY = f"arn:aws:kms:{REGION}:444455556666:key/1"


def build_tags(key: str, *values: str) -> list[Any]:
    return [{"Key": key, "Value": value} for value in values]


def build_mappings(*claims: str) -> dict[str, Any]:
    return {"idp": {"RulesConfiguration": {"Rules": [{"Claim": claim} for claim in claims]}}}


@pytest.mark.parametrize(
    ("kind", "name", "declared", "edited"),
    [
        ("EC2::Volume", "Tags", build_tags("dlm:managed", "a"), build_tags("dlm:managed", "b")),
        ("SSM::Parameter", "Tags", {"awsApplication": "a"}, {}),
        (
            "DLM::LifecyclePolicy",
            "PolicyDetails",
            {"TargetTags": build_tags("k", "a", "b")},
            {"TargetTags": build_tags("k", "b")},
        ),
        (
            "FIS::ExperimentTemplate",
            "Targets",
            {"t": {"ResourceTags": {"aws:x": "a"}}},
            {"t": {"ResourceTags": {"aws:x": "b"}}},
        ),
        (
            "Cognito::IdentityPoolRoleAttachment",
            "RoleMappings",
            build_mappings("a", "b"),
            build_mappings("b", "a"),
        ),
        ("SSMContacts::Rotation", "ContactIds", ["a", "b"], ["b", "a"]),
        ("CloudTrail::Trail", "S3BucketName", "logs", "shop-logs"),
        ("ECS::Service", "PlatformVersion", "LATEST", "1.3.0"),
        ("WAFv2::WebACL", "Rules", [], [{"Priority": 10_000_000, "Action": {"Allow": {}}}]),
        (
            "Lambda::Function",
            "Environment",
            {"Variables": {"Password": "a"}},
            {"Variables": {"Password": "****"}},
        ),
    ],
)
def test_declared_edit_is_reported_and_reverted(kind: str, name: str, declared: Any, edited: Any) -> None:
    template, live = {name: declared}, {name: edited}
    for capture in (None, template, live):
        assert Deployed(kind, template).scan(capture, live) == ({name}, template)


@pytest.mark.parametrize(
    ("kind", "template"),
    [
        ("ECR::Repository", {"RepositoryPolicyText": PUBLIC}),
        ("EC2::VPC", {"Tags": build_tags("team", "a")}),
        ("SNS::Subscription", {"FilterPolicy": {"kind": ["a"]}}),
    ],
)
def test_removed_property_that_the_capture_lacks_is_restored(kind: str, template: Any) -> None:
    assert Deployed(kind, template).scan({}, {}) == (set(template), template)
    assert Deployed(kind, template).scan({}, template) == (set(), template)


@pytest.mark.parametrize(
    ("kind", "live"),
    [
        ("SNS::Subscription", {"FilterPolicy": {"kind": ["a"]}}),
        ("DynamoDB::Table", {"KinesisStreamSpecification": {"StreamArn": "a"}}),
        ("Transfer::User", {"SshPublicKeys": ["ssh-rsa AAAA"]}),
        ("CodeBuild::Project", {"EncryptionKey": FOREIGN_KEY}),
        ("CodeBuild::Project", {"LogsConfig": {"CloudWatchLogs": {"Status": "DISABLED"}}}),
        ("KMS::Key", {"KeyPolicy": PUBLIC}),
        ("EC2::VPCEndpoint", {"SecurityGroupIds": ["sg-1", "sg-2"]}),
        ("EC2::VPC", {"EnableDnsSupport": False}),
        ("S3::Bucket", {"PublicAccessBlockConfiguration": {"BlockPublicAcls": False}}),
        (
            "ElasticLoadBalancingV2::LoadBalancer",
            {"LoadBalancerAttributes": build_tags("waf.fail_open.enabled", "true")},
        ),
    ],
)
def test_property_that_goes_from_absent_to_set_is_reported(kind: str, live: Any) -> None:
    resource = Deployed(kind, {})
    assert resource.scan(None, live)[0] == resource.scan({}, live)[0] == set(live)


@pytest.mark.parametrize(
    ("kind", "template", "added"),
    [
        ("DMS::ReplicationConfig", {}, {"ReplicationSettings": {"Logging": {"Level": "a"}}}),
        ("EC2::SecurityGroup", {}, {"SecurityGroupEgress": [{"IpProtocol": "-1", "CidrIp": "0.0.0.0/0"}]}),
        ("Synthetics::Canary", {}, {"BrowserConfigs": [{"BrowserType": "CHROME"}]}),
        ("RUM::AppMonitor", {"Domain": "example.org"}, {"DomainList": ["example.org"]}),
        (
            "StepFunctions::StateMachineAlias",
            {},
            {"StateMachineArn": f"arn:aws:states:{REGION}:{ACCOUNT}:x:app"},
        ),
        (
            "CloudTrail::Trail",
            {"EventSelectors": []},
            {"EventSelectors": [{"IncludeManagementEvents": True, "ReadWriteType": "All"}]},
        ),
    ],
)
def test_service_default_is_quiet(kind: str, template: Any, added: Any) -> None:
    assert Deployed(kind, template).scan(None, template | added)[0] == set()


def test_lifecycle_filter_equals_the_same_prefix() -> None:
    nested, flat, narrowed = (
        {"LifecycleConfiguration": {"Rules": [{"Id": "a", **rule}]}}
        for rule in ({"Filter": {"Prefix": ""}}, {"Prefix": ""}, {"Prefix": "tmp/"})
    )
    bucket = Deployed("S3::Bucket", {})
    assert bucket.scan(nested, flat)[0] == bucket.scan(flat, nested)[0] == set()
    assert bucket.scan(nested, narrowed)[0] == {"LifecycleConfiguration"}


def build_notifications(*events: str, bridge: bool = True) -> dict[str, Any]:
    queues = {"QueueConfigurations": [{"Queue": "q", "Event": event} for event in events]} if events else {}
    return {
        "NotificationConfiguration": {"EventBridgeConfiguration": {"EventBridgeEnabled": bridge}, **queues}
    }


@pytest.mark.parametrize("capture", [None, build_notifications(bridge=False), build_notifications("old")])
def test_cdk_bucket_notifications_are_expected(capture: Any) -> None:
    declared = {
        "EventBridgeConfiguration": {},
        "QueueConfigurations": [{"QueueArn": "q", "Events": ["a", "b"]}],
    }
    custom = {"BucketName": "app", "Managed": True, "NotificationConfiguration": declared}
    bucket, intact = (
        Deployed("S3::Bucket", {}, {"Custom::S3BucketNotifications": custom}),
        build_notifications("a", "b"),
    )
    assert bucket.scan(capture, intact) == (set(), intact)
    for edited in (
        build_notifications(),
        build_notifications("a", "c"),
        build_notifications("a", "b", bridge=False),
    ):
        assert bucket.scan(capture, edited) == ({"NotificationConfiguration"}, intact)


@pytest.mark.parametrize(("declared", "alerts"), [("1", False), ("2", True)])
def test_dual_layer_key_that_cdkd_does_not_capture_is_compared(declared: str, *, alerts: bool) -> None:
    def build(key: str) -> dict[str, Any]:
        named = {"KmsKey": f"arn:aws:kms:eu-west-1:111122223333:key/{key}"} if key else {}
        return {"EncryptionConfiguration": {"EncryptionType": "KMS_DSSE", **named}}

    assert bool(Deployed("ECR::Repository", build(declared)).scan(build(""), build("1"))[0]) == alerts


def test_removal_of_the_undeclared_default_egress_rule_is_reported() -> None:
    capture = {"SecurityGroupEgress": [{"IpProtocol": "-1", "CidrIp": "0.0.0.0/0"}]}
    assert Deployed("EC2::SecurityGroup", {}).scan(capture, {"SecurityGroupEgress": []})[0] == set(capture)
