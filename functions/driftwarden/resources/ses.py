"""Amazon SES."""

from __future__ import annotations

from driftwarden.resources.comparing import Kind
from driftwarden.resources.sources import RECORDED, UNANSWERED
from driftwarden.resources.spec import Prop, ResourceType

CONFIGURATION_SET_EVENT_DESTINATION = ResourceType(
    name="AWS::SES::ConfigurationSetEventDestination",
    properties={"EventDestination.MatchingEventTypes.*": Prop(kind=Kind.CASELESS, evidence=RECORDED)},
)

MAIL_MANAGER_INGRESS_POINT = ResourceType(
    name="AWS::SES::MailManagerIngressPoint",
    properties={
        "StatusToUpdate": Prop(unread="a deploy-time option, returned as Status", evidence=UNANSWERED)
    },
)


TYPES = (CONFIGURATION_SET_EVENT_DESTINATION, MAIL_MANAGER_INGRESS_POINT)
