"""AWS Secrets Manager. Only metadata is read, never a secret's value."""

from collections.abc import Iterable, Mapping
from typing import Any

from driftwarden.core.errors import RolloutFailed, UpdateFailed
from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.resources.spec.attached_policies import build_policy_collection
from driftwarden.resources.spec.attached_values import attached_by
from driftwarden.resources.spec.children import Child, DeclaredBy, ParentType
from driftwarden.resources.spec.citations import RECORDED, TERRAFORM
from driftwarden.resources.spec.comparison import KeyedList
from driftwarden.resources.spec.converters import map_items, non_empty, pick, tag_list
from driftwarden.resources.spec.iam_actions import KEY_USE
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import CheckedUpdate, ResourceRead, ResourceUpdate
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler
from driftwarden.resources.spec.warnings import RevertWarning, by_direction, removes_keyed_elements
from driftwarden.resources.spec.watched import WatchedField, watch_additions
from driftwarden.resources.spec.writes import ListWrite, Recreation, TagWrite, Write


def _check_replica_keys_unchanged(update: CheckedUpdate) -> None:
    desired, live = map(_get_keys_by_region, update.get_values("ReplicaRegions"))
    if any(live[region] != desired[region] for region in live.keys() & desired.keys()):
        raise UpdateFailed("changing a replica's KMS key requires deleting and recreating the replica")


def _has_replicated(update: ResourceUpdate) -> bool:
    """Secrets Manager accepts the request, and reports a failure only in the status of the new replica."""
    desired, live = map(_get_keys_by_region, update.get_values("ReplicaRegions"))
    added = desired.keys() - live.keys()
    replicas = [item for item in update.get("main.ReplicationStatus", []) if item.get("Region") in added]
    for replica in replicas:
        if replica.get("Status") == "Failed":
            cause = replica.get("StatusMessage", "no details given").rstrip(".")
            raise RolloutFailed(
                f"the replication to {replica['Region']} failed: {cause}. "
                "Fix the cause, and retry the replication manually"
            )
    return all(replica.get("Status") != "InProgress" for replica in replicas)


def _get_keys_by_region(replicas: Iterable[Mapping[str, Any]] | None) -> dict[str, Any]:
    return {replica["Region"]: replica.get("KmsKeyId") for replica in replicas or ()}


def _is_msk_policy(_: ResourceState, policy: Child) -> bool:
    """Match the policy that Amazon MSK attaches to a secret that is associated with a cluster."""
    return all(
        statement.get("Effect") == "Allow"
        and statement.get("Principal") == {"Service": "kafka.amazonaws.com"}
        and str(statement.get("Action")).lower() == "secretsmanager:getsecretvalue"
        for statement in policy["Statement"]
    )


_SECRET = Write("UpdateSecret", {"SecretId": "{id}"})
_REPLICAS = ListWrite(
    "ReplicateSecretToRegions",
    "RemoveRegionsFromReplication",
    {"SecretId": "{id}"},
    key="Region",
    add_path="AddReplicaRegions",
    remove_path="RemoveReplicaRegions",
    batched=True,
    check=_check_replica_keys_unchanged,
    wait_until=_has_replicated,
)
_TAGS = TagWrite("TagResource", "UntagResource", {"SecretId": "{id}"})

_SECRET_CHILDREN = (
    build_policy_collection(
        "ResourcePolicy",
        Call("GetResourcePolicy", {"SecretId": "{id}"}),
        field="ResourcePolicy",
        declared_by=(
            DeclaredBy("AWS::SecretsManager::ResourcePolicy", parent="SecretId"),
            DeclaredBy(
                "AWS::MSK::BatchScramSecret",
                parent="SecretArnList",
                creates=_is_msk_policy,
                is_side_effect=True,
            ),
        ),
        put="PutResourcePolicy",
        delete=Write("DeleteResourcePolicy", {"SecretId": "{id}"}),
        arn="{id}",
    ),
)


def _read_rotation(context: ResourceRead) -> Any:
    """Return the rotation settings, or ABSENT if rotation is off."""
    if not context.get("RotationEnabled", False):
        return ABSENT
    rules = dict(context.get("RotationRules", {}))
    if "ScheduleExpression" in rules:
        # It is calculated again after each rotation (RotationRulesType reference).
        rules.pop("AutomaticallyAfterDays", None)
    names = (
        "RotationEnabled",
        "RotationLambdaARN",
        "ExternalSecretRotationMetadata",
        "ExternalSecretRotationRoleArn",
    )
    return {name: context.get(name, None) for name in names} | {"RotationRules": rules}


SECRET = ParentType(
    name="AWS::SecretsManager::Secret",
    deploy_inputs=("GenerateSecretString",),
    undelete="secretsmanager:RestoreSecret during the recovery window",
    not_found_codes=("ResourceNotFoundException",),
    children=_SECRET_CHILDREN,
    calls=(Call("DescribeSecret", {"SecretId": "{id}"}, status_path="DeletedDate"),),
    non_schema_fields={
        "CrossAccountReplicas": watch_additions("CrossAccountReplicas"),
        "Rotation": WatchedField(
            _read_rotation,
            empty={},
            owned_by=attached_by("AWS::SecretsManager::RotationSchedule", "SecretId"),
            set_by=("RotateSecret",),
        ),
    },
    properties={
        "Description": Prop(empty="", never_defaulted=True, write=_SECRET, evidence=RECORDED),
        "KmsKeyId": Prop(
            empty="",
            default="alias/aws/secretsmanager",
            keeps_alias=True,
            initial_value="",
            unset="",
            # Without these, the stored versions keep the other key (UpdateSecret reference).
            dependent_actions=(*KEY_USE, "kms:Encrypt"),
            fails_silently=True,
            write=_SECRET,
            warn=by_direction(
                changed="readers of the secret need access to the new KMS key. The stored versions keep the "
                "current key unless the revert has kms:Decrypt on the current key and, if the new "
                "key is customer managed, kms:Encrypt on the new key",
                removed="the secret gets the AWS managed key, which other accounts cannot use. The stored "
                "versions keep the current key unless the revert has kms:Decrypt on it",
                is_set=lambda key: not str(key).endswith("alias/aws/secretsmanager"),
                restates=("E-KEY-AWS",),
            ),
            evidence="DescribeSecret omits the AWS managed key",
        ),
        "Name": Prop(),
        "ReplicaRegions": Prop(
            map_items(pick("Region", KmsKeyId=("KmsKeyId", non_empty()))),
            response_path="ReplicationStatus",
            empty=[],
            kind=KeyedList(("Region",)),
            never_defaulted=True,
            write=_REPLICAS,
            serialize=map_items(pick("Region", "KmsKeyId")),
            warn=RevertWarning(
                "each replica that the revert removes is deleted, even if it is in use",
                removes_keyed_elements("Region"),
                loses_data=True,
            ),
            evidence=TERRAFORM,
        ),
        "ReplicaRegions.*.KmsKeyId": Prop(dependent_actions=("kms:Encrypt", "kms:GenerateDataKey")),
        "Tags": Prop(tag_list, empty=[], write=_TAGS),
        "Type": Prop(write=_SECRET),
    },
    update_handler=UpdateHandler(
        not_resent=("GenerateSecretString", "SecretString"),
        evidence="registry schema: a change of either creates a new version of the secret",
    ),
)

_ROTATION_SETTING = Prop(
    refuse="an update of the rotation schedule can rotate the secret immediately",
    evidence="RotateSecret reference: RotateImmediately is true by default",
)

ROTATION_SCHEDULE = ResourceType(
    name="AWS::SecretsManager::RotationSchedule",
    properties={
        "ExternalSecretRotationMetadata": _ROTATION_SETTING,
        "ExternalSecretRotationRoleArn": _ROTATION_SETTING,
        "HostedRotationLambda": _ROTATION_SETTING,
        "RotateImmediatelyOnUpdate": _ROTATION_SETTING,
        "RotationLambdaARN": _ROTATION_SETTING,
        "RotationRules": _ROTATION_SETTING,
        "RotationRules.AutomaticallyAfterDays": Prop(
            rewritten_reason="it is calculated from the schedule after each rotation",
            evidence="RotationRulesType reference",
        ),
    },
)

TARGET_ATTACHMENT = ResourceType(
    name="AWS::SecretsManager::SecretTargetAttachment",
    # The registry schema lists secretsmanager:GetSecretValue for the read handler.
    optional_read="the attachment is stored in the secret's value, which the scan has no permission to read",
)

RESOURCE_POLICY = ResourceType(
    name="AWS::SecretsManager::ResourcePolicy",
    service="secretsmanager",
    recreation=Recreation((Write("PutResourcePolicy"),)),
)
