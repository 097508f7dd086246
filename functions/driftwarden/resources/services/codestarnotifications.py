"""AWS CodeStar Notifications."""

from driftwarden.resources.spec.types import TERRAFORM_SET, ResourceType

NOTIFICATION_RULE = ResourceType(
    name="AWS::CodeStarNotifications::NotificationRule", properties={"Targets": TERRAFORM_SET}
)
