"""One revert covers a whole edit only if that edit cannot be a responder's containment."""

from typing import Any

import pytest

from driftwarden.core.findings import Finding
from driftwarden.core.formatting.paths import parse_path
from driftwarden.core.model import ABSENT
from driftwarden.core.redacted import RedactedPath
from driftwarden.core.severity import Severity, SeverityLevel
from driftwarden.severity.reverts.revert_concerns import is_plain_weakening

SSH = {"IpProtocol": "tcp", "FromPort": 22, "ToPort": 22, "CidrIp": "0.0.0.0/0"}
INGRESS = 'EC2::SecurityGroup SecurityGroupIngress."tcp:22:0.0.0.0/0"'
ADMIN = "arn:aws:iam::aws:policy/AdministratorAccess"
S3 = "arn:aws:iam::aws:policy/AmazonS3FullAccess"
OWN = "arn:aws:iam::111122223333:policy/lock"
ALLOW = {"Effect": "Allow", "Action": "s3:*", "Resource": "*"}


def inline(*statements: Any) -> dict[str, Any]:
    return {"PolicyName": "x", "PolicyDocument": {"Statement": list(statements)}}


def check(place: str, rating: str, expected: Any, live: Any) -> bool:
    name, path = place.split()
    level, rule = rating.split()
    finding = Finding(
        logical_id="It",
        resource_type=f"AWS::{name}",
        path=RedactedPath(parse_path(path)),
        severity=Severity(level=SeverityLevel(level), rule=rule, reason="r"),
        expected=expected,
        live=live,
    )
    return is_plain_weakening(finding)


@pytest.mark.parametrize(
    "edit",
    [
        (INGRESS, "critical P-SG-ADMIN", ABSENT, SSH),
        ("S3::Bucket PublicAccessBlockConfiguration.BlockPublicAcls", "high P-PAB", True, False),
        ("S3::Bucket VersioningConfiguration.Status", "high D-VERS", "Enabled", "Suspended"),
        ("CloudTrail::Trail IsMultiRegionTrail", "high L-TRAIL-CUT", True, False),
        (f"IAM::Role ManagedPolicyArns.{ADMIN}", "critical A-ADMIN", ABSENT, ADMIN),
        (f"IAM::Role ManagedPolicyArns.{S3}", "high A-SVCWILD", ABSENT, S3),
        ("IAM::Role Policies.x", "high A-SVCWILD", ABSENT, inline(ALLOW)),
    ],
)
def test_opened_access_and_removed_protection_count(edit: Any) -> None:
    assert check(*edit)


@pytest.mark.parametrize(
    "edit",
    [
        (INGRESS, "low P-SG-WIDE", SSH, ABSENT),
        ("KMS::Key Enabled", "high E-KMS-OFF", True, False),
        ("Lambda::Function Role", "high B-LAMROLE", "arn:aws:iam::1:role/a", "arn:aws:iam::1:role/b"),
        ("EC2::Instance SecurityGroupIds", "high B-VPC", ["sg-0a1b2c3d"], ["sg-1a1b2c3d"]),
        ("Lambda::Function Timeout", "medium B-TUNE", 3, 30),
        (f"IAM::Role ManagedPolicyArns.{OWN}", "high A-WIDE", ABSENT, OWN),
        ("IAM::Role Policies.x", "high A-SVCWILD", ABSENT, inline(ALLOW, ALLOW | {"Effect": "Deny"})),
        ("IAM::Role Policies.x", "high A-SVCWILD", ABSENT, inline(ALLOW | {"Sid": "***"})),
    ],
)
def test_possible_containment_and_tuning_do_not_count(edit: Any) -> None:
    assert not check(*edit)
