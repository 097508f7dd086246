"""Each attack technique in the severity reference is detected with the published severity.

Property edits are scanned here. Additions refer to the cases that `test_children.py` runs on the emulator.
"""

import re
from typing import Any

import pytest

from driftwarden.core.model import DeletedResource
from tests.support.paths import ROOT
from tests.support.reverts.additions import CASES
from tests.support.scanners import make_record, scan_offline

GUIDE = (ROOT / "docs/reference/severity-rules.md").read_text(encoding="utf-8")
PUBLISHED = dict(re.findall(r"^\| ([^|]+) \| [^|]+ \| (critical|high) \|$", GUIDE, re.MULTILINE))


def allow(action: str, principal: str = "") -> Any:
    who = {"Principal": {"AWS": principal}} if principal else {}
    return {
        "Version": "2012-10-17",
        "Statement": [{"Effect": "Allow", "Action": action, "Resource": "*", **who}],
    }


def edit(target: str, before: Any, after: Any) -> list[Any]:
    kind, name = target.split()
    return [(kind, {} if before is None else {name: before}, {name: after})]


def delete(*kinds: str) -> list[Any]:
    return [(kind, {}, DeletedResource()) for kind in kinds]


def expose(*targets: str) -> list[Any]:
    return [
        case
        for target in targets
        for who in ("*", "999900001111")
        for case in edit(target, allow("*", "111122223333"), allow("*", who))
    ]


def edit_principals(name: str, value: Any) -> list[Any]:
    return [case for kind in ("User", "Group", "Role") for case in edit(f"IAM::{kind} {name}", None, [value])]


def open_ports(low: int, high: int) -> list[Any]:
    rule = {"IpProtocol": "tcp", "FromPort": low, "ToPort": high, "CidrIp": "0.0.0.0/0"}
    return edit("EC2::SecurityGroup SecurityGroupIngress", None, [rule])


EDITS = {
    "Stop or delete a trail": edit("CloudTrail::Trail IsLogging", "true", "false")
    + delete("CloudTrail::Trail"),
    "Narrow a trail's events or regions": edit(
        "CloudTrail::Trail EventSelectors", [{"ReadWriteType": "All"}], [{"ReadWriteType": "ReadOnly"}]
    )
    + edit("CloudTrail::Trail IsMultiRegionTrail", "true", "false"),
    "Expire the objects of a log bucket": edit(
        "S3::Bucket LifecycleConfiguration", None, {"Rules": [{"Status": "Enabled", "ExpirationInDays": 1}]}
    ),
    "Delete DNS query logging or flow logs": delete(
        "Route53Resolver::ResolverQueryLoggingConfig", "EC2::FlowLog"
    ),
    "Delete a Config rule or aggregator": delete("Config::ConfigRule", "Config::ConfigurationAggregator"),
    "Disable or delete an alarm": edit("CloudWatch::Alarm ActionsEnabled", "true", "false")
    + delete("CloudWatch::Alarm"),
    "Disable or delete a GuardDuty detector": edit("GuardDuty::Detector Enable", "true", "false")
    + delete("GuardDuty::Detector"),
    "Replace a trusted IP list": edit("GuardDuty::IPSet Location", "s3://ours/a", "s3://theirs/a"),
    "Open port 22 or all ports": open_ports(22, 22) + open_ports(1, 65535),
    "Replace an instance's user data": edit("EC2::Instance UserData", "YQ==", "Yg=="),
    "Add user data to an instance that has none": edit("EC2::Instance UserData", None, "Yg=="),
    "Give an instance a profile": edit("EC2::Instance IamInstanceProfile", None, "admin"),
    "Add a layer or replace function code": edit(
        "Lambda::Function Layers", None, ["arn:aws:lambda:eu-west-1:111122223333:layer:a:1"]
    )
    + edit("Lambda::Function Code", {"ImageUri": "a:1"}, {"ImageUri": "a:2"}),
    "Make a user, group or role an administrator": edit_principals(
        "ManagedPolicyArns", "arn:aws:iam::aws:policy/AdministratorAccess"
    )
    + edit_principals("Policies", {"PolicyName": "a", "PolicyDocument": allow("*")}),
    "Switch to a policy version that allows everything": edit(
        "IAM::ManagedPolicy PolicyDocument", allow("logs:PutLogEvents"), allow("*")
    ),
    "Add a stack's user to a group": edit("IAM::User Groups", None, ["admins"]),
    "Let outsiders assume a role": expose("IAM::Role AssumeRolePolicyDocument"),
    "Expose a repository, file system, key, search domain or logs": expose(
        "ECR::Repository RepositoryPolicyText",
        "EFS::FileSystem FileSystemPolicy",
        "KMS::Key KeyPolicy",
        "OpenSearchService::Domain AccessPolicies",
        "Logs::ResourcePolicy PolicyDocument",
    ),
    "Open the declared policy of a bucket, queue or topic": expose(
        "S3::BucketPolicy PolicyDocument",
        "SQS::QueuePolicy PolicyDocument",
        "SNS::TopicPolicy PolicyDocument",
    ),
    "Send bucket events to another account": edit(
        "S3::Bucket NotificationConfiguration",
        None,
        {
            "QueueConfigurations": [
                {"Event": "s3:ObjectCreated:*", "Queue": "arn:aws:sqs:eu-west-1:999900001111:a"}
            ]
        },
    ),
    "Subscribe to a topic": edit(
        "SNS::Topic Subscription", [], [{"Protocol": "email", "Endpoint": "a@example.org"}]
    ),
}
ADDITIONS = {
    "Expose a bucket, topic, secret or function with a new policy": (
        "bucket_policy topic_policy secret_policy permission"
    ),
    "Expose a layer, SES identity or private CA": "layer_permission identity_policy authority_policy",
    "Create an access key or a console login": "access_key console_login",
    "Add an outside user to a stack's group": "group_member",
    "Create an EKS access entry": "access_entry",
    "Add a trusted IP list": "trusted_ips",
}


@pytest.mark.parametrize("captured", [True, False])
@pytest.mark.parametrize("technique", EDITS)
def test_edit_has_the_published_severity(technique: str, *, captured: bool) -> None:
    for kind, declared, live in EDITS[technique]:
        record = make_record(kind, declared, declared if captured else None)
        (report,) = scan_offline((record, live), strict=True, undeclared="drift")
        assert {finding.severity.level for finding in report.findings} == {PUBLISHED[technique]}, kind


@pytest.mark.parametrize(
    ("target", "before", "after", "rule"),
    [
        ("EC2::VPCEndpointServicePermissions AllowedPrincipals", [], ["111122223333"], "A-PRINCIPAL"),
        ("EKS::PodIdentityAssociation RoleArn", "reader", "admin", "A-ROLE"),
        ("EKS::AccessEntry KubernetesGroups", ["view"], ["view", "admin"], "A-ATTACH"),
        ("IAM::SAMLProvider SamlMetadataDocument", "ours", "theirs", "A-IDP"),
        (
            "SSO::PermissionSet ManagedPolicies",
            [],
            ["arn:aws:iam::aws:policy/AdministratorAccess"],
            "A-ADMIN",
        ),
        ("Lambda::Function Environment", {"Variables": {}}, {"Variables": {"LD_PRELOAD": "a.so"}}, "B-CODE"),
        ("Route53Resolver::ResolverRule TargetIps", [{"Ip": "10.0.0.2"}], [{"Ip": "10.9.9.9"}], "B-TARGET"),
        ("Macie::Session Status", "ENABLED", "PAUSED", "L-DETECT"),
        ("AmazonMQ::Broker Logs", {"Audit": True}, {"Audit": False}, "L-AUDIT"),
    ],
)
def test_similar_edits_of_other_types_are_rated(target: str, before: Any, after: Any, rule: str) -> None:
    ((kind, declared, live),) = edit(target, before, after)
    (report,) = scan_offline((make_record(kind, declared, declared), live))
    assert [finding.severity.rule for finding in report.findings] == [rule]


def test_other_published_techniques_are_tested_as_additions() -> None:
    tested = {
        technique: {CASES[name].level for name in names.split()} for technique, names in ADDITIONS.items()
    }
    assert tested == {name: {level} for name, level in PUBLISHED.items() if name not in EDITS}
