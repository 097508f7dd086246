"""Renders an `AlertDocument` as an SNS message for the shared alerts topic or an owner's topic.

One message serves every kind of subscriber. For example, Alice gets the plain text by email, and a ticket
queue gets the JSON body, but only if its filter policy matches the attribute `severity = critical`.
"""

from driftwarden.notifications.alert.message import Alert
from driftwarden.notifications.alert.model import AlertDocument
from driftwarden.notifications.alert.text import format_alert_text


def render_alert(document: AlertDocument) -> Alert:
    """Return the SNS message: the subject, the email text, the JSON body and the message attributes."""
    return Alert(
        subject=document.subject,
        text=format_alert_text(document),
        json=document.to_json(),
        attributes=build_attributes(document),
    )


def build_attributes(document: AlertDocument) -> dict[str, str | list[str]]:
    """Return the SNS message attributes, which subscription filter policies can match.

    An attribute with several values, such as `stack` in an alert about three stacks, is a list. An attribute
    without a value is omitted.
    """
    groups = document.stacks
    candidates: dict[str, list[str | None]] = {
        "stack": [name for group in groups for name in group.names],
        "region": [group.region for group in groups],
        "account": [document.account, *(group.account for group in groups)],
        "source": [document.source, *(group.source for group in groups)],
        "owner": [document.owner],
        "kind": [document.kind],
        "severity": [document.severity],
        "change": [document.change],
        "exitStatus": [str(document.exit_status)],
        "repeat": [str(document.repeat).lower()],
    }
    attributes: dict[str, str | list[str]] = {}
    for name, values in candidates.items():
        distinct = [str(value) for value in dict.fromkeys(values) if value]
        if len(distinct) == 1:
            attributes[name] = distinct[0]
        elif distinct:
            attributes[name] = distinct
    return attributes
