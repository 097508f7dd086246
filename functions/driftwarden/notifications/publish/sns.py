"""Publishes messages to SNS, and makes sure that an alert is not lost on a topic without subscribers.

SNS accepts and discards a message that nobody subscribes to. For example, the first scan finds an open port
before Alice has confirmed her email subscription. `publish_alert` then raises `NoSubscriber`, so the alert is
not recorded as sent, and is retried until she has confirmed.

Requests are retried, because a duplicate alert is better than a lost one. Encryption is left to the topic's
own settings.
"""

import hashlib
import json
import logging
import re
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any, Final

from driftwarden.aws.clients import Clients
from driftwarden.aws.error_codes import ACCESS_DENIED_CODES, format_aws_error, get_error_code
from driftwarden.aws.errors import wrap_aws_errors
from driftwarden.core.advice import ADD_SUBSCRIBER
from driftwarden.core.arns import find_arn
from driftwarden.core.errors import ConfigurationError, NoSubscriber, PublishError
from driftwarden.notifications.alert.message import Alert
from driftwarden.storage.s3 import AWS_ERRORS

_NUMERIC_ATTRIBUTES: Final = frozenset({"exitStatus"})
_MAX_OWNER_LENGTH: Final = 100
_TOPIC_NOT_FOUND_CODES: Final = frozenset({"NotFound", "NotFoundException"})

log = logging.getLogger(__name__)


def publish_notification(clients: Clients, topic_arn: str, alert: Alert) -> None:
    """Publish a message with its attributes, whether or not the topic has subscribers.

    Raises:
        PublishError: sns:Publish failed.
        ConfigurationError: `topic_arn` is not an SNS topic ARN.
    """
    _publish(
        clients,
        topic_arn,
        Subject=alert.subject,
        Message=alert.to_sns_message(),
        MessageStructure="json",
        MessageAttributes={name: _build_attribute(name, value) for name, value in alert.attributes.items()},
    )


def publish_alert(
    clients: Clients, topic_arn: str, alert: Alert, owner: str = "", owner_topic_prefix: str = ""
) -> None:
    """Publish an alert to its owner's SNS topic, or to the shared topic if the owner has none.

    Nothing is published to a topic without a confirmed subscriber, because SNS would discard the alert.

    Args:
        clients: Clients for the topic's account.
        topic_arn: The shared topic, used if the owner is unknown or has no topic.
        alert: The alert.
        owner: The owner of the alert's stacks, such as a team, or "".
        owner_topic_prefix: Name prefix of the per-owner topics; empty if there are none.

    Raises:
        NoSubscriber: The selected topic has no confirmed subscriber. Also raised after publishing, if listing
            the subscribers failed for a reason other than denied access.
        PublishError: sns:Publish failed.
        ConfigurationError: `topic_arn` is not an SNS topic ARN.
    """
    is_owned = bool(owner and owner_topic_prefix)
    selected = topic_arn
    if is_owned:
        selected = _build_owner_topic_arn(topic_arn, owner_topic_prefix, owner)

    try:
        with _require_subscriber(clients, selected):
            publish_notification(clients, selected, alert)
    except PublishError as error:
        if not is_owned or get_error_code(error.__cause__) not in _TOPIC_NOT_FOUND_CODES:
            raise
        # The owner has no topic, so the shared one gets the alert.
        publish_alert(clients, topic_arn, alert)


def has_owner_topic(clients: Clients, topic_arn: str, owner_topic_prefix: str, owner: str) -> bool:
    """Return whether an owner has an SNS topic. The arguments are as for `publish_alert`.

    Only a `NotFound` error shows that the topic does not exist, so any other AWS error counts as yes.
    """
    if not (owner and owner_topic_prefix):
        return False
    try:
        next(iter_subscriptions(clients, _build_owner_topic_arn(topic_arn, owner_topic_prefix, owner)), None)
    except AWS_ERRORS as error:
        return get_error_code(error) not in _TOPIC_NOT_FOUND_CODES
    return True


def find_alerts_topic(clients: Clients, topic_arn: str, owner_topic_prefix: str, owner: str) -> str:
    """Return the ARN of the topic that gets an owner's alerts. The arguments are as for `publish_alert`."""
    if has_owner_topic(clients, topic_arn, owner_topic_prefix, owner):
        return _build_owner_topic_arn(topic_arn, owner_topic_prefix, owner)
    return topic_arn


def get_owner_topic_prefix(deployment: str) -> str:
    """Return the name prefix of a Driftwarden deployment's per-owner SNS topics."""
    return f"{deployment}-alerts-"


def get_owner_topic_name(owner_topic_prefix: str, owner: str) -> str:
    """Return the name of an owner's SNS topic.

    Args:
        owner_topic_prefix: See `get_owner_topic_prefix`.
        owner: Any text. If it must be shortened or sanitized, a hash suffix keeps the name unique.
    """
    name = re.sub(r"[^\w-]", "-", owner, flags=re.ASCII)[:_MAX_OWNER_LENGTH]
    if name != owner:
        name += f"-{hashlib.sha256(owner.encode()).hexdigest()[:8]}"
    return f"{owner_topic_prefix}{name}"


def publish_to_chat(clients: Clients, topic_arn: str, text: str) -> bool:
    """Publish a chat message, and return whether it counts as received by a subscriber.

    Every Driftwarden deployment has the chat topic, even if nobody uses chat. A topic without a subscriber is
    therefore no error: nothing is published, and the result is False.

    Raises:
        PublishError: sns:Publish failed.
        ConfigurationError: `topic_arn` is not an SNS topic ARN.
    """
    try:
        with _require_subscriber(clients, topic_arn):
            _publish(clients, topic_arn, Message=text)
    except NoSubscriber:
        return False
    return True


def iter_subscriptions(clients: Clients, topic_arn: str) -> Iterator[Mapping[str, str]]:
    """Yield the topic's confirmed and pending entries of ListSubscriptionsByTopic. Raises AWS errors."""
    client = clients.retrying_client("sns", _parse_region(topic_arn))
    for page in client.get_paginator("list_subscriptions_by_topic").paginate(TopicArn=topic_arn):
        yield from (entry for entry in page.get("Subscriptions", ()) if entry["SubscriptionArn"] != "Deleted")


def is_confirmed(subscription: Mapping[str, str]) -> bool:
    """Return whether a subscription receives messages. Until then, its ARN is `PendingConfirmation`."""
    return subscription["SubscriptionArn"].startswith("arn:")


def has_confirmed_subscriber(clients: Clients, topic_arn: str) -> bool:
    """Return whether an SNS topic has a confirmed subscriber. Errors from AWS are logged, and not raised.

    If listing the subscribers is denied, the result is True: the denial will persist, so a caller that waited
    for a subscriber would wait forever. Any other error gives False.
    """
    try:
        return any(map(is_confirmed, iter_subscriptions(clients, topic_arn)))
    except AWS_ERRORS as error:
        log.warning("Could not list the subscribers of %s (%s).", topic_arn, format_aws_error(error))
        return get_error_code(error) in ACCESS_DENIED_CODES


@contextmanager
def _require_subscriber(clients: Clients, topic_arn: str) -> Iterator[None]:
    """Run the `with` block, which publishes, unless the topic is known to have no confirmed subscriber.

    Raises:
        NoSubscriber: Instead of running the block, if there is no subscriber. After running it, if the check
            failed for a reason other than denied access. Either way, the alert is not recorded as sent and
            will be retried.
    """
    try:
        has_subscriber = any(map(is_confirmed, iter_subscriptions(clients, topic_arn)))
    except AWS_ERRORS as error:
        # A failed check must not keep the alert from the subscribers that the topic may have.
        yield
        problem = f"could not list the subscribers of {topic_arn} ({format_aws_error(error)})"
        if get_error_code(error) not in ACCESS_DENIED_CODES:
            raise NoSubscriber(
                f"The alert was published, but will be sent again, because Driftwarden {problem}."
            ) from error
        # Count the alert as sent. The denial will persist, so otherwise every scan would repeat the alert.
        log.warning(
            "The alert was published, but Driftwarden %s. Allow sns:ListSubscriptionsByTopic.", problem
        )
        return
    if not has_subscriber:
        raise NoSubscriber(
            f"The SNS topic {topic_arn} has no confirmed subscriber, so the alert was not sent and will be "
            f"retried. {ADD_SUBSCRIBER}"
        )
    yield


def _build_owner_topic_arn(topic_arn: str, owner_topic_prefix: str, owner: str) -> str:
    return f"{topic_arn.rpartition(':')[0]}:{get_owner_topic_name(owner_topic_prefix, owner)}"


def _build_attribute(name: str, value: str | list[str]) -> dict[str, str]:
    if isinstance(value, list):
        return {"DataType": "String.Array", "StringValue": json.dumps(value)}
    if name in _NUMERIC_ATTRIBUTES:
        return {"DataType": "Number", "StringValue": value}
    return {"DataType": "String", "StringValue": value}


def _parse_region(topic_arn: str) -> str:
    arn = find_arn(topic_arn, "sns")
    if arn is None or ":" in arn.resource:  # A subscription's ARN has an id after the topic's name.
        raise ConfigurationError(
            f"{topic_arn!r} is not the ARN of an SNS topic. Correct the function's settings."
        )
    return arn.region


def _publish(clients: Clients, topic_arn: str, **message: Any) -> None:
    advice = "Check that the SNS topic exists, and that the role may publish to it and use its KMS key."
    with wrap_aws_errors(PublishError, f"Publish to {topic_arn} failed", advice):
        clients.retrying_client("sns", _parse_region(topic_arn)).publish(TopicArn=topic_arn, **message)
