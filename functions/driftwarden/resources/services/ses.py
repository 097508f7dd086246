"""Amazon SES."""

from driftwarden.resources.spec.attached_policies import parse_policy
from driftwarden.resources.spec.children import Child, ChildCollection, ChildRead, ParentType, Removal
from driftwarden.resources.spec.citations import NOT_IN_RESPONSE, RECORDED, SCHEMA_DESCRIPTION
from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.tagging_api import build_arn_template
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.writes import Write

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
            unreadable_reason="it is an option for stack updates, and is returned as Status",
            evidence=NOT_IN_RESPONSE,
        )
    },
)


CONFIGURATION_SET = ResourceType(
    name="AWS::SES::ConfigurationSet",
    properties={"SendingOptions.SendingEnabled": Prop(initial_value=True, evidence=RECORDED)},
)


_GET_POLICIES = Call("GetEmailIdentityPolicies", {"EmailIdentity": "{id}"}, result_path="Policies")


def _list_policies(read: ChildRead) -> list[Child]:
    policies: list[Child] = []
    for name, text in dict(read.fetch(_GET_POLICIES)).items():
        for policy in parse_policy(text):
            policies.append({**policy, "PolicyName": name})
    return policies


_POLICIES = ChildCollection(
    name="IdentityPolicies",
    calls=(_GET_POLICIES,),
    list_children=_list_policies,
    identity="PolicyName",
    created_by="CreateEmailIdentityPolicy",
    effect="An added policy changes who can send email as this identity",
    removal=Removal(
        Write("DeleteEmailIdentityPolicy", {"EmailIdentity": "{id}", "PolicyName": "{child.PolicyName}"}),
        resources=(build_arn_template("ses", "identity/{id}"),),
        warning="the policy's grants and denials no longer apply",
        allows_bulk_revert=True,
    ),
)

EMAIL_IDENTITY = ParentType(
    name="AWS::SES::EmailIdentity",
    service="sesv2",
    not_found_codes=("NotFoundException",),
    children=(_POLICIES,),
    properties={
        "DkimAttributes.SigningEnabled": Prop(initial_value=True, evidence=RECORDED),
        "FeedbackAttributes.EmailForwardingEnabled": Prop(initial_value=True, evidence=RECORDED),
    },
)

RECEIPT_RULE = ResourceType(
    name="AWS::SES::ReceiptRule",
    properties={
        "Rule.Actions.*.LambdaAction.InvocationType": Prop(default="Event", evidence=SCHEMA_DESCRIPTION),
        "Rule.Actions.*.SNSAction.Encoding": Prop(default="UTF-8", evidence=SCHEMA_DESCRIPTION),
    },
)
