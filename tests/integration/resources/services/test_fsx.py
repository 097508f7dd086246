"""Reverts of FSx file systems."""

from typing import Any

import pytest

from tests.support.reverts.requests import Requests, capture_writes
from tests.support.reverts.sandbox import Sandbox
from tests.support.scanners import make_record

ID = "fs-0a1b2c3d4"
RECORD = make_record("FSx::FileSystem", physical_id=ID)
LIVE = {
    "FileSystemId": ID,
    "ResourceARN": f"arn:aws:fsx:us-east-1:123456789012:file-system/{ID}",
    "StorageCapacity": 1200,
    "Lifecycle": "AVAILABLE",
}


def revert_block(kind: str, block: str, fields: dict[str, Any], desired: dict[str, Any]) -> Requests:
    """Return the requests that apply `desired` to one configuration block."""
    result = {**LIVE, "FileSystemType": kind, block: fields}
    return capture_writes(
        RECORD, {"DescribeFileSystems": {"FileSystems": [result]}}, {block: {**fields, **desired}}
    )


@pytest.mark.parametrize(
    ("kind", "block", "live", "desired"),
    [
        (
            "LUSTRE",
            "LustreConfiguration",
            {"DeploymentType": "PERSISTENT_2", "DataCompressionType": "NONE"},
            {"DataCompressionType": "LZ4"},
        ),
        (
            "WINDOWS",
            "WindowsConfiguration",
            {"ThroughputCapacity": 64, "AutomaticBackupRetentionDays": 1},
            {"AutomaticBackupRetentionDays": 30},
        ),
        ("ONTAP", "OntapConfiguration", {"ThroughputCapacity": 256}, {"ThroughputCapacity": 512}),
        ("OPENZFS", "OpenZFSConfiguration", {"CopyTagsToVolumes": False}, {"CopyTagsToVolumes": True}),
    ],
)
def test_only_drifted_setting_is_sent(
    kind: str, block: str, live: dict[str, Any], desired: dict[str, Any]
) -> None:
    assert revert_block(kind, block, live, desired) == [
        ("UpdateFileSystem", {"FileSystemId": ID, block: desired})
    ]


def test_iops_are_omitted_in_automatic_mode() -> None:
    live = {"DiskIopsConfiguration": {"Mode": "USER_PROVISIONED", "Iops": 9000}}
    desired = {"DiskIopsConfiguration": {"Mode": "AUTOMATIC", "Iops": 3600}}
    ((_, request),) = revert_block("OPENZFS", "OpenZFSConfiguration", live, desired)
    assert request["OpenZFSConfiguration"] == {"DiskIopsConfiguration": {"Mode": "AUTOMATIC"}}


def test_only_one_throughput_field_is_sent() -> None:
    live = {"ThroughputCapacity": 768, "ThroughputCapacityPerHAPair": 384}
    desired = {"ThroughputCapacity": 1536, "ThroughputCapacityPerHAPair": 768}
    ((_, request),) = revert_block("ONTAP", "OntapConfiguration", live, desired)
    assert request["OntapConfiguration"] == {"ThroughputCapacityPerHAPair": 768}


def test_route_tables_are_added_and_removed() -> None:
    live, desired = (
        {"RouteTableIds": ["rtb-0a1b2c31", "rtb-0a1b2c32"]},
        {"RouteTableIds": ["rtb-0a1b2c32", "rtb-0a1b2c33"]},
    )
    changes = {"AddRouteTableIds": ["rtb-0a1b2c33"], "RemoveRouteTableIds": ["rtb-0a1b2c31"]}
    request = {"FileSystemId": ID, "OpenZFSConfiguration": changes}
    assert revert_block("OPENZFS", "OpenZFSConfiguration", live, desired) == [("UpdateFileSystem", request)]


def test_aliases_are_added_before_removal() -> None:
    result = {**LIVE, "FileSystemType": "WINDOWS", "WindowsConfiguration": {"Aliases": [{"Name": "theirs"}]}}
    desired = {"WindowsConfiguration": {"Aliases": ["ours"]}}
    assert capture_writes(RECORD, {"DescribeFileSystems": {"FileSystems": [result]}}, desired) == [
        ("AssociateFileSystemAliases", {"FileSystemId": ID, "Aliases": ["ours"]}),
        ("DisassociateFileSystemAliases", {"FileSystemId": ID, "Aliases": ["theirs"]}),
    ]


def test_waits_for_update_but_not_storage_optimization() -> None:
    moving = {"AdministrativeActionType": "STORAGE_OPTIMIZATION", "Status": "IN_PROGRESS"}
    running, done = (
        {
            **LIVE,
            "AdministrativeActions": [{"AdministrativeActionType": "FILE_SYSTEM_UPDATE", **status}, moving],
        }
        for status in ({"Status": "IN_PROGRESS"}, {"Status": "UPDATED_OPTIMIZING"})
    )
    polls = [{"FileSystems": [description]} for description in (LIVE, running, done)]
    request = {"FileSystemId": ID, "StorageCapacity": 2400}
    assert capture_writes(RECORD, {"DescribeFileSystems": polls}, {"StorageCapacity": 2400}) == [
        ("UpdateFileSystem", request)
    ]


def test_tags_are_reverted_and_irreversible_changes_refused(sandbox: Sandbox) -> None:
    fsx = sandbox.client("fsx")
    created = fsx.create_file_system(
        FileSystemType="LUSTRE",
        StorageCapacity=2400,
        SubnetIds=["subnet-0a1b2c3d"],
        LustreConfiguration={"DeploymentType": "SCRATCH_2"},
        Tags=[{"Key": "team", "Value": "data"}],
    )["FileSystem"]
    sandbox.record("Data", "AWS::FSx::FileSystem", created["FileSystemId"], {"FileSystemType": "LUSTRE"})

    def edit() -> None:
        fsx.tag_resource(ResourceARN=created["ResourceARN"], Tags=[{"Key": "team", "Value": "other"}])

    ((operation, _),) = sandbox.assert_round_trip("Data", edit, expect=["Tags"])
    assert operation == "TagResource"

    recorded = sandbox.read("Data") | {
        "StorageCapacity": 1200,
        "StorageType": "HDD",
        "LustreConfiguration": {"DeploymentType": "SCRATCH_1"},
    }
    sandbox.record(
        "Data",
        "AWS::FSx::FileSystem",
        created["FileSystemId"],
        {"FileSystemType": "LUSTRE"},
        observedProperties=recorded,
    )
    (reasons,) = sandbox.list_refusal_reasons()
    assert sorted(reasons.split(". ")) == [
        "LustreConfiguration: some of the drifted settings cannot be changed after creation",
        "StorageCapacity: storage cannot shrink",
        "StorageType: storage cannot change from SSD to HDD",
    ]
