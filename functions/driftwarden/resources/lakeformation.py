"""AWS Lake Formation."""

from __future__ import annotations

from driftwarden.resources.comparing import Kind
from driftwarden.resources.sources import TERRAFORM, UNANSWERED
from driftwarden.resources.spec import Prop, ResourceType

DATA_LAKE_SETTINGS = ResourceType(
    name="AWS::LakeFormation::DataLakeSettings",
    properties={
        "Admins": Prop(kind=Kind.SET, evidence=TERRAFORM),
        "MutationType": Prop(unread="only controls how a deploy updates the admins", evidence=UNANSWERED),
        "ReadOnlyAdmins": Prop(kind=Kind.SET, evidence=TERRAFORM),
    },
)


TYPES = (DATA_LAKE_SETTINGS,)
