"""The scanner Lambda's response."""

from collections.abc import Sequence
from typing import Any

from driftwarden.core.errors import DriftwardenError, PublishError
from driftwarden.notifications.updates import has_due_updates
from runtime.function import logger, redactor
from scan_stack.alerts import SentAlerts
from scan_stack.storage import StoredScan


def has_lost_results(stored: StoredScan, alerts: SentAlerts) -> bool:
    """Return whether an alert could not be published, or none was and the report could not be stored."""
    return alerts.has_failed or not (alerts.is_alerted or stored.report.location)


def build_response(stored: StoredScan, alerts: SentAlerts, errors: Sequence[str]) -> dict[str, Any]:
    """Log and return the Lambda response that summarizes a scan. `errors` are those of all its steps.

    Raises:
        DriftwardenError: The scan failed.
        PublishError: Delivery of the results failed.
    """
    (document, location, _), history = stored.report, stored.history.record
    if document.error and not document.destroyed:
        message = f"{document.error.error_class}: {document.error.message}"
        raise DriftwardenError("; ".join((redactor.sanitize_text(message), *errors)))
    if has_lost_results(stored, alerts):
        raise PublishError("; ".join(errors))
    is_open = any(finding.is_drift and finding.revisions.current for finding in history.open_findings)
    response = {
        "stack": document.stack,
        "region": document.region,
        "scanId": document.scan_id,
        "exitStatus": document.exit_status,
        **({"destroyed": True} if document.destroyed else {}),
        "summary": document.summary.model_dump(by_alias=True),
        "report": location.key if location else None,
        "alerted": alerts.is_alerted,
        "repeat": is_open and not has_due_updates(history, only_topic=True),
        "problems": list(errors),
    }
    logger.info("Scan completed", extra={"result": response})
    return response
