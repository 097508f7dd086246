"""Send the write requests of an update to AWS, or only validate them in a dry run.

Not every write is idempotent, so botocore's automatic retries are turned off. A request is retried only after
an error that proves that it had no effect. For example, `SetQueueAttributes` is retried after a throttling
error. After a connection timeout it is not, and the result says that it may or may not have taken effect.
"""

import time
import uuid
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from http import HTTPStatus
from typing import Any, Final, NamedTuple

from botocore import xform_name
from botocore.exceptions import BotoCoreError, ClientError, ParamValidationError
from botocore.utils import ArgumentGenerator
from botocore.validate import ParamValidator

from driftwarden.aws.clients import Clients
from driftwarden.aws.denials import WriteAdvisor, advise_on_denied_write, find_denied_action
from driftwarden.aws.error_codes import ACCESS_DENIED_CODES, get_error_code, get_error_message
from driftwarden.core.errors import StateError, UpdateFailed
from driftwarden.core.model import ABSENT
from driftwarden.read.context import ReadContext
from driftwarden.resources.scalars import convert_scalars

_RETRYABLE_CODES: Final = frozenset(
    {
        "ConcurrentModification",
        "ConcurrentModificationException",
        "ConcurrentOperationException",
        "ConcurrentUpdateException",
        "ConflictException",
        "InvalidCacheClusterState",
        "InvalidDBClusterStateFault",
        "InvalidDBInstanceState",
        "InvalidDBInstanceStateFault",
        "OperationAborted",
        "PriorRequestNotComplete",
        "RequestLimitExceeded",
        "ResourceConflictException",
        "ResourceInUseException",
        "ScalingActivityInProgress",
        "SlowDown",
        "Throttling",
        "ThrottlingException",
        "TooManyRequestsException",
        "TooManyUpdates",
        "UpdateInProgressException",
    }
)
"""Error codes that guarantee the request had no effect. Other errors are unsafe to retry."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RevertTimeouts:
    """Delay schedules of a revert, in seconds.

    Attributes:
        retry_delays: Before each retry of a throttled or conflicting request.
        poll_delays: Between reads of a resource that is being updated.
        verify_delays: Before each read after the write. Some services are eventually consistent.
    """

    retry_delays: tuple[float, ...] = (1, 2, 4, 8, 15, 30)
    poll_delays: tuple[float, ...] = (1, 2, 3, 5, *([10.0] * 120))
    verify_delays: tuple[float, ...] = (0, 1, 2, 4, 8)


@dataclass(frozen=True, slots=True)
class WriteRequest:
    """One write of an update, and the IAM action that authorizes it. `params` contain plaintext secrets."""

    operation: str
    action: str
    params: Mapping[str, Any] = field(repr=False)


class WriteOperation(NamedTuple):
    """An API operation that a resource type declares, and the IAM action that authorizes it."""

    service: str
    name: str
    action: str

    @property
    def label(self) -> str:
        """The name for messages, such as `sqs:SetQueueAttributes`."""
        return f"{self.service}:{self.name}"


@dataclass(frozen=True, slots=True)
class LiveSender:
    """Sends the write requests of one update to AWS.

    Attributes:
        pause: Sleeps for a number of seconds.
        check_stack: Called before each attempt. Raises StateError if a stack update has started.
        advise: Returns the advice to add to the error if IAM denies a request.
        requests: Every attempt so far, including retries.
        refused: The operation of each attempt that AWS rejected, so that it is certain to have had no effect.
    """

    clients: Clients
    timeouts: RevertTimeouts
    pause: Callable[[float], None] = time.sleep
    check_stack: Callable[[], None] = lambda: None
    advise: WriteAdvisor = advise_on_denied_write
    requests: list[WriteRequest] = field(default_factory=list)
    refused: list[str] = field(default_factory=list)

    def send(
        self,
        read_context: ReadContext,
        operation: WriteOperation,
        params: Mapping[str, Any],
        region: str,
        already_applied_codes: tuple[str, ...],
    ) -> Any:
        """Send a request, and retry it only on an error that shows that it had no effect.

        Returns:
            The response, or ABSENT for one of the `already_applied_codes`.

        Raises:
            UpdateFailed: The request failed or was not sent.
        """
        client = self.clients.single_attempt_client(operation.service, region)
        params = convert_scalars(
            client.meta.service_model.operation_model(operation.name).input_shape, params
        )
        retryable = _RETRYABLE_CODES | frozenset(read_context.spec.retryable_codes)
        delays = iter(self.timeouts.retry_delays)
        while True:
            read_context.access.wait_for_quota(operation.service, operation.name, region)
            self._require_unchanged_stack(operation)
            self.requests.append(WriteRequest(operation.name, operation.action, params))
            try:
                response = getattr(client, xform_name(operation.name))(**params)
                return _check_failed_entries(response, operation.label)
            except ClientError as error:
                status = error.response.get("ResponseMetadata", {}).get("HTTPStatusCode", 0)
                if status < HTTPStatus.INTERNAL_SERVER_ERROR:
                    self.refused.append(operation.name)
                code = get_error_code(error)
                if code in already_applied_codes:
                    return ABSENT
                delay = next(delays, None)
                if code not in retryable or delay is None:
                    raise _build_update_error(error, operation, self.advise) from error
                self.pause(delay)
            except ParamValidationError as error:
                raise _build_validation_error(operation.label) from error
            except BotoCoreError as error:
                raise UpdateFailed(
                    f"{operation.label} got no response ({type(error).__name__}), so it may or may not have "
                    "taken effect. Check the resource before you retry"
                ) from error

    def _require_unchanged_stack(self, operation: WriteOperation) -> None:
        try:
            self.check_stack()
        except StateError as error:
            raise UpdateFailed(f"{operation.label} was not sent: {error}") from error


@dataclass(frozen=True, slots=True)
class DryRunSender:
    """Collects the writes of one update in `requests`, and sends nothing."""

    requests: list[WriteRequest] = field(default_factory=list)

    def simulate(
        self, read_context: ReadContext, operation: WriteOperation, params: Mapping[str, Any], region: str
    ) -> Any:
        """Validate a request against botocore's API model, and record it without sending it.

        Returns:
            A dummy response of the right shape, from which later requests can be built.

        Raises:
            UpdateFailed: The parameters are invalid, or botocore does not know the operation.
        """
        api = read_context.access.clients.retrying_client(operation.service, region).meta.service_model
        if operation.name not in api.operation_names:
            raise UpdateFailed(f"the installed botocore does not know {operation.label}. Upgrade botocore")

        model = api.operation_model(operation.name)
        tokens = dict.fromkeys(model.idempotent_members, str(uuid.uuid4()))  # botocore would add them.
        params = convert_scalars(model.input_shape, {**tokens, **params})
        if model.input_shape and ParamValidator().validate(params, model.input_shape).has_errors():
            raise _build_validation_error(operation.label)

        self.requests.append(WriteRequest(operation.name, operation.action, params))
        if not model.output_shape:
            return {}
        return ArgumentGenerator(use_member_names=True).generate_skeleton(model.output_shape)


def _check_failed_entries(response: Mapping[str, Any], operation: str) -> Mapping[str, Any]:
    """Return the response, or raise `UpdateFailed` if a successful call lists entries that failed.

    Some batch APIs report errors that way, in `Unsuccessful` or `FailedEntries`.
    """
    if response.get("Unsuccessful"):
        raise UpdateFailed(f"{operation} failed: {response['Unsuccessful'][0].get('Error')}")
    if response.get("FailedEntryCount"):
        first: Mapping[str, Any] = next(iter(response.get("FailedEntries", ())), {})
        detail = " ".join(text for text in first.values() if isinstance(text, str))
        raise UpdateFailed(f"{operation} rejected some entries: {detail}")
    return response


def _build_validation_error(operation: str) -> UpdateFailed:
    """Return the error for invalid parameters, without botocore's report, which quotes their values."""
    return UpdateFailed(f"{operation} was not sent, because parameter validation failed")


def _build_update_error(error: ClientError, operation: WriteOperation, advise: WriteAdvisor) -> UpdateFailed:
    """Return the error for a failed write, with advice if it was denied."""
    code = get_error_code(error)
    message = get_error_message(error)
    text = f"{operation.label} failed with {code or 'no error code'}"
    if message:
        text += f" ({message})"
    if code in ACCESS_DENIED_CODES or find_denied_action(message):
        text += f". {advise(operation.action, message)}"
    return UpdateFailed(text, code=code)
