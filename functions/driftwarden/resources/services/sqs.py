"""Amazon SQS."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from driftwarden.core.model import ABSENT
from driftwarden.resources.spec.children import (
    DeclaredBy,
    ParentType,
    regional_arn,
    resource_policy_collection,
)
from driftwarden.resources.spec.converters import flag, json_document, non_empty, number, tag_list, tag_map
from driftwarden.resources.spec.protocols import ResourceRead
from driftwarden.resources.spec.sources import RECORDED
from driftwarden.resources.spec.tagging_api import build_arn_template, build_tag_batch
from driftwarden.resources.spec.types import Call, Prop, ResourceType, TagWrite, Write, as_is
from driftwarden.resources.spec.warnings import RevertWarning, decreases

_NOT_FOUND = (
    "AWS.SimpleQueueService.NonExistentQueue",
    "QueueDoesNotExist",
    "com.amazonaws.sqs#QueueDoesNotExist",
)


def _build_arn(context: ResourceRead) -> Any:
    return context.fill(build_arn_template("sqs", context.id.rpartition("/")[2]))


def _build_fifo_attribute_reader(name: str) -> Callable[[ResourceRead], Any]:
    """Build a reader that skips standard queues, which may return but never accept the attribute."""

    def read(context: ResourceRead) -> Any:
        return context.get(f"main.{name}", "") if context.get("main.FifoQueue") == "true" else ABSENT

    return read


_ATTRIBUTES = Write("SetQueueAttributes", {"QueueUrl": "{id}"}, request_path="Attributes")
_SQS_MANAGED_ENCRYPTION = Write(
    "SetQueueAttributes",
    {"QueueUrl": "{id}"},
    when=lambda update: not update.desired.get("KmsMasterKeyId"),
    request_path="Attributes",
)
_FIFO_THROUGHPUT = Write("SetQueueAttributes", {"QueueUrl": "{id}"}, style="whole", request_path="Attributes")
_TAGS = TagWrite("TagQueue", "UntagQueue", {"QueueUrl": "{id}"}, serialize_tags=tag_map)

_QUEUE_CHILDREN = (
    resource_policy_collection(
        "QueuePolicy",
        Call(
            "GetQueueAttributes",
            {"QueueUrl": "{id}", "AttributeNames": ["All"]},
            result_path="Attributes",
            cached_path="main",
        ),
        field="Policy",
        declared_by=(
            DeclaredBy("AWS::SQS::QueuePolicy", "Queues"),
            DeclaredBy("AWS::SQS::QueueInlinePolicy", "Queue"),
        ),
        created_by="SetQueueAttributes",
        delete=Write("SetQueueAttributes", {"QueueUrl": "{id}", "Attributes": {"Policy": ""}}),
        arn=regional_arn("sqs", "{name}"),
    ),
)

QUEUE = ParentType(
    name="AWS::SQS::Queue",
    service="sqs",
    evidence="SetQueueAttributes reference; an empty text removes the attribute",
    not_found_codes=_NOT_FOUND,
    calls=(
        Call("GetQueueAttributes", {"QueueUrl": "{id}", "AttributeNames": ["All"]}, result_path="Attributes"),
        Call("ListQueueTags", {"QueueUrl": "{id}"}, result_path="Tags", result_key="tags"),
    ),
    batches=(build_tag_batch("ListQueueTags", _build_arn),),
    children=_QUEUE_CHILDREN,
    properties={
        "ContentBasedDeduplication": Prop(flag, write=_ATTRIBUTES, unset=False),
        "DeduplicationScope": Prop(
            read=_build_fifo_attribute_reader("DeduplicationScope"),
            write=_FIFO_THROUGHPUT,
            serialize=as_is,
            unset="queue",
        ),
        "DelaySeconds": Prop(number, default=0, write=_ATTRIBUTES),
        "FifoQueue": Prop(flag),
        "FifoThroughputLimit": Prop(
            read=_build_fifo_attribute_reader("FifoThroughputLimit"),
            write=_FIFO_THROUGHPUT,
            serialize=as_is,
            unset="perQueue",
        ),
        "KmsDataKeyReusePeriodSeconds": Prop(number, write=_ATTRIBUTES, unset=300),
        "KmsMasterKeyId": Prop(
            empty="", write=_ATTRIBUTES, warn="producers and consumers without access to that key fail"
        ),
        "MaximumMessageSize": Prop(number, write=_ATTRIBUTES, unset=1_048_576),
        "MessageRetentionPeriod": Prop(
            number,
            default=345600,
            write=_ATTRIBUTES,
            warn=RevertWarning(
                "messages older than the retention period are deleted within 15 minutes",
                decreases,
                loses_data=True,
            ),
        ),
        "QueueName": Prop(read=lambda context: context.id.rsplit("/", 1)[-1]),
        "ReceiveMessageWaitTimeSeconds": Prop(number, default=0, write=_ATTRIBUTES),
        "RedriveAllowPolicy": Prop(
            non_empty(json_document), never_defaulted=True, write=_ATTRIBUTES, unset="", evidence=RECORDED
        ),
        "RedrivePolicy": Prop(
            json_document,
            empty={},
            never_defaulted=True,
            write=_ATTRIBUTES,
            unset="",
            warn="dead-letter handling of failed messages changes",
            evidence=RECORDED,
        ),
        "SqsManagedSseEnabled": Prop(flag, write=_SQS_MANAGED_ENCRYPTION, unset=True),
        "Tags": Prop(tag_list, response_path="tags", empty=[], write=_TAGS),
        "VisibilityTimeout": Prop(number, default=30, write=_ATTRIBUTES),
    },
    writes=(_ATTRIBUTES, _SQS_MANAGED_ENCRYPTION, _FIFO_THROUGHPUT, _TAGS),
)

_POLICY = Write("SetQueueAttributes", {"QueueUrl": "{id}"}, request_path="Attributes")

QUEUE_POLICY = ResourceType(
    name="AWS::SQS::QueuePolicy",
    service="sqs",
    not_found_codes=_NOT_FOUND,
    calls=(
        Call(
            "GetQueueAttributes",
            {"QueueUrl": "{id}", "AttributeNames": ["Policy"]},
            result_path=lambda response, _: response.get("Attributes", {}).get("Policy") or ABSENT,
        ),
    ),
    properties={
        "PolicyDocument": Prop(
            json_document, response_path="main", write=_POLICY, request_path="Attributes.Policy"
        ),
        "Queues": Prop(
            read=lambda context: [context.id],
            refuse="deploy the stack to change which queues have the policy",
        ),
    },
    writes=(_POLICY,),
)

TYPES = (QUEUE, QUEUE_POLICY)
