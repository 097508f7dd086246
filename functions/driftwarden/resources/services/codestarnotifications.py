"""AWS CodeStar Notifications."""

from driftwarden.resources.spec.prop import TERRAFORM_SET
from driftwarden.resources.spec.types import ResourceType

NOTIFICATION_RULE = ResourceType(
    name="AWS::CodeStarNotifications::NotificationRule", properties={"Targets": TERRAFORM_SET}
)
