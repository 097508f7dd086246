"""AWS Key Management Service."""

from __future__ import annotations

from typing import Any

from driftwarden.model import UNKNOWN
from driftwarden.resources.contexts import Reading, Update
from driftwarden.resources.convert import json_document, non_empty, tag_list
from driftwarden.resources.sources import DESCRIBED, RECORDED
from driftwarden.resources.spec import By, Call, Prop, ResourceType, Tags, Write
from driftwarden.resources.together import Batch

_GONE = ("NotFoundException",)
_SYMMETRIC = "SYMMETRIC_DEFAULT"


def _rotates(reading: Reading) -> bool:
    """Check for a symmetric encryption key. GetKeyRotationStatus fails for other keys."""
    return bool(reading.get("main.KeySpec", _SYMMETRIC) == _SYMMETRIC)


def _enabled(status: dict[str, Any]) -> Any:
    return status.get("KeyRotationEnabled", False)


def _should_be_enabled(update: Update) -> bool:
    """Return the desired `Enabled` value, which defaults to true."""
    return update.unset("Enabled") or update.wanted("Enabled") is True


def _rotate(update: Update) -> None:
    """Enable or disable rotation. The period can be set only through EnableKeyRotation."""
    key = {"KeyId": update.id}
    if update.wanted("EnableKeyRotation") is True:
        days = update.desired.get("RotationPeriodInDays")
        update.call("EnableKeyRotation", {**key, "RotationPeriodInDays": int(days)} if days else key)
    elif "EnableKeyRotation" in update.drifted:
        update.call("DisableKeyRotation", key)


def _service_spelling(tags: list[dict[str, str]]) -> list[dict[str, str]]:
    return [{"TagKey": tag["Key"], "TagValue": tag["Value"]} for tag in tag_list(tags)]


# Enable first and disable last, because a disabled key rejects most other calls.
_ENABLE = Write("EnableKey", {"KeyId": "{id}"}, style="bare", when=_should_be_enabled)
_KEY_DESCRIPTION = Write("UpdateKeyDescription", {"KeyId": "{id}"})
_ROTATE = By(_rotate, ("EnableKeyRotation", "DisableKeyRotation"))
_TAGS = Tags("TagResource", "UntagResource", {"KeyId": "{id}"}, pairs=_service_spelling)
_KEY_POLICY = Write("PutKeyPolicy", {"KeyId": "{id}", "PolicyName": "default"})
_DISABLE = Write(
    "DisableKey", {"KeyId": "{id}"}, style="bare", when=lambda update: not _should_be_enabled(update)
)

KEY = ResourceType(
    name="AWS::KMS::Key",
    service="kms",
    gone=_GONE,
    calls=(
        Call("DescribeKey", {"KeyId": "{id}"}, at="KeyMetadata"),
        Call("GetKeyPolicy", {"KeyId": "{main.KeyId}", "PolicyName": "default"}, at="Policy", into="policy"),
        Call(
            "GetKeyRotationStatus",
            {"KeyId": "{main.KeyId}"},
            into="rotation",
            when=_rotates,
            absent=("UnsupportedOperationException",),
        ),
        Call("ListResourceTags", {"KeyId": "{main.KeyId}"}, at="Tags", into="tags", pages=True),
    ),
    properties={
        "Description": Prop(empty="", users_own=True, write=_KEY_DESCRIPTION, evidence=RECORDED),
        "EnableKeyRotation": Prop(_enabled, at="rotation", default=False, write=_ROTATE, evidence=DESCRIBED),
        "Enabled": Prop(
            default=True,
            write=(_ENABLE, _DISABLE),
            warn="all use of the key is blocked if it is disabled, or allowed again if it is enabled",
            evidence=DESCRIBED,
        ),
        "KeyPolicy": Prop(
            non_empty(json_document),
            at="policy",
            filled=UNKNOWN,
            write=_KEY_POLICY,
            to="Policy",
            warn="the set of principals that can use and manage the key changes",
            evidence=RECORDED,
        ),
        "KeySpec": Prop(),
        "KeyUsage": Prop(),
        "MultiRegion": Prop(),
        "Origin": Prop(),
        "RotationPeriodInDays": Prop(at="rotation.RotationPeriodInDays", write=_ROTATE),
        "Tags": Prop(tag_list, at="tags", write=_TAGS),
    },
    writes=(_ENABLE, _KEY_DESCRIPTION, _ROTATE, _TAGS, _KEY_POLICY, _DISABLE),
)

_ALIAS = Write("UpdateAlias", {"AliasName": "{id}"})

ALIAS = ResourceType(
    name="AWS::KMS::Alias",
    service="kms",
    gone=_GONE,
    calls=(
        Call(
            "ListAliases",
            at="Aliases",
            one=lambda alias, reading: alias.get("AliasName") == reading.id,
            pages=True,
        ),
    ),
    batches=(Batch("ListAliases", {}, "Aliases", "AliasName", pages=True),),
    properties={
        "AliasName": Prop(),
        "TargetKeyId": Prop(
            non_empty(),
            write=_ALIAS,
            warn="data already encrypted through the alias still needs the current key",
        ),
    },
    writes=(_ALIAS,),
)

REPLICA_KEY = ResourceType(
    name="AWS::KMS::ReplicaKey",
    properties={"Enabled": Prop(default=True, evidence="KeyMetadata reference: keys start enabled")},
)

TYPES = (KEY, ALIAS, REPLICA_KEY)
