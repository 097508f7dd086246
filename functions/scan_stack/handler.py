"""The scanner Lambda's entry point."""

from __future__ import annotations

from datetime import timedelta
from typing import TYPE_CHECKING, Any

from runtime.function import ScannerEnvironment, logger, run_with_redaction
from runtime.heartbeat import send_heartbeat
from runtime.scan_event import is_scheduled_request
from scan_stack.run import Invocation, run

if TYPE_CHECKING:
    from aws_lambda_powertools.utilities.typing import LambdaContext


@logger.inject_lambda_context(clear_state=True)
def handler(event: dict[str, Any], context: LambdaContext) -> dict[str, Any]:
    """Scan one stack and return the resource counts, exit status and S3 key of the report.

    Raises an error if the scan or its delivery fails, so that Lambda counts the failure and sends the event
    to the dead-letter queue.
    """
    return run_with_redaction(lambda: _scan(event, _parse_context(context), ScannerEnvironment.load()))


def _scan(event: dict[str, Any], invocation: Invocation, environment: ScannerEnvironment) -> dict[str, Any]:
    response = run(event, invocation, environment)
    is_complete = not any(
        "skipped" in scan or scan["problems"] for scan in (response, *response.get("nested", ()))
    )
    if environment.heartbeat_url and is_complete and is_scheduled_request(event):
        send_heartbeat(environment.heartbeat_url)
    return response


def _parse_context(context: LambdaContext) -> Invocation:
    account = context.invoked_function_arn.split(":")[4:5]
    return Invocation(
        request_id=context.aws_request_id,
        account=account[0] if account else "",
        function=context.invoked_function_arn,
        remaining=timedelta(milliseconds=context.get_remaining_time_in_millis()),
    )
