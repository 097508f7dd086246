"""EFS file systems, access points and mount targets."""

from typing import Any

import pytest

from driftwarden.core.model import DeletedResource, LiveResource, ReadFailure
from tests.support.resources.responses import ResourceReader, StubResponses


@pytest.fixture
def file_system(responses: StubResponses) -> Any:
    responses["efs:DescribeFileSystems"] = {"FileSystems": [{"FileSystemId": "fs-1", "Encrypted": True}]}
    responses["efs:DescribeLifecycleConfiguration"] = {"LifecyclePolicies": []}
    responses.add_error("efs:DescribeBackupPolicy", "PolicyNotFound", status=404)
    responses.add_error("efs:DescribeFileSystemPolicy", "PolicyNotFound", status=404)
    responses.add_error("efs:DescribeReplicationConfigurations", "ReplicationNotFound", status=404)
    return responses


def test_unconfigured_settings_are_omitted(file_system: Any, read: ResourceReader) -> None:
    assert read("AWS::EFS::FileSystem", "fs-1") == LiveResource({"Encrypted": True, "FileSystemTags": []})


def test_policy_is_parsed(file_system: Any, read: ResourceReader) -> None:
    file_system["efs:DescribeLifecycleConfiguration"] = {
        "LifecyclePolicies": [{"TransitionToIA": "AFTER_7_DAYS"}]
    }
    file_system["efs:DescribeBackupPolicy"] = {"BackupPolicy": {"Status": "ENABLED"}}
    file_system["efs:DescribeFileSystemPolicy"] = {"Policy": '{"Statement": []}'}

    assert read("AWS::EFS::FileSystem", "fs-1") == LiveResource(
        {
            "Encrypted": True,
            "LifecyclePolicies": [{"TransitionToIA": "AFTER_7_DAYS"}],
            "BackupPolicy": {"Status": "ENABLED"},
            "FileSystemPolicy": {"Statement": []},
            "FileSystemTags": [],
        }
    )


@pytest.mark.parametrize("operation", ["DescribeLifecycleConfiguration", "DescribeFileSystemPolicy"])
def test_not_found_in_sub_call_is_not_file_system_deletion(
    file_system: Any, read: ResourceReader, operation: str
) -> None:
    file_system.add_error(f"efs:{operation}", "FileSystemNotFound", status=404)

    result = read("AWS::EFS::FileSystem", "fs-1")
    assert isinstance(result, ReadFailure)
    assert result.operation == f"efs:{operation}"


@pytest.mark.parametrize("operation", ["DescribeLifecycleConfiguration", "DescribeBackupPolicy"])
def test_denied_sub_call_is_unreadable_and_names_action(
    file_system: Any, read: ResourceReader, operation: str
) -> None:
    file_system.add_error(f"efs:{operation}", "AccessDeniedException", status=403)

    result = read("AWS::EFS::FileSystem", "fs-1")

    assert isinstance(result, ReadFailure)
    assert result.action == f"elasticfilesystem:{operation}"


def test_access_point_omits_empty_fields(responses: StubResponses, read: ResourceReader) -> None:
    point = {
        "FileSystemId": "fs-1",
        "PosixUser": {"Uid": 0, "Gid": 1, "SecondaryGids": []},
        "RootDirectory": {},
    }
    responses["efs:DescribeAccessPoints"] = {"AccessPoints": [point]}

    assert read("AWS::EFS::AccessPoint", "fsap-1") == LiveResource(
        {"FileSystemId": "fs-1", "PosixUser": {"Uid": 0, "Gid": 1}}
    )


def test_mount_target_keeps_order_of_its_groups(responses: StubResponses, read: ResourceReader) -> None:
    responses["efs:DescribeMountTargets"] = {
        "MountTargets": [{"FileSystemId": "fs-1", "SubnetId": "subnet-1"}]
    }
    responses["efs:DescribeMountTargetSecurityGroups"] = {"SecurityGroups": ["sg-2", "sg-1"]}

    assert read("AWS::EFS::MountTarget", "fsmt-0123456789abcdef0") == LiveResource(
        {"FileSystemId": "fs-1", "SubnetId": "subnet-1", "SecurityGroups": ["sg-2", "sg-1"]}
    )


@pytest.mark.parametrize(
    ("resource_type", "operation", "code"),
    [
        ("AWS::EFS::AccessPoint", "DescribeAccessPoints", "AccessPointNotFound"),
        ("AWS::EFS::MountTarget", "DescribeMountTargets", "MountTargetNotFound"),
    ],
)
def test_exact_not_found_code_means_deleted(
    responses: StubResponses, read: ResourceReader, resource_type: str, operation: str, code: str
) -> None:
    responses.add_error(f"efs:{operation}", code, status=404)

    assert read(resource_type, "fsmt-0123456789abcdef0") == DeletedResource()
