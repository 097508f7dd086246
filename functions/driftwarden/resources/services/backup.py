"""AWS Backup."""

from fnmatch import fnmatchcase
from typing import Any

from driftwarden.core.model import ResourceState
from driftwarden.resources.spec.citations import LIVE_REVERT, RECORDED, SCHEMA_DESCRIPTION, TERRAFORM
from driftwarden.resources.spec.comparison import KeyedList
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.responses import get_list, get_path
from driftwarden.resources.spec.siblings import SiblingLookup, list_or_empty
from driftwarden.resources.spec.tagging_api import build_arn_template
from driftwarden.resources.spec.types import ResourceType
from driftwarden.resources.spec.update_handler import UpdateHandler


def is_bucket_selected(bucket: ResourceState, stack: SiblingLookup) -> bool:
    """Return whether a backup selection includes a bucket by ARN pattern or by tag."""
    arn = f"s3:::{bucket.physical_id}"
    for other in stack.find_by_type("AWS::Backup::BackupSelection"):
        included = get_list(other.properties, "BackupSelection.Resources")
        excluded = get_list(other.properties, "BackupSelection.NotResources")
        conditions = get_list(other.properties, "BackupSelection.ListOfTags")
        is_tagged = any(_has_tag(bucket, condition) for condition in conditions)
        if (is_tagged or _matches_any(arn, included)) and not _matches_any(arn, excluded):
            return True
    return False


def _has_tag(bucket: ResourceState, condition: Any) -> bool:
    tag = {"Key": get_path(condition, "ConditionKey"), "Value": get_path(condition, "ConditionValue")}
    return tag in list_or_empty(bucket.properties.get("Tags"))


def _matches_any(arn: str, patterns: list[Any]) -> bool:
    """Match an ARN that has no `arn:partition:` prefix."""
    return any(fnmatchcase(arn, str(pattern).split(":", 2)[-1]) for pattern in patterns)


BACKUP_PLAN = ResourceType(
    name="AWS::Backup::BackupPlan",
    properties={
        "BackupPlan.BackupPlanRule": Prop(kind=KeyedList(("RuleName",)), evidence=TERRAFORM),
        "BackupPlan.BackupPlanRule.*.CompletionWindowMinutes": Prop(default=10_080, evidence=RECORDED),
        "BackupPlan.BackupPlanRule.*.CopyActions": Prop(
            kind=KeyedList(("DestinationBackupVaultArn",)), evidence=TERRAFORM
        ),
        "BackupPlan.BackupPlanRule.*.ScheduleExpressionTimezone": Prop(default="Etc/UTC", evidence=RECORDED),
        "BackupPlan.BackupPlanRule.*.StartWindowMinutes": Prop(default=480, evidence=RECORDED),
    },
)


BACKUP_VAULT = ResourceType(
    name="AWS::Backup::BackupVault",
    attributes={"BackupVaultArn": build_arn_template("backup", "backup-vault:{id}")},
    properties={
        "AccessPolicy": Prop(never_defaulted=True, evidence=RECORDED),
        "LockConfiguration": Prop(never_defaulted=True, evidence=SCHEMA_DESCRIPTION),
        "Notifications": Prop(never_defaulted=True, evidence=SCHEMA_DESCRIPTION),
    },
    update_handler=UpdateHandler(
        not_resent=("LockConfiguration.ChangeableForDays",),
        evidence="PutBackupVaultLockConfiguration reference: it sets a new lock date",
    ),
    has_data=True,
)


RESTORE_TESTING_PLAN = ResourceType(
    name="AWS::Backup::RestoreTestingPlan",
    update_handler=UpdateHandler(
        reset_values={"ScheduleExpressionTimezone": "Etc/UTC", "StartWindowHours": 24}, evidence=LIVE_REVERT
    ),
)
