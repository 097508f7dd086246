"""Amazon S3 Vectors."""

from typing import Any, Final

from driftwarden.core.model import ABSENT
from driftwarden.resources.cloud_control import CLOUD_CONTROL_WRITE
from driftwarden.resources.spec.attached_policies import build_optional_policy
from driftwarden.resources.spec.children import DeclaredBy, ParentType
from driftwarden.resources.spec.converters import tag_list
from driftwarden.resources.spec.identity import id_after
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.tagging_api import build_arn_template, build_tags_call

_NOT_FOUND: Final = ("NotFoundException", "ResourceNotFoundException", "NoSuchVectorBucket", "NoSuchBucket")


def _convert_encryption(config: Any) -> Any:
    kind = config.get("sseType")
    key = config.get("kmsKeyArn")
    if not kind:
        return ABSENT
    if kind == "aws:kms" and key:
        return {"SseType": kind, "KmsKeyArn": key}
    return {"SseType": kind}


def _read_tags(context: ResourceRead) -> Any:
    if context.get("main.vectorBucket.vectorBucketArn") is ABSENT:
        return ABSENT
    return tag_list(context.get("tags", []))


VECTOR_BUCKET = ParentType(
    name="AWS::S3Vectors::VectorBucket",
    reader_id=id_after("/"),
    not_found_codes=_NOT_FOUND,
    calls=(
        Call("GetVectorBucket", {"vectorBucketName": "{id}"}),
        build_tags_call(
            "ListTagsForResource", {"resourceArn": "{main.vectorBucket.vectorBucketArn}"}, "tags", _NOT_FOUND
        ),
    ),
    creation_marker="vectorBucket.creationTime",
    children=(
        build_optional_policy(
            "GetVectorBucketPolicy",
            {"vectorBucketName": "{id}"},
            "policy",
            arn=build_arn_template("s3vectors", "bucket/{id}"),
            declared_by=(
                DeclaredBy("AWS::S3Vectors::VectorBucketPolicy", parent="VectorBucketArn"),
                DeclaredBy("AWS::S3Vectors::VectorBucketPolicy", parent="VectorBucketName"),
            ),
        ),
    ),
    properties={
        "EncryptionConfiguration": Prop(
            _convert_encryption, response_path="vectorBucket.encryptionConfiguration"
        ),
        "Tags": Prop(read=_read_tags),
        "VectorBucketName": Prop(
            read=lambda context: context.get("main.vectorBucket.vectorBucketName", context.id)
        ),
    },
    writes=(CLOUD_CONTROL_WRITE,),
    has_data=True,
)
