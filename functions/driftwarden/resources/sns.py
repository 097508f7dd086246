"""Amazon SNS."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

from driftwarden.model import ABSENT, Record
from driftwarden.resources.caution import Caution, lower
from driftwarden.resources.contexts import Reading, Update
from driftwarden.resources.convert import flag, json_document, non_empty, number, pick, sorted_by, tag_list
from driftwarden.resources.siblings import Stack
from driftwarden.resources.sources import RECORDED
from driftwarden.resources.spec import By, Call, Prop, ResourceType, Tags, Write, as_is
from driftwarden.resources.tagged import tags_by

_GONE: Final = ("NotFound", "NotFoundException")

_LOGGED_PROTOCOLS: Final = ("Application", "Firehose", "HTTP", "Lambda", "SQS")
_LOGGING_ATTRIBUTES: Final = ("SuccessFeedbackRoleArn", "SuccessFeedbackSampleRate", "FailureFeedbackRoleArn")


def _delivery_status_logging(reading: Reading) -> list[dict[str, str]]:
    """Group flat attributes such as `SQSSuccessFeedbackRoleArn` into one entry per protocol."""
    spelled = _template_spellings(reading)
    entries = []
    for protocol in _LOGGED_PROTOCOLS:
        settings = {a: reading.get(f"main.{protocol}{a}") for a in _LOGGING_ATTRIBUTES}
        kept = {name: value for name, value in settings.items() if value is not ABSENT}
        if kept:
            entries.append({"Protocol": spelled.get(protocol.lower(), protocol), **kept})
    return entries


def _template_spellings(reading: Reading) -> dict[str, str]:
    """Map each protocol to its template spelling: any case, and `http/s` or `https` for HTTP."""
    spelled: dict[str, str] = {}
    for entry in reading.get("props.DeliveryStatusLogging", []):
        protocol = entry.get("Protocol", "")
        folded = protocol.lower()
        spelled.setdefault("http" if folded in {"http/s", "https"} else folded, protocol)
    return spelled


def _fifo_throughput_scope(reading: Reading) -> object:
    return reading.get("main.FifoThroughputScope", "") if reading.get("main.FifoTopic") == "true" else ABSENT


def _subscriptions(found: list[dict[str, Any]]) -> list[Any]:
    pairs = [pick("Protocol", "Endpoint")(s) for s in found if s.get("Protocol") and s.get("Endpoint")]
    return list(sorted_by("Protocol", "Endpoint")(pairs))


def _set_delivery_logging(update: Update) -> None:
    """Set the changed logging attributes. SNS rejects an empty sample rate, so 0 clears it."""
    live, desired = (_by_protocol(bag.get("DeliveryStatusLogging")) for bag in (update.live, update.desired))
    for protocol in sorted({*live, *desired}):
        for attribute in _LOGGING_ATTRIBUTES:
            nothing = "0" if attribute.endswith("Rate") else ""
            old, new = (side.get(protocol, {}).get(attribute, nothing) for side in (live, desired))
            if old != new:
                update.call(
                    "SetTopicAttributes",
                    {"TopicArn": update.id, "AttributeName": f"{protocol}{attribute}", "AttributeValue": new},
                )


def _by_protocol(entries: list[dict[str, str]] | None) -> dict[str, dict[str, str]]:
    names = {p.lower(): p for p in _LOGGED_PROTOCOLS} | {"http/s": "HTTP", "https": "HTTP"}
    return {
        names.get(entry["Protocol"].lower(), entry["Protocol"]): {
            k: v for k, v in entry.items() if k != "Protocol"
        }
        for entry in entries or []
    }


def _set_policy(update: Update) -> None:
    """Set the policy on each topic in the comma-separated physical id."""
    for topic in update.id.split(","):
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
_DELIVERY_LOGGING = By(_set_delivery_logging, ("SetTopicAttributes",))
_TAGS = Tags("TagResource", "UntagResource", {"ResourceArn": "{id}"})


def _subscribed(record: Record, stack: Stack) -> Iterator[Any]:
    for other in stack.of_type("AWS::SNS::Subscription"):
        if other.properties.get("TopicArn") == record.physical_id:
            yield {key: other.properties.get(key) for key in ("Protocol", "Endpoint")}


TOPIC = ResourceType(
    name="AWS::SNS::Topic",
    service="sns",
    evidence="SetTopicAttributes reference",
    gone=_GONE,
    calls=(
        Call("GetTopicAttributes", {"TopicArn": "{id}"}, at="Attributes"),
        Call("ListTagsForResource", {"ResourceArn": "{id}"}, at="Tags", into="tags"),
        Call(
            "ListSubscriptionsByTopic",
            {"TopicArn": "{id}"},
            at="Subscriptions",
            into="subscriptions",
            pages=True,
            when=lambda reading: isinstance(reading.properties.get("Subscription"), list),
        ),
    ),
    batches=(tags_by("ListTagsForResource", "{id}"),),
    properties={
        "ArchivePolicy": Prop(non_empty(json_document), write=_TOPIC_ATTRIBUTES, unset={}),
        "ContentBasedDeduplication": Prop(flag, write=_TOPIC_ATTRIBUTES, unset=False),
        "DataProtectionPolicy": Prop(
            non_empty(json_document),
            users_own=True,
            write=_DATA_PROTECTION_POLICY,
            unset="",
            warn="masking and blocking of sensitive data changes",
            evidence="PutDataProtectionPolicy reference",
        ),
        "DeliveryStatusLogging": Prop(read=_delivery_status_logging, write=_DELIVERY_LOGGING),
        "DisplayName": Prop(empty="", users_own=True, write=_TOPIC_ATTRIBUTES, evidence=RECORDED),
        "FifoThroughputScope": Prop(
            read=_fifo_throughput_scope, write=_TOPIC_ATTRIBUTES, send=as_is, unset="Topic"
        ),
        "FifoTopic": Prop(flag),
        "KmsMasterKeyId": Prop(
            empty="", write=_TOPIC_ATTRIBUTES, warn="publishers without access to that key fail"
        ),
        "MaximumMessageSize": Prop(
            number,
            write=_TOPIC_ATTRIBUTES,
            default=262_144,
            warn=Caution("larger messages are rejected", lower),
            evidence="CreateTopic reference",
        ),
        "SignatureVersion": Prop(empty="", write=_TOPIC_ATTRIBUTES, unset="1"),
        "Subscription": Prop(
            _subscriptions,
            at="subscriptions",
            refuse="a recreated subscription gets a new ARN and must be confirmed again",
            owned_by=_subscribed,
        ),
        "Tags": Prop(tag_list, at="tags", empty=[], write=_TAGS),
        "TopicName": Prop(read=lambda reading: reading.id.rsplit(":", 1)[-1]),
        "TracingConfig": Prop(empty="", write=_TOPIC_ATTRIBUTES, unset="PassThrough"),
    },
    writes=(_TOPIC_ATTRIBUTES, _DATA_PROTECTION_POLICY, _DELIVERY_LOGGING, _TAGS),
)

_POLICY = By(_set_policy, ("SetTopicAttributes",), unsets=False)

TOPIC_POLICY = ResourceType(
    name="AWS::SNS::TopicPolicy",
    service="sns",
    gone=_GONE,
    calls=(Call("GetTopicAttributes", {"TopicArn": lambda reading: reading.id.split(",")[0]}),),
    properties={
        "PolicyDocument": Prop(non_empty(json_document), at="Attributes.Policy", write=_POLICY),
        "Topics": Prop(
            read=lambda reading: reading.id.split(","),
            refuse="deploy the stack to change which topics have the policy",
        ),
    },
    writes=(_POLICY,),
)

_PENDING: Final = frozenset({"PendingConfirmation", "pending confirmation"})


def _confirmed_arn(reading: Reading) -> object:
    """Return the subscription ARN, or ABSENT while confirmation is pending."""
    return ABSENT if reading.id in _PENDING else reading.id


_SUBSCRIPTION_ATTRIBUTES = Write(
    "SetSubscriptionAttributes",
    {"SubscriptionArn": "{id}", "AttributeName": "{member}", "AttributeValue": "{value}"},
    style="each",
)

SUBSCRIPTION = ResourceType(
    name="AWS::SNS::Subscription",
    service="sns",
    evidence="SetSubscriptionAttributes reference",
    gone=_GONE,
    calls=(Call("GetSubscriptionAttributes", {"SubscriptionArn": _confirmed_arn}, at="Attributes"),),
    properties={
        "DeliveryPolicy": Prop(non_empty(json_document), write=_SUBSCRIPTION_ATTRIBUTES, unset=""),
        "Endpoint": Prop(),
        "FilterPolicy": Prop(
            non_empty(json_document),
            write=_SUBSCRIPTION_ATTRIBUTES,
            unset={},
            warn="the set of delivered messages changes",
        ),
        "FilterPolicyScope": Prop(write=_SUBSCRIPTION_ATTRIBUTES, unset="MessageAttributes"),
        "Protocol": Prop(),
        "RawMessageDelivery": Prop(flag, write=_SUBSCRIPTION_ATTRIBUTES, unset=False),
        "RedrivePolicy": Prop(non_empty(json_document), write=_SUBSCRIPTION_ATTRIBUTES, unset=""),
        "ReplayPolicy": Prop(
            non_empty(json_document),
            write=_SUBSCRIPTION_ATTRIBUTES,
            unset="",
            warn="archived messages are delivered again",
        ),
        "SubscriptionRoleArn": Prop(write=_SUBSCRIPTION_ATTRIBUTES, unset=""),
        "TopicArn": Prop(),
    },
    writes=(_SUBSCRIPTION_ATTRIBUTES,),
)

TYPES = (SUBSCRIPTION, TOPIC, TOPIC_POLICY)
