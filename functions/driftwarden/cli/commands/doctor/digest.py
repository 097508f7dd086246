"""The `doctor` checks of the daily digest and the pages."""

from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from typing import Final

from driftwarden.cli.commands.doctor.check import Check
from driftwarden.cli.commands.doctor.monitoring import list_scheduled_arns
from driftwarden.core.deployment_outputs import DIGEST_OUTPUT, PAGES_OUTPUT
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.deployment.lookup import Deployment
from driftwarden.notifications.digest.state import MAX_DIGEST_INTERVAL, DigestState
from driftwarden.storage.keys import DIGEST_QUEUE, DIGEST_STATE_KEY, HISTORY_PAGE_KEY, STATUS_PAGE_KEY
from driftwarden.storage.s3 import ReportBucket

_MAX_PAGE_AGE: Final = timedelta(hours=3)


def check_digest(deployment: Deployment) -> Iterator[Check]:
    """Check that the digest has a schedule, and that its last run was recent and delivered everything."""
    function = deployment.get_output(DIGEST_OUTPUT)
    if function not in list_scheduled_arns(deployment):
        fix = "Enable or restore the schedule in EventBridge Scheduler."
        yield Check("fail", "digest", "No enabled schedule starts the daily digest.", fix)
    else:
        yield _check_last_run(deployment.reports, function)


def check_pages(deployment: Deployment) -> Iterator[Check]:
    """Check that the pages have a schedule, and are recent."""
    function = deployment.get_output(PAGES_OUTPUT)
    if function not in list_scheduled_arns(deployment):
        fix = "Enable or restore the schedule in EventBridge Scheduler."
        yield Check("fail", "pages", "No enabled schedule writes the status page and the history page.", fix)
        return
    overdue = datetime.now(UTC) - _MAX_PAGE_AGE
    for key in (STATUS_PAGE_KEY, HISTORY_PAGE_KEY):
        if any(entry["LastModified"] < overdue for entry in deployment.reports.list_objects(key)):
            yield Check(
                "fail", "pages", f"{key} has not been written for hours.", f"See the log of {function}."
            )
            return
    yield Check("ok", "pages", "Scheduled every five minutes.")


def _check_last_run(bucket: ReportBucket, function: str) -> Check:
    fix = f"See the log of {function}. The next digest will include the changes that were not sent."
    overdue = datetime.now(UTC) - MAX_DIGEST_INTERVAL
    state = bucket.load(DIGEST_STATE_KEY, DigestState)
    if state is None and any(bucket.list_objects(DIGEST_STATE_KEY)):
        message = (
            f"s3://{bucket.name}/{DIGEST_STATE_KEY} could not be read: access is denied, or the object is "
            "corrupt."
        )
        return Check("warn", "digest", message, "Check that you have s3:GetObject on it.")
    if state is None or not state.finished_at:
        if any(entry["LastModified"] < overdue for entry in bucket.list_objects(DIGEST_QUEUE)):
            return Check(
                "fail",
                "digest",
                "No run has finished, although changes have been queued for the digest for a day.",
                fix,
            )
        return Check("ok", "digest", "Scheduled. No run has finished yet.")
    if state.finished_at < overdue:
        return Check(
            "fail", "digest", f"No run has finished since {format_timestamp(state.finished_at)}.", fix
        )
    if state.problems:
        return Check(
            "fail", "digest", f"At {format_timestamp(state.finished_at)}: {' '.join(state.problems)}", fix
        )
    return Check("ok", "digest", f"Last run at {format_timestamp(state.finished_at)}.")
