"""CodeBuild projects."""

from typing import Any

import pytest

from driftwarden.core.model import DeletedResource, LiveResource, ReadFailure
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live

PROJECT = "AWS::CodeBuild::Project"


def read_project(responses: StubResponses, read: ResourceReader, **fields: Any) -> Any:
    responses["codebuild:BatchGetProjects"] = {"projects": [{"name": "build", **fields}]}
    return assert_live(read(PROJECT, "build"))


def test_unconfigured_project_has_empty_values(responses: StubResponses, read: ResourceReader) -> None:
    assert read_project(responses, read) == {
        "Name": "build",
        "Description": "",
        "ServiceRole": "",
        "EncryptionKey": "",
        "SourceVersion": "",
        "ResourceAccessRole": "",
        "BadgeEnabled": False,
        "Source": {},
        "SecondarySources": [],
        "SecondarySourceVersions": [],
        "Artifacts": {},
        "SecondaryArtifacts": [],
        "Environment": {"EnvironmentVariables": []},
        "LogsConfig": {"CloudWatchLogs": {"Status": "ENABLED"}, "S3Logs": {"Status": "DISABLED"}},
        "Cache": {"Type": "NO_CACHE"},
        "VpcConfig": {},
        "FileSystemLocations": [],
        "BuildBatchConfig": {},
        "Tags": [],
    }


def test_a_source_has_cloudformation_spelling_and_no_credentials(
    responses: StubResponses, read: ResourceReader
) -> None:
    source = {
        "type": "GITHUB",
        "buildspec": "version: 0.2",
        "auth": {"type": "OAUTH", "resource": "arn"},
        "gitSubmodulesConfig": {"fetchSubmodules": True},
    }
    assert read_project(responses, read, source=source)["Source"] == {
        "Type": "GITHUB",
        "BuildSpec": "version: 0.2",
        "GitSubmodulesConfig": {"FetchSubmodules": True},
    }


def test_environment_omits_status_fields(responses: StubResponses, read: ResourceReader) -> None:
    environment = {
        "image": "aws/codebuild/standard:7.0",
        "environmentVariables": [{"name": "STAGE", "value": "prod", "type": "PLAINTEXT"}],
        "dockerServer": {"computeType": "BUILD_GENERAL1_SMALL", "status": {"status": "ACTIVE"}},
    }
    assert read_project(responses, read, environment=environment)["Environment"] == {
        "Image": "aws/codebuild/standard:7.0",
        "EnvironmentVariables": [{"Name": "STAGE", "Value": "prod", "Type": "PLAINTEXT"}],
        "DockerServer": {"ComputeType": "BUILD_GENERAL1_SMALL"},
    }


def test_vpc_config_requires_vpc_id(responses: StubResponses, read: ResourceReader) -> None:
    assert read_project(responses, read, vpcConfig={"subnets": ["subnet-1"]})["VpcConfig"] == {}

    inside = {"vpcId": "vpc-1", "subnets": ["subnet-1"]}
    result = read_project(responses, read, vpcConfig=inside)["VpcConfig"]
    assert result == {"VpcId": "vpc-1", "Subnets": ["subnet-1"], "SecurityGroupIds": []}


def test_unlisted_project_is_deleted(responses: StubResponses, read: ResourceReader) -> None:
    responses["codebuild:BatchGetProjects"] = {"projects": [], "projectsNotFound": ["build"]}

    assert read(PROJECT, "build") == DeletedResource()


@pytest.mark.parametrize("code", ["AccessDeniedException", "ThrottlingException"])
def test_failed_read_is_not_deletion(responses: StubResponses, read: ResourceReader, code: str) -> None:
    responses.add_error("codebuild:BatchGetProjects", code)

    result = read(PROJECT, "build")
    assert not isinstance(result, LiveResource)
    assert isinstance(result, ReadFailure)
    assert result.code == code


def test_reads_webhook_and_visibility(responses: StubResponses, read: ResourceReader) -> None:
    event = {"type": "EVENT", "pattern": "PUSH", "excludeMatchedPattern": False}
    webhook = {"url": "https://example.com", "buildType": "BUILD", "filterGroups": [[event]]}
    result = read_project(responses, read, webhook=webhook, projectVisibility="PUBLIC_READ")
    assert result["Visibility"] == "PUBLIC_READ"
    assert result["Triggers"] == {
        "Webhook": True,
        "BuildType": "BUILD",
        "FilterGroups": [[{"Type": "EVENT", "Pattern": "PUSH", "ExcludeMatchedPattern": False}]],
    }


def test_reads_registry_credential(responses: StubResponses, read: ResourceReader) -> None:
    credential = {"credential": "registry", "credentialProvider": "SECRETS_MANAGER"}
    result = read_project(responses, read, environment={"registryCredential": credential})
    assert result["Environment"]["RegistryCredential"] == {
        "Credential": "registry",
        "CredentialProvider": "SECRETS_MANAGER",
    }
