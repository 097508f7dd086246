"""Entry point of the change event function."""

from typing import TYPE_CHECKING, Any

from process_change_events.environment import ChangeEventEnvironment
from process_change_events.processor import process_batch
from runtime.function import logger, run_with_redaction

if TYPE_CHECKING:
    from aws_lambda_powertools.utilities.typing import LambdaContext


@logger.inject_lambda_context(clear_state=True)
def handler(event: dict[str, Any], _: LambdaContext) -> dict[str, Any]:
    """Start scans for the resources that a batch of SQS messages refers to.

    Returns:
        The counts `messages` and `scans`.

    Raises:
        PublishError: A scan could not be started. SQS redelivers the batch; duplicate scans are harmless.
    """
    return run_with_redaction(lambda: process_batch(event, ChangeEventEnvironment.load()))
