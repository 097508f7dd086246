"""Asks SNS who can receive a sender's messages. `sns.py` is imported lazily: most scans send no alert."""

from driftwarden.notifications.model.sender import Sender
from driftwarden.notifications.model.update import Route


def has_pager(sender: Sender) -> bool:
    """Return whether the pager's SNS topic has a confirmed subscriber. False without that SNS topic."""
    from driftwarden.notifications.publish.sns import has_confirmed_subscriber

    if Route.PAGER not in sender.topics:
        return False
    return has_confirmed_subscriber(sender.clients, sender.topics[Route.PAGER])


def has_own_topic(sender: Sender, owner: str) -> bool:
    """Return whether an owner (a team) has an SNS topic of its own for alerts."""
    from driftwarden.notifications.publish.sns import has_owner_topic

    return has_owner_topic(sender.clients, sender.topics[Route.ALERTS], sender.owner_prefix, owner)
