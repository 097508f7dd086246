"""AWS Security Hub."""

from driftwarden.core.model import UNKNOWN
from driftwarden.resources.spec.citations import RECORDED
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType

HUB = ResourceType(
    name="AWS::SecurityHub::Hub",
    properties={
        # The API's default is true, but a hub that CloudFormation creates has false.
        "AutoEnableControls": Prop(initial_value=UNKNOWN, evidence=RECORDED)
    },
)
