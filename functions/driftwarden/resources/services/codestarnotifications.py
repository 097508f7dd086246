"""AWS CodeStar Notifications."""

from __future__ import annotations

from driftwarden.resources.spec.comparison import ComparisonKind
from driftwarden.resources.spec.sources import TERRAFORM
from driftwarden.resources.spec.types import Prop, ResourceType

NOTIFICATION_RULE = ResourceType(
    name="AWS::CodeStarNotifications::NotificationRule",
    properties={
        "Targets": Prop(kind=ComparisonKind.SET, evidence=TERRAFORM),
    },
)
