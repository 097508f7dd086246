"""Amazon Data Lifecycle Manager."""

from typing import Any

from driftwarden.core.model import ABSENT
from driftwarden.resources.cloud_control import CLOUD_CONTROL_WRITE
from driftwarden.resources.spec.citations import RECORDED
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.converters import drop_empty_result, tag_list
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.tagging_api import build_arn_template
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.watched import WatchedField
from driftwarden.resources.spec.writes import as_is


def _read_default_policy(context: ResourceRead) -> Any:
    """A template has the kind of resource that a default policy covers, where the response has a flag."""
    if context.get("main.DefaultPolicy") is not True:
        return ABSENT
    return context.get("main.PolicyDetails.ResourceType")


LIFECYCLE_POLICY = ResourceType(
    name="AWS::DLM::LifecyclePolicy",
    attributes={"Arn": build_arn_template("dlm", "policy/{id}")},
    not_found_codes=("ResourceNotFoundException",),
    calls=(Call("GetLifecyclePolicy", {"PolicyId": "{id}"}, result_path="Policy"),),
    uncaptured=("CrossRegionCopyTargets", "Exclusions"),
    non_schema_fields={
        "CrossRegionCopyConfiguration": WatchedField(
            "PolicyDetails.CrossRegionCopyConfiguration", empty={}, derived_from=("PolicyDetails",)
        )
    },
    properties={
        "CopyTags": Prop(response_path="PolicyDetails.CopyTags"),
        "CreateInterval": Prop(response_path="PolicyDetails.CreateInterval"),
        "CrossRegionCopyTargets": Prop(
            response_path="PolicyDetails.CrossRegionCopyTargets",
            kind=ComparisonKind.SET,
            evidence="CreateLifecyclePolicy reference: each is a Region to copy to",
        ),
        "DefaultPolicy": Prop(
            read=_read_default_policy,
            unreadable_reason="Cloud Control never returns it, and DLM returns it only for default policies",
            evidence=RECORDED,
        ),
        "Description": Prop(),
        "Exclusions": Prop(response_path="PolicyDetails.Exclusions"),
        "ExecutionRoleArn": Prop(),
        "ExtendDeletion": Prop(response_path="PolicyDetails.ExtendDeletion"),
        "PolicyDetails": Prop(drop_empty_result(as_is)),
        "PolicyDetails.CreateInterval": Prop(
            default=1, inherited_from=("CreateInterval",), evidence="PolicyDetails reference"
        ),
        "PolicyDetails.CrossRegionCopyTargets": Prop(
            kind=ComparisonKind.SET, evidence="CreateLifecyclePolicy reference: each is a Region to copy to"
        ),
        "PolicyDetails.ExtendDeletion": Prop(
            default=False, inherited_from=("ExtendDeletion",), evidence="PolicyDetails reference"
        ),
        "PolicyDetails.Parameters.ExcludeBootVolume": Prop(default=False, evidence="Parameters reference"),
        "PolicyDetails.Parameters.NoReboot": Prop(default=True, evidence="Parameters reference"),
        "PolicyDetails.RetainInterval": Prop(
            default=7, inherited_from=("RetainInterval",), evidence="PolicyDetails reference"
        ),
        "RetainInterval": Prop(response_path="PolicyDetails.RetainInterval"),
        "State": Prop(),
        "Tags": Prop(tag_list, empty=[]),
    },
    writes=(CLOUD_CONTROL_WRITE,),
)
