"""Amazon SQS."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from driftwarden.model import ABSENT
from driftwarden.resources.caution import Caution, lower
from driftwarden.resources.contexts import Reading
from driftwarden.resources.convert import flag, json_document, non_empty, number, tag_list, tag_map
from driftwarden.resources.sources import RECORDED
from driftwarden.resources.spec import Call, Prop, ResourceType, Tags, Write, as_is
from driftwarden.resources.tagged import arn_of, tags_by

_GONE = (
    "AWS.SimpleQueueService.NonExistentQueue",
    "QueueDoesNotExist",
    "com.amazonaws.sqs#QueueDoesNotExist",
)


def _arn(reading: Reading) -> Any:
    return reading.fill(arn_of("sqs", reading.id.rpartition("/")[2]))


def _fifo_only(name: str) -> Callable[[Reading], Any]:
    """Build a reader that skips standard queues, which may return but never accept the attribute."""

    def read(reading: Reading) -> Any:
        return reading.get(f"main.{name}", "") if reading.get("main.FifoQueue") == "true" else ABSENT

    return read


_ATTRIBUTES = Write("SetQueueAttributes", {"QueueUrl": "{id}"}, under="Attributes")
_OWN_ENCRYPTION = Write(
    "SetQueueAttributes",
    {"QueueUrl": "{id}"},
    when=lambda update: not update.desired.get("KmsMasterKeyId"),
    under="Attributes",
)
_FIFO_THROUGHPUT = Write("SetQueueAttributes", {"QueueUrl": "{id}"}, style="whole", under="Attributes")
_TAGS = Tags("TagQueue", "UntagQueue", {"QueueUrl": "{id}"}, pairs=tag_map)

QUEUE = ResourceType(
    name="AWS::SQS::Queue",
    service="sqs",
    evidence="SetQueueAttributes reference; an empty text removes the attribute",
    gone=_GONE,
    calls=(
        Call("GetQueueAttributes", {"QueueUrl": "{id}", "AttributeNames": ["All"]}, at="Attributes"),
        Call("ListQueueTags", {"QueueUrl": "{id}"}, at="Tags", into="tags"),
    ),
    batches=(tags_by("ListQueueTags", _arn),),
    properties={
        "ContentBasedDeduplication": Prop(flag, write=_ATTRIBUTES, unset=False),
        "DeduplicationScope": Prop(
            read=_fifo_only("DeduplicationScope"), write=_FIFO_THROUGHPUT, send=as_is, unset="queue"
        ),
        "DelaySeconds": Prop(number, default=0, write=_ATTRIBUTES),
        "FifoQueue": Prop(flag),
        "FifoThroughputLimit": Prop(
            read=_fifo_only("FifoThroughputLimit"),
            write=_FIFO_THROUGHPUT,
            send=as_is,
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
            warn=Caution(
                "messages older than the retention period are deleted within 15 minutes", lower, loses=True
            ),
        ),
        "QueueName": Prop(read=lambda reading: reading.id.rsplit("/", 1)[-1]),
        "ReceiveMessageWaitTimeSeconds": Prop(number, default=0, write=_ATTRIBUTES),
        "RedriveAllowPolicy": Prop(
            non_empty(json_document), users_own=True, write=_ATTRIBUTES, unset="", evidence=RECORDED
        ),
        "RedrivePolicy": Prop(
            json_document,
            empty={},
            users_own=True,
            write=_ATTRIBUTES,
            unset="",
            warn="dead-letter handling of failed messages changes",
            evidence=RECORDED,
        ),
        "SqsManagedSseEnabled": Prop(flag, write=_OWN_ENCRYPTION, unset=True),
        "Tags": Prop(tag_list, at="tags", empty=[], write=_TAGS),
        "VisibilityTimeout": Prop(number, default=30, write=_ATTRIBUTES),
    },
    writes=(_ATTRIBUTES, _OWN_ENCRYPTION, _FIFO_THROUGHPUT, _TAGS),
)

_POLICY = Write("SetQueueAttributes", {"QueueUrl": "{id}"}, under="Attributes")

QUEUE_POLICY = ResourceType(
    name="AWS::SQS::QueuePolicy",
    service="sqs",
    gone=_GONE,
    calls=(
        Call(
            "GetQueueAttributes",
            {"QueueUrl": "{id}", "AttributeNames": ["Policy"]},
            at=lambda answer, _: answer.get("Attributes", {}).get("Policy") or ABSENT,
        ),
    ),
    properties={
        "PolicyDocument": Prop(json_document, at="main", write=_POLICY, to="Attributes.Policy"),
        "Queues": Prop(
            read=lambda reading: [reading.id],
            refuse="deploy the stack to change which queues have the policy",
        ),
    },
    writes=(_POLICY,),
)

TYPES = (QUEUE, QUEUE_POLICY)
