"""Publishes messages to SNS, relying on the topic's own encryption settings.

Requests are retried, because a duplicate alert is better than a lost one.
"""

from __future__ import annotations

import hashlib
import re
from typing import Any, Final

from driftwarden.aws.clients import Clients
from driftwarden.aws.error_codes import format_aws_error, get_error_code
from driftwarden.core.errors import ConfigurationError, PublishError
from driftwarden.notifications.alert.message import Alert
from driftwarden.reports.storage.s3 import AWS_ERRORS

_NUMERIC_ATTRIBUTES: Final = frozenset({"exitStatus"})
_ARN_FIELDS: Final = 6
_MAX_OWNER_LENGTH: Final = 100
_TOPIC_NOT_FOUND_CODES: Final = frozenset({"NotFound", "NotFoundException"})


def publish_alert(clients: Clients, topic_arn: str, alert: Alert) -> None:
    """Publish an alert with its message attributes, in the topic's region.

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
        MessageAttributes={
            name: {
                "DataType": "Number" if name in _NUMERIC_ATTRIBUTES else "String",
                "StringValue": value,
            }
            for name, value in alert.attributes.items()
        },
    )


def publish_to_owner(clients: Clients, topic_arn: str, alert: Alert, *, owner_topic_prefix: str) -> None:
    """Publish an alert to the topic of the stack's owner.

    Args:
        clients: Clients for the topic's account.
        topic_arn: Fallback topic, used if the owner is unknown or has no topic.
        alert: The alert. Its `owner` attribute selects the topic.
        owner_topic_prefix: Name prefix of the per-owner topics; empty if there are none.

    Raises:
        PublishError: sns:Publish failed.
        ConfigurationError: `topic_arn` is not an SNS topic ARN.
    """
    owner = alert.attributes.get("owner")
    if owner and owner_topic_prefix:
        owner_topic_arn = f"{topic_arn.rpartition(':')[0]}:{get_owner_topic_name(owner_topic_prefix, owner)}"
        try:
            publish_alert(clients, owner_topic_arn, alert)
        except PublishError as error:
            if get_error_code(error.__cause__) not in _TOPIC_NOT_FOUND_CODES:
                raise
        else:
            return
    publish_alert(clients, topic_arn, alert)


def get_owner_topic_name(owner_topic_prefix: str, owner: str) -> str:
    """Return the name of an owner's SNS topic.

    Args:
        owner_topic_prefix: `{deployment}-alerts-`.
        owner: Any text. If it must be shortened or sanitized, a hash suffix keeps the name unique.
    """
    name = re.sub(r"[^\w-]", "-", owner, flags=re.ASCII)[:_MAX_OWNER_LENGTH]
    return f"{owner_topic_prefix}{name}" + (
        "" if name == owner else f"-{hashlib.sha256(owner.encode()).hexdigest()[:8]}"
    )


def publish_text(clients: Clients, topic_arn: str, text: str) -> None:
    """Publish one message body to all protocols.

    Raises:
        PublishError: sns:Publish failed.
        ConfigurationError: `topic_arn` is not an SNS topic ARN.
    """
    _publish(clients, topic_arn, Message=text)


def _publish(clients: Clients, topic_arn: str, **message: Any) -> None:
    fields = topic_arn.split(":")
    if len(fields) != _ARN_FIELDS or fields[2] != "sns":
        raise ConfigurationError(
            f"{topic_arn!r} is not the ARN of an SNS topic. Correct ALERTS_TOPIC_ARN or CHAT_TOPIC_ARN."
        )
    try:
        clients.retrying_client("sns", fields[3]).publish(TopicArn=topic_arn, **message)
    except AWS_ERRORS as error:
        raise PublishError(
            f"Publish to {topic_arn} failed ({format_aws_error(error)}). "
            f"Check that the topic exists, and that the "
            "role may use it and its KMS key."
        ) from error
