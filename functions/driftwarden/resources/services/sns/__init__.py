"""Amazon Simple Notification Service."""

from __future__ import annotations

from driftwarden.resources.services.sns import subscription, topic

TYPES = (subscription.SUBSCRIPTION, *topic.TYPES)
