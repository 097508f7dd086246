"""Collects the errors that must not stop a scan or a delivery.

For example, S3 denies a scan's report, and the scan must still send its alert. The error is logged and kept,
and the function decides at its end whether to fail.
"""

import logging
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field

from driftwarden.core.errors import DriftwardenError, NoSubscriber, summarize_error
from driftwarden.secrets.by_value.redact import Redactor

log = logging.getLogger(__name__)


@dataclass(slots=True)
class ErrorLog:
    """Logs errors, and keeps their redacted messages.

    Attributes:
        messages: All errors, in the order in which they happened.
        unreported: The messages that no alert mentions. The function must then fail, to set off its alarm.
        lacks_subscriber: An SNS topic has no confirmed subscriber. That has an alarm of its own.
    """

    redactor: Redactor
    messages: list[str] = field(default_factory=list)
    unreported: list[str] = field(default_factory=list)
    lacks_subscriber: bool = False

    def add(self, error: Exception | str) -> str:
        """Log and keep an error that an alert or an alarm will report. Return its redacted message."""
        text = error if isinstance(error, str) else summarize_error(error)
        message = self.redactor.sanitize_text(text)
        self.messages.append(message)
        log.error("%s", message, exc_info=not isinstance(error, DriftwardenError | str))
        return message

    def add_unreported(self, error: Exception) -> str:
        """Log and keep an error that no alert or alarm will report. Return its redacted message."""
        message = self.add(error)
        self.unreported.append(message)
        return message

    def add_publish_error(self, error: Exception) -> None:
        """Log and keep a failure to publish or queue. It is unreported, unless a subscriber is missing."""
        if isinstance(error, NoSubscriber):
            self.add(error)
            self.lacks_subscriber = True
        else:
            self.add_unreported(error)

    def include(self, messages: Sequence[str], unreported: Sequence[str] = ()) -> None:
        """Keep errors that are already logged and redacted. `unreported` is a part of `messages`."""
        self.messages += messages
        self.unreported += unreported

    @contextmanager
    def catch(self, kind: type[Exception]) -> Iterator[None]:
        """Like `contextlib.suppress`, but keep the error as unreported."""
        try:
            yield
        except kind as error:
            self.add_unreported(error)
