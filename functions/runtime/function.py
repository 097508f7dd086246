"""Logging, metrics and environment variables shared by all handlers."""

import logging
import os
import re
import sys
import traceback
from collections.abc import Callable, Iterable, Mapping
from functools import cached_property
from typing import Any, Final, Literal, Self, TypeAlias

from aws_lambda_powertools.logging import Logger
from aws_lambda_powertools.logging.formatter import LambdaPowertoolsFormatter
from aws_lambda_powertools.metrics import Metrics, MetricUnit
from pydantic import BaseModel, ConfigDict, Field, Json, ValidationError, field_validator

from driftwarden.aws.clients import close_default_connections, get_default_clients
from driftwarden.core.advice import DEFAULT_DEPLOYMENT
from driftwarden.core.errors import ConfigurationError, DriftwardenError, get_cause, summarize_error
from driftwarden.core.formatting.safe_json import dumps, to_json_value
from driftwarden.core.model import StackId
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.store import StoredRecord
from driftwarden.fleet.settings import SETTINGS_ENV_VAR, ScannerSettings
from driftwarden.notifications.causes import Route
from driftwarden.notifications.context import SenderContext, StoredReport
from driftwarden.notifications.outcome import DeliveryOutcome
from driftwarden.reports.document import ScanReport
from driftwarden.reports.storage.s3 import ReportBucket
from driftwarden.secrets.redact import Redactor
from runtime.settings_layer import read_settings_layer

SERVICE: Final = "driftwarden-lambda"
NAMESPACE: Final = "Driftwarden"

_LIBRARY_LEVELS: Final = {
    "driftwarden": logging.INFO,
    "botocore": logging.WARNING,
    "urllib3": logging.WARNING,
}
MetricScope: TypeAlias = Literal["stack", "deployment", "none"]
"""Granularity of metric dimensions. CloudWatch bills each combination of name and dimensions."""

_MIN_CREDENTIAL_LENGTH: Final = 20
_MAX_DIMENSION_LENGTH: Final = 1024

redactor: Final = Redactor()
"""Holds the current invocation's secrets. Cleared after every invocation."""


class RedactingFormatter(LambdaPowertoolsFormatter):
    """Formats JSON log lines with secrets redacted and control characters escaped."""

    def serialize(self, log: Any) -> str:
        """Redact and serialize a log record. All log output passes through this method."""
        return dumps(redactor.redact(to_json_value(log))).decode()

    def formatException(self, ei: Any) -> str:
        """Format chained tracebacks, latest first. Third-party error messages are left out."""
        parts = []
        error = ei[1]
        seen = set()
        while error is not None and id(error) not in seen:
            seen.add(id(error))
            trace = "".join(traceback.format_tb(error.__traceback__))
            parts.append(
                f"Traceback (most recent call last):\n{trace}{type(error).__name__}: {summarize_error(error)}"
            )
            error = get_cause(error)
        return "\ncaused by: ".join(parts)


logger: Final = Logger(service=SERVICE, logger_formatter=RedactingFormatter(), stream=sys.stdout)


def redact_library_logs() -> None:
    """Route library logs through the redacting formatter instead of Lambda's default handler."""
    for name, level in _LIBRARY_LEVELS.items():
        library = logging.getLogger(name)
        library.handlers = [logger.registered_handler]
        library.setLevel(level)
        library.propagate = False


class FunctionEnvironment(BaseModel):
    """Base model for a Lambda function's environment variables."""

    model_config = ConfigDict(frozen=True, extra="ignore", defer_build=True)

    reports_bucket: str = Field(alias="REPORTS_BUCKET", min_length=1)
    reports_bucket_owner: str | None = Field(alias="REPORTS_BUCKET_OWNER", default=None, pattern=r"^\d{12}$")
    control_bucket: str | None = Field(alias="CONTROL_BUCKET", default=None)
    deployment: str = Field(alias="DEPLOYMENT", default=DEFAULT_DEPLOYMENT)

    @cached_property
    def bucket(self) -> ReportBucket:
        """The reports bucket."""
        return ReportBucket(get_default_clients(), self.reports_bucket, owner=self.reports_bucket_owner)

    @classmethod
    def load(cls, variables: Mapping[str, str] = os.environ) -> Self:
        """Validate the environment variables, treating empty values as unset.

        Raises:
            ConfigurationError: A variable is missing or invalid.
        """
        try:
            return cls.model_validate({name: value for name, value in variables.items() if value})
        except ValidationError as error:
            raise ConfigurationError(
                f"The function's environment is invalid: {format_validation_error(error)}. "
                "Restore the variables to the values in the function's CloudFormation template."
            ) from None


class DeploymentEnvironment(FunctionEnvironment):
    """Environment variables of the functions that scan stacks or run fleets."""

    alerts_topic_arn: str = Field(alias="ALERTS_TOPIC_ARN", pattern=r"^arn:[^:]+:sns:[^:]+:[^:]+:.+$")
    owner_topics: str = Field(alias="OWNER_TOPICS", default="")
    heartbeat_url: str = Field(alias="HEARTBEAT_URL", default="", repr=False)
    settings: Json[dict[str, ScannerSettings]] = Field(
        alias=SETTINGS_ENV_VAR, default_factory=read_settings_layer, validate_default=True
    )

    @field_validator("settings")
    @classmethod
    def _require_settings(cls, settings: dict[str, ScannerSettings]) -> dict[str, ScannerSettings]:
        if not settings:
            raise ValueError(f"neither {SETTINGS_ENV_VAR} nor the settings layer has a stack or a fleet")
        return settings

    def create_sender(
        self,
        settings: ScannerSettings,
        name: str,
        load_history: Callable[[StackId], StoredRecord[FindingHistory]],
        load_report: Callable[[str], StoredReport | None],
    ) -> SenderContext:
        """Return the context of a listed stack or a fleet. See `SenderContext` for the arguments."""
        topics = {Route.TOPIC: self.alerts_topic_arn}
        if settings.chat_topic_arn:
            topics[Route.CHAT] = settings.chat_topic_arn
        if settings.urgent_topic_arn:
            topics[Route.URGENT] = settings.urgent_topic_arn
        return SenderContext(
            clients=get_default_clients(),
            topics=topics,
            owner_prefix=self.owner_topics,
            deployment=self.deployment,
            redactor=redactor,
            name=name,
            load_history=load_history,
            load_report=load_report,
        )


class ScannerEnvironment(DeploymentEnvironment):
    """Environment variables of a scanner function."""

    own_reader_arn: str | None = Field(alias="OWN_READER_ARN", default=None)
    snapshot_key_arn: str | None = Field(alias="SNAPSHOT_KEY_ARN", default=None)
    metrics: MetricScope = Field(alias="METRICS", default="stack")


def format_validation_error(error: ValidationError) -> str:
    """Format a validation error as `field: reason` pairs, without the input values."""
    return "; ".join(
        f"{'.'.join(map(str, detail['loc'])) or 'input'}: {detail['msg']}" for detail in error.errors()
    )


def redact_own_credentials() -> None:
    """Register the function's secret access key and session token with the redactor."""
    for name in ("AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"):
        value = os.environ.get(name, "")
        if len(value) >= _MIN_CREDENTIAL_LENGTH:
            redactor.add(value)


def run_with_redaction(work: Callable[[], dict[str, Any]]) -> dict[str, Any]:
    """Run a handler's body with redacted logs and errors, and return its result.

    Raises:
        DriftwardenError: `work` failed. Subclasses are preserved, because state machines match on the class
            name.
    """
    redact_library_logs()
    redact_own_credentials()
    close_default_connections()
    try:
        return work()
    except Exception as error:
        logger.exception("Invocation failed")
        failure = _redact_error(error)
    finally:
        redactor.clear()
    # Raised outside the except block so that Lambda cannot log or return the unredacted original.
    raise failure


def _redact_error(error: Exception) -> DriftwardenError:
    message = redactor.sanitize_text(summarize_error(error))
    if isinstance(error, DriftwardenError):
        return type(error)(message)
    return DriftwardenError(message)


def emit_scan_metrics(document: ScanReport, seconds: float, scope: MetricScope) -> None:
    """Write a scan's metrics as one CloudWatch embedded metric format (EMF) record.

    A crashed scan writes no record, which lets an alarm detect it. A scan that could not access its account
    reports only its duration: subscribers were already notified, and the scanner itself is healthy.

    Args:
        document: The scan report.
        seconds: Duration of the scan.
        scope: `stack` adds a stack dimension to account and region; `none` disables metrics.
    """
    if scope == "none":
        return
    summary = document.summary
    # Alarms match this exact set of dimensions.
    metrics = Metrics(namespace=NAMESPACE, service="")
    metrics.add_dimension(name="account", value=_sanitize_dimension(document.account))
    metrics.add_dimension(name="region", value=_sanitize_dimension(document.region))
    if scope == "stack":
        metrics.add_dimension(name="stack", value=_sanitize_dimension(document.stack_id.qualified_name))
    if not document.error:
        metrics.add_metric(name="Drifted", unit=MetricUnit.Count, value=summary.drifted)
        metrics.add_metric(name="Deleted", unit=MetricUnit.Count, value=summary.deleted)
        metrics.add_metric(name="NotCompared", unit=MetricUnit.Count, value=summary.not_compared)
        metrics.add_metric(name="Checked", unit=MetricUnit.Count, value=summary.checked)
        for level, number in document.levels.items():
            metrics.add_metric(name=f"{level.title()}Findings", unit=MetricUnit.Count, value=number)
    metrics.add_metric(name="ScanSeconds", unit=MetricUnit.Seconds, value=round(seconds, 3))
    metrics.flush_metrics()


def emit_deployment_metric(
    name: Literal["AlertsWithoutSubscriber", "ApprovalsWanted", "CallsRefused"], deployment: str
) -> None:
    """Count an event that an alarm of the deployment watches."""
    metrics = Metrics(namespace=NAMESPACE, service="")
    metrics.add_dimension(name="deployment", value=deployment)
    metrics.add_metric(name=name, unit=MetricUnit.Count, value=1)
    metrics.flush_metrics()


def report_missing_subscriber(outcomes: Iterable[DeliveryOutcome[Any]], deployment: str) -> None:
    """Trigger the alarm if an alert had no subscriber. That does not fail a scan or a run."""
    if any(outcome.lacks_subscriber for outcome in outcomes):
        emit_deployment_metric("AlertsWithoutSubscriber", deployment)


def log_error(error: Exception | str) -> str:
    """Log an error that does not stop the function, and return its redacted message."""
    if not isinstance(error, str):
        error = summarize_error(error)
    text = redactor.sanitize_text(error)
    logger.error("%s", text)
    return text


def _sanitize_dimension(text: str) -> str:
    """Restrict a value to printable ASCII, as CloudWatch requires."""
    return re.sub(r"[^ -~]", "?", text)[:_MAX_DIMENSION_LENGTH]
