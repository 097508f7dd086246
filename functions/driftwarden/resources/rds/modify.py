"""ModifyDBInstance and ModifyDBCluster writes, with their revert warnings."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final

from driftwarden.errors import UpdateFailed
from driftwarden.model import ABSENT
from driftwarden.resources.caution import Caution, becomes, emptied, loses, lower, older
from driftwarden.resources.contexts import Update
from driftwarden.resources.spec import Items, Prop, Write


def soon(kind: str, check: Callable[[Update], None] | None = None) -> Write:
    """Build the write for settings that take effect without ApplyImmediately.

    Omitting the flag leaves pending changes for the maintenance window (RDS User Guide, "Settings for DB
    instances").

    Args:
        kind: `DBInstance` or `DBCluster`.
        check: Precondition that raises to prevent the request.
    """
    return Write(
        f"Modify{kind}", {f"{kind}Identifier": "{id}"}, check=check, complete=_monitored, ready=_settled
    )


def at_once(kind: str, check: Callable[[Update], None] | None = None) -> Write:
    """Build the write for settings that need ApplyImmediately.

    The flag also applies all pending changes, so the write fails if there are any. It waits until the change
    is applied, because RDS returns the old value until then. Arguments are as for `build_write`.
    """

    def allowed(update: Update) -> None:
        if check:
            check(update)
        waiting = ", ".join(_pending(update))
        if waiting:
            raise UpdateFailed(f"pending maintenance changes would also be applied immediately: {waiting}")

    return Write(
        f"Modify{kind}",
        {f"{kind}Identifier": "{id}", "ApplyImmediately": True},
        check=allowed,
        complete=_monitored,
        ready=lambda update: _settled(update) and not _pending(update),
    )


def _monitored(update: Update, request: dict[str, Any]) -> Mapping[str, Any]:
    """Send the Enhanced Monitoring interval and role together.

    RDS rejects one without the other (ModifyDBInstance and ModifyDBCluster references).
    """
    if not {"MonitoringInterval", "MonitoringRoleArn"} & request.keys():
        return request
    interval = request.get("MonitoringInterval", update.wanted("MonitoringInterval"))
    role = request.get("MonitoringRoleArn", update.wanted("MonitoringRoleArn"))
    rest = {k: v for k, v in request.items() if k not in ("MonitoringInterval", "MonitoringRoleArn")}
    if interval in (ABSENT, None, 0):
        return {**rest, "MonitoringInterval": 0}
    named = {} if role in (ABSENT, None) else {"MonitoringRoleArn": role}
    return {**rest, "MonitoringInterval": interval, **named}


def log_exports(kind: str) -> Items:
    """Build the write that enables and disables log exports of a `DBInstance` or `DBCluster`."""
    change = "CloudwatchLogsExportConfiguration"
    return Items(
        f"Modify{kind}",
        f"Modify{kind}",
        {f"{kind}Identifier": "{id}"},
        at=f"{change}.EnableLogTypes",
        remove_at=f"{change}.DisableLogTypes",
    )


def exported_logs(write: Items) -> Prop:
    """Declare the EnableCloudwatchLogsExports property."""
    return Prop(at="EnabledCloudwatchLogsExports", write=write, warn=FEWER_LOGS)


def _settled(update: Update) -> bool:
    status = update.get("main.DBInstanceStatus", update.get("main.Status", ""))
    return status in {"available", "storage-optimization"}


def _pending(update: Update) -> list[str]:
    values: Mapping[str, Any] = update.get("main.PendingModifiedValues", {})
    return sorted(name for name, value in values.items() if value)


NO_UNSET: Final = Caution("it cannot be unset", emptied)
NO_PROTECTION: Final = Caution("deletion protection is disabled", becomes(False, ABSENT))
OLDER_ENGINE: Final = Caution("the engine cannot be downgraded to an older version", older)
OTHER_ENGINE: Final = "the database is not available while its engine is replaced"
NO_FIXES: Final = Caution("automatic engine patching is disabled", becomes(False))
NO_LESS_STORAGE: Final = Caution("storage cannot shrink", lower)
MORE_STORAGE: Final = "the storage increase cannot be undone"
NO_PORT: Final = Caution("a database needs a port", emptied)
OTHER_PORT: Final = "the database restarts, and clients must use the new port"
FEWER_LOGS: Final = Caution("some of its logs no longer go to CloudWatch", loses)
FEWER_BACKUPS: Final = Caution("older automated backups are deleted", lower, loses=True)
OTHER_CLASS: Final = "the database is not available while its instance is replaced"
OTHER_NETWORK: Final = "clients that use the removed IP address type lose connectivity"
OTHER_CERTIFICATE: Final = "the database may restart, and clients must trust the new CA"
OTHER_STORAGE: Final = "storage costs change, and further storage changes are temporarily blocked"
OTHER_PARAMETERS: Final = "some parameters take effect with the next reboot"
