"""CodeCommit repositories."""

from __future__ import annotations

from typing import Any

import pytest

from driftwarden.model import Live, Unreadable

REPOSITORY = "AWS::CodeCommit::Repository"


@pytest.fixture
def repository(answers: Any) -> Any:
    answers["codecommit:GetRepository"] = {
        "repositoryMetadata": {"repositoryName": "shop", "Arn": "arn:repo", "defaultBranch": "main"}
    }
    answers["codecommit:ListTagsForResource"] = {"tags": {"team": "web"}}
    return answers


def test_reads_repository(repository: Any, read: Any) -> None:
    assert read(REPOSITORY, "shop") == Live(
        {
            "RepositoryName": "shop",
            "RepositoryDescription": "",
            "KmsKeyId": "",
            "Tags": [{"Key": "team", "Value": "web"}],
        }
    )
    assert repository.asked("codecommit:ListTagsForResource") == [{"resourceArn": "arn:repo"}]


def test_tags_not_found_is_not_deletion(repository: Any, read: Any) -> None:
    repository.fails("codecommit:ListTagsForResource", "RepositoryDoesNotExistException")

    found = read(REPOSITORY, "shop")
    assert isinstance(found, Unreadable)
    assert found.operation == "codecommit:ListTagsForResource"
