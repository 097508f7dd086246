"""Amazon ECR."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from driftwarden.resources.caution import Caution, emptied
from driftwarden.resources.contexts import Update
from driftwarden.resources.convert import each, json_document, non_empty, pick, tag_list
from driftwarden.resources.spec import Call, Prop, ResourceType, Tags, Write
from driftwarden.resources.tagged import arn_of, tags_by
from driftwarden.resources.together import NAMES, Batch

_GONE = ("RepositoryNotFoundException",)


def _encryption(configuration: Mapping[str, Any]) -> dict[str, Any]:
    kind = configuration.get("encryptionType", "AES256")
    key = {"KmsKey": configuration["kmsKey"]} if kind == "KMS" and "kmsKey" in configuration else {}
    return {"EncryptionType": kind} | key


def _with_filters(update: Update, request: dict[str, Any]) -> Mapping[str, Any]:
    """Send exclusion filters only with a `*_EXCLUSION` mutability, as ECR requires."""
    if not request["imageTagMutability"].endswith("_EXCLUSION"):
        request.pop("imageTagMutabilityExclusionFilters", None)
    return request


_IMAGE_SCANNING_CONFIGURATION = Write("PutImageScanningConfiguration", {"repositoryName": "{id}"})
_MUTABILITY = Write(
    "PutImageTagMutability", {"repositoryName": "{id}"}, style="whole", complete=_with_filters
)
_LIFECYCLE_POLICY = Write("PutLifecyclePolicy", {"repositoryName": "{id}"})
_DELETE_LIFECYCLE_POLICY = Write("DeleteLifecyclePolicy", {"repositoryName": "{id}"})
_REPOSITORY_POLICY = Write("SetRepositoryPolicy", {"repositoryName": "{id}"})
_DELETE_REPOSITORY_POLICY = Write("DeleteRepositoryPolicy", {"repositoryName": "{id}"})
_TAGS = Tags(
    "TagResource", "UntagResource", {"resourceArn": "{repositoryArn}"}, pairs_at="tags", keys_at="tagKeys"
)

REPOSITORY = ResourceType(
    name="AWS::ECR::Repository",
    service="ecr",
    lowercase=True,
    gone=_GONE,
    calls=(
        Call("DescribeRepositories", {"repositoryNames": ["{id}"]}, at="repositories.0"),
        Call(
            "GetLifecyclePolicy",
            {"repositoryName": "{id}"},
            at="lifecyclePolicyText",
            into="lifecycle",
            absent=("LifecyclePolicyNotFoundException",),
            gone=False,
        ),
        Call(
            "GetRepositoryPolicy",
            {"repositoryName": "{id}"},
            at="policyText",
            into="policy",
            absent=("RepositoryPolicyNotFoundException",),
            gone=False,
        ),
        Call(
            "ListTagsForResource",
            {"resourceArn": "{repositoryArn}"},
            at="tags",
            into="tags",
            lacking=[],
            absent=_GONE,
        ),
    ),
    batches=(
        Batch(
            "DescribeRepositories",
            {"repositoryNames": NAMES},
            "repositories",
            "repositoryName",
            most=100,
        ),
        tags_by("ListTagsForResource", arn_of("ecr", "repository/{id}"), "tags"),
    ),
    properties={
        "EncryptionConfiguration": Prop(_encryption, empty={"EncryptionType": "AES256"}),
        "ImageScanningConfiguration": Prop(
            lambda scan: {"ScanOnPush": scan},
            at="imageScanningConfiguration.scanOnPush",
            empty={"ScanOnPush": False},
            write=_IMAGE_SCANNING_CONFIGURATION,
            to="imageScanningConfiguration.scanOnPush",
            send=lambda scan: scan.get("ScanOnPush", False),
        ),
        "ImageTagMutability": Prop(write=_MUTABILITY, unset="MUTABLE"),
        "ImageTagMutabilityExclusionFilters": Prop(
            non_empty(
                each(
                    pick(
                        ImageTagMutabilityExclusionFilterType="filterType",
                        ImageTagMutabilityExclusionFilterValue="filter",
                    )
                )
            ),
            write=_MUTABILITY,
            unset=[],
        ),
        "LifecyclePolicy": Prop(
            non_empty(lambda text: {"LifecyclePolicyText": text}),
            at="lifecycle",
            write=_LIFECYCLE_POLICY,
            remove=_DELETE_LIFECYCLE_POLICY,
            to="lifecyclePolicyText",
            send=lambda policy: policy["LifecyclePolicyText"],
            warn=Caution(
                "images that the recorded policy expires are deleted within a day",
                lambda desired, live: desired != live and not emptied(desired, live),
            ),
        ),
        "LifecyclePolicy.RegistryId": Prop(
            unread="the registry is always the account's own", evidence="PutLifecyclePolicy reference"
        ),
        "RepositoryName": Prop(),
        "RepositoryPolicyText": Prop(
            non_empty(json_document),
            at="policy",
            users_own=True,
            write=_REPOSITORY_POLICY,
            remove=_DELETE_REPOSITORY_POLICY,
            to="policyText",
            warn="the principals that can pull or push images change",
            evidence="RepositoryPolicyNotFoundException reference",
        ),
        "Tags": Prop(tag_list, at="tags", write=_TAGS),
    },
    writes=(
        _IMAGE_SCANNING_CONFIGURATION,
        _MUTABILITY,
        _LIFECYCLE_POLICY,
        _DELETE_LIFECYCLE_POLICY,
        _REPOSITORY_POLICY,
        _DELETE_REPOSITORY_POLICY,
        _TAGS,
    ),
)

TYPES = (REPOSITORY,)
