"""CodeCommit repositories."""

from typing import Any

import pytest

from driftwarden.core.model import LiveResource, ReadFailure
from tests.support.resources.responses import ResourceReader, StubResponses

REPOSITORY = "AWS::CodeCommit::Repository"


@pytest.fixture
def repository(responses: StubResponses) -> Any:
    responses["codecommit:GetRepository"] = {
        "repositoryMetadata": {"repositoryName": "shop", "Arn": "arn:repo", "defaultBranch": "main"}
    }
    responses["codecommit:ListTagsForResource"] = {"tags": {"team": "web"}}
    responses["codecommit:GetRepositoryTriggers"] = {"triggers": []}
    return responses


def test_reads_repository(repository: Any, read: ResourceReader) -> None:
    assert read(REPOSITORY, "shop") == LiveResource(
        {
            "RepositoryName": "shop",
            "RepositoryDescription": "",
            "KmsKeyId": "",
            "Tags": [{"Key": "team", "Value": "web"}],
            "Triggers": [],
        }
    )
    assert repository.get_requests("codecommit:ListTagsForResource") == [{"resourceArn": "arn:repo"}]


def test_tags_not_found_is_not_deletion(repository: Any, read: ResourceReader) -> None:
    repository.add_error("codecommit:ListTagsForResource", "RepositoryDoesNotExistException")

    result = read(REPOSITORY, "shop")
    assert isinstance(result, ReadFailure)
    assert result.operation == "codecommit:ListTagsForResource"
