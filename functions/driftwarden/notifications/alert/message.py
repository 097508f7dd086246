"""Defines an SNS message, and fits its subject into the 100 characters that SNS allows.

Cutting a subject at its end could remove what happened. For example, in `HIGH [drift] Shop us-east-1: the
table was deleted (Orders), 2 more`, a very long stack name is shortened in its middle first. If that is not
enough, `(Orders)` is dropped, and then `2 more`. The approval gate's messages use this module too.
"""

import json
import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final, NamedTuple

from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.formatting.truncate import shorten_middle
from driftwarden.wording.sentence import format_name

MAX_BYTES: Final = 200_000
"""Leaves a margin below the SNS limit of 262,144 bytes. Both include the message attributes."""
MAX_SUBJECT_LENGTH: Final = 100
_MIN_NAME_LENGTH: Final = 32
_TITLE_AFTER_LEAD: Final = 15
"""After a `Headline.lead`, a name gives way to this much of a title, but is not cut below this length."""
_END_OF_CLAUSE: Final = re.compile(r"; |, (?:and|but|not|on|so) |$")
_LABEL: Final = re.compile(r"^[\w ,]{,42}: ")
"""The start of a headline that says what happened or what to do, such as `REOPENS ACCESS, undo: `."""
_NESTED_STACK_NAME: Final = re.compile(r"([A-Za-z0-9]+)NestedStack\1NestedStackResource[0-9A-F]{8}")


@dataclass(frozen=True, slots=True, kw_only=True)
class Alert:
    """An SNS message that is ready to publish.

    Attributes:
        text: The body for email.
        json: The body for SQS, Lambda, HTTP and Firehose subscribers.
        attributes: The message attributes for filter policies. A list is sent as a `String.Array`. SNS may
            drop them on delivery, so the bodies must not depend on them.
    """

    subject: str
    text: str
    json: str
    attributes: Mapping[str, str | list[str]]

    @property
    def size(self) -> int:
        """The bytes that count towards `MAX_BYTES`."""
        return len(self.to_sns_message()) + len(json.dumps(self.attributes))

    def to_sns_message(self) -> str:
        """Return the `MessageStructure=json` body: text for email, JSON for application endpoints."""
        json_by_protocol = dict.fromkeys(("sqs", "lambda", "http", "https", "firehose"), self.json)
        return json.dumps({"default": self.text, "email": self.text, "sms": self.subject, **json_by_protocol})


class Headline(NamedTuple):
    """The part of a subject that says what happened, such as `the table was deleted (Orders), 2 more`.

    Attributes:
        detail: A resource or a cause. It follows `text` in parentheses, if there is room.
        counts: What else the alert is about, such as `, 2 more`. If room is short, it is dropped after
            `detail`.
        lead: Words before `text` that explain the subject's severity. `text` is shortened to keep them.
    """

    text: str
    detail: str = ""
    counts: str = ""
    lead: str = ""

    @property
    def min_length(self) -> int:
        """The length needed to show `detail` and `counts` after only the first clause of `text`."""
        return len(self.lead + self._list_texts()[0] + self._format_detail() + self.counts)

    def format(self, limit: int = 255) -> str:
        """Return the headline in at most `limit` characters.

        The last clauses of `text` are dropped first, then `detail`, then `counts`. Only if the first clause
        alone is too long is it cut, and ends with `...`.
        """
        return self.lead + self._format_after_lead(limit - len(self.lead))

    def _format_after_lead(self, limit: int) -> str:
        detail = self._format_detail()
        for end in (detail + self.counts, self.counts, detail, ""):
            for text in reversed(self._list_texts()):
                if len(text + end) <= limit:
                    return text + end
        start = self.text[: max(limit - 3, 0)]
        words = start.rpartition(" ")[0]
        if len(words) > len(start) / 2 and not words.endswith(":"):  # Else keep the cut word: it matters.
            start = words
        return f"{start}..."

    def _list_texts(self) -> list[str]:
        return [self.text[: match.start()] for match in _END_OF_CLAUSE.finditer(self.text)]

    def _format_detail(self) -> str:
        if self.detail:
            return f" ({self.detail})"
        return ""


def format_subject(level: str, kind: str, name: str, summary: Headline | str, location: str = "") -> str:
    """Format `HIGH [drift] Shop us-east-1: the table was deleted` as ASCII, within SNS's length limit.

    Args:
        level: A severity, or `error`, `warning` or `info`.
        kind: The word in brackets, which is usually the alert's `kind` attribute.
        name: The stack, fleet or account. The part that the CDK repeats in a nested stack's name is removed.
            A long name is shortened in its middle, but below 32 characters only to keep a label such as
            `REOPENS ACCESS, undo:` visible.
        summary: What happened. It is shortened if it does not fit after that.
        location: The stack's region, if any, preceded by its account if the name alone is ambiguous.
    """
    if isinstance(summary, str):
        summary = Headline(summary)
    start = _format_start(level, kind, name, summary, location)
    subject = escape_controls(start + summary.format(MAX_SUBJECT_LENGTH - len(start)))
    return subject.encode("ascii", "replace").decode()[:MAX_SUBJECT_LENGTH]


def fits_in_subject(level: str, kind: str, name: str, summary: Headline) -> bool:
    """Return whether `format_subject` has room for a headline's detail and counts."""
    return len(_format_start(level, kind, name, summary, "")) + summary.min_length <= MAX_SUBJECT_LENGTH


def _format_start(level: str, kind: str, name: str, summary: Headline, location: str) -> str:
    head = f"{level.upper()} [{kind}] "
    place = ": "
    if location:
        place = f" {location}: "
    name = _NESTED_STACK_NAME.sub(r"\1", format_name(name, "a stack"))
    room = MAX_SUBJECT_LENGTH - len(head) - len(place)
    label = "".join(_LABEL.findall(summary.text))
    spare = room - len(f"{summary.lead}{label}...")
    if summary.lead:
        spare = max(spare - _TITLE_AFTER_LEAD, _TITLE_AFTER_LEAD)
    needed = len(summary.lead + summary.text + summary.counts)
    name = shorten_middle(name, max(room - needed, min(_MIN_NAME_LENGTH, spare)))
    return f"{head}{name}{place}"
