"""The `doctor` check that each subscribed SQS queue lets its SNS topic deliver.

SNS confirms a subscription to a queue of the same account without looking at the queue's policy. If that
policy does not allow `sqs:SendMessage`, the subscription looks healthy, and every message is lost.

Across regions, an opt-in region needs the principal `sns.REGION.amazonaws.com`
(https://docs.aws.amazon.com/sns/latest/dg/sns-cross-region-delivery.html).
"""

from collections.abc import Iterator, Mapping, Sequence
from fnmatch import fnmatchcase
from typing import Any, Final

from driftwarden.aws.clients import Clients
from driftwarden.aws.error_codes import format_aws_error, get_error_code
from driftwarden.cli.commands.doctor.check import Check
from driftwarden.core.arns import parse_arn
from driftwarden.severity.policies.conditions import Condition, MatchType, list_conditions
from driftwarden.severity.policies.elements import (
    extract_statements,
    get_principals,
    get_resources,
    is_allow,
    matches_action,
)
from driftwarden.storage.s3 import AWS_ERRORS

_SNS: Final = "sns.amazonaws.com"
_MISSING_CODES: Final = ("AWS.SimpleQueueService.NonExistentQueue", "QueueDoesNotExist")
_TEXT_TYPES: Final = (MatchType.EXACT, MatchType.IGNORE_CASE, MatchType.PATTERN, MatchType.ARN)


def check_queues(
    clients: Clients, subscriptions: Mapping[str, Sequence[Mapping[str, str]]]
) -> Iterator[Check]:
    """Yield a check for each queue that cannot or may not receive. `subscriptions` are by topic ARN."""
    topics_by_queue: dict[str, list[str]] = {}
    for topic, entries in subscriptions.items():
        for entry in entries:
            if entry.get("Protocol") == "sqs":
                topics_by_queue.setdefault(entry["Endpoint"], []).append(topic)
    for queue, topics in topics_by_queue.items():
        yield from _check_queue(clients, queue, topics)


def _check_queue(clients: Clients, queue: str, topics: Sequence[str]) -> Iterator[Check]:
    *_, region, account, queue_name = parse_arn(queue)
    name = f"queue {queue_name}"
    sqs = clients.retrying_client("sqs", region)
    try:
        url = sqs.get_queue_url(QueueName=queue_name, QueueOwnerAWSAccountId=account)["QueueUrl"]
        attributes = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["Policy"]).get("Attributes", {})
    except AWS_ERRORS as error:
        is_missing = get_error_code(error) in _MISSING_CODES and account == clients.account_id
        if is_missing and _is_unlisted(sqs, queue_name):
            message = f"The subscribed queue {queue} does not exist."
            yield Check("warn", name, message, "Create it again, or remove the subscription.")
        else:
            message = f"The policy of {queue} was not checked ({format_aws_error(error)})."
            yield Check("info", name, f"{message} To test the delivery, add --send-test.")
        return

    statements = extract_statements(attributes.get("Policy"))
    if blocked := [topic for topic in topics if not may_deliver(statements, topic, queue)]:
        message = f"The policy of {queue} does not let {' or '.join(blocked)} deliver, so messages are lost."
        fix = (
            f"In the queue's policy, allow sqs:SendMessage for the service principal {_SNS} if "
            "aws:SourceArn is the SNS topic's ARN, and remove any Deny that applies to it."
        )
        if any(parse_arn(topic).region != region for topic in blocked):
            fix += " If either region is an opt-in region, the principal is sns.OPT_IN_REGION.amazonaws.com."
        yield Check("fail", name, message, fix)


def _is_unlisted(sqs: Any, name: str) -> bool:
    """Confirm that a queue is gone. GetQueueUrl also tells a caller without access that it is missing."""
    try:
        urls = sqs.list_queues(QueueNamePrefix=name).get("QueueUrls", ())
    except AWS_ERRORS:
        return False
    return not any(url.endswith(f"/{name}") for url in urls)


def may_deliver(statements: Sequence[Mapping[str, Any]], topic: str, queue: str) -> bool:
    """Return whether a queue's policy may let a topic send. A condition that we cannot test is no fault."""
    context = {"aws:sourcearn": topic, "aws:sourceaccount": parse_arn(topic).account}
    # Which of these SNS uses depends on the regions. An Allow needs any, and a Deny all that are possible.
    senders = {_SNS, *(f"sns.{parse_arn(arn).region}.amazonaws.com" for arn in (topic, queue))}
    certain = {_SNS} if parse_arn(topic).region == parse_arn(queue).region else senders
    is_allowed = False
    for statement in statements:
        if not _covers(statement, queue):
            continue
        results = [_test(condition, context) for condition in list_conditions(statement)]
        principals = get_principals(statement)
        if is_allow(statement):
            has_sender = "NotPrincipal" in statement or not principals.isdisjoint({"*", *senders})
            is_allowed |= has_sender and False not in results
        elif all(results) and ("*" in principals or certain <= principals) and "NotResource" not in statement:
            return False
    return is_allowed


def _covers(statement: Mapping[str, Any], queue: str) -> bool:
    has_resource = any(fnmatchcase(queue, pattern) for pattern in get_resources(statement) or ["*"])
    return has_resource and matches_action(statement, "sqs:sendmessage")


def _test(condition: Condition, context: Mapping[str, str]) -> bool | None:
    """Return whether SNS's request passes a condition, or None if that is unknown."""
    value = context.get(condition.key)
    if (
        value is None
        or condition.match_type not in _TEXT_TYPES
        or any("${" in item for item in condition.values)
    ):
        return None
    if condition.match_type in (MatchType.PATTERN, MatchType.ARN):
        is_listed = any(fnmatchcase(value, pattern) for pattern in condition.values)
    elif condition.match_type is MatchType.IGNORE_CASE:
        is_listed = value.lower() in map(str.lower, condition.values)
    else:
        is_listed = value in condition.values
    return is_listed != condition.is_negated
