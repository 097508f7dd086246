"""Announces a change of a rule file once, however many stacks use the file.

The scan or fleet that first sees a change queues it in the file's `RuleRecord` with a conditional write, and
sends it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final, TypeVar

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import NoSubscriber, PublishError
from driftwarden.core.exclusions import Exclusion
from driftwarden.core.formatting.timestamps import format_timestamp, parse_timestamp
from driftwarden.core.formatting.truncate import shorten
from driftwarden.core.ignore_rules import FileRule
from driftwarden.core.model import SeverityLevel
from driftwarden.core.rule_file import RuleFile
from driftwarden.core.versioned import InvalidObjectError
from driftwarden.findings.alert_policy import REMINDER_INTERVALS
from driftwarden.findings.model import FindingHistory
from driftwarden.findings.rules import RuleRecord, describe_rule, identify_rule
from driftwarden.reports.document import Notice
from driftwarden.reports.storage.conditional import get_versioned, put_if_unchanged
from driftwarden.reports.storage.corrupt import preserve_invalid
from driftwarden.reports.storage.keys import build_rule_record_key
from driftwarden.reports.storage.s3 import ReportBucket
from driftwarden.scan.rule_checks import rate_rule
from driftwarden.secrets.redact import Redactor
from driftwarden.state.control import ControlStore

_SEND_TIMEOUT: Final = timedelta(minutes=5)
"""After this time, another scan sends the changes, because the first one may have crashed."""
_MAX_ATTEMPTS: Final = 5
_MESSAGES_PER_HOUR: Final = 10
_MAX_TEXT_LENGTH: Final = 1_200

ExclusionRater = Callable[[Exclusion], tuple[SeverityLevel, str]]
R = TypeVar("R", RuleRecord, RuleRecord | None)


@dataclass(frozen=True, slots=True, kw_only=True)
class RuleChangeAnnouncer:
    """Sends the changes of the rule file in `control` to the default topic and to chat.

    Methods raise `PublishError` if S3 or SNS fails. The next scan of any stack then tries again.

    Attributes:
        corrupt_prefix: Where a corrupt record is copied to.
        history: That of the scanned stack before the scan, if the file has its rules.
        rate_exclusion: Returns the severity of a new exclusion and what it covers. Scanners have none, and
            leave exclusions to the fleets.
    """

    clients: Clients
    bucket: ReportBucket
    control: ControlStore
    corrupt_prefix: str
    history: FindingHistory | None = None
    rate_exclusion: ExclusionRater | None = None
    deployment: str
    redactor: Redactor
    topic_arn: str
    chat_topic_arn: str | None
    now: datetime

    def claim(self, file: RuleFile) -> tuple[RuleRecord, list[Notice] | None]:
        """Queue the changes of the `file` that the caller uses.

        Returns:
            The saved record, and the notices that the caller must `send`. None means that the file has
            changed too often, so a later scan must send them together.

        Raises:
            StateError: The file could not be read again.
        """
        hour_ago = self.now - timedelta(hours=1)
        claimed: list[Notice] | None = []

        def update(record: RuleRecord | None, notices: list[Notice]) -> RuleRecord:
            nonlocal claimed
            if record is None or not self._is_current(record, file):
                # The caller's file can be older than the record. A read that follows the record's cannot.
                record, changes = self._record_file(record, self.control.load_rule_file())
                notices += changes
            # A concurrent scan may have written a slightly later time.
            is_sending = record.sending_since and (
                abs(self.now - parse_timestamp(record.sending_since)) < _SEND_TIMEOUT
            )
            record = record.model_copy(update={"pending": [*record.pending, *notices]})
            recent = [at for at in record.sent_at if parse_timestamp(at) > hour_ago]
            claimed, now = notices if is_sending else record.pending, format_timestamp(self.now)
            claimed = None if claimed and len(recent) >= _MESSAGES_PER_HOUR else claimed
            claim = {"sending_since": now, "sent_at": [*recent, now]}
            return record.model_copy(update=claim) if claimed else record

        record = self._update_record(update)
        return record, claimed

    def send(self, notices: Sequence[Notice]) -> None:
        """Publish claimed notices as one message. They stay due unless a subscriber or chat receives it."""
        # Imported lazily: most scans send no alert.
        from driftwarden.notifications.alert.rules import build_rules_alert
        from driftwarden.notifications.sinks.chat import build_text_message
        from driftwarden.notifications.sinks.sns import publish_alert, publish_to_chat

        alert = build_rules_alert(self.control.ignore_rules_uri, self.control.kind, notices, self.deployment)
        sent: Sequence[Notice] = ()

        def post_to_chat() -> bool:
            message, topic = build_text_message(alert, "The rule file has the rest."), self.chat_topic_arn
            return bool(topic and publish_to_chat(self.clients, topic, message))

        def release(record: RuleRecord | None, _: list[Notice]) -> RuleRecord | None:
            if record is None:
                return None
            pending = [notice for notice in record.pending if notice not in sent]
            return record.model_copy(update={"pending": pending, "sending_since": None})

        try:
            try:
                publish_alert(self.clients, self.topic_arn, alert)
            except NoSubscriber:
                if not post_to_chat():
                    raise
                sent = notices
            else:
                sent = notices
                post_to_chat()
        finally:
            self._update_record(release)

    def _is_current(self, record: RuleRecord, file: RuleFile) -> bool:
        return record.invalid_etag == file.invalid_etag and (
            file.is_lost
            or (
                not any(record.find_changes(_index_rules(file.rules), self.history))
                and record.reminder_seconds == _get_reminder_seconds(file)
                and (not self.rate_exclusion or record.exclusions == self._redact_exclusions(file))
            )
        )

    def _record_file(self, record: RuleRecord | None, file: RuleFile) -> tuple[RuleRecord, list[Notice]]:
        """Return the record of this file, and a notice for each change."""
        notices = []
        if file.invalid_etag not in ("", record and record.invalid_etag):
            notices.append(Notice(kind="corruptObject", message=self._redact(file.problem)))
        if record and file.is_lost:
            return record.model_copy(update={"invalid_etag": file.invalid_etag}), notices
        record, changes = self._record_rules(record, _index_rules(file.rules))
        seconds = _get_reminder_seconds(file)
        notices += (*changes, *_iter_reminder_notices(record.reminder_seconds, seconds))
        exclusions = record.exclusions
        if self.rate_exclusion:
            exclusions = self._redact_exclusions(file)
            notices += _iter_exclusion_notices(record.exclusions, exclusions, self.rate_exclusion)
        update = {"invalid_etag": file.invalid_etag, "reminder_seconds": seconds, "exclusions": exclusions}
        return record.model_copy(update=update), notices

    def _record_rules(
        self, record: RuleRecord | None, rules: Mapping[str, FileRule]
    ) -> tuple[RuleRecord, list[Notice]]:
        """Return the record with these rules, and a notice for each change."""
        texts, now = {key: self._describe(rule) for key, rule in rules.items()}, format_timestamp(self.now)
        record = record or RuleRecord(
            uri=self.control.ignore_rules_uri, changed_at=now, rules=texts, inherited=[*texts]
        )
        added, removed = record.find_changes(rules, self.history)
        notices = [
            *(
                _build_notice(
                    f"New rule in line {rules[key].line}", texts[key], rate_rule(rules[key], rules.values())
                )
                for key in added
            ),
            *(_build_notice("Removed rule", text, SeverityLevel.LOW) for text in removed.values()),
        ]
        update = {
            "changed_at": now if notices else record.changed_at,
            # Each scan knows other secrets, so a description stays as it was first redacted.
            "rules": {key: record.rules.get(key, text) for key, text in texts.items()},
            "inherited": [key for key in record.inherited if key in rules and key not in added],
            "seen": record.add_seen([*rules, *removed]),
        }
        return record.model_copy(update=update), notices

    def _update_record(self, update: Callable[[RuleRecord | None, list[Notice]], R]) -> R:
        """Save and return what `update` makes of the record. For a corrupt one, it gets None and a notice."""
        key = build_rule_record_key(self.control.ignore_rules_uri)
        for _ in range(_MAX_ATTEMPTS):
            stored, record, notices = get_versioned(self.bucket, key), None, []
            try:
                record = None if stored.body is None else RuleRecord.parse(stored.body)
            except InvalidObjectError as error:
                notices.append(preserve_invalid(self.bucket, key, error, self.corrupt_prefix))
            updated = update(record, notices)
            if (
                updated is None
                or updated == record
                or put_if_unchanged(self.bucket, key, updated.to_json_bytes(), stored.etag)
            ):
                return updated
        raise PublishError(
            f"s3://{self.bucket.name}/{key} could not be updated. Check that the role may read it."
        )

    def _describe(self, rule: FileRule) -> str:
        stacks = "" if rule.stack == "*" else f" (only in stacks named {rule.stack})"
        return self._redact(describe_rule(rule) + stacks)

    def _redact(self, text: str) -> str:
        return shorten(self.redactor.sanitize_text(text), _MAX_TEXT_LENGTH)

    def _redact_exclusions(self, file: RuleFile) -> list[Exclusion]:
        return [item.model_copy(update={"reason": self._redact(item.reason)}) for item in file.exclusions]


def _iter_exclusion_notices(
    before: Sequence[Exclusion], after: Sequence[Exclusion], rate: ExclusionRater
) -> Iterator[Notice]:
    old, new = ({item.patterns: item for item in items} for items in (before, after))
    for added in (item for key, item in new.items() if key not in old):
        level, extent = rate(added)
        text = f"{added.scope} ({added.reason}). Its scans and alerts stop. {extent}"
        yield _build_notice("New exclusion", text, level)
    for removed in (item for key, item in old.items() if key not in new):
        yield _build_notice("Removed exclusion", removed.scope, SeverityLevel.LOW)


def _get_reminder_seconds(file: RuleFile) -> dict[SeverityLevel, int]:
    return {level: int(interval.total_seconds()) for level, interval in file.reminders.items()}


def _iter_reminder_notices(*settings: Mapping[SeverityLevel, int]) -> Iterator[Notice]:
    """Yield a notice for each interval that is longer in the second of two settings."""
    for level, default in REMINDER_INTERVALS.items():
        old, new = (seconds.get(level, default.total_seconds()) / 3600 for seconds in settings)
        if new > old:
            text = f"{level} findings, from {round(old, 2):,g} to {round(new, 2):,g} hours"
            severity = SeverityLevel.HIGH if level.is_at_least(SeverityLevel.HIGH) else SeverityLevel.LOW
            yield _build_notice("Longer reminder interval", text, severity)


def _index_rules(rules: Sequence[FileRule]) -> dict[str, FileRule]:
    return {identify_rule(rule): rule for rule in rules}


def _build_notice(change: str, text: str, level: SeverityLevel) -> Notice:
    return Notice(kind="rulesChanged", message=f"{change}: {text}", severity=level)
