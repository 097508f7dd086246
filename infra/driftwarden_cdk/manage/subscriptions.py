"""Refuses a deploy that would silently unsubscribe a webhook."""

from collections.abc import Iterable

from driftwarden.core.errors import ConfigurationError
from driftwarden.core.formatting.names import format_count

from .template_changes import StackChange, Template, list_resources


def refuse_renamed_webhooks(changes: Iterable[StackChange]) -> None:
    """Raise ConfigurationError if a webhook's subscription only gets another logical id.

    SNS has one subscription for each topic and endpoint. CloudFormation would create that one again under the
    new id, and then delete it under the old id.
    """
    renamed = 0
    for change in changes:
        deployed = _index_webhooks(change.deployed)
        renamed += sum(deployed.get(key, name) != name for key, name in _index_webhooks(change.new).items())
    if renamed:
        raise ConfigurationError(
            f"This deploy would unsubscribe {format_count(renamed, 'webhook')}, because an earlier version "
            "put each URL into a logical id, where CloudFormation's events show it. Rotate each URL at its "
            "provider, and put the new one into the configuration file. To keep a URL, deploy once without "
            "it."
        )


def _index_webhooks(template: Template) -> dict[tuple[str, str], str]:
    return {
        (str(item.get("TopicArn")), str(item.get("Endpoint"))): logical_id
        for logical_id, item in list_resources([template], "AWS::SNS::Subscription")
        if item.get("Protocol") == "https"
    }
