"""Amazon SNS topic policies."""

from typing import Any

from driftwarden.core.model import ABSENT
from driftwarden.resources.services.sns.topic import (
    NOT_FOUND,
)
from driftwarden.resources.spec.converters import json_document
from driftwarden.resources.spec.policy_targets import (
    EMPTY_POLICY,
    format_target,
    is_skipped_target,
    record_copies,
)
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead, ResourceUpdate
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.responses import ResourceDeletedError
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.writes import CustomWrite, Recreation


def _read_policy(context: ResourceRead) -> dict[str, Any]:
    """Read the policy of each topic in the comma-separated physical id.

    Deleted topics are left out. Each topic has its own copy of the document, and `record_copies` keeps them
    all for the comparison.
    """
    policies = {}
    topics = context.id.split(",")
    for topic in topics:
        response = context.call("GetTopicAttributes", {"TopicArn": topic}, not_configured_codes=NOT_FOUND)
        if response is not ABSENT:
            policies[topic] = response.get("Attributes", {}).get("Policy")
    if not policies:
        raise ResourceDeletedError
    if not any(policies.values()):
        return {"Topics": list(policies)}

    copies = {
        format_target("topic", topic): json_document(policy or EMPTY_POLICY)
        for topic, policy in policies.items()
    }
    return {"PolicyDocument": record_copies(context, copies, len(topics)), "Topics": list(policies)}


def _set_policy(update: ResourceUpdate) -> None:
    """Write the document to each topic of a TopicPolicy, or to the one topic of a TopicInlinePolicy."""
    for topic in update.live.get("Topics") or [update.desired["TopicArn"]]:
        if is_skipped_target(update, "topic", topic):
            continue
        update.call(
            "SetTopicAttributes",
            {
                "TopicArn": topic,
                "AttributeName": "Policy",
                "AttributeValue": json_document.write(update.desired["PolicyDocument"]),
            },
        )


_POLICY = CustomWrite(_set_policy, ("SetTopicAttributes",), can_unset=False)

TOPIC_POLICY = ResourceType(
    name="AWS::SNS::TopicPolicy",
    reader_id="{props.Topics}",
    not_found_codes=NOT_FOUND,
    extra_read_calls=(Call("GetTopicAttributes"),),
    custom_reader=_read_policy,
    properties={
        "PolicyDocument": Prop(write=_POLICY),
        "Topics": Prop(
            refuse="Driftwarden does not change which SNS topics have this policy. Set the policy of each "
            "topic manually",
        ),
    },
    takes_over=True,
)

TOPIC_INLINE_POLICY = ResourceType(
    name="AWS::SNS::TopicInlinePolicy", service="sns", recreation=Recreation((_POLICY,))
)
