"""AWS Secrets Manager. Only metadata is read, never a secret's value."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from driftwarden.errors import UpdateFailed
from driftwarden.model import ABSENT
from driftwarden.resources.caution import Caution
from driftwarden.resources.comparing import Keyed
from driftwarden.resources.contexts import Update
from driftwarden.resources.convert import each, non_empty, pick, tag_list
from driftwarden.resources.sources import RECORDED, TERRAFORM
from driftwarden.resources.spec import Call, Items, Prop, ResourceType, Tags, Write


def _keep_keys(update: Update) -> None:
    live, desired = (_keys(bag.get("ReplicaRegions")) for bag in (update.live, update.desired))
    if any(live[region] != desired[region] for region in live.keys() & desired.keys()):
        raise UpdateFailed("changing a replica's KMS key requires deleting and recreating the replica")


def _keys(replicas: Iterable[Mapping[str, Any]] | None) -> dict[str, Any]:
    return {replica["Region"]: replica.get("KmsKeyId") for replica in replicas or ()}


def _lists_more(desired: Any, live: Any) -> bool:
    regions = ({r.get("Region") for r in side} if side is not ABSENT else set() for side in (live, desired))
    now, recorded = regions
    return bool(now - recorded)


_SECRET = Write("UpdateSecret", {"SecretId": "{id}"})
_REPLICAS = Items(
    "ReplicateSecretToRegions",
    "RemoveRegionsFromReplication",
    {"SecretId": "{id}"},
    key="Region",
    at="AddReplicaRegions",
    remove_at="RemoveReplicaRegions",
    many=True,
    check=_keep_keys,
)
_TAGS = Tags("TagResource", "UntagResource", {"SecretId": "{id}"})

SECRET = ResourceType(
    name="AWS::SecretsManager::Secret",
    service="secretsmanager",
    gone=("ResourceNotFoundException",),
    calls=(Call("DescribeSecret", {"SecretId": "{id}"}),),
    properties={
        "Description": Prop(empty="", users_own=True, write=_SECRET, evidence=RECORDED),
        "KmsKeyId": Prop(
            empty="",
            default="alias/aws/secretsmanager",
            unset="",
            write=_SECRET,
            warn="readers need the new key; versions that cannot be re-encrypted keep the current key",
            evidence="DescribeSecret omits the AWS managed key",
        ),
        "Name": Prop(),
        "ReplicaRegions": Prop(
            each(pick("Region", KmsKeyId=("KmsKeyId", non_empty()))),
            at="ReplicationStatus",
            empty=[],
            kind=Keyed(("Region",)),
            users_own=True,
            write=_REPLICAS,
            send=each(pick("Region", "KmsKeyId")),
            warn=Caution(
                "replicas that are not in the baseline are deleted, even if they are in use",
                _lists_more,
                loses=True,
            ),
            evidence=TERRAFORM,
        ),
        "Tags": Prop(tag_list, empty=[], write=_TAGS),
        "Type": Prop(write=_SECRET),
    },
    writes=(_SECRET, _REPLICAS, _TAGS),
)

TYPES = (SECRET,)
