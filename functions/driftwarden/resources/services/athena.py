"""Amazon Athena."""

from typing import Final

from driftwarden.resources.spec.citations import RECORDED, TEMPLATE_REFERENCE
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType

_UPDATES: Final = ("WorkGroupConfigurationUpdates",)
"""A write-only property whose values AWS returns in `WorkGroupConfiguration`."""

WORK_GROUP = ResourceType(
    name="AWS::Athena::WorkGroup",
    properties={
        "WorkGroupConfiguration.BytesScannedCutoffPerQuery": Prop(
            never_defaulted=True, inherited_from=_UPDATES, evidence=TEMPLATE_REFERENCE
        ),
        "WorkGroupConfiguration.RequesterPaysEnabled": Prop(
            initial_value=False, inherited_from=_UPDATES, evidence=TEMPLATE_REFERENCE
        ),
        "WorkGroupConfiguration.ResultConfiguration.OutputLocation": Prop(
            never_defaulted=True, inherited_from=_UPDATES, evidence=RECORDED
        ),
    },
)
