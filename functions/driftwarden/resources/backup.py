"""AWS Backup."""

from __future__ import annotations

from driftwarden.resources.comparing import KeyedList
from driftwarden.resources.sources import RECORDED, TERRAFORM
from driftwarden.resources.spec import Prop, ResourceType

BACKUP_PLAN = ResourceType(
    name="AWS::Backup::BackupPlan",
    properties={
        "BackupPlan.BackupPlanRule": Prop(kind=KeyedList(("RuleName",)), evidence=TERRAFORM),
        "BackupPlan.BackupPlanRule.*.CopyActions": Prop(
            kind=KeyedList(("DestinationBackupVaultArn",)), evidence=TERRAFORM
        ),
    },
)


BACKUP_VAULT = ResourceType(
    name="AWS::Backup::BackupVault",
    properties={"AccessPolicy": Prop(never_defaulted=True, evidence=RECORDED)},
)


TYPES = (BACKUP_PLAN, BACKUP_VAULT)
