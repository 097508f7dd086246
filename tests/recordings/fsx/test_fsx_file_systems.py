"""FSx file systems of every kind."""

from __future__ import annotations

from typing import Any

import pytest

from driftwarden.model import Gone, Live, Unreadable

FILE_SYSTEM = "AWS::FSx::FileSystem"
ROOT_VOLUME = "fsvol-0123456789abcdef0"


def file_system(answers: Any, read: Any, declared: Any = None, **members: Any) -> Any:
    answers["fsx:DescribeFileSystems"] = {"FileSystems": [{"FileSystemId": "fs-0a1b2c3d4", **members}]}
    return read(FILE_SYSTEM, "fs-0a1b2c3d4", declared).properties


def test_lustre_repository_fields_are_flattened(answers: Any, read: Any) -> None:
    block = {
        "DeploymentType": "SCRATCH_2",
        "MountName": "m",
        "MetadataConfiguration": {},
        "DataRepositoryConfiguration": {"ImportPath": "s3://b", "Lifecycle": "AVAILABLE"},
    }
    assert file_system(answers, read, FileSystemType="LUSTRE", LustreConfiguration=block) == {
        "FileSystemType": "LUSTRE",
        "StorageCapacity": 0,
        "StorageType": "SSD",
        "FileSystemTypeVersion": "",
        "NetworkType": "IPV4",
        "LustreConfiguration": {"DeploymentType": "SCRATCH_2", "ImportPath": "s3://b"},
        "Tags": [],
    }


def test_aliases_of_windows_file_system_are_names(answers: Any, read: Any) -> None:
    block = {
        "Aliases": [{"Name": "a.example.com", "Lifecycle": "AVAILABLE"}],
        "PreferredFileServerIp": "10.0.0.1",
    }
    found = file_system(answers, read, FileSystemType="WINDOWS", WindowsConfiguration=block)
    assert found["WindowsConfiguration"] == {"Aliases": ["a.example.com"]}


def test_ontap_password_is_omitted(answers: Any, read: Any) -> None:
    block = {"HAPairs": 1, "FsxAdminPassword": "x", "Endpoints": {}}
    found = file_system(answers, read, FileSystemType="ONTAP", OntapConfiguration=block)
    assert found["OntapConfiguration"] == {"HAPairs": 1}


def test_openzfs_file_system_keeps_its_cache(answers: Any, read: Any) -> None:
    block = {"CopyTagsToVolumes": True, "ReadCacheConfiguration": {"SizeGiB": 1}, "RootVolumeId": "fsvol-1"}
    found = file_system(answers, read, FileSystemType="OPENZFS", OpenZFSConfiguration=block)
    assert found["OpenZFSConfiguration"] == {
        "CopyTagsToVolumes": True,
        "ReadCacheConfiguration": {"SizeGiB": 1},
    }


def test_lustre_logging_is_read_if_declared(answers: Any, read: Any) -> None:
    block = {"LogConfiguration": {"Level": "DISABLED"}}
    declared = {"LustreConfiguration": {"LogConfiguration": {"Level": "WARN_ERROR"}}}
    found = file_system(answers, read, declared, FileSystemType="LUSTRE", LustreConfiguration=block)
    assert found["LustreConfiguration"] == block

    found = file_system(answers, read, FileSystemType="LUSTRE", LustreConfiguration=block)
    assert found["LustreConfiguration"] == {}


def test_declared_root_volume_settings_are_read(answers: Any, read: Any) -> None:
    volume = {"ReadOnly": True, "RecordSizeKiB": 128, "NfsExports": [], "VolumePath": "/fsx"}
    answers["fsx:DescribeVolumes"] = {"Volumes": [{"OpenZFSConfiguration": volume}]}
    declared = {"OpenZFSConfiguration": {"RootVolumeConfiguration": {"ReadOnly": False}}}
    block = {"RootVolumeId": ROOT_VOLUME}

    found = file_system(answers, read, declared, FileSystemType="OPENZFS", OpenZFSConfiguration=block)

    assert found["OpenZFSConfiguration"] == {"RootVolumeConfiguration": {"ReadOnly": True}}
    assert answers.asked("fsx:DescribeVolumes") == [{"VolumeIds": [ROOT_VOLUME]}]


def test_denied_root_volume_is_unreadable(answers: Any, read: Any) -> None:
    block = {"FileSystemType": "OPENZFS", "OpenZFSConfiguration": {"RootVolumeId": ROOT_VOLUME}}
    answers["fsx:DescribeFileSystems"] = {"FileSystems": [block]}
    answers.fails("fsx:DescribeVolumes", "AccessDeniedException")
    declared = {"OpenZFSConfiguration": {"RootVolumeConfiguration": {"ReadOnly": False}}}

    found = read(FILE_SYSTEM, "fs-0a1b2c3d4", declared)

    assert isinstance(found, Unreadable)
    assert found.action == "fsx:DescribeVolumes"


@pytest.mark.parametrize(
    ("kind", "block"),
    [
        ("LUSTRE", "LustreConfiguration"),
        ("WINDOWS", "WindowsConfiguration"),
        ("ONTAP", "OntapConfiguration"),
        ("OPENZFS", "OpenZFSConfiguration"),
    ],
)
def test_only_matching_configuration_block_is_returned(
    answers: Any, read: Any, kind: str, block: str
) -> None:
    found = file_system(answers, read, FileSystemType=kind)
    assert [name for name in found if name.endswith("Configuration")] == [block]
    assert found[block] == {}


def test_deleted_file_system_is_deleted(answers: Any, read: Any) -> None:
    answers.fails("fsx:DescribeFileSystems", "FileSystemNotFound")
    assert read(FILE_SYSTEM, "fs-0a1b2c3d4") == Gone()

    answers["fsx:DescribeFileSystems"] = {"FileSystems": []}
    assert read(FILE_SYSTEM, "fs-0a1b2c3d4") == Gone()


def test_denied_read_names_permission(answers: Any, read: Any) -> None:
    answers.fails("fsx:DescribeFileSystems", "AccessDeniedException")

    found = read(FILE_SYSTEM, "fs-0a1b2c3d4")
    assert not isinstance(found, Live)
    assert isinstance(found, Unreadable)
    assert found.action == "fsx:DescribeFileSystems"
