"""Renders a message about several stacks, or about problems, as an SNS alert.

Each cause has a heading and a few examples. The rarest values come first, so that one edit cannot hide among
many that look alike.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import cache, partial
from typing import Any, Final

from driftwarden.core.advice import format_cli_command
from driftwarden.core.construct_paths import shorten_path
from driftwarden.core.errors import PublishError
from driftwarden.core.exit_codes import DRIFTED, INCOMPLETE, combine_exit_codes
from driftwarden.core.formatting.names import format_count, join_names
from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.formatting.truncate import shorten_middle
from driftwarden.core.grouping import group_by
from driftwarden.core.managed_stacks import find_managing_tool
from driftwarden.core.model import SeverityLevel, StackId
from driftwarden.findings.facts import Problem
from driftwarden.findings.history import FindingHistory
from driftwarden.findings.model import COVERAGE_GAP_ID, SCAN_FAILURE_ID, TrackedFinding
from driftwarden.notifications.alert.changes import find_findings, get_report_key
from driftwarden.notifications.alert.content import build_finding_fields
from driftwarden.notifications.alert.introduction import format_extent, list_introduction
from driftwarden.notifications.alert.message import Alert, fit_to_sns_limit, format_subject
from driftwarden.notifications.alert.summary import Headline
from driftwarden.notifications.alert.text import format_change
from driftwarden.notifications.causes import Cause, Route, Update
from driftwarden.notifications.context import SenderContext
from driftwarden.notifications.grouping import Message
from driftwarden.reports.display import format_levels
from driftwarden.reports.document import Notice
from driftwarden.reports.sentence import remove_details

_KINDS: Final = (
    "destroyed",
    "drift",
    "failed",
    "incomplete",
    "accepted",
    "fleet",
    "account",
    "notice",
    "undelivered",
    "ended",
)
"""The first that applies is the alert's `kind`."""
_TOPICS: Final = {
    SCAN_FAILURE_ID: "Failed scan",
    COVERAGE_GAP_ID: "Incomplete scan",
    "stackDestroyed": "Deletion",
}
_LIST_LIMITS: Final = (60, 20, 5)
_MAX_CAUSES: Final = 5
"""The text has this many causes, or all critical ones if there are more."""
_EXAMPLES_BY_CAUSE_COUNT: Final = {1: 5, 2: 3, 3: 2}
_MAX_ACCOUNTS: Final = 10
_NAMES_PER_ENTRY: Final = 4
"""A name is short, so an alert names this many stacks for each entry that its lists may have."""
_NAME_LENGTH: Final = 80
_TEXT_LENGTH: Final = 240
_MESSAGE_LENGTH: Final = 900
"""The message of a problem or notice ends with the remedy, so it is cut later."""
_MAX_FILTER_VALUES: Final = 500


def build_grouped_alert(message: Message, context: SenderContext) -> Alert:
    """Build the alert for a message, with the attributes that the alerts of its stacks would have."""
    return fit_to_sns_limit(_GroupedAlert(message, context).build, _LIST_LIMITS)


class _GroupedAlert:
    """The updates of a message by cause, most severe first. Only the histories of examples are loaded."""

    def __init__(self, message: Message, context: SenderContext) -> None:
        self._message, self._context = message, context
        self._groups = sorted(
            map(_sort_rarest_first, group_by(message.updates, lambda update: update.cause).values()),
            key=lambda group: (group[0].cause.rank, -len(group)),
        )
        self._find = cache(self._load_finding)

    def build(self, limit: int) -> Alert:
        message, groups, page = self._message, self._groups, self._context.page
        lines, steps = [*list_introduction(message), *self._iter_lines(limit)], self._list_steps()
        attributes, headline = _build_attributes(message), self._build_headline()
        # Each cause is represented before any has its second finding.
        ranked = sorted(
            (pair for group in groups for pair in enumerate(group[:limit])), key=lambda pair: pair[0]
        )
        stacks = _list_stacks([update for group in groups for update in group])
        payload = {
            "schemaVersion": 3,
            **{name: value for name, value in attributes.items() if isinstance(value, str)},
            "exitStatus": int(str(attributes["exitStatus"])),
            "repeat": attributes["repeat"] == "true",
            "grouping": message.grouping or "cause",
            "fleet": self._context.name,
            "headline": headline.format(),
            "stackCount": len(stacks),
            "stacks": [stack.description for stack in stacks[: limit * _NAMES_PER_ENTRY]],
            "updateCount": len(message.updates),
            "causes": [_build_cause_fields(group) for group in groups[:limit]],
            "findings": [self._build_update_fields(update) for _, update in ranked[:limit]],
            "notes": lines,
            "nextSteps": steps,
            **({"page": page.uri} if page else {}),
        }
        label = message.grouping if message.grouping in ("inventory", "reminder") else attributes["kind"]
        return Alert(
            subject=format_subject(
                str(attributes.get("severity", "info")), str(label), self._context.name, headline
            ),
            text="\n".join((*lines, "", *steps, *([f"Report: {page.console_url}"] if page else []))),
            json=dumps(payload).decode(),
            attributes=attributes,
        )

    def _load_finding(self, update: Update) -> TrackedFinding | None:
        # Without its history, an example still names the stack and the cause.
        with suppress(PublishError):
            if update.stack and update.is_about_stack:
                return next(find_findings(self._context.load_history(update.stack).record, [update]))
        return None

    def _iter_lines(self, limit: int) -> Iterator[str]:
        groups = self._groups
        must_show = sum(group[0].cause.is_critical or group[0].cause.kind == "destroyed" for group in groups)
        shown = groups[: min(max(_MAX_CAUSES, must_show), limit)]
        for group in shown:
            distinct = group_by(group, lambda update: (update.stack or update.id, update.variant))
            examples = [same[0] for same in distinct.values()][: _EXAMPLES_BY_CAUSE_COUNT.get(len(shown), 1)]
            yield self._format_heading(group)
            yield from self._iter_examples(examples)
            yield from self._iter_rest(group, examples, limit)
        if rest := [update.cause.level for group in groups[len(shown) :] for update in group]:
            yield f"... and {format_levels(rest)} with other causes."

    def _iter_rest(self, group: Sequence[Update], examples: Sequence[Update], limit: int) -> Iterator[str]:
        """Count what has no example. A stack that was deleted or had a critical change is also named."""
        first, shown = group[0], {update.stack for update in examples}
        names = [shorten_middle(s.name, _NAME_LENGTH) for s in _list_stacks(group) if s not in shown]
        must_name = first.cause.kind == "destroyed" or (first.cause.is_critical and first.change != "open")
        more = format_count(len(names), "more stack")
        if names and must_name:
            yield f"  ... and {more}: {join_names(names, limit * _NAMES_PER_ENTRY)}."
        elif names and len(self._groups) == 1:
            yield f"  ... and {more}."
        elif first.stack is None and len(group) > len(examples):
            yield f"  ... and {len(group) - len(examples):,} more."

    def _format_heading(self, group: Sequence[Update]) -> str:
        """Format `HIGH: SQS::Queue Policy in 8 stacks of 2 accounts, with 2 different values: reason`."""
        cause, finding = group[0].cause, self._find(group[0])
        level = f"Was {cause.level}" if cause.is_over else cause.level.upper()
        values = len({update.variant for update in group}) if cause.kind in ("drift", "accepted") else 1
        variants = f", with {values:,} different values" if values > 1 and _list_stacks(group)[1:] else ""
        is_end = cause.kind == "ended" and group[0].change != "transient"
        reason = finding and (finding.end_reason if is_end else finding.reason)
        suffix = f": {shorten_middle(reason, _TEXT_LENGTH)}" if reason else ""
        accounts = [*dict.fromkeys(account for update in group for account in update.other_accounts)]
        named = f" Other accounts: {join_names(accounts, _MAX_ACCOUNTS)}." if accounts else ""
        return f"{level}: {_format_topic(cause)}{_format_scope(group)}{variants}{suffix}.{named}"

    def _build_headline(self) -> Headline:
        """Use the sentence that all findings share, or else the rarest one of the most severe cause."""
        message, groups = self._message, self._groups
        if not groups:
            return Headline("nothing is open")
        if message.grouping == "deleted":
            names = [stack.name for stack in _list_stacks(message.updates)]
            return Headline(f"{len(names):,} stacks were deleted: {', '.join(names[:_MAX_ACCOUNTS])}")
        first, texts = groups[0][0], [_format_topic(groups[0][0].cause)]
        if first.cause.kind == "drift" or first.change == "transient":
            prefix = "has ended: " if first.change == "transient" else ""
            findings = filter(None, map(self._find, groups[0][: _LIST_LIMITS[0]]))
            texts = [*dict.fromkeys(prefix + remove_details(f.description) for f in findings)] or texts
        if first.stack is None and isinstance(first.item, Notice):
            texts = [
                update.item.message.rstrip(".") for update in groups[0] if isinstance(update.item, Notice)
            ]
        if not (texts[1:] or groups[1:]):
            return Headline(texts[0], counts=_format_scope(message.updates))
        noun = "finding" if message.grouping in ("inventory", "reminder") else "update"
        stacks = len(_list_stacks(message.updates))
        scope = f" in {format_count(stacks, 'stack')}" if stacks else ""
        return Headline(f"{format_count(len(message.updates), noun)}{scope}, such as: {texts[0]}")

    def _iter_examples(self, examples: Sequence[Update]) -> Iterator[str]:
        """Yield a line for each example, and one with its details unless the previous one had the same."""
        previous = None
        for update in examples:
            is_repeated, previous = update.variant == previous, update.variant
            details = "" if update.stack and is_repeated else self._format_details(update)
            if update.stack:
                yield f"  {self._format_example(update, update.stack)}"
            if details:
                yield f"{'    ' if update.stack else '  '}{details}"

    def _format_example(self, update: Update, stack: StackId) -> str:
        text = f"{shorten_middle(stack.name, _NAME_LENGTH)}, {stack.region}, account {stack.account}"
        if (finding := self._find(update)) and finding.type:
            name = shorten_path(finding.construct_path) or finding.logical_id
            text += f": {shorten_middle(name, _NAME_LENGTH)} ({finding.get_id(stack)})"
        if finding and finding.who and (finding.is_open or update.change == "transient"):
            text += f", changed by {shorten_middle(finding.who.summary, _NAME_LENGTH)}"
        if tool := find_managing_tool(stack.ref):
            text += f", managed by {tool.name}"
        return text

    def _format_details(self, update: Update) -> str:
        if isinstance(update.item, Notice | Problem):
            return shorten_middle(update.item.message, _MESSAGE_LENGTH)
        if not (update.stack and (finding := self._find(update))):
            return ""
        if update.change == "transient":
            return f"Seen at {finding.last_seen}. It has ended: {finding.end_reason}."
        if not finding.is_open:
            return shorten_middle(finding.end_reason, _TEXT_LENGTH) if update.cause.kind == "accepted" else ""
        history = self._context.load_history(update.stack).record
        if not finding.type and (last := history.last_scan):
            return shorten_middle(last.problem or "".join(last.gaps[:1]), _MESSAGE_LENGTH)
        return (
            ""
            if update.change == "open"
            else shorten_middle(self._format_change(history, finding), _TEXT_LENGTH)
        )

    def _format_change(self, history: FindingHistory, finding: TrackedFinding) -> str:
        if stored := self._context.load_report(get_report_key(history, finding)):
            for reported in stored.document.findings:
                if stored.document.get_key(reported) == finding.key:
                    return format_change(build_finding_fields(stored.document, reported))
        return finding.path

    def _list_steps(self) -> list[str]:
        """List the commands. None reverts: `explain` knows what applies to each stack."""
        command, steps = partial(format_cli_command, self._context.deployment), []
        first = self._groups[0][0] if self._groups else None
        if first and first.stack and first.cause.kind == "drift" and (finding := self._find(first)):
            finding_id = finding.get_id(first.stack)
            if tool := find_managing_tool(first.stack.ref):
                steps.append(f"For a stack managed by {tool.name}: {tool.advice}.")
            steps.append(f"Details of one: {command('explain', finding_id)}")
            if finding.level is SeverityLevel.LOW and finding.path.startswith("Tags."):
                ignore = command("ignore", finding_id, "--all-stacks", "--reason", "added by another tool")
                steps.append(f"Ignore this tag everywhere: {ignore}")
        if any(group[0].cause.kind in ("failed", "fleet", "account") for group in self._groups):
            steps.append(f"Check the deployment: {command('doctor')}")
        account = self._context.topics[Route.TOPIC].split(":")[4]
        return [
            *steps,
            f"All open findings: {command('status')}",
            f"Run these in account {account}.",
        ]

    def _build_update_fields(self, update: Update) -> dict[str, Any]:
        stack, finding = update.stack, self._find(update)
        fields = {"stack": stack.name, "region": stack.region, "account": stack.account} if stack else {}
        if stack and finding:
            fields |= {"id": finding.get_id(stack), "logicalId": finding.logical_id, "type": finding.type}
            fields |= {"path": finding.path, "state": finding.state.value, "summary": finding.description}
        fields = {name: shorten_middle(text, _TEXT_LENGTH) for name, text in fields.items()}
        if isinstance(update.item, Notice | Problem):
            fields["message"] = shorten_middle(update.item.message, _MESSAGE_LENGTH)
        severity = {"level": update.cause.level.value, **({"reason": finding.reason} if finding else {})}
        return {**fields, "update": update.change, "severity": severity}


def _sort_rarest_first(group: Sequence[Update]) -> list[Update]:
    """Start with one update for each value, so that the examples show as many values as possible."""
    counts = Counter(update.other_accounts for update in group)
    by_value = group_by(group, lambda update: (update.variant, update.other_accounts))
    variants = sorted(by_value.values(), key=lambda same: (counts[same[0].other_accounts], len(same)))
    return [*(updates[0] for updates in variants), *(u for updates in variants for u in updates[1:])]


def _list_stacks(updates: Sequence[Update]) -> list[StackId]:
    return list(dict.fromkeys(update.stack for update in updates if update.stack))


def _format_scope(updates: Sequence[Update]) -> str:
    stacks = _list_stacks(updates)
    return f" in {format_extent(len(stacks), len({stack.account for stack in stacks}))}" if stacks else ""


def _format_topic(cause: Cause) -> str:
    topic = shorten_middle(_TOPICS.get(cause.topic, cause.topic.removeprefix("AWS::")), _NAME_LENGTH)
    if cause.rule == "ended":
        return f"has ended: {topic}"
    suffix = {"accepted": f" {cause.rule}", "ended": " ended", "notice": " notice"}
    return topic + suffix.get(cause.kind, "")


def _build_attributes(message: Message) -> dict[str, str | list[str]]:
    updates = message.updates
    stacks, causes = _list_stacks(updates), {update.cause for update in updates}
    kind = min((cause.kind for cause in causes), key=_KINDS.index, default="notice")
    blind = (u.item for u in updates if isinstance(u.item, Problem) and not u.item.ended_at)
    status = combine_exit_codes(
        *{update.exit_status for update in updates},
        *{
            DRIFTED if problem.is_lost_watch else INCOMPLETE
            for problem in blind
            if problem.kind != "undelivered"
        },
    )
    levels = {cause.level for cause in causes if not cause.is_over}
    values = {
        "stack": [stack.name for stack in stacks],
        "region": [stack.region for stack in stacks],
        "account": [stack.account for stack in stacks]
        or [u.id for u in updates if u.cause.kind == "account"],
        "source": [stack.source.value for stack in stacks],
        "owner": [message.owner],
        "kind": ["resolved" if kind == "ended" and not (levels or status) else kind],
        "severity": [level.value for level in SeverityLevel if level in levels][:1],
        "change": [change := _get_change(updates, kind)],
        "exitStatus": [str(status)],
        "repeat": ["true" if change == "persisting" else "false"],
    }
    # The attributes count towards the size limit of the message.
    distinct = {
        name: [
            shorten_middle(text, 255) for text, _ in Counter(texts).most_common(_MAX_FILTER_VALUES) if text
        ]
        for name, texts in values.items()
    }
    return {name: texts if texts[1:] else texts[0] for name, texts in distinct.items() if texts}


def _get_change(updates: Sequence[Update], kind: str) -> str:
    changes = {update.change for update in updates}
    if changes <= {"open"}:
        return "persisting"
    if kind == "accepted":
        return kind
    if changes == {"ended"}:
        return "resolved"
    return "changed" if changes <= {"changed", "raised", "ended"} else "new"


def _build_cause_fields(group: Sequence[Update]) -> dict[str, Any]:
    cause, stacks = group[0].cause, _list_stacks(group)
    return {
        "kind": cause.kind,
        "severity": cause.level.value,
        "topic": _format_topic(cause),
        "stackCount": len(stacks),
        "accountCount": len({stack.account for stack in stacks}),
    }
