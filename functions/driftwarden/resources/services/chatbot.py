"""Amazon Q Developer in chat applications, formerly AWS Chatbot."""

from driftwarden.resources.spec.citations import RECORDED
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.types import ResourceType

_GUARDRAILS = Prop(initial_value=["arn:aws:iam::aws:policy/AdministratorAccess"], evidence=RECORDED)

SLACK_CHANNEL = ResourceType(
    name="AWS::Chatbot::SlackChannelConfiguration",
    properties={
        "GuardrailPolicies": _GUARDRAILS,
        "SlackChannelId": Prop(
            normalize=lambda channel: "C" + str(channel.get("SlackChannelId"))[1:],
            evidence="slackapi/bolt-js#802: Slack changes the G of a private channel's id to C",
        ),
    },
)

TEAMS_CHANNEL = ResourceType(
    name="AWS::Chatbot::MicrosoftTeamsChannelConfiguration", properties={"GuardrailPolicies": _GUARDRAILS}
)
