"""Reverts of ECR repositories."""

import json
from typing import Any

import pytest

from tests.support.reverts.requests import capture_writes
from tests.support.reverts.sandbox import ACCOUNT, Sandbox
from tests.support.scanners import make_record

ARN = f"arn:aws:ecr:us-east-1:{ACCOUNT}:repository/shop"
ID_PARAMS = {"repositoryName": "shop"}
TAGS = [{"Key": "Stage", "Value": "prod"}, {"Key": "Team", "Value": "shop"}]


def build_lifecycle_policy(days: int) -> str:
    rule = {
        "rulePriority": 1,
        "selection": {
            "tagStatus": "untagged",
            "countType": "sinceImagePushed",
            "countUnit": "days",
            "countNumber": days,
        },
        "action": {"type": "expire"},
    }
    return json.dumps({"rules": [rule]})


class Repository:
    """A recorded repository with a lifecycle policy and tags."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.sandbox = sandbox
        self.ecr = sandbox.client("ecr")
        self.ecr.create_repository(**ID_PARAMS, tags=TAGS)
        self.ecr.put_lifecycle_policy(**ID_PARAMS, lifecyclePolicyText=build_lifecycle_policy(30))
        policy = {"LifecyclePolicyText": build_lifecycle_policy(30)}
        template = {"RepositoryName": "shop", "LifecyclePolicy": policy, "Tags": TAGS}
        sandbox.record("Images", "AWS::ECR::Repository", "shop", template)


@pytest.fixture
def repository(sandbox: Sandbox) -> Repository:
    return Repository(sandbox)


def test_reverts_scan_on_push(repository: Repository) -> None:
    def edit() -> None:
        repository.ecr.put_image_scanning_configuration(
            **ID_PARAMS, imageScanningConfiguration={"scanOnPush": True}
        )

    calls = repository.sandbox.assert_round_trip(
        "Images", edit, expect=["ImageScanningConfiguration.ScanOnPush"]
    )
    request = {**ID_PARAMS, "imageScanningConfiguration": {"scanOnPush": False}}
    assert calls == [("PutImageScanningConfiguration", request)]


def test_reverts_tag_mutability(repository: Repository) -> None:
    def edit() -> None:
        repository.ecr.put_image_tag_mutability(**ID_PARAMS, imageTagMutability="IMMUTABLE")

    calls = repository.sandbox.assert_round_trip("Images", edit, expect=["ImageTagMutability"])
    assert calls == [("PutImageTagMutability", {**ID_PARAMS, "imageTagMutability": "MUTABLE"})]


def test_sends_filters_only_with_exclusion_mutability() -> None:
    record = make_record("ECR::Repository", physical_id="shop")
    result = {
        "repositoryArn": ARN,
        "repositoryName": "shop",
        "imageTagMutability": "IMMUTABLE_WITH_EXCLUSION",
        "imageTagMutabilityExclusionFilters": [{"filterType": "WILDCARD", "filter": "dev-*"}],
    }
    responses = {"DescribeRepositories": {"repositories": [result]}}
    baseline = [
        {
            "ImageTagMutabilityExclusionFilterType": "WILDCARD",
            "ImageTagMutabilityExclusionFilterValue": "test-*",
        }
    ]
    assert capture_writes(record, responses, {"ImageTagMutabilityExclusionFilters": baseline}) == [
        (
            "PutImageTagMutability",
            {
                **ID_PARAMS,
                "imageTagMutability": "IMMUTABLE_WITH_EXCLUSION",
                "imageTagMutabilityExclusionFilters": [{"filterType": "WILDCARD", "filter": "test-*"}],
            },
        )
    ]
    assert capture_writes(record, responses, {"ImageTagMutability": "IMMUTABLE"}) == [
        ("PutImageTagMutability", {**ID_PARAMS, "imageTagMutability": "IMMUTABLE"})
    ]


def test_lifecycle_policy_revert_warns(repository: Repository) -> None:
    def edit() -> None:
        repository.ecr.put_lifecycle_policy(**ID_PARAMS, lifecyclePolicyText=build_lifecycle_policy(365))

    calls = repository.sandbox.assert_round_trip(
        "Images", edit, expect=["LifecyclePolicy.LifecyclePolicyText"]
    )
    assert [operation for operation, _ in calls] == ["PutLifecyclePolicy"]
    repository.ecr.delete_lifecycle_policy(**ID_PARAMS)
    assert "are deleted within a day" in " ".join(repository.sandbox.list_warnings())


def test_restores_deleted_lifecycle_policy(repository: Repository) -> None:
    def edit() -> None:
        repository.ecr.delete_lifecycle_policy(**ID_PARAMS)

    calls = repository.sandbox.assert_round_trip("Images", edit, expect=["LifecyclePolicy"])
    assert [operation for operation, _ in calls] == ["PutLifecyclePolicy"]


def test_empty_baseline_deletes_lifecycle_policy() -> None:
    record = make_record("ECR::Repository", physical_id="shop")
    responses: dict[str, Any] = {
        "DescribeRepositories": {"repositories": [{"repositoryArn": ARN}]},
        "GetLifecyclePolicy": {"lifecyclePolicyText": build_lifecycle_policy(1)},
    }
    assert capture_writes(record, responses, {"LifecyclePolicy": {}}) == [
        ("DeleteLifecyclePolicy", ID_PARAMS)
    ]


def test_sends_only_tag_difference(repository: Repository) -> None:
    def edit() -> None:
        tags = [{"Key": "Stage", "Value": "test"}, {"Key": "Owner", "Value": "me"}]
        repository.ecr.tag_resource(resourceArn=ARN, tags=tags)
        repository.ecr.untag_resource(resourceArn=ARN, tagKeys=["Team"])

    calls = repository.sandbox.assert_round_trip("Images", edit, expect=["Tags"])
    assert calls == [
        ("UntagResource", {"resourceArn": ARN, "tagKeys": ["Owner"]}),
        ("TagResource", {"resourceArn": ARN, "tags": TAGS}),
    ]
