"""Amazon Data Lifecycle Manager."""

from __future__ import annotations

from typing import Any

from driftwarden.model import ABSENT
from driftwarden.resources.cloud_control import PATCH_READS, PATCHED
from driftwarden.resources.comparing import Kind
from driftwarden.resources.contexts import Reading
from driftwarden.resources.convert import if_any, tag_list
from driftwarden.resources.sources import RECORDED
from driftwarden.resources.spec import Call, Prop, ResourceType, as_is


def _kind(reading: Reading) -> Any:
    return (
        reading.get("main.PolicyDetails.ResourceType")
        if reading.get("main.DefaultPolicy") is True
        else ABSENT
    )


LIFECYCLE_POLICY = ResourceType(
    name="AWS::DLM::LifecyclePolicy",
    service="dlm",
    gone=("ResourceNotFoundException",),
    calls=(Call("GetLifecyclePolicy", {"PolicyId": "{id}"}, at="Policy"),),
    properties={
        "CopyTags": Prop(at="PolicyDetails.CopyTags"),
        "CreateInterval": Prop(at="PolicyDetails.CreateInterval"),
        "CrossRegionCopyTargets": Prop(
            at="PolicyDetails.CrossRegionCopyTargets",
            kind=Kind.SET,
            evidence="CreateLifecyclePolicy reference: each is a Region to copy to",
        ),
        "DefaultPolicy": Prop(
            read=_kind,
            unread="Cloud Control never returns it, and DLM returns it only for default policies",
            held=True,
            evidence=RECORDED,
        ),
        "Description": Prop(),
        "Exclusions": Prop(at="PolicyDetails.Exclusions"),
        "ExecutionRoleArn": Prop(),
        "ExtendDeletion": Prop(at="PolicyDetails.ExtendDeletion"),
        "PolicyDetails": Prop(if_any(as_is)),
        "PolicyDetails.CrossRegionCopyTargets": Prop(
            kind=Kind.SET, evidence="CreateLifecyclePolicy reference: each is a Region to copy to"
        ),
        "RetainInterval": Prop(at="PolicyDetails.RetainInterval"),
        "State": Prop(),
        "Tags": Prop(tag_list, empty=[]),
    },
    asks=PATCH_READS,
    writes=(PATCHED,),
)

TYPES = (LIFECYCLE_POLICY,)
