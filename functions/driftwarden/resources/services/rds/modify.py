"""ModifyDBInstance and ModifyDBCluster writes, with their revert warnings."""

from collections.abc import Callable, Mapping
from functools import partial
from typing import Any, Final

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ABSENT
from driftwarden.resources.services.rds.dependencies import add_required_fields
from driftwarden.resources.spec.prop import Prop
from driftwarden.resources.spec.protocols import CheckedUpdate, ResourceRead, ResourceUpdate
from driftwarden.resources.spec.warnings import (
    RevertWarning,
    becomes,
    becomes_empty,
    decreases,
    removes_elements,
)
from driftwarden.resources.spec.writes import ListWrite, Write


def build_write(kind: str, check: Callable[[CheckedUpdate], None] | None = None) -> Write:
    """Build the write for settings that take effect without ApplyImmediately.

    Omitting the flag leaves pending changes for the maintenance window (RDS User Guide, "Settings for DB
    instances").

    Args:
        kind: `DBInstance` or `DBCluster`.
        check: Precondition that raises to prevent the request.
    """
    return Write(
        f"Modify{kind}",
        {f"{kind}Identifier": "{id}"},
        check=partial(_check_settings, check),
        finalize_request=add_required_fields,
        wait_until=_is_available,
    )


def build_immediate_write(kind: str, check: Callable[[CheckedUpdate], None] | None = None) -> Write:
    """Build the write for settings that need ApplyImmediately.

    The flag also applies all pending changes, so the write fails if there are any. It waits until the change
    is applied, because RDS returns the old value until then. Arguments are as for `build_write`.
    """

    def check_preconditions(update: CheckedUpdate) -> None:
        _check_settings(check, update)
        check_no_pending_changes(update)

    return Write(
        f"Modify{kind}",
        {f"{kind}Identifier": "{id}", "ApplyImmediately": True},
        check=check_preconditions,
        sent_by_handler=True,
        finalize_request=add_required_fields,
        wait_until=lambda update: _is_available(update) and not _list_pending_changes(update),
    )


def _build_storage_limit_request(read: ResourceRead) -> dict[str, Any]:
    return {"DBInstanceIdentifier": read.id, "MaxAllocatedStorage": read.get("main.AllocatedStorage")}


def _check_settings(check: Callable[[CheckedUpdate], None] | None, update: CheckedUpdate) -> None:
    """Run a type's own check, and refuse the settings that a continuous backup of AWS Backup controls.

    RDS then rejects any other value (crossplane-contrib/provider-aws#1356, and for clusters
    hashicorp/terraform-provider-aws#33465).
    """
    check_running(update)
    if check:
        check(update)
    changes_backups = update.drifted & {"BackupRetentionPeriod", "PreferredBackupWindow"}
    if changes_backups and update.get("main.AwsBackupRecoveryPointArn", ""):
        raise UpdateFailed(
            "AWS Backup manages the retention and the backup window of this database, so RDS rejects other "
            "values. Change the backup plan instead"
        )


def check_running(update: CheckedUpdate) -> None:
    """Fail if the instance or cluster is stopped. Only its tags can change then."""
    if update.drifted - {"Tags"} and _get_status(update) in {"stopped", "stopping"}:
        raise UpdateFailed(
            "the database is stopped, and RDS does not modify a stopped database. Start it, and revert again"
        )


def build_log_exports_write(kind: str) -> ListWrite:
    """Build the write that enables and disables log exports of a `DBInstance` or `DBCluster`."""
    change = "CloudwatchLogsExportConfiguration"
    return ListWrite(
        f"Modify{kind}",
        f"Modify{kind}",
        {f"{kind}Identifier": "{id}"},
        add_path=f"{change}.EnableLogTypes",
        remove_path=f"{change}.DisableLogTypes",
        check=check_running,
    )


def build_log_exports_prop(write: ListWrite) -> Prop:
    """Declare the EnableCloudwatchLogsExports property."""
    return Prop(response_path="EnabledCloudwatchLogsExports", write=write, warn=LOG_EXPORT_WARNING)


def _get_status(update: CheckedUpdate) -> Any:
    return update.get("main.DBInstanceStatus", update.get("main.Status", ""))


def _is_available(update: ResourceUpdate) -> bool:
    return _get_status(update) in {"available", "storage-optimization"}


def check_no_pending_changes(update: CheckedUpdate) -> None:
    """Fail if changes are pending, because ApplyImmediately would apply them too."""
    if pending_names := ", ".join(_list_pending_changes(update)):
        raise UpdateFailed(f"pending maintenance changes would also be applied immediately: {pending_names}")


def _list_pending_changes(update: CheckedUpdate) -> list[str]:
    values: Mapping[str, Any] = update.get("main.PendingModifiedValues", {})
    return sorted(name for name, value in values.items() if value)


END_STORAGE_AUTOSCALING: Final = Write(
    "ModifyDBInstance", _build_storage_limit_request, check=check_running, wait_until=_is_available
)
"""RDS removes a storage limit that equals the allocation (RDS User Guide, "Storage autoscaling")."""

UNSET_REFUSAL: Final = RevertWarning(
    "the revert would unset the value, but it cannot be unset", becomes_empty
)
DELETION_PROTECTION_WARNING: Final = RevertWarning(
    "deletion protection is disabled", becomes(False, ABSENT), restates=("D-DEL",)
)
ENGINE_WARNING: Final = "the database is not available while its engine is replaced"
AUTO_UPGRADE_WARNING: Final = RevertWarning(
    "automatic engine patching is disabled", becomes(False), restates=("B-ENGINE",)
)
# Source of the next three: the ModifyDBInstance reference.
INSTANCE_UPGRADE_WARNING: Final = (
    AUTO_UPGRADE_WARNING,
    RevertWarning("an automatic upgrade can cause an outage in a maintenance window", becomes(True)),
)
MAINTENANCE_WINDOW_WARNING: Final = (
    "if the window includes the current time, pending maintenance can restart the database"
)
PARAMETER_GROUP_WARNING: Final = (
    "the parameters of the expected parameter group apply, some only after the next restart"
)
SHRINK_REFUSAL: Final = RevertWarning("storage cannot shrink", decreases)
STORAGE_GROWTH_WARNING: Final = "the storage increase cannot be undone"
PORT_REFUSAL: Final = RevertWarning(
    "the revert would unset the value, but a database needs a port", becomes_empty
)
PORT_WARNING: Final = "the database restarts, and clients must use the new port"
LOG_EXPORT_WARNING: Final = RevertWarning(
    "some of the database's logs no longer go to CloudWatch", removes_elements, restates=("L-DBLOG",)
)
BACKUP_RETENTION_WARNING: Final = RevertWarning(
    "older automated backups are deleted", decreases, loses_data=True, restates=("D-RETENTION",)
)
INSTANCE_CLASS_WARNING: Final = "the database is not available while its instance is replaced"
NETWORK_TYPE_WARNING: Final = (
    RevertWarning("the database also accepts connections over IPv6", becomes("DUAL")),
    RevertWarning("clients that connect over IPv6 lose connectivity"),
)
CERTIFICATE_WARNING: Final = "the database may restart, and clients must trust the new CA"
STORAGE_WARNING: Final = (
    "storage performance and costs can change, and AWS may block further changes for a time"
)
