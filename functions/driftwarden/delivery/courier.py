"""Stores a scan report, publishes its alert and updates the finding history."""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from typing import TYPE_CHECKING, Literal, TypeAlias, TypeVar

from driftwarden.clients import Clients
from driftwarden.errors import DriftwardenError, PublishError
from driftwarden.frozen import dataclass
from driftwarden.life import store as life_store
from driftwarden.life.findings import SCAN, History, Life, advanced, attributed, unattributed
from driftwarden.life.news import News, left, news, told, untold
from driftwarden.life.store import Kept
from driftwarden.report.document import Document, Who
from driftwarden.report.formats import FORMATS, Scan
from driftwarden.reports_bucket.bucket import ReportBucket
from driftwarden.reports_bucket.location import ReportLocation
from driftwarden.secrets.redact import Redactor
from driftwarden.wording.moments import parsed_time

if TYPE_CHECKING:
    from driftwarden.alert.message import Alert
    from driftwarden.attribution.events import Suspect
    from driftwarden.delivery.relay import Relay, Relayed

T = TypeVar("T")

Ask: TypeAlias = Callable[[Sequence[str], datetime], Mapping[str, "Suspect"]]
"""Takes logical ids and the current time, and returns attributions by logical id."""

Mute: TypeAlias = Literal["", "account", "digest"]

log = logging.getLogger(__name__)

_ATTEMPTS = 3


@dataclass(frozen=True, slots=True, kw_only=True)
class Delivery:
    """The outcome of publishing a scan report.

    Attributes:
        location: Location of the stored report, or None if storing it failed.
        alerted: Whether the alert was published; None if none was due.
        repeat: True if findings are open and none has changed.
        problems: Redacted error messages.
        deferred_ids: Logical ids whose alerts are deferred until the running deployment ends.
        recovered: True if the previous scan failed and this one succeeded.
    """

    location: ReportLocation | None
    alerted: bool | None
    repeat: bool
    problems: tuple[str, ...]
    held: tuple[str, ...] = ()
    recovered: bool = False

    @property
    def lost(self) -> bool:
        """Whether the alert failed, or no alert was due and the report could not be stored."""
        return self.alerted is False or (self.alerted is None and self.location is None)


class Courier:
    """Writes reports to S3 and publishes alerts to the default SNS topic or the stack owner's topic.

    Set `owner` before publishing. None keeps the owner that is stored in the finding history.
    """

    def __init__(
        self,
        clients: Clients,
        bucket: ReportBucket,
        topic_arn: str,
        redactor: Redactor,
        *,
        owners: str = "",
    ) -> None:
        self._clients = clients
        self._bucket = bucket
        self._topic_arn = topic_arn
        self._redactor = redactor
        self._owners = owners
        self.owner: str | None = None

    def deliver(
        self, document: Document, ask: Ask | None = None, relay: Relay | None = None, *, mute: Mute = ""
    ) -> Delivery:
        """Store the report, publish the alert if one is due, and update the sinks and the history.

        The report and the alert are independent: if one fails, the other is still sent. The history is saved
        last because it records which deliveries succeeded.

        Args:
            document: The redacted scan report.
            attribute: Looks up who caused new findings, if attribution is enabled.
            dispatcher: Sends finding updates to the configured sinks.
            mute: Suppresses the alert because an `account` alert or a later `digest` replaces it.

        Returns:
            The outcome. Delivery errors are collected in `problems` instead of being raised.
        """
        problems: list[str] = []
        empty = Kept(History(stack=document.stack, region=document.region))
        kept = self._tried(lambda: self._kept(document), problems) or self._owned(empty)
        after = advanced(kept.history, document)
        who = self._who(after, ask) if ask and not document.during_deployment else {}
        after = attributed(after, who)
        found = _news(kept.history, after, document)
        document = _with_lives(document, after)
        # Skip the HTML report when no notification will link to it.
        page = _page(document) if after.open or found.due or relay else None
        location = self._tried(lambda: self._bucket.store(document, page), problems)
        problem = "" if location else problems[-1]
        due = self._due(document, after, found, location, problem) if found.due and not mute else None
        alerted = self._alert(due, problems) if due else None
        if not document.is_part:
            self._tried(lambda: self._bucket.store_latest(document), problems)
        held = [life.key for life in found.held]
        relayed = relay.tell(after, document, held=held, report=location, alert=due) if relay else None
        problems += relayed.problems if relayed else ()
        ending = left if mute == "digest" else told if alerted else untold
        self._remember(document, kept, who, ending, relayed, problems)
        repeat = bool(_told_of(after, found)) and not found.fresh and not found.over
        return Delivery(
            location=location,
            alerted=alerted,
            repeat=repeat,
            problems=tuple(problems),
            held=tuple(sorted({life.logical_id for life in found.held if life.type})),
            recovered=_failed(kept.history) and not _failed(after),
        )

    def _kept(self, document: Document) -> Kept:
        return self._owned(life_store.load(self._bucket, document.stack_id))

    def _owned(self, kept: Kept) -> Kept:
        if self.owner is None:
            return kept
        owner = self._redactor.safe_text(self.owner)
        return replace(kept, history=kept.history.model_copy(update={"owner": owner}))

    def _who(self, history: History, ask: Ask) -> dict[str, Who]:
        """Attribute new findings. CloudTrail fields are untrusted and may contain secrets."""
        safe = self._redactor.safe_text
        return {
            logical_id: Who(
                person=safe(suspect.deed.person),
                role=safe(suspect.deed.role),
                tool=suspect.deed.tool,
                event=safe(suspect.deed.name),
                time=safe(suspect.deed.time),
                certainty=suspect.certainty,
                url=safe(suspect.deed.url),
            )
            for logical_id, suspect in ask(unattributed(history), parsed_time(history.updated_at)).items()
        }

    def _due(
        self, document: Document, after: History, found: News, location: ReportLocation | None, problem: str
    ) -> Alert | None:
        # Imported lazily: most scans send no alert.
        from driftwarden.alert.message import Circumstances, alert

        told_of = _told_of(after, found)
        circumstances = Circumstances(
            location=location,
            news=found,
            unchanged_since=_unchanged_since(told_of, found),
            problem=problem,
            elsewhere=tuple(life for life in after.open if life not in told_of),
            owner=after.owner,
        )
        return alert(document, circumstances)

    def _alert(self, made: Alert, problems: list[str]) -> bool:
        from driftwarden.delivery.topic import publish_to_owner

        try:
            publish_to_owner(self._clients, self._topic_arn, made, owners=self._owners)
        except DriftwardenError as error:
            self._note(error, problems)
            return False
        return True

    def _remember(
        self,
        document: Document,
        kept: Kept,
        who: Mapping[str, Who],
        ending: Callable[[History, News], History],
        relayed: Relayed | None,
        problems: list[str],
    ) -> None:
        """Save the history, reapplying this scan to the latest version after a write conflict."""

        def attempt(onto: Kept) -> bool:
            after = attributed(advanced(onto.history, document), who)
            found = _news(onto.history, after, document)
            after = ending(after, found)
            after = relayed.noted(after) if relayed else after
            return life_store.save(self._bucket, document.stack_id, after, onto.etag)

        def write() -> bool:
            onto = kept
            for _ in range(_ATTEMPTS):
                if attempt(onto):
                    return True
                onto = self._kept(document)
            return False

        if self._tried(write, problems) is False:
            log.warning("Finding history was not saved because of repeated conflicts with concurrent scans")

    def _tried(self, work: Callable[[], T], problems: list[str]) -> T | None:
        try:
            return work()
        except PublishError as error:
            self._note(error, problems)
            return None

    def _note(self, error: DriftwardenError, problems: list[str]) -> None:
        text = self._redactor.safe_text(str(error))
        problems.append(text)
        log.error("%s", text)


def _failed(history: History) -> bool:
    return any(life.logical_id == SCAN for life in history.open)


def _news(before: History, after: History, document: Document) -> News:
    return news(before, after, deploying=bool(document.during_deployment), part=document.is_part)


def _with_lives(document: Document, history: History) -> Document:
    shown = [life for life in history.open if document.covers(life.logical_id)]
    if not shown:
        return document
    return document.model_copy(update={"lives": [life.entry for life in shown]})


def _page(document: Document) -> bytes | None:
    scan = Scan.of_document(document)
    return FORMATS["html"]([scan]) if scan else None


def _told_of(history: History, found: News) -> list[Life]:
    return [life for life in history.open if life.key not in (found.beside or ())]


def _unchanged_since(told_of: Sequence[Life], found: News) -> str | None:
    if found.fresh or found.over:
        return None
    return max((life.since for life in told_of), default=None)
