"""Amazon SNS topics and topic policies."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from typing import Any, Final

from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.resources.spec.children import (
    Child,
    ChildCollection,
    ChildRead,
    DeclaredBy,
    ParentType,
    Removal,
    build_policy_collection,
)
from driftwarden.resources.spec.converters import (
    flag,
    json_document,
    non_empty,
    number,
    pick,
    sort_by,
    tag_list,
)
from driftwarden.resources.spec.identity import id_after
from driftwarden.resources.spec.policy_targets import (
    EMPTY_POLICY,
    format_target,
    is_skipped_target,
    record_copies,
)
from driftwarden.resources.spec.protocols import ResourceRead, ResourceUpdate, read_only_if
from driftwarden.resources.spec.responses import ResourceDeletedError
from driftwarden.resources.spec.siblings import SiblingLookup, list_or_empty
from driftwarden.resources.spec.sources import RECORDED
from driftwarden.resources.spec.tagging_api import build_tag_batch, build_tags_call
from driftwarden.resources.spec.types import (
    Call,
    CustomWrite,
    Prop,
    Recreation,
    ResourceType,
    TagWrite,
    Write,
    as_is,
)
from driftwarden.resources.spec.warnings import RevertWarning, becomes_empty, decreases

NOT_FOUND: Final = ("NotFound", "NotFoundException")

_LOGGED_PROTOCOLS: Final = ("Application", "Firehose", "HTTP", "Lambda", "SQS")
_LOGGING_ATTRIBUTES: Final = ("SuccessFeedbackRoleArn", "SuccessFeedbackSampleRate", "FailureFeedbackRoleArn")


def _read_delivery_status_logging(context: ResourceRead) -> list[dict[str, str]]:
    """Group flat attributes such as `SQSSuccessFeedbackRoleArn` into one entry per protocol."""
    spellings = _get_template_spellings(context)
    entries = []
    for protocol in _LOGGED_PROTOCOLS:
        settings = {
            attribute: context.get(f"main.{protocol}{attribute}") for attribute in _LOGGING_ATTRIBUTES
        }
        kept = {name: value for name, value in settings.items() if value is not ABSENT}
        if kept:
            entries.append({"Protocol": spellings.get(protocol.lower(), protocol), **kept})
    return entries


def _get_template_spellings(context: ResourceRead) -> dict[str, str]:
    """Map each protocol to its template spelling: any case, and `http/s` or `https` for HTTP."""
    spellings: dict[str, str] = {}
    for entry in context.get("props.DeliveryStatusLogging", []):
        protocol = entry.get("Protocol", "")
        folded = protocol.lower()
        if folded in {"http/s", "https"}:
            folded = "http"
        spellings.setdefault(folded, protocol)
    return spellings


def _convert_subscriptions(subscriptions: list[dict[str, Any]]) -> list[Any]:
    pairs = [
        pick("Protocol", "Endpoint")(item)
        for item in subscriptions
        if item.get("Protocol") and item.get("Endpoint")
    ]
    return list(sort_by("Protocol", "Endpoint")(pairs))


def _set_delivery_logging(update: ResourceUpdate) -> None:
    """Set the changed logging attributes. SNS rejects an empty sample rate, so 0 clears it."""
    desired, live = map(_index_by_protocol, update.get_values("DeliveryStatusLogging"))
    for protocol in sorted({*live, *desired}):
        for attribute in _LOGGING_ATTRIBUTES:
            unset_value = ""
            if attribute.endswith("Rate"):
                unset_value = "0"
            old = live.get(protocol, {}).get(attribute, unset_value)
            new = desired.get(protocol, {}).get(attribute, unset_value)
            if old != new:
                update.call(
                    "SetTopicAttributes",
                    {"TopicArn": update.id, "AttributeName": f"{protocol}{attribute}", "AttributeValue": new},
                )


def _index_by_protocol(entries: list[dict[str, str]] | None) -> dict[str, dict[str, str]]:
    names = {protocol.lower(): protocol for protocol in _LOGGED_PROTOCOLS} | {
        "http/s": "HTTP",
        "https": "HTTP",
    }
    by_protocol = {}
    for entry in entries or []:
        settings = dict(entry)
        spelling = settings.pop("Protocol")
        by_protocol[names.get(spelling.lower(), spelling)] = settings
    return by_protocol


def _read_policy(context: ResourceRead) -> dict[str, Any]:
    """Read the policy of each topic in the comma-separated physical id."""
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


_TOPIC_ATTRIBUTES = Write(
    "SetTopicAttributes",
    {"TopicArn": "{id}", "AttributeName": "{member}", "AttributeValue": "{value}"},
    style="each",
)
_DATA_PROTECTION_POLICY = Write("PutDataProtectionPolicy", {"ResourceArn": "{id}"})
_DELIVERY_LOGGING = CustomWrite(_set_delivery_logging, ("SetTopicAttributes",))
_TAGS = TagWrite("TagResource", "UntagResource", {"ResourceArn": "{id}"})


def _find_sibling_subscriptions(record: ResourceState, stack: SiblingLookup) -> Iterator[Any]:
    for other in stack.find_by_type("AWS::SNS::Subscription"):
        if other.properties.get("TopicArn") == record.physical_id:
            yield {key: other.properties.get(key) for key in ("Protocol", "Endpoint")}
    for channel in stack.find_by_type(
        "AWS::Chatbot::SlackChannelConfiguration", "AWS::Chatbot::MicrosoftTeamsChannelConfiguration"
    ):
        if record.physical_id in list_or_empty(channel.properties.get("SnsTopicArns")):
            yield {"Protocol": "https", "Endpoint": CHATBOT_ENDPOINT}


_DEFAULT_POLICY_ACTIONS: Final = (
    "GetTopicAttributes",
    "SetTopicAttributes",
    "AddPermission",
    "RemovePermission",
    "DeleteTopic",
    "Subscribe",
    "ListSubscriptionsByTopic",
    "Publish",
)
PENDING: Final = frozenset({"PendingConfirmation", "pending confirmation"})
CHATBOT_ENDPOINT: Final = "https://global.sns-api.chatbot.amazonaws.com"


def _is_default_policy(policy: Child, read: ChildRead) -> bool:
    """Recognize the policy of a new topic by its condition: edited policies usually keep the statement id."""
    owner_only = [{"StringEquals": {key: read.account}} for key in ("AWS:SourceOwner", "AWS:SourceAccount")]
    for statement in policy["Statement"]:
        if statement.get("Sid") != "__default_statement_ID" or statement.get("Effect") != "Allow":
            return False
        if statement.get("Principal") != {"AWS": "*"} or statement.get("Condition") not in owner_only:
            return False
    return True


def _build_default_policy(read: ResourceRead) -> str:
    """Build the policy of a new topic. SNS rejects an empty policy, so a removal restores this one."""
    statement = {
        "Sid": "__default_statement_ID",
        "Effect": "Allow",
        "Principal": {"AWS": "*"},
        "Action": [f"SNS:{action}" for action in _DEFAULT_POLICY_ACTIONS],
        "Resource": read.id,
        "Condition": {"StringEquals": {"AWS:SourceOwner": read.account}},
    }
    return json.dumps({"Version": "2008-10-17", "Id": "__default_policy_ID", "Statement": [statement]})


def _format_endpoint(subscription: Child) -> str:
    """Return `protocol:endpoint` without the password of a URL, which SNS masks in its responses."""
    endpoint = re.sub(r"(?<=://)[^/@]*@", "", str(subscription.get("Endpoint")))
    return f"{subscription.get('Protocol')}:{endpoint}"


_GET_SUBSCRIPTION = Call("GetSubscriptionAttributes", result_path="Attributes")
_SUBSCRIPTION_SETTINGS: Final = (
    "DeliveryPolicy",
    "FilterPolicy",
    "FilterPolicyScope",
    "RawMessageDelivery",
    "RedrivePolicy",
    "SubscriptionRoleArn",
)


def _describe_subscription(subscription: Child, read: ChildRead) -> Child:
    """Read the delivery settings. A pending subscription has no ARN, and another account's may be denied."""
    if subscription["SubscriptionArn"] in PENDING or subscription.get("Owner") != read.account:
        return {}
    attributes = read.fetch(_GET_SUBSCRIPTION, SubscriptionArn=subscription["SubscriptionArn"])
    return {name: attributes[name] for name in _SUBSCRIPTION_SETTINGS if name in attributes}


def _is_inline_subscription(subscription: Child, read: ChildRead) -> bool:
    declared = list_or_empty(read.properties.get("Subscription"))
    return _format_endpoint(subscription) in map(_format_endpoint, declared)


_LIST_SUBSCRIPTIONS = Call(
    "ListSubscriptionsByTopic",
    {"TopicArn": "{id}"},
    result_path="Subscriptions",
    paginate=True,
    cached_path="subscriptions",
)


def _list_subscriptions(read: ChildRead) -> Iterator[Child]:
    return (item for item in read.fetch(_LIST_SUBSCRIPTIONS) if item["SubscriptionArn"] != "Deleted")


def _get_removal_refusal(subscription: Child) -> str:
    if subscription["SubscriptionArn"] in PENDING:
        return "SNS cannot delete an unconfirmed subscription; it expires by itself"
    return ""


TOPIC_CHILDREN = (
    build_policy_collection(
        "TopicPolicy",
        Call("GetTopicAttributes", {"TopicArn": "{id}"}, result_path="Attributes", cached_path="main"),
        field="Policy",
        declared_by=(
            DeclaredBy("AWS::SNS::TopicPolicy", "Topics"),
            DeclaredBy("AWS::SNS::TopicInlinePolicy", "TopicArn"),
        ),
        is_implicit=_is_default_policy,
        created_by="SetTopicAttributes",
        delete=Write(
            "SetTopicAttributes",
            {"TopicArn": "{id}", "AttributeName": "Policy", "AttributeValue": _build_default_policy},
        ),
        arn="{id}",
    ),
    # No account listing: ListSubscriptions omits the subscriptions that other accounts own.
    ChildCollection(
        name="Subscriptions",
        calls=(_LIST_SUBSCRIPTIONS, _GET_SUBSCRIPTION),
        describe=_describe_subscription,
        list_children=_list_subscriptions,
        identity=lambda subscription: subscription["SubscriptionArn"].rpartition(":")[2],
        declared_by=(
            DeclaredBy(
                "AWS::SNS::Subscription",
                keys=lambda record: {record.physical_id} - PENDING,
                child_key="SubscriptionArn",
            ),
            DeclaredBy(
                "AWS::SNS::Subscription",
                "TopicArn",
                lambda record: [_format_endpoint(record.properties)],
                _format_endpoint,
            ),
            *(
                DeclaredBy(
                    f"AWS::Chatbot::{client}ChannelConfiguration",
                    "SnsTopicArns",
                    lambda _: [CHATBOT_ENDPOINT],
                    "Endpoint",
                    is_implied=True,
                )
                for client in ("Slack", "MicrosoftTeams")
            ),
        ),
        is_implicit=_is_inline_subscription,
        inline_list="Subscription",
        created_by="Subscribe",
        effect="An added subscription receives the topic's messages",
        removal=Removal(
            Write("Unsubscribe", {"SubscriptionArn": "{child.SubscriptionArn}"}),
            ("*",),
            "the endpoint stops receiving messages",
            refuse=_get_removal_refusal,
        ),
    ),
)

TOPIC = ParentType(
    name="AWS::SNS::Topic",
    attributes={"TopicName": id_after(":")},
    evidence="SetTopicAttributes reference",
    not_found_codes=NOT_FOUND,
    calls=(
        Call("GetTopicAttributes", {"TopicArn": "{id}"}, result_path="Attributes"),
        build_tags_call("ListTagsForResource", {"ResourceArn": "{id}"}, "Tags"),
        Call(
            "ListSubscriptionsByTopic",
            {"TopicArn": "{id}"},
            result_path="Subscriptions",
            result_key="subscriptions",
            paginate=True,
            when=lambda context: isinstance(context.properties.get("Subscription"), list),
        ),
    ),
    batches=(build_tag_batch("ListTagsForResource", "{id}"),),
    children=TOPIC_CHILDREN,
    properties={
        "ArchivePolicy": Prop(
            non_empty(json_document),
            write=_TOPIC_ATTRIBUTES,
            unset={},
            warn=RevertWarning("all archived messages are deleted", becomes_empty, loses_data=True),
        ),
        "ContentBasedDeduplication": Prop(flag, write=_TOPIC_ATTRIBUTES, unset=False),
        "DataProtectionPolicy": Prop(
            non_empty(json_document),
            never_defaulted=True,
            write=_DATA_PROTECTION_POLICY,
            unset="",
            warn="masking and blocking of sensitive data changes",
            evidence="PutDataProtectionPolicy reference",
        ),
        "DeliveryStatusLogging": Prop(read=_read_delivery_status_logging, write=_DELIVERY_LOGGING),
        "DisplayName": Prop(empty="", never_defaulted=True, write=_TOPIC_ATTRIBUTES, evidence=RECORDED),
        "FifoThroughputScope": Prop(
            read=read_only_if("FifoTopic", "true", "FifoThroughputScope", ""),
            write=_TOPIC_ATTRIBUTES,
            serialize=as_is,
            unset="Topic",
        ),
        "FifoTopic": Prop(flag),
        "KmsMasterKeyId": Prop(
            empty="", write=_TOPIC_ATTRIBUTES, warn="publishers without access to that key fail"
        ),
        "MaximumMessageSize": Prop(
            number,
            write=_TOPIC_ATTRIBUTES,
            default=262_144,
            warn=RevertWarning("larger messages are rejected", decreases),
            evidence="CreateTopic reference",
        ),
        "SignatureVersion": Prop(empty="", write=_TOPIC_ATTRIBUTES, unset="1"),
        "Subscription": Prop(
            _convert_subscriptions,
            response_path="subscriptions",
            refuse="a recreated subscription gets a new ARN and must be confirmed again",
            owned_by=_find_sibling_subscriptions,
            detachable=True,
        ),
        "Tags": Prop(tag_list, response_path="tags", empty=[], write=_TAGS),
        "TopicName": Prop(read=lambda context: context.id.rsplit(":", 1)[-1]),
        "TracingConfig": Prop(empty="", write=_TOPIC_ATTRIBUTES, unset="PassThrough"),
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
            refuse="set the policy of each topic by hand",
        ),
    },
)

TOPIC_INLINE_POLICY = ResourceType(
    name="AWS::SNS::TopicInlinePolicy", service="sns", recreation=Recreation((_POLICY,))
)
