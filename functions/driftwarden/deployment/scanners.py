"""Finds the deployed scanner of a stack, and invokes it."""

import json
from dataclasses import dataclass
from typing import Any, Final

from driftwarden.aws.error_codes import format_aws_error, get_error_code
from driftwarden.aws.errors import may_have_taken_effect
from driftwarden.core.errors import DriftwardenError, StackNotWatched, UnknownOutcomeError
from driftwarden.core.stack_query import StackQuery
from driftwarden.core.stacks import StackId
from driftwarden.deployment.lookup import Deployment, StackScanTarget, translate_aws_errors
from driftwarden.deployment.watched import WatchedStacks
from driftwarden.fleet.discovery.inventory import build_scan_request
from driftwarden.storage.s3 import AWS_ERRORS

SCANNER_THROTTLED: Final = (
    "Could not run the scan, because Lambda throttled the scanner. An administrator may have paused the "
    "scans, which `driftwarden doctor` shows. Otherwise the account has reached "
    "Lambda's concurrency quota, so try again later."
)


@dataclass(frozen=True, slots=True)
class StackScanner:
    """The Lambda function that scans a stack, and the event for a full scan."""

    arn: str
    event: dict[str, Any]


def find_stack_scanner(watched: WatchedStacks, stack: StackId) -> StackScanner:
    """Return the scanner of a listed stack, of a stack nested in one, or of a stack that a fleet found.

    Raises:
        StackNotWatched: The message says why.
        PublishError: A fleet's inventory could not be read.
    """
    target = watched.find_target(stack)
    if target is None:
        reasons = " ".join(watched.explain_unwatched(StackQuery.from_stack(stack)))
        raise StackNotWatched(f"{stack.description} is not watched. {reasons}")
    if isinstance(target, StackScanTarget):
        return StackScanner(target.manual_arn, {"stack": stack.name, "region": stack.region})
    return StackScanner(target.scanner_arn, build_scan_request(target.name, stack))


def invoke_scanner(deployment: Deployment, scanner: StackScanner) -> dict[str, Any]:
    """Invoke a scanner, wait for it, and return its response.

    Raises:
        UnknownOutcomeError: The response did not arrive.
        DriftwardenError: The request was refused, or the scan failed.
    """
    with translate_aws_errors("run the scan"):
        try:
            response = deployment.clients.long_running_lambda_client().invoke(
                FunctionName=scanner.arn, Payload=json.dumps(scanner.event).encode()
            )
            body: dict[str, Any] = json.loads(response["Payload"].read())
        except AWS_ERRORS as error:
            if get_error_code(error) == "TooManyRequestsException":
                raise DriftwardenError(SCANNER_THROTTLED) from error
            if not may_have_taken_effect(error):
                raise
            raise UnknownOutcomeError(
                f"It is unknown whether the scan ran ({format_aws_error(error)}). Check the time of the "
                "stack's last scan in a few minutes, or scan it again."
            ) from error
    if response.get("FunctionError"):
        raise DriftwardenError(
            f"The scan failed: {body.get('errorMessage', 'see the log of its Lambda function')}"
        )
    if "failed" in body:
        raise DriftwardenError(f"The scan failed: {body['failed']}")
    return body
