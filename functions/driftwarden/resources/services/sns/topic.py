"""Amazon SNS topics.

SNS stores a topic's `DeliveryStatusLogging` as flat attributes.
"""

from collections.abc import Iterator
from typing import Any, Final

from driftwarden.core.credential_ids import is_hashed_url
from driftwarden.core.model import ABSENT, ResourceState
from driftwarden.resources.services.sns.children import (
    CHATBOT_ENDPOINT,
    TOPIC_CHILDREN,
    format_hashed_endpoint,
)
from driftwarden.resources.spec.children import ParentType
from driftwarden.resources.spec.citations import RECORDED, TEMPLATE_REFERENCE
from driftwarden.resources.spec.converters import flag, json_document, non_empty, number, pick, tag_list
from driftwarden.resources.spec.identity import id_after
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import ResourceRead, ResourceUpdate
from driftwarden.resources.spec.reads import Call
from driftwarden.resources.spec.siblings import MatchByKey, SiblingLookup, list_or_empty
from driftwarden.resources.spec.sorting import sort_by
from driftwarden.resources.spec.tagging_api import build_tag_batch, build_tags_call
from driftwarden.resources.spec.variants import KindProperty
from driftwarden.resources.spec.warnings import RevertWarning, becomes_empty, decreases, sets_another_value
from driftwarden.resources.spec.watched import WatchedField
from driftwarden.resources.spec.writes import CustomWrite, RequestBody, TagWrite, Write

NOT_FOUND: Final = ("NotFound", "NotFoundException")

_LOGGED_PROTOCOLS: Final = ("Application", "Firehose", "HTTP", "Lambda", "SQS")
_LOGGING_ATTRIBUTES: Final = ("SuccessFeedbackRoleArn", "SuccessFeedbackSampleRate", "FailureFeedbackRoleArn")


def _convert_subscriptions(subscriptions: list[dict[str, Any]]) -> list[Any]:
    pairs = [
        pick("Protocol", "Endpoint")(item)
        for item in subscriptions
        if item.get("Protocol") and item.get("Endpoint")
    ]
    return list(sort_by("Protocol", "Endpoint")(pairs))


_TOPIC_ATTRIBUTES = Write(
    "SetTopicAttributes",
    {"TopicArn": "{id}", "AttributeName": "{member}", "AttributeValue": "{value}"},
    body=RequestBody.ONE_PROPERTY_PER_REQUEST,
)
_DATA_PROTECTION_POLICY = Write("PutDataProtectionPolicy", {"ResourceArn": "{id}"})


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
    names = {protocol.lower(): protocol for protocol in _LOGGED_PROTOCOLS}
    names |= {"http/s": "HTTP", "https": "HTTP"}

    by_protocol = {}
    for entry in entries or []:
        settings = dict(entry)
        spelling = settings.pop("Protocol")
        by_protocol[names.get(spelling.lower(), spelling)] = settings
    return by_protocol


_DELIVERY_LOGGING = CustomWrite(_set_delivery_logging, ("SetTopicAttributes",))
_TAGS = TagWrite("TagResource", "UntagResource", {"ResourceArn": "{id}"})


def _find_sibling_subscriptions(record: ResourceState, stack: SiblingLookup) -> Iterator[Any]:
    for other in stack.find_by_type("AWS::SNS::Subscription"):
        if other.properties.get("TopicArn") != record.physical_id:
            continue
        if is_hashed_url(other.properties.get("Endpoint")):
            yield MatchByKey(format_hashed_endpoint, format_hashed_endpoint(other.properties))
        else:
            yield {key: other.properties.get(key) for key in ("Protocol", "Endpoint")}
    for channel in stack.find_by_type(
        "AWS::Chatbot::SlackChannelConfiguration", "AWS::Chatbot::MicrosoftTeamsChannelConfiguration"
    ):
        if record.physical_id in list_or_empty(channel.properties.get("SnsTopicArns")):
            yield {"Protocol": "https", "Endpoint": CHATBOT_ENDPOINT}


_FIFO = KindProperty("FifoTopic", ("false", "true"))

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
    non_schema_fields={
        "DeliveryPolicy": WatchedField("DeliveryPolicy", empty="", set_by=("SetTopicAttributes",)),
    },
    properties={
        "ArchivePolicy": Prop(
            non_empty(json_document),
            write=_TOPIC_ATTRIBUTES,
            unset={},
            warn=RevertWarning(
                "all archived messages are deleted", becomes_empty, loses_data=True, restates=("D-RETENTION",)
            ),
        ),
        "ContentBasedDeduplication": Prop(
            flag, write=_TOPIC_ATTRIBUTES, unset=False, initial_value=False, evidence=TEMPLATE_REFERENCE
        ),
        "DataProtectionPolicy": Prop(
            non_empty(json_document),
            never_defaulted=True,
            write=_DATA_PROTECTION_POLICY,
            unset="",
            effect="masking and blocking of sensitive data changes",
            evidence="PutDataProtectionPolicy reference",
        ),
        "DeliveryStatusLogging": Prop(read=_read_delivery_status_logging, write=_DELIVERY_LOGGING),
        "DisplayName": Prop(empty="", never_defaulted=True, write=_TOPIC_ATTRIBUTES, evidence=RECORDED),
        "FifoThroughputScope": _FIFO.build_prop(
            "FifoThroughputScope", "true", omitted="", write=_TOPIC_ATTRIBUTES, unset="Topic"
        ),
        "FifoTopic": Prop(flag),
        "KmsMasterKeyId": Prop(
            empty="",
            write=_TOPIC_ATTRIBUTES,
            warn=RevertWarning("publishers without access to the expected KMS key fail", sets_another_value),
            keeps_alias=True,
            never_defaulted=True,
            evidence=RECORDED,
        ),
        "MaximumMessageSize": Prop(
            number,
            write=_TOPIC_ATTRIBUTES,
            default=262_144,
            warn=RevertWarning("messages above the expected maximum size are rejected", decreases),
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
