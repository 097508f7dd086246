"""Only a value that someone can edit is a gap, and the riskiest gaps come first."""

from typing import Any
from unittest.mock import patch

import pytest

from driftwarden.core.exit_codes import is_fully_compared
from driftwarden.core.findings import StackReport
from driftwarden.core.model import PropertyPath, ResourceState, UnknownValue
from driftwarden.core.property_paths import map_leaves, replace_value
from driftwarden.core.unknown_values import format_unknown
from driftwarden.reports.text import format_report
from driftwarden.wording.display import list_warnings, summarize_gaps
from tests.support.scanners import make_record, scan_offline


def declare(
    kind: str, path: PropertyPath, *, is_secret: bool = False, name: str = "It"
) -> tuple[ResourceState, Any]:
    """Return a resource whose only declared value is unknown or secret, and its live properties."""
    declared = replace_value({}, path, "***" if is_secret else format_unknown("Other.Value"))
    record = make_record(
        kind,
        declared,
        logical_id=name,
        no_echo_leaves=(path,) if is_secret else (),
        unknown_values=() if is_secret else (UnknownValue(path=path, reason="it is unknown"),),
    )
    return record, map_leaves(declared, lambda _: "live")


def scan(*resources: tuple[ResourceState, Any]) -> StackReport:
    with patch("driftwarden.scan.resource.scanner.fill_unmodeled_fields", lambda _c, _e, values, _d: values):
        return scan_offline(*resources)[0]


@pytest.mark.parametrize("is_secret", [False, True])
@pytest.mark.parametrize(
    ("kind", "name", "is_gap"),
    [
        ("EC2::Subnet", "AvailabilityZone", False),
        ("EC2::Subnet", "CidrBlock", False),
        ("EC2::Volume", "AvailabilityZone", False),
        ("RDS::DBCluster", "MasterUsername", False),
        ("RDS::DBInstance", "KmsKeyId", False),
        ("RDS::DBInstance", "DBSnapshotIdentifier", False),
        ("ECS::TaskDefinition", "TaskRoleArn", False),
        ("SQS::Queue", "KmsMasterKeyId", True),
        # Conditionally create-only
        ("RDS::DBInstance", "AvailabilityZone", True),
        ("EC2::Instance", "UserData", True),
        # Create-only, but the service's API changes them
        ("RDS::DBInstance", "DBSubnetGroupName", True),
        ("EC2::SecurityGroupIngress", "CidrIp", True),
        ("EC2::Instance", "ImageId", True),
        ("Lambda::Permission", "Principal", True),
        ("ApiGateway::Resource", "PathPart", True),
    ],
)
def test_unknown_value_is_a_gap_only_if_it_can_be_edited(
    kind: str, name: str, is_gap: bool, is_secret: bool
) -> None:
    (resource,) = scan(declare(kind, (name,), is_secret=is_secret)).resources
    assert {gap.path for gap in resource.gaps} == ({(name,)} if is_gap else set())
    assert is_fully_compared(resource) is not is_gap


def test_riskiest_gaps_are_named_first() -> None:
    report = scan(
        declare("SQS::Queue", ("DelaySeconds",), name="B"),
        declare("Lambda::Function", ("Description",), name="A"),
        declare("Lambda::Function", ("Role",), name="C"),
        declare("IAM::Role", ("AssumeRolePolicyDocument", "Statement"), name="D"),
    )
    assert summarize_gaps(report.resources) == (
        "not compared: D:AssumeRolePolicyDocument.Statement, C:Role, B:DelaySeconds and 1 more"
    )
    listed = [line.text.split()[1] for line in format_report(report, verbose=True) if "    ! " in line.text]
    assert listed == [text[0] for text in list_warnings((), report.resources)] == [*"DCBA"]
