"""ECR repositories."""

from typing import Any

import pytest

from driftwarden.core.model import LiveResource, ReadFailure
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live

NAME = "team/app"
ARN = f"arn:aws:ecr:eu-central-1:111122223333:repository/{NAME}"


@pytest.fixture
def repository(responses: StubResponses) -> Any:
    responses["ecr:DescribeRepositories"] = {"repositories": [{"repositoryName": NAME, "repositoryArn": ARN}]}
    responses.add_error("ecr:GetLifecyclePolicy", "LifecyclePolicyNotFoundException")
    responses.add_error("ecr:GetRepositoryPolicy", "RepositoryPolicyNotFoundException")
    responses["ecr:ListTagsForResource"] = {"tags": []}
    return responses


def test_a_plain_repository_has_the_defaults_of_the_service(repository: Any, read: ResourceReader) -> None:
    assert read("AWS::ECR::Repository", NAME) == LiveResource(
        {
            "RepositoryName": NAME,
            "ImageScanningConfiguration": {"ScanOnPush": False},
            "EncryptionConfiguration": {"EncryptionType": "AES256"},
            "Tags": [],
        }
    )


def test_a_full_repository_has_cloudformation_names(repository: Any, read: ResourceReader) -> None:
    repository["ecr:DescribeRepositories"]["repositories"][0].update(
        imageTagMutability="IMMUTABLE_WITH_EXCLUSION",
        imageTagMutabilityExclusionFilters=[{"filterType": "WILDCARD", "filter": "dev-*"}],
        imageScanningConfiguration={"scanOnPush": True},
        encryptionConfiguration={"encryptionType": "KMS", "kmsKey": "arn:aws:kms:::key/1"},
    )
    repository["ecr:GetLifecyclePolicy"] = {"lifecyclePolicyText": '{"rules": []}'}
    repository["ecr:ListTagsForResource"] = {"tags": [{"Key": "team", "Value": "a"}]}

    assert read("AWS::ECR::Repository", NAME) == LiveResource(
        {
            "RepositoryName": NAME,
            "ImageTagMutability": "IMMUTABLE_WITH_EXCLUSION",
            "ImageTagMutabilityExclusionFilters": [
                {
                    "ImageTagMutabilityExclusionFilterType": "WILDCARD",
                    "ImageTagMutabilityExclusionFilterValue": "dev-*",
                }
            ],
            "ImageScanningConfiguration": {"ScanOnPush": True},
            "EncryptionConfiguration": {"EncryptionType": "KMS", "KmsKey": "arn:aws:kms:::key/1"},
            "LifecyclePolicy": {"LifecyclePolicyText": '{"rules": []}'},
            "Tags": [{"Key": "team", "Value": "a"}],
        }
    )


def test_reads_repository_policy(repository: Any, read: ResourceReader) -> None:
    repository["ecr:GetRepositoryPolicy"] = {"policyText": '{"Statement": [{"Principal": "*"}]}'}

    policy = assert_live(read("AWS::ECR::Repository", NAME))["RepositoryPolicyText"]
    assert policy == {"Statement": [{"Principal": "*"}]}


def test_declared_dual_layer_key_is_read(repository: Any, read: ResourceReader) -> None:
    encryption = {"encryptionType": "KMS_DSSE", "kmsKey": "live"}
    repository["ecr:DescribeRepositories"]["repositories"][0]["encryptionConfiguration"] = encryption
    result = read("AWS::ECR::Repository", NAME, {"EncryptionConfiguration": {"KmsKey": "declared"}})
    assert assert_live(result)["EncryptionConfiguration"]["KmsKey"] == "live"


@pytest.mark.parametrize("kind", ["AES256", "KMS_DSSE"])
def test_only_the_kms_encryption_shows_a_key(repository: Any, read: ResourceReader, kind: str) -> None:
    encryption = {"encryptionType": kind, "kmsKey": "unused"}
    repository["ecr:DescribeRepositories"]["repositories"][0]["encryptionConfiguration"] = encryption

    result = read("AWS::ECR::Repository", NAME)

    assert isinstance(result, LiveResource)
    assert result.properties["EncryptionConfiguration"] == {"EncryptionType": kind}


def test_not_found_in_policy_call_is_unreadable(repository: Any, read: ResourceReader) -> None:
    repository.add_error("ecr:GetLifecyclePolicy", "RepositoryNotFoundException")

    assert isinstance(read("AWS::ECR::Repository", NAME), ReadFailure)
