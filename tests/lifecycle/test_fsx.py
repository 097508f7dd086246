"""Reverts of FSx file systems."""

from __future__ import annotations

from typing import Any

import pytest

from tests.lifecycle.conftest import Life
from tests.lifecycle.requests import Requests, a_record, sent

ID = "fs-0a1b2c3d4"
RECORD = a_record("AWS::FSx::FileSystem", ID)
LIVE = {
    "FileSystemId": ID,
    "ResourceARN": f"arn:aws:fsx:us-east-1:123456789012:file-system/{ID}",
    "StorageCapacity": 1200,
    "Lifecycle": "AVAILABLE",
}


def pushed(kind: str, block: str, members: dict[str, Any], wanted: dict[str, Any]) -> Requests:
    """Return the requests that apply `desired` to one configuration block."""
    found = {**LIVE, "FileSystemType": kind, block: members}
    return sent(RECORD, {"DescribeFileSystems": {"FileSystems": [found]}}, {block: {**members, **wanted}})


@pytest.mark.parametrize(
    ("kind", "block", "live", "wanted"),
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
    kind: str, block: str, live: dict[str, Any], wanted: dict[str, Any]
) -> None:
    assert pushed(kind, block, live, wanted) == [("UpdateFileSystem", {"FileSystemId": ID, block: wanted})]


def test_iops_are_omitted_in_automatic_mode() -> None:
    live = {"DiskIopsConfiguration": {"Mode": "USER_PROVISIONED", "Iops": 9000}}
    wanted = {"DiskIopsConfiguration": {"Mode": "AUTOMATIC", "Iops": 3600}}
    ((_, request),) = pushed("OPENZFS", "OpenZFSConfiguration", live, wanted)
    assert request["OpenZFSConfiguration"] == {"DiskIopsConfiguration": {"Mode": "AUTOMATIC"}}


def test_only_one_throughput_field_is_sent() -> None:
    live = {"ThroughputCapacity": 768, "ThroughputCapacityPerHAPair": 384}
    wanted = {"ThroughputCapacity": 1536, "ThroughputCapacityPerHAPair": 768}
    ((_, request),) = pushed("ONTAP", "OntapConfiguration", live, wanted)
    assert request["OntapConfiguration"] == {"ThroughputCapacityPerHAPair": 768}


def test_route_tables_are_added_and_removed() -> None:
    live, wanted = (
        {"RouteTableIds": ["rtb-0a1b2c31", "rtb-0a1b2c32"]},
        {"RouteTableIds": ["rtb-0a1b2c32", "rtb-0a1b2c33"]},
    )
    changes = {"AddRouteTableIds": ["rtb-0a1b2c33"], "RemoveRouteTableIds": ["rtb-0a1b2c31"]}
    request = {"FileSystemId": ID, "OpenZFSConfiguration": changes}
    assert pushed("OPENZFS", "OpenZFSConfiguration", live, wanted) == [("UpdateFileSystem", request)]


def test_aliases_are_added_before_removal() -> None:
    found = {**LIVE, "FileSystemType": "WINDOWS", "WindowsConfiguration": {"Aliases": [{"Name": "theirs"}]}}
    wanted = {"WindowsConfiguration": {"Aliases": ["ours"]}}
    assert sent(RECORD, {"DescribeFileSystems": {"FileSystems": [found]}}, wanted) == [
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
    looks = [{"FileSystems": [one]} for one in (LIVE, running, done)]
    request = {"FileSystemId": ID, "StorageCapacity": 2400}
    assert sent(RECORD, {"DescribeFileSystems": looks}, {"StorageCapacity": 2400}) == [
        ("UpdateFileSystem", request)
    ]


def test_tags_are_reverted_and_irreversible_changes_refused(life: Life) -> None:
    fsx = life.client("fsx")
    made = fsx.create_file_system(
        FileSystemType="LUSTRE",
        StorageCapacity=2400,
        SubnetIds=["subnet-0a1b2c3d"],
        LustreConfiguration={"DeploymentType": "SCRATCH_2"},
        Tags=[{"Key": "team", "Value": "data"}],
    )["FileSystem"]
    life.record("Data", "AWS::FSx::FileSystem", made["FileSystemId"], {"FileSystemType": "LUSTRE"})

    def edit() -> None:
        fsx.tag_resource(ResourceARN=made["ResourceARN"], Tags=[{"Key": "team", "Value": "other"}])

    ((operation, _),) = life.goes_round("Data", edit, expect=["Tags"])
    assert operation == "TagResource"

    recorded = life.read("Data") | {
        "StorageCapacity": 1200,
        "StorageType": "HDD",
        "LustreConfiguration": {"DeploymentType": "SCRATCH_1"},
    }
    life.record(
        "Data",
        "AWS::FSx::FileSystem",
        made["FileSystemId"],
        {"FileSystemType": "LUSTRE"},
        observedProperties=recorded,
    )
    (reasons,) = life.withheld()
    assert sorted(reasons.split("; ")) == [
        "LustreConfiguration: some of the drifted settings cannot be changed after creation",
        "StorageCapacity: storage cannot shrink",
        "StorageType: storage cannot change from SSD to HDD",
    ]
