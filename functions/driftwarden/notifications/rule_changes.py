"""Announces a change of an ignore file once, however many stacks use the file.

The scan that first sees a change queues it in the file's `RuleRecord` with a conditional write, and sends it.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

from driftwarden.aws.clients import Clients
from driftwarden.core.errors import NoSubscriber, PublishError
from driftwarden.core.formatting.timestamps import format_timestamp, parse_timestamp
from driftwarden.core.formatting.truncate import shorten
from driftwarden.core.ignore_rules import FileRule
from driftwarden.core.model import SeverityLevel, StackId
from driftwarden.core.versioned import InvalidObjectError
from driftwarden.reports.document import Notice
from driftwarden.reports.history.model import FindingHistory
from driftwarden.reports.history.rules import RuleRecord, describe_rule, identify_rule
from driftwarden.reports.history.store import load_history
from driftwarden.reports.storage.conditional import get_versioned, put_if_unchanged
from driftwarden.reports.storage.corrupt import preserve_invalid
from driftwarden.reports.storage.keys import build_corrupt_prefix, build_rule_record_key
from driftwarden.reports.storage.s3 import ReportBucket
from driftwarden.scan.rule_checks import rate_rule
from driftwarden.secrets.redact import Redactor
from driftwarden.state.control import ControlStore

_SEND_TIMEOUT: Final = timedelta(minutes=5)
"""After this time, another scan sends the changes, because the first one may have crashed."""
_MAX_ATTEMPTS: Final = 5
_MESSAGES_PER_HOUR: Final = 10
_MAX_TEXT_LENGTH: Final = 1_200


@dataclass(frozen=True, slots=True, kw_only=True)
class RuleChangeAnnouncer:
    """Sends the changes of the ignore file in `control` to the default topic and to chat.

    Methods raise `PublishError` if S3 or SNS fails. The next scan of any stack then tries again.
    """

    clients: Clients
    bucket: ReportBucket
    control: ControlStore
    stack: StackId
    redactor: Redactor
    topic_arn: str
    chat_topic_arn: str | None
    now: datetime

    def claim(self, rules: Sequence[FileRule]) -> list[Notice] | None:
        """Queue the file's changes, and return the notices that this scan must `send`.

        None means that the file has changed too often, so a later scan must send them together.
        Call it with the `rules` that the scan used, before the scan updates its finding history.

        Raises:
            StateError, ConfigurationError: The file could not be read again.
        """
        history, hour_ago = load_history(self.bucket, self.stack).history, self.now - timedelta(hours=1)
        scanned = _index_rules(rules)
        claimed: list[Notice] | None = []

        def update(record: RuleRecord | None, notices: list[Notice]) -> RuleRecord:
            nonlocal claimed
            # The scan's rules can be older than the record. A read that follows the record's cannot.
            is_current = record and not any(record.find_changes(scanned, history))
            current = scanned if is_current else _index_rules(self.control.load_ignore_rules())
            record, changes = self._record_rules(record, current, history)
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

        self._update_record(update)
        return claimed

    def send(self, notices: Sequence[Notice]) -> None:
        """Publish claimed notices as one message. They stay due unless a subscriber or chat receives it."""
        # Imported lazily: most scans send no alert.
        from driftwarden.notifications.alert.rules import build_rules_alert
        from driftwarden.notifications.sinks.chat import build_text_message
        from driftwarden.notifications.sinks.sns import publish_alert, publish_to_chat

        alert = build_rules_alert(self.control.ignore_rules_uri, self.stack.source, notices)
        sent: Sequence[Notice] = ()

        def post_to_chat() -> bool:
            message, topic = build_text_message(alert, "The ignore file has the rest."), self.chat_topic_arn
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

    def _record_rules(
        self, record: RuleRecord | None, rules: Mapping[str, FileRule], history: FindingHistory
    ) -> tuple[RuleRecord, list[Notice]]:
        """Return the record with these rules, and a notice for each change."""
        texts, now = {key: self._describe(rule) for key, rule in rules.items()}, format_timestamp(self.now)
        record = record or RuleRecord(
            uri=self.control.ignore_rules_uri, changed_at=now, rules=texts, inherited=[*texts]
        )
        added, removed = record.find_changes(rules, history)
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

    def _update_record(self, update: Callable[[RuleRecord | None, list[Notice]], RuleRecord | None]) -> None:
        """Save what `update` makes of the record. For a corrupt one, it receives None and a notice."""
        key = build_rule_record_key(self.control.ignore_rules_uri)
        for _ in range(_MAX_ATTEMPTS):
            stored, record, notices = get_versioned(self.bucket, key), None, []
            try:
                record = None if stored.body is None else RuleRecord.parse(stored.body)
            except InvalidObjectError as error:
                notices.append(preserve_invalid(self.bucket, key, error, build_corrupt_prefix(self.stack)))
            updated = update(record, notices)
            if (
                not updated
                or updated == record
                or put_if_unchanged(self.bucket, key, updated.to_json_bytes(), stored.etag)
            ):
                return
        raise PublishError(
            f"s3://{self.bucket.name}/{key} could not be updated. Check that the role may read it."
        )

    def _describe(self, rule: FileRule) -> str:
        stacks = "" if rule.stack == "*" else f" (only in stacks named {rule.stack})"
        return shorten(self.redactor.sanitize_text(describe_rule(rule) + stacks), _MAX_TEXT_LENGTH)


def _index_rules(rules: Sequence[FileRule]) -> dict[str, FileRule]:
    return {identify_rule(rule): rule for rule in rules}


def _build_notice(change: str, text: str, level: SeverityLevel) -> Notice:
    return Notice(kind="rulesChanged", message=f"{change}: {text}", severity=level)
