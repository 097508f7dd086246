"""FSx file systems of every kind."""

from typing import Any

import pytest

from driftwarden.core.model import DeletedResource, LiveResource, ReadFailure
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live

FILE_SYSTEM = "AWS::FSx::FileSystem"
ROOT_VOLUME = "fsvol-0123456789abcdef0"


def read_file_system(
    responses: StubResponses, read: ResourceReader, declared: Any = None, **fields: Any
) -> Any:
    responses["fsx:DescribeFileSystems"] = {"FileSystems": [{"FileSystemId": "fs-0a1b2c3d4", **fields}]}
    return assert_live(read(FILE_SYSTEM, "fs-0a1b2c3d4", declared))


def test_lustre_repository_fields_are_flattened(responses: StubResponses, read: ResourceReader) -> None:
    block = {
        "DeploymentType": "SCRATCH_2",
        "MountName": "m",
        "MetadataConfiguration": {},
        "DataRepositoryConfiguration": {"ImportPath": "s3://b", "Lifecycle": "AVAILABLE"},
    }
    assert read_file_system(responses, read, FileSystemType="LUSTRE", LustreConfiguration=block) == {
        "FileSystemType": "LUSTRE",
        "StorageCapacity": 0,
        "StorageType": "SSD",
        "FileSystemTypeVersion": "",
        "NetworkType": "IPV4",
        "LustreConfiguration": {"DeploymentType": "SCRATCH_2", "ImportPath": "s3://b"},
        "Tags": [],
    }


def test_aliases_of_windows_file_system_are_names(responses: StubResponses, read: ResourceReader) -> None:
    block = {
        "Aliases": [{"Name": "a.example.com", "Lifecycle": "AVAILABLE"}],
        "PreferredFileServerIp": "10.0.0.1",
    }
    result = read_file_system(responses, read, FileSystemType="WINDOWS", WindowsConfiguration=block)
    assert result["WindowsConfiguration"] == {"Aliases": ["a.example.com"]}


def test_ontap_password_is_omitted(responses: StubResponses, read: ResourceReader) -> None:
    block = {"HAPairs": 1, "FsxAdminPassword": "x", "Endpoints": {}}
    result = read_file_system(responses, read, FileSystemType="ONTAP", OntapConfiguration=block)
    assert result["OntapConfiguration"] == {"HAPairs": 1}


def test_openzfs_file_system_keeps_its_cache(responses: StubResponses, read: ResourceReader) -> None:
    block = {
        "CopyTagsToVolumes": True,
        "ReadCacheConfiguration": {"SizeGiB": 1},
        "RootVolumeId": "fsvol-0123456789abcdef0",
    }
    responses["fsx:DescribeVolumes"] = {"Volumes": []}
    result = read_file_system(responses, read, FileSystemType="OPENZFS", OpenZFSConfiguration=block)
    assert result["OpenZFSConfiguration"] == {
        "CopyTagsToVolumes": True,
        "ReadCacheConfiguration": {"SizeGiB": 1},
    }


def test_lustre_logging_is_read_if_declared(responses: StubResponses, read: ResourceReader) -> None:
    block = {"LogConfiguration": {"Level": "DISABLED"}}
    declared = {"LustreConfiguration": {"LogConfiguration": {"Level": "WARN_ERROR"}}}
    result = read_file_system(responses, read, declared, FileSystemType="LUSTRE", LustreConfiguration=block)
    assert result["LustreConfiguration"] == block

    result = read_file_system(responses, read, FileSystemType="LUSTRE", LustreConfiguration=block)
    assert result["LustreConfiguration"] == {}


def test_declared_root_volume_settings_are_read(responses: StubResponses, read: ResourceReader) -> None:
    volume = {"ReadOnly": True, "RecordSizeKiB": 128, "NfsExports": [], "VolumePath": "/fsx"}
    responses["fsx:DescribeVolumes"] = {"Volumes": [{"OpenZFSConfiguration": volume}]}
    declared = {"OpenZFSConfiguration": {"RootVolumeConfiguration": {"ReadOnly": False}}}
    block = {"RootVolumeId": ROOT_VOLUME}

    result = read_file_system(responses, read, declared, FileSystemType="OPENZFS", OpenZFSConfiguration=block)

    assert result["OpenZFSConfiguration"] == {"RootVolumeConfiguration": {"ReadOnly": True}}
    assert responses.get_requests("fsx:DescribeVolumes") == [{"VolumeIds": [ROOT_VOLUME]}]


def test_denied_root_volume_is_unreadable(responses: StubResponses, read: ResourceReader) -> None:
    block = {"FileSystemType": "OPENZFS", "OpenZFSConfiguration": {"RootVolumeId": ROOT_VOLUME}}
    responses["fsx:DescribeFileSystems"] = {"FileSystems": [block]}
    responses.add_error("fsx:DescribeVolumes", "AccessDeniedException")
    declared = {"OpenZFSConfiguration": {"RootVolumeConfiguration": {"ReadOnly": False}}}

    result = read(FILE_SYSTEM, "fs-0a1b2c3d4", declared)

    assert isinstance(result, ReadFailure)
    assert result.action == "fsx:DescribeVolumes"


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
    responses: StubResponses, read: ResourceReader, kind: str, block: str
) -> None:
    result = read_file_system(responses, read, FileSystemType=kind)
    assert [name for name in result if name.endswith("Configuration")] == [block]
    assert result[block] == {}


def test_deleted_file_system_is_deleted(responses: StubResponses, read: ResourceReader) -> None:
    responses.add_error("fsx:DescribeFileSystems", "FileSystemNotFound")
    assert read(FILE_SYSTEM, "fs-0a1b2c3d4") == DeletedResource()

    responses["fsx:DescribeFileSystems"] = {"FileSystems": []}
    assert read(FILE_SYSTEM, "fs-0a1b2c3d4") == DeletedResource()


def test_denied_read_names_permission(responses: StubResponses, read: ResourceReader) -> None:
    responses.add_error("fsx:DescribeFileSystems", "AccessDeniedException")

    result = read(FILE_SYSTEM, "fs-0a1b2c3d4")
    assert not isinstance(result, LiveResource)
    assert isinstance(result, ReadFailure)
    assert result.action == "fsx:DescribeFileSystems"
