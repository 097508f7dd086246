"""Selects the CloudTrail records that create a resource."""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import Final

from driftwarden.cloudtrail.attribution.events import WriteEvent, parse_write_event
from driftwarden.cloudtrail.attribution.operations import (
    TrailRecord,
    get_field,
    get_operation_name,
    is_invoked_by,
)
from driftwarden.core.formatting.timestamps import Window, shift_timestamp


@dataclass(frozen=True, slots=True)
class CreatedType:
    """How CloudTrail logs the creation of a resource type.

    Attributes:
        operations: A pattern for `{service}:{operation}`.
        id_paths: Where a record has the id, separated by spaces. The first path with a value is used.
        is_idempotent: The call also succeeds if the resource exists, so applications repeat it.
        grants_trust: The resource lets identities from outside AWS ask for credentials.
    """

    operations: str
    id_paths: str
    is_idempotent: bool = False
    grants_trust: bool = False


CREATED_TYPES: Final = {
    "AWS::IAM::SAMLProvider": CreatedType(
        "iam:CreateSAMLProvider", "response.samlProviderArn", grants_trust=True
    ),
    "AWS::IAM::OIDCProvider": CreatedType(
        "iam:CreateOpenIDConnectProvider", "response.openIDConnectProviderArn", grants_trust=True
    ),
    "AWS::RolesAnywhere::TrustAnchor": CreatedType(
        "rolesanywhere:CreateTrustAnchor", "response.trustAnchor.trustAnchorId", grants_trust=True
    ),
    "AWS::IAM::User": CreatedType("iam:CreateUser", "response.user.userName request.userName"),
    "AWS::IAM::Role": CreatedType("iam:CreateRole", "response.role.roleName request.roleName"),
    "AWS::RDS::DBInstance": CreatedType(
        r"rds:(CreateDBInstance(ReadReplica)?|RestoreDBInstance\w+)",
        "response.dBInstanceIdentifier request.dBInstanceIdentifier",
    ),
    "AWS::RDS::DBCluster": CreatedType(
        r"rds:(CreateDBCluster|RestoreDBCluster\w+)",
        "response.dBClusterIdentifier request.dBClusterIdentifier",
    ),
    "AWS::S3::Bucket": CreatedType("s3:CreateBucket", "request.bucketName", is_idempotent=True),
    "AWS::EC2::SecurityGroup": CreatedType("ec2:CreateSecurityGroup", "response.groupId"),
    "AWS::Lambda::Function": CreatedType(
        "lambda:CreateFunction", "response.functionName request.functionName"
    ),
    "AWS::KMS::Key": CreatedType("kms:CreateKey", "response.keyMetadata.keyId"),
    "AWS::SecretsManager::Secret": CreatedType("secretsmanager:CreateSecret", "response.arn request.name"),
    "AWS::DynamoDB::Table": CreatedType(
        r"dynamodb:(CreateTable|RestoreTable\w+)", "request.tableName request.targetTableName"
    ),
    "AWS::EC2::Instance": CreatedType("ec2:RunInstances", "response.instancesSet.items.instanceId"),
    "AWS::EC2::VPC": CreatedType("ec2:CreateVpc", "response.vpc.vpcId"),
    "AWS::SNS::Topic": CreatedType("sns:CreateTopic", "response.topicArn", is_idempotent=True),
    "AWS::SQS::Queue": CreatedType("sqs:CreateQueue", "response.queueUrl", is_idempotent=True),
}
"""The types that can do the most harm come first. They are read first, and dropped last from a full list."""

_RENAMED_USER: Final = CreatedType("iam:UpdateUser", "request.newUserName")
"""A renamed user would otherwise count as deleted."""
_SELECTORS: Final = (*CREATED_TYPES.items(), ("AWS::IAM::User", _RENAMED_USER))
_OWNING_SERVICES: Final = (
    r"appflow|(application-)?autoscaling|batch|controltower|dms|ds|ec2fleet|ecs|eks[\w-]*|elasticbeanstalk"
    r"|elasticloadbalancing|elasticmapreduce|events|fms|guardduty|imagebuilder|organizations|rds|redshift"
    r"|(replication\.)?dynamodb|replicator\.lambda|sagemaker|secretsmanager|spot|spotfleet|sso|workspaces"
    r"|(member\.org\.)?stacksets\.cloudformation"
)
"""They create resources for themselves. CloudFormation, Cloud Control, SSM and Step Functions do not."""
_MIN_PAUSE: Final = timedelta(minutes=5)
"""Each window costs a request, so closer ones are joined."""


@dataclass(frozen=True, slots=True)
class Creation:
    """A created resource. Its id can be a stack's secret, so it must not be stored yet.

    `physical_id` is "" for an IAM resource whose record lacks it. CloudTrail omits a request or response of
    over 100 KB, and an intruder can pad a trust policy with that much white space.
    """

    type: str
    physical_id: str
    event: WriteEvent
    user_id: str = ""

    @property
    def window(self) -> Window:
        """The time in which event history has the record."""
        return self.event.time, shift_timestamp(self.event.time)


def list_creations(trail_record: TrailRecord, *, is_global_only: bool = False) -> list[Creation]:
    """List the resources that a call has created, unless an AWS service made them for itself.

    Names, tags and user agents decide nothing, because a caller chooses them.

    Args:
        trail_record: Any CloudTrail record.
        is_global_only: Omit regional resources, because the fleet does not select the record's region.
    """
    if (
        trail_record.get("errorCode")
        or not get_field(trail_record, "eventTime")
        or _is_service_owned(trail_record)
    ):
        return []
    service = get_field(trail_record, "eventSource").partition(".")[0]
    operation = f"{service}:{get_operation_name(trail_record)}"
    for name, created in _SELECTORS:
        if re.fullmatch(created.operations, operation) and (is_global_type(name) or not is_global_only):
            ids = _list_ids(trail_record, created)
            if not ids and is_global_type(name) and created is not _RENAMED_USER:
                ids = [""]
            event = parse_write_event(trail_record)
            user_id = get_field(trail_record, "responseElements", "user", "userId")
            return [Creation(name, physical_id, event, user_id) for physical_id in ids]
    return []


def is_global_type(resource_type: str) -> bool:
    """Return whether a stack in any region can own a resource of this type."""
    return resource_type.startswith("AWS::IAM::")


def join_windows(windows: Iterable[Window]) -> list[Window]:
    """Return fewer windows that cover the given ones, oldest first."""
    joined: list[Window] = []
    for start, end in sorted(windows):
        if joined and start < shift_timestamp(joined[-1][1], _MIN_PAUSE):
            joined[-1] = (joined[-1][0], max(joined[-1][1], end))
        else:
            joined.append((start, end))
    return joined


def _is_service_owned(trail_record: TrailRecord) -> bool:
    is_aws_managed_key = get_field(trail_record, "responseElements", "keyMetadata", "keyManager") == "AWS"
    return is_aws_managed_key or is_invoked_by(trail_record, _OWNING_SERVICES)


def _list_ids(trail_record: TrailRecord, created: CreatedType) -> list[str]:
    parts = {
        "request": trail_record.get("requestParameters"),
        "response": trail_record.get("responseElements"),
    }
    for path in created.id_paths.split():
        if ids := list(_iter_texts(parts, path.lower().split("."))):
            return ids
    return []


def _iter_texts(value: object, path: Sequence[str]) -> Iterator[str]:
    """Ignore the case of field names, because CloudTrail spells acronyms in several ways: `arn` and `aRN`."""
    if isinstance(value, list):
        for item in value:
            yield from _iter_texts(item, path)
    elif isinstance(value, dict) and path:
        fields = {name.lower(): field for name, field in value.items()}
        yield from _iter_texts(fields.get(path[0]), path[1:])
    elif isinstance(value, str) and value and not path:
        yield value
