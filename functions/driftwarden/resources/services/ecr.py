"""Amazon ECR."""

import re
from collections.abc import Mapping
from typing import Any, Final

from driftwarden.core.model import UNKNOWN
from driftwarden.resources.spec.batch import RESOURCE_NAMES, BatchRead
from driftwarden.resources.spec.citations import ERROR_MESSAGE, SCHEMA_DESCRIPTION, TEMPLATE_REFERENCE
from driftwarden.resources.spec.controllers import ControlledValue
from driftwarden.resources.spec.converters import json_document, map_items, non_empty, pick, tag_list
from driftwarden.resources.spec.dependencies import only_with, required_by
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import get_list, get_path
from driftwarden.resources.spec.siblings import list_or_empty
from driftwarden.resources.spec.tagging_api import build_arn_template, build_tag_batch, build_tags_call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.warnings import RevertWarning, becomes_empty
from driftwarden.resources.spec.writes import RequestBody, TagWrite, Write

_NOT_FOUND_CODES = ("RepositoryNotFoundException",)


def _read_encryption(context: ResourceRead) -> dict[str, Any]:
    kind = context.get("main.encryptionConfiguration.encryptionType", "AES256")
    key = context.get("main.encryptionConfiguration.kmsKey", None)
    # cdkd does not capture the key of KMS_DSSE, so only a declared one has a value to be compared with.
    declared_key = context.get("props.EncryptionConfiguration.KmsKey", None)
    has_baseline = kind == "KMS" or (kind == "KMS_DSSE" and declared_key)
    if key and has_baseline:
        return {"EncryptionType": kind, "KmsKey": key}
    return {"EncryptionType": kind}


_LAMBDA_ACTIONS: Final = (
    "ecr:BatchGetImage",
    "ecr:DeleteRepositoryPolicy",
    "ecr:GetDownloadUrlForLayer",
    "ecr:GetRepositoryPolicy",
    "ecr:SetRepositoryPolicy",
)


def _is_lambda_pull_statement(statement: Any, account: str | None) -> bool:
    if get_path(statement, "Sid") != "LambdaECRImageRetrievalPolicy":
        return False
    if statement.get("Effect") != "Allow":
        return False
    if statement.get("Principal") != {"Service": "lambda.amazonaws.com"}:
        return False

    actions = get_list(statement, "Action") or [statement.get("Action")]
    if any(action not in _LAMBDA_ACTIONS for action in actions):
        return False

    source = get_path(statement, "Condition.StringLike.aws:sourceArn")
    return re.fullmatch(rf"arn:[\w-]+:lambda:[\w-]+:{account}:function:\S+", str(source)) is not None


def _resolve_lambda_pull_statement(value: ControlledValue) -> Any:
    """Return the expected policy with the statement that Lambda adds when a function uses an image.

    The function can be in any stack, or gone: Lambda never removes the statement. Only one that is limited to
    the repository's own account is expected (Lambda Developer Guide, "Amazon ECR permissions").
    """
    expected = json_document(value.expected)
    actual = json_document(value.actual)
    statements = get_path(expected, "Statement")
    if isinstance(statements, Mapping):
        known = [statements]
    else:
        known = list_or_empty(statements)

    known_ids = [get_path(statement, "Sid") for statement in known]
    added = []
    for statement in get_list(actual, "Statement"):
        if _is_lambda_pull_statement(statement, value.account_id) and statement["Sid"] not in known_ids:
            added.append(statement)
    if not added or value.expected is UNKNOWN:
        return value.expected
    if not known:
        return {**actual, "Statement": added}
    return {**expected, "Statement": [*known, *added]}


_MUTABILITY = Write("PutImageTagMutability", {"repositoryName": "{id}"}, body=RequestBody.ALL_PROPERTIES)
_TAGS = TagWrite("TagResource", "UntagResource", {"resourceArn": "{repositoryArn}"})

REPOSITORY = ResourceType(
    name="AWS::ECR::Repository",
    deploy_inputs=("EmptyOnDelete", "LifecyclePolicy.RegistryId"),
    attributes={
        "Arn": build_arn_template("ecr", "repository/{id}"),
        "RepositoryUri": "{account}.dkr.ecr.{region}.{suffix}/{id}",
    },
    camel_case_api=True,
    not_found_codes=_NOT_FOUND_CODES,
    calls=(
        Call("DescribeRepositories", {"repositoryNames": ["{id}"]}, result_path="repositories.0"),
        Call(
            "GetLifecyclePolicy",
            {"repositoryName": "{id}"},
            result_path="lifecyclePolicyText",
            result_key="lifecycle",
            not_configured_codes=("LifecyclePolicyNotFoundException",),
            detects_deletion=False,
        ),
        Call(
            "GetRepositoryPolicy",
            {"repositoryName": "{id}"},
            result_path="policyText",
            result_key="policy",
            not_configured_codes=("RepositoryPolicyNotFoundException",),
            detects_deletion=False,
        ),
        build_tags_call(
            "ListTagsForResource", {"resourceArn": "{repositoryArn}"}, "tags", _NOT_FOUND_CODES, default=[]
        ),
    ),
    batches=(
        BatchRead(
            "DescribeRepositories",
            {"repositoryNames": RESOURCE_NAMES},
            items_path="repositories",
            item_name="repositoryName",
            max_names=100,
        ),
        build_tag_batch("ListTagsForResource", build_arn_template("ecr", "repository/{id}"), "tags"),
    ),
    uncaptured=("RepositoryPolicyText",),
    creation_marker="createdAt",
    properties={
        "EncryptionConfiguration": Prop(read=_read_encryption, empty={"EncryptionType": "AES256"}),
        "ImageScanningConfiguration": Prop(
            lambda scan: {"ScanOnPush": scan},
            response_path="imageScanningConfiguration.scanOnPush",
            empty={"ScanOnPush": False},
            write=Write("PutImageScanningConfiguration", {"repositoryName": "{id}"}),
            request_path="imageScanningConfiguration.scanOnPush",
            serialize=lambda scan: scan.get("ScanOnPush", False),
        ),
        "ImageScanningConfiguration.ScanOnPush": Prop(
            initial_value=False, evidence="ImageScanningConfiguration reference"
        ),
        "ImageTagMutability": Prop(
            write=_MUTABILITY, unset="MUTABLE", initial_value="MUTABLE", evidence=TEMPLATE_REFERENCE
        ),
        "ImageTagMutabilityExclusionFilters": Prop(
            non_empty(
                map_items(
                    pick(
                        ImageTagMutabilityExclusionFilterType="filterType",
                        ImageTagMutabilityExclusionFilterValue="filter",
                    )
                )
            ),
            write=_MUTABILITY,
        ),
        "LifecyclePolicy": Prop(
            non_empty(lambda text: {"LifecyclePolicyText": text}),
            response_path="lifecycle",
            write=Write("PutLifecyclePolicy", {"repositoryName": "{id}"}),
            remove=Write("DeleteLifecyclePolicy", {"repositoryName": "{id}"}),
            request_path="lifecyclePolicyText",
            serialize=lambda policy: policy["LifecyclePolicyText"],
            warn=RevertWarning(
                "images that expire under the expected lifecycle policy are deleted within a day",
                lambda desired, live: desired != live and not becomes_empty(desired, live),
            ),
            never_defaulted=True,
            evidence=SCHEMA_DESCRIPTION,
        ),
        "RepositoryName": Prop(),
        "RepositoryPolicyText": Prop(
            non_empty(json_document),
            response_path="policy",
            never_defaulted=True,
            controlled_by=_resolve_lambda_pull_statement,
            write=Write("SetRepositoryPolicy", {"repositoryName": "{id}"}),
            remove=Write("DeleteRepositoryPolicy", {"repositoryName": "{id}"}),
            request_path="policyText",
            effect="the principals that can pull or push images change",
            evidence="RepositoryPolicyNotFoundException reference",
        ),
        "Tags": Prop(tag_list, response_path="tags", write=_TAGS),
    },
    dependencies=(
        only_with(
            "ImageTagMutability",
            "IMMUTABLE_WITH_EXCLUSION",
            "MUTABLE_WITH_EXCLUSION",
            paths=("ImageTagMutabilityExclusionFilters",),
            evidence=ERROR_MESSAGE,
        ),
        required_by(
            "ImageTagMutability",
            "IMMUTABLE_WITH_EXCLUSION",
            "MUTABLE_WITH_EXCLUSION",
            path="ImageTagMutabilityExclusionFilters",
            evidence="PutImageTagMutability reference",
        ),
    ),
    has_data=True,
)
