"""The progress output and the inbox of `make demo` and `make smoke`."""

import json
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from textwrap import indent
from typing import Any, Final

from driftwarden.core.errors import DriftwardenError
from driftwarden.gate.messages.approval_text import render_approval_text
from driftwarden.gate.messages.outcome_text import render_outcome_text
from driftwarden.notifications.alert.model import AlertDocument
from driftwarden.notifications.alert.text import format_alert_text
from scripts.polling import poll

_MESSAGE_TIMEOUT_SECONDS: Final = 600


class CheckFailed(DriftwardenError):
    """A step did not have the expected result."""


@dataclass(slots=True)
class ProgressPrinter:
    """Prints numbered steps with the elapsed time, and keeps what it printed in `transcript`."""

    transcript: list[str] = field(default_factory=list)
    steps: list[str] = field(default_factory=list)
    _start: float = field(default_factory=time.monotonic)

    def print_step(self, text: str) -> None:
        """Print the heading of the next step."""
        self.steps.append(text)
        self.print_text(f"\n[{time.monotonic() - self._start:5.0f} s] {len(self.steps)}. {text}")

    def print_detail(self, text: str) -> None:
        """Print indented output below the current step."""
        self.print_text(indent(text.rstrip(), " " * 10))

    def print_text(self, text: str) -> None:
        """Print text as it is. A closed terminal or pipe is ignored, so that it cannot stop a cleanup."""
        self.transcript.append(text)
        with suppress(OSError):
            print(text, flush=True)


def format_message(body: dict[str, Any]) -> str:
    """Return the text of an alert, an approval request or the outcome of a revert."""
    if body["kind"] == "approvalRequested":
        return render_approval_text(body)
    if "causes" in body:
        return format_alert_text(AlertDocument.model_validate(body))
    return render_outcome_text(body)


class Inbox:
    """The JSON messages that SNS delivered to one or more SQS queues."""

    def __init__(self, sqs: Any, *urls: str) -> None:
        self._sqs = sqs
        self._urls = urls
        self._unread: list[dict[str, Any]] = []

    def find(self, matches: Callable[[dict[str, Any]], bool], seconds: float) -> dict[str, Any] | None:
        """Remove and return the first matching message, or return None if none arrives in time.

        SQS does not keep the order, so other messages stay unread.
        """

        def receive_match() -> dict[str, Any] | None:
            if not any(matches(body) for body in self._unread):
                for url in self._urls:
                    self._receive(url)
            return next(filter(matches, self._unread), None)

        if found := poll(receive_match, seconds):
            self._unread.remove(found)
        return found

    def wait_for(self, description: str, matches: Callable[[dict[str, Any]], bool]) -> dict[str, Any]:
        """Like `find`, but raise CheckFailed if no such message arrives in ten minutes."""
        if found := self.find(matches, _MESSAGE_TIMEOUT_SECONDS):
            return found
        others = [body.get("kind") or body.get("AlarmName") for body in self._unread]
        raise CheckFailed(f"{description} did not arrive. Other messages: {others}")

    def _receive(self, url: str) -> None:
        response = self._sqs.receive_message(QueueUrl=url, WaitTimeSeconds=1, MaxNumberOfMessages=10)
        for message in response.get("Messages", []):
            self._sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])
            self._unread.append(json.loads(json.loads(message["Body"])["Message"]))
