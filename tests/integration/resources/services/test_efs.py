"""Reverts of EFS file systems, mount targets and access points."""

import json
from typing import Any

import pytest

from driftwarden.core.model import ResourceState
from driftwarden.remediation.model.plan import RefusalKind
from driftwarden.scan.settings import ScanSettings
from tests.support.reverts.gaps import stub_operations
from tests.support.reverts.requests import capture_writes
from tests.support.reverts.sandbox import Sandbox
from tests.support.scanners import make_record

TYPE = "AWS::EFS::FileSystem"
TAGS = [{"Key": "Stage", "Value": "prod"}, {"Key": "Team", "Value": "shop"}]
ID_PARAMS = {"FileSystemId": "fs-1"}
POLICY = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": "*", "Action": "*"}]}


@pytest.fixture
def file_system_id(sandbox: Sandbox) -> str:
    """A recorded file system with a transition and tags."""
    efs = sandbox.client("efs")
    created = str(efs.create_file_system(CreationToken="once", Tags=TAGS)["FileSystemId"])
    policies = [{"TransitionToIA": "AFTER_30_DAYS"}]
    efs.put_lifecycle_configuration(FileSystemId=created, LifecyclePolicies=policies)
    sandbox.record("Files", TYPE, created, {"FileSystemTags": TAGS, "LifecyclePolicies": policies})
    return created


def test_only_changed_tags_are_sent(sandbox: Sandbox, file_system_id: str) -> None:
    efs = sandbox.client("efs")

    def edit() -> None:
        efs.tag_resource(
            ResourceId=file_system_id,
            Tags=[{"Key": "Stage", "Value": "test"}, {"Key": "Owner", "Value": "me"}],
        )
        efs.untag_resource(ResourceId=file_system_id, TagKeys=["Team"])

    calls = sandbox.assert_round_trip("Files", edit, expect=["FileSystemTags"])
    assert calls == [
        ("UntagResource", {"ResourceId": file_system_id, "TagKeys": ["Owner"]}),
        ("TagResource", {"ResourceId": file_system_id, "Tags": TAGS}),
    ]


def test_lifecycle_transition_is_reverted(sandbox: Sandbox, file_system_id: str) -> None:
    def edit() -> None:
        sandbox.client("efs").put_lifecycle_configuration(
            FileSystemId=file_system_id, LifecyclePolicies=[{"TransitionToIA": "AFTER_7_DAYS"}]
        )

    calls = sandbox.assert_round_trip("Files", edit, expect=["LifecyclePolicies"])
    request = {"FileSystemId": file_system_id, "LifecyclePolicies": [{"TransitionToIA": "AFTER_30_DAYS"}]}
    assert calls == [("PutLifecycleConfiguration", request)]


def stub_file_system(**fields: Any) -> tuple[ResourceState, dict[str, Any]]:
    result = {**ID_PARAMS, "LifeCycleState": "available", **fields}
    return make_record(TYPE, physical_id="fs-1"), {"DescribeFileSystems": {"FileSystems": [result]}}


@pytest.mark.parametrize(
    ("live", "desired", "change"),
    [
        (
            {"ThroughputMode": "provisioned", "ProvisionedThroughputInMibps": 100},
            {"ThroughputMode": "bursting"},
            {"ThroughputMode": "bursting"},
        ),
        (
            {"ThroughputMode": "provisioned", "ProvisionedThroughputInMibps": 100},
            {"ProvisionedThroughputInMibps": 20},
            {"ThroughputMode": "provisioned", "ProvisionedThroughputInMibps": 20},
        ),
        (
            {"ThroughputMode": "elastic"},
            {"ThroughputMode": "provisioned", "ProvisionedThroughputInMibps": 20},
            {"ThroughputMode": "provisioned", "ProvisionedThroughputInMibps": 20},
        ),
    ],
)
def test_throughput_value_is_sent_only_in_provisioned_mode(
    live: dict[str, Any], desired: dict[str, Any], change: dict[str, Any]
) -> None:
    record, responses = stub_file_system(**live)
    assert capture_writes(record, responses, desired) == [("UpdateFileSystem", {**ID_PARAMS, **change})]


def test_each_transition_gets_its_own_entry() -> None:
    record, responses = stub_file_system()
    both = [{"TransitionToIA": "AFTER_7_DAYS", "TransitionToArchive": "AFTER_90_DAYS"}]
    ((_, request),) = capture_writes(record, responses, {"LifecyclePolicies": both})
    assert request["LifecyclePolicies"] == [
        {"TransitionToIA": "AFTER_7_DAYS"},
        {"TransitionToArchive": "AFTER_90_DAYS"},
    ]


def test_added_policies_are_removed() -> None:
    record, responses = stub_file_system()
    responses |= {
        "DescribeLifecycleConfiguration": {"LifecyclePolicies": [{"TransitionToIA": "AFTER_7_DAYS"}]},
        "DescribeFileSystemPolicy": {"Policy": json.dumps(POLICY)},
        "DescribeBackupPolicy": {"BackupPolicy": {"Status": "ENABLED"}},
    }
    desired: dict[str, Any] = {"LifecyclePolicies": [], "FileSystemPolicy": {}, "BackupPolicy": {}}
    assert capture_writes(record, responses, desired) == [
        ("PutLifecycleConfiguration", {**ID_PARAMS, "LifecyclePolicies": []}),
        ("PutBackupPolicy", {**ID_PARAMS, "BackupPolicy": {"Status": "DISABLED"}}),
        ("DeleteFileSystemPolicy", ID_PARAMS),
    ]


def test_backups_are_reenabled() -> None:
    record, responses = stub_file_system()
    responses["DescribeBackupPolicy"] = {"BackupPolicy": {"Status": "DISABLED"}}
    assert capture_writes(record, responses, {"BackupPolicy": {"Status": "ENABLED"}}) == [
        ("PutBackupPolicy", {**ID_PARAMS, "BackupPolicy": {"Status": "ENABLED"}})
    ]


def test_policy_and_protection_are_reverted() -> None:
    record, responses = stub_file_system(FileSystemProtection={"ReplicationOverwriteProtection": "DISABLED"})
    desired = {
        "FileSystemPolicy": POLICY,
        "FileSystemProtection": {"ReplicationOverwriteProtection": "ENABLED"},
    }
    requests = capture_writes(record, responses, desired)
    assert [operation for operation, _ in requests] == ["PutFileSystemPolicy", "UpdateFileSystemProtection"]
    assert json.loads(requests[0][1]["Policy"]) == POLICY
    assert requests[1][1] == {**ID_PARAMS, "ReplicationOverwriteProtection": "ENABLED"}


def test_mount_target_security_groups_are_reverted(sandbox: Sandbox) -> None:
    efs, ec2 = sandbox.client("efs"), sandbox.client("ec2")
    vpc = ec2.create_vpc(CidrBlock="10.0.0.0/16")["Vpc"]["VpcId"]
    subnet = ec2.create_subnet(VpcId=vpc, CidrBlock="10.0.1.0/24")["Subnet"]["SubnetId"]
    groups = [
        ec2.create_security_group(GroupName=name, Description="x", VpcId=vpc)["GroupId"]
        for name in ("files", "other")
    ]
    system = efs.create_file_system(CreationToken="once")["FileSystemId"]
    target = efs.create_mount_target(FileSystemId=system, SubnetId=subnet, SecurityGroups=groups[:1])
    id_params = {"MountTargetId": target["MountTargetId"]}
    sandbox.record(
        "Mount", "AWS::EFS::MountTarget", id_params["MountTargetId"], {"SecurityGroups": groups[:1]}
    )
    calls = sandbox.assert_round_trip(
        "Mount",
        lambda: efs.modify_mount_target_security_groups(**id_params, SecurityGroups=groups),
        expect=["SecurityGroups"],
    )
    assert calls == [("ModifyMountTargetSecurityGroups", {**id_params, "SecurityGroups": groups[:1]})]


def test_access_point_is_never_updated(sandbox: Sandbox) -> None:
    efs = sandbox.client("efs")
    system = efs.create_file_system(CreationToken="once")["FileSystemId"]
    user = {"Uid": 1000, "Gid": 1000}
    point = efs.create_access_point(ClientToken="once", FileSystemId=system, PosixUser=user)
    baseline = {"FileSystemId": system, "PosixUser": {"Uid": "7", "Gid": "7"}}
    sandbox.record(
        "Point", "AWS::EFS::AccessPoint", point["AccessPointId"], baseline, observedProperties=baseline
    )
    (refused,) = sandbox.plan().refused
    assert refused.kind is RefusalKind.UPDATE_NOT_SUPPORTED


def test_access_point_that_is_being_deleted_is_not_an_addition(
    sandbox: Sandbox, monkeypatch: pytest.MonkeyPatch
) -> None:
    sandbox.settings = ScanSettings(undeclared="drift", strict=False)
    sandbox.record(
        "Files", "AWS::EFS::FileSystem", sandbox.client("efs").create_file_system()["FileSystemId"]
    )
    points = [{"AccessPointId": state, "LifeCycleState": state} for state in ("available", "deleting")]
    stub_operations(sandbox, monkeypatch, {"DescribeAccessPoints": lambda _: {"AccessPoints": points}})
    assert sandbox.find_drift() == {"Files": ["AccessPoints.available"]}
