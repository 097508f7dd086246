"""Entry point of the function that sends the daily digest."""

from datetime import UTC, date, datetime, timedelta
from typing import TYPE_CHECKING, Any, Final

from pydantic import AwareDatetime, ValidationError

from driftwarden.core.errors import ConfigurationError, PublishError
from driftwarden.core.formatting.names import truncate_list
from driftwarden.core.json_model import JsonModel
from driftwarden.core.stacks import label_stacks
from driftwarden.notifications.digest.state import DigestStateStore
from driftwarden.storage.keys import DIGEST_STATE_KEY
from runtime.environment import format_validation_error
from runtime.function import logger, run_with_redaction
from runtime.metrics import emit_deployment_metric
from send_digest.collect import DigestCollector
from send_digest.environment import DigestEnvironment
from send_digest.sender import DigestSender

if TYPE_CHECKING:
    from aws_lambda_powertools.utilities.typing import LambdaContext

_MAX_DELAY: Final = timedelta(hours=4)
"""Covers the flexible window and all retries. An older event was sent again by a person."""
_MAX_PROBLEMS: Final = 3


class DigestEvent(JsonModel):
    """The schedule's event. A person sends `{}`."""

    scheduled_time: AwareDatetime | None = None


@logger.inject_lambda_context(clear_state=True)
def handler(event: dict[str, Any], _context: LambdaContext) -> dict[str, Any]:
    """Send the day's digest to each recipient that has not had it.

    Returns:
        The day and the number of messages, such as `{"day": "2025-01-31", "sent": 2}`.

    Raises:
        ConfigurationError: The event or the environment is invalid.
        PublishError: A digest was not sent or recorded, and its changes stay in the queue.
    """
    return run_with_redaction(lambda: _send_digests(event))


def _send_digests(event: object) -> dict[str, Any]:
    now = datetime.now(UTC)
    day = _select_day(event, now)
    environment = DigestEnvironment.load()
    store = DigestStateStore(environment.bucket, day)
    collector = DigestCollector(environment, store.state)
    if store.was_corrupt:
        collector.add_unreadable(DIGEST_STATE_KEY, "was corrupt, so this digest may repeat changes.")
    collector.collect()

    sender = DigestSender(environment, store, collector.digests, label_stacks(collector.list_stacks()))
    sender.send_all()
    sender.delete_delivered(collector.batch_keys)

    problems = truncate_list(
        [*sender.errors, *sender.missing_subscribers, *collector.unreadable], _MAX_PROBLEMS
    )
    store.record_finish(now, problems)
    if sender.missing_subscribers:
        emit_deployment_metric("AlertsWithoutSubscriber", environment.deployment)
    if sender.errors:
        raise PublishError(f"The digest did not finish, and unsent changes stay queued. {sender.errors[0]}")
    return {"day": day.isoformat(), "sent": sender.sent_count}


def _select_day(event: object, now: datetime) -> date:
    """Return the UTC day of the schedule's time, so that a start after midnight does not use up the next."""
    try:
        scheduled = DigestEvent.model_validate(event).scheduled_time
    except ValidationError as error:
        raise ConfigurationError(
            f"The event is invalid: {format_validation_error(error)}. Send {{}} for today's digest."
        ) from None
    if scheduled and abs(now - scheduled) <= _MAX_DELAY:
        return scheduled.astimezone(UTC).date()
    return now.date()
