"""CodeBuild projects."""

from __future__ import annotations

from typing import Any

import pytest

from driftwarden.model import Gone, Live, Unreadable

PROJECT = "AWS::CodeBuild::Project"


def project_of(answers: Any, read: Any, **members: Any) -> Any:
    answers["codebuild:BatchGetProjects"] = {"projects": [{"name": "build", **members}]}
    return read(PROJECT, "build").properties


def test_unconfigured_project_has_empty_values(answers: Any, read: Any) -> None:
    assert project_of(answers, read) == {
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


def test_a_source_has_cloudformation_spelling_and_no_credentials(answers: Any, read: Any) -> None:
    source = {
        "type": "GITHUB",
        "buildspec": "version: 0.2",
        "auth": {"type": "OAUTH", "resource": "arn"},
        "gitSubmodulesConfig": {"fetchSubmodules": True},
    }
    assert project_of(answers, read, source=source)["Source"] == {
        "Type": "GITHUB",
        "BuildSpec": "version: 0.2",
        "GitSubmodulesConfig": {"FetchSubmodules": True},
    }


def test_environment_omits_status_fields(answers: Any, read: Any) -> None:
    environment = {
        "image": "aws/codebuild/standard:7.0",
        "environmentVariables": [{"name": "STAGE", "value": "prod", "type": "PLAINTEXT"}],
        "dockerServer": {"computeType": "BUILD_GENERAL1_SMALL", "status": {"status": "ACTIVE"}},
    }
    assert project_of(answers, read, environment=environment)["Environment"] == {
        "Image": "aws/codebuild/standard:7.0",
        "EnvironmentVariables": [{"Name": "STAGE", "Value": "prod", "Type": "PLAINTEXT"}],
        "DockerServer": {"ComputeType": "BUILD_GENERAL1_SMALL"},
    }


def test_vpc_config_requires_vpc_id(answers: Any, read: Any) -> None:
    assert project_of(answers, read, vpcConfig={"subnets": ["subnet-1"]})["VpcConfig"] == {}

    inside = {"vpcId": "vpc-1", "subnets": ["subnet-1"]}
    found = project_of(answers, read, vpcConfig=inside)["VpcConfig"]
    assert found == {"VpcId": "vpc-1", "Subnets": ["subnet-1"], "SecurityGroupIds": []}


def test_unlisted_project_is_deleted(answers: Any, read: Any) -> None:
    answers["codebuild:BatchGetProjects"] = {"projects": [], "projectsNotFound": ["build"]}

    assert read(PROJECT, "build") == Gone()


@pytest.mark.parametrize("code", ["AccessDeniedException", "ThrottlingException"])
def test_failed_read_is_not_deletion(answers: Any, read: Any, code: str) -> None:
    answers.fails("codebuild:BatchGetProjects", code)

    found = read(PROJECT, "build")
    assert not isinstance(found, Live)
    assert isinstance(found, Unreadable)
    assert found.code == code


def test_reads_webhook_and_visibility(answers: Any, read: Any) -> None:
    event = {"type": "EVENT", "pattern": "PUSH", "excludeMatchedPattern": False}
    webhook = {"url": "https://example.com", "buildType": "BUILD", "filterGroups": [[event]]}
    found = project_of(answers, read, webhook=webhook, projectVisibility="PUBLIC_READ")
    assert found["Visibility"] == "PUBLIC_READ"
    assert found["Triggers"] == {
        "Webhook": True,
        "BuildType": "BUILD",
        "FilterGroups": [[{"Type": "EVENT", "Pattern": "PUSH", "ExcludeMatchedPattern": False}]],
    }


def test_reads_registry_credential(answers: Any, read: Any) -> None:
    credential = {"credential": "registry", "credentialProvider": "SECRETS_MANAGER"}
    found = project_of(answers, read, environment={"registryCredential": credential})
    assert found["Environment"]["RegistryCredential"] == {
        "Credential": "registry",
        "CredentialProvider": "SECRETS_MANAGER",
    }
