"""Entry point of the change event function."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from notice_changes.environment import ChangesEnvironment
from notice_changes.notice import Watcher
from runtime.function import guarded, logger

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
    return guarded(lambda: Watcher(ChangesEnvironment.load())(event))
