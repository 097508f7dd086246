"""Amazon SES."""

from __future__ import annotations

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.sources import NOT_IN_RESPONSE, RECORDED
from driftwarden.resources.spec.types import Prop, ResourceType

CONFIGURATION_SET_EVENT_DESTINATION = ResourceType(
    name="AWS::SES::ConfigurationSetEventDestination",
    properties={
        "EventDestination.MatchingEventTypes.*": Prop(kind=ComparisonKind.CASELESS, evidence=RECORDED)
    },
)

MAIL_MANAGER_INGRESS_POINT = ResourceType(
    name="AWS::SES::MailManagerIngressPoint",
    properties={
        "StatusToUpdate": Prop(
            unreadable_reason="a deploy-time option, returned as Status", evidence=NOT_IN_RESPONSE
        )
    },
)


CONFIGURATION_SET = ResourceType(
    name="AWS::SES::ConfigurationSet",
    properties={"SendingOptions.SendingEnabled": Prop(initial_value=True, evidence=RECORDED)},
)


EMAIL_IDENTITY = ResourceType(
    name="AWS::SES::EmailIdentity",
    properties={"DkimAttributes.SigningEnabled": Prop(initial_value=True, evidence=RECORDED)},
)


TYPES = (EMAIL_IDENTITY, CONFIGURATION_SET, CONFIGURATION_SET_EVENT_DESTINATION, MAIL_MANAGER_INGRESS_POINT)
