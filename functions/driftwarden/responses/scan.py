"""Runs the deployed scanner of one stack."""

from driftwarden.aws.error_codes import describe_credential_error, is_denied
from driftwarden.core.errors import DriftwardenError, UnknownOutcomeError, iter_causes
from driftwarden.core.stacks import StackId
from driftwarden.deployment.watched import WatchedStacks
from driftwarden.responses.rescan import run_scanner
from driftwarden.responses.session import ResponseSession


def scan_stack(session: ResponseSession, stack: StackId) -> str:
    """Run a stack's scanner and wait for it. That of a listed stack also scans its nested stacks.

    Returns:
        An empty string, or redacted sentences that say why the scan was skipped or failed.

    Raises:
        UnknownOutcomeError: The scanner's response did not arrive.
        DriftwardenError: The deployment was not found, or AWS denied a request or refused the credentials.
    """
    deployment = session.find_deployment()
    try:
        reason = run_scanner(deployment, WatchedStacks(deployment.reports, deployment), stack)
    except UnknownOutcomeError:
        raise
    except DriftwardenError as error:
        if is_denied(error) or any(map(describe_credential_error, iter_causes(error))):
            raise
        return session.redactor.sanitize_text(str(error))
    if reason:
        return session.redactor.sanitize_text(f"Skipped: {reason}.")
    return ""
