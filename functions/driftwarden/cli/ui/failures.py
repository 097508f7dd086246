"""Words a failed request. No message has a traceback, which could contain a secret."""

from http import HTTPStatus
from typing import Literal

from driftwarden.aws.console import build_execution_url
from driftwarden.aws.error_codes import describe_credential_error, is_denied
from driftwarden.cli.invocation import describe_error
from driftwarden.cli.policies import advise_on_denial
from driftwarden.cli.ui.frame import PageMessage
from driftwarden.core.errors import (
    CredentialsError,
    DriftwardenError,
    ExecutionFailedError,
    StateConflict,
    UnknownOutcomeError,
    UnknownPlan,
    UsageError,
    iter_causes,
)
from driftwarden.core.finding_ids import describe_unknown_id
from driftwarden.responses.accept import NothingAcceptedError
from driftwarden.secrets.by_value.redact import Redactor


class UnknownTargetError(UsageError):
    """A URL names an edit or a stack that the deployment does not have."""


class UnknownFindingError(UnknownTargetError):
    """A URL names a finding that no history has."""

    def __init__(self, finding_id: str) -> None:
        super().__init__(
            describe_unknown_id(finding_id),
            "The id is mistyped, belongs to another Driftwarden deployment, or its finding has closed. "
            "Search the history for it.",
        )


class OutdatedPageError(UsageError):
    """A form was about other values than the present ones."""


class LateDecisionError(UsageError):
    """A decision was for a request that had already been decided, or replaced by a later one."""


def find_credential_problem(error: Exception) -> str:
    """Return what is wrong with the credentials, or ""."""
    for cause in iter_causes(error):
        if isinstance(cause, CredentialsError):
            return str(cause)
        if problem := describe_credential_error(cause):
            return f"{problem}."
    return ""


def describe_failure(error: Exception, command: str, redactor: Redactor) -> tuple[PageMessage, HTTPStatus]:
    """Return what happened and what to do. `command` is the one that needs the same permissions."""
    lines = list(describe_error(error))
    title = "That did not work"
    tone: Literal["warning", "critical"] = "critical"
    status = HTTPStatus.CONFLICT
    execution_url = ""
    if isinstance(error, ExecutionFailedError):
        lines = [error.cause]
        execution_url = build_execution_url(error.execution)
    problem = find_credential_problem(error)
    if any(isinstance(cause, UnknownOutcomeError) for cause in iter_causes(error)):
        title = "The outcome is unknown"
        tone = "warning"
        status = HTTPStatus.GATEWAY_TIMEOUT
        lines.append(problem)
    elif problem:
        title = "Sign in to AWS again"
        status = HTTPStatus.SERVICE_UNAVAILABLE
        lines = [
            problem,
            "Then try again. If the credentials are in environment variables, restart `driftwarden ui`.",
        ]
    elif is_denied(error):
        title = "AWS denied this"
        status = HTTPStatus.FORBIDDEN
        lines.insert(0, advise_on_denial(command, error))
    elif isinstance(error, UnknownTargetError | UnknownPlan):
        title = "Not found"
        status = HTTPStatus.NOT_FOUND
    elif isinstance(error, NothingAcceptedError):
        title = "Nothing was accepted"
        tone = "warning"
        lines = list(error.causes)
    elif isinstance(error, LateDecisionError):
        title = "Your decision came too late"
        tone = "warning"
    elif isinstance(error, OutdatedPageError | StateConflict):
        title = "Review it again"
    elif not isinstance(error, DriftwardenError):
        status = HTTPStatus.INTERNAL_SERVER_ERROR
    lines = [redactor.sanitize_text(line) for line in lines if line]
    return PageMessage(tone, title, lines, [command], execution_url), status
