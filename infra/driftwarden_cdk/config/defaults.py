"""The `[defaults]` table."""

from typing import Literal

from pydantic import Field, field_validator, model_validator

from driftwarden.core.grouping import group_by
from driftwarden.core.settings import OwnerName

from .common import CommonSettings
from .fields import (
    CallerPattern,
    DeploymentName,
    ExternalId,
    HttpsUrl,
    PolicyArn,
    Subscriber,
    TagKey,
    TagValue,
    TimeSpan,
)
from .validators import SECONDS_PER_UNIT


class DeploymentDefaults(CommonSettings):
    """The `[defaults]` table: deployment-wide settings, and defaults for the common settings."""

    deployment: DeploymentName = "Driftwarden"
    """Prefix of the CloudFormation stack names. Must be unique per account."""
    alert_subscriptions: list[Subscriber] = []
    """Email addresses, HTTPS endpoints or SQS queue ARNs that receive alerts."""
    alert_owners: dict[OwnerName, list[Subscriber]] = {}
    """Subscribers by stack owner. An owner's alerts go to their own SNS topic, not to the shared topic."""
    urgent_subscriptions: list[Subscriber] = []
    """Subscribers, such as a pager, to critical findings and scanning outages, whoever owns the stack."""
    alarm_subscriptions: list[Subscriber] = []
    """Subscribers to the alarms about Driftwarden itself. Defaults to `alert_subscriptions`."""
    heartbeat_url: HttpsUrl | None = None
    """URL of a monitor that tells you when scans stop. It is called after each completed scheduled scan."""
    owner_tag: TagKey | None = None
    """Tag that names a stack's owner. Takes precedence over `owner` and `owners`."""
    report_retention_days: int = Field(default=400, ge=1, le=3650)
    """Days until a stored report expires. The latest report of each stack is always kept."""
    object_lock: Literal["governance", "compliance"] | None = None
    """S3 Object Lock mode of the reports bucket, applied for the retention period."""
    log_retention_days: Literal[1, 7, 14, 30, 90, 180, 365, 731] = 90
    """Retention of the CloudWatch log groups."""
    memory_size: int = Field(default=512, ge=512, le=10_240)
    """Memory of each scanner, in MB, and the minimum for every other Lambda function.

    More memory also gives a function more CPU time. The functions for reverts, and those that read a whole
    fleet's results or change events, get up to 1,769 MB without this setting.
    """
    metrics: Literal["stack", "none"] = "none"
    """`stack` adds nine CloudWatch metrics for each listed stack, and a dashboard that shows them.

    Nine metrics cost 2.70 USD a month.
    """
    tags: dict[TagKey, TagValue] = {}
    """Tags for all of Driftwarden's own resources.

    The tag `application = driftwarden` is added, unless you set that key yourself, in upper or lower case.
    """
    external_id: ExternalId = "driftwarden"
    """External id used to assume roles in other accounts."""
    permissions_boundary: PolicyArn | None = None
    """Managed policy used as the permissions boundary of every role in the deployment.

    Each member account needs a policy with the same path and name. The roles of the stack
    `driftwarden-organization`, in the management account, get no boundary.
    """
    approval_timeout: TimeSpan = "24h"
    """How long a requested revert waits for a decision."""
    four_eyes: bool = True
    """Require CloudTrail to show that requester and approver are different people.

    If disabled, anyone who may both request and approve can approve their own request.
    """
    approvers: list[CallerPattern] = []
    """ARN patterns of allowed approvers. If empty, IAM permissions alone decide."""
    approvals: int = Field(default=1, ge=1, le=10)
    """Number of people who must approve a plan."""
    personal_identities: list[CallerPattern] = []
    """ARN patterns of roles that only one person can use. They may then request or approve reverts.

    IAM users and IAM Identity Center users need no entry.
    """
    approval_subscriptions: list[Subscriber] = []
    """Subscribers to approval requests and their outcomes. Defaults to `alert_subscriptions`."""

    @field_validator("tags")
    @classmethod
    def _validate_unique_tags(cls, tags: dict[str, str]) -> dict[str, str]:
        """IAM ignores the case of a role's tag keys, and rejects duplicates (aws/aws-cdk issue 26253)."""
        for keys in group_by(tags, str.lower).values():
            if len(keys) > 1:
                raise ValueError(f"{' and '.join(keys)} differ only in case, which IAM rejects; remove one")
        return tags

    @model_validator(mode="after")
    def _validate_approver_settings(self) -> DeploymentDefaults:
        settings = {
            "approvers": bool(self.approvers),
            "approvals": self.approvals > 1,
            "personal_identities": bool(self.personal_identities),
        }
        configured = [name for name, is_set in settings.items() if is_set]
        if configured and not self.four_eyes:
            raise ValueError(
                f"{', '.join(configured)}: not used with four_eyes = false; remove the setting, or "
                "enable four_eyes"
            )
        return self

    @property
    def resource_tags(self) -> dict[str, str]:
        """Tags applied to every resource of the deployment."""
        if "application" in map(str.lower, self.tags):
            return dict(self.tags)
        return {"application": "driftwarden", **self.tags}

    @property
    def approval_seconds(self) -> int:
        """The approval timeout in seconds."""
        return int(self.approval_timeout[:-1]) * SECONDS_PER_UNIT[self.approval_timeout[-1]]
