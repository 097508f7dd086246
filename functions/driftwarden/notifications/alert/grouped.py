"""Renders a fleet's message about several stacks as an SNS alert.

Each cause has a heading and a few example stacks. The rarest values come first, so that one edit cannot hide
among many that look alike.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any, Final

from driftwarden.core.advice import format_cli_command
from driftwarden.core.construct_paths import shorten_path
from driftwarden.core.exit_codes import CLEAN, DRIFTED, INCOMPLETE
from driftwarden.core.formatting.names import format_count, join_names
from driftwarden.core.formatting.safe_json import dumps
from driftwarden.core.formatting.truncate import shorten_middle
from driftwarden.core.grouping import group_by
from driftwarden.core.managed_stacks import find_managing_tool
from driftwarden.core.model import SeverityLevel
from driftwarden.findings.model import COVERAGE_GAP_ID, SCAN_FAILURE_ID, FindingHistory
from driftwarden.notifications.alert.content import build_finding_fields
from driftwarden.notifications.alert.message import Alert, fit_to_sns_limit, format_subject
from driftwarden.notifications.alert.summary import Headline
from driftwarden.notifications.alert.text import format_change
from driftwarden.notifications.causes import Cause, Update
from driftwarden.notifications.grouping import Message
from driftwarden.reports.display import format_levels
from driftwarden.reports.document import Notice, ScanReport
from driftwarden.reports.sentence import remove_details
from driftwarden.reports.storage.location import ReportLocation

_KINDS: Final = ("drift", "failed", "incomplete", "accepted", "notice", "undelivered", "ended")
"""The first that applies is the alert's `kind`."""
_TOPICS: Final = {SCAN_FAILURE_ID: "Failed scan", COVERAGE_GAP_ID: "Incomplete scan"}
_LIST_LIMITS: Final = (60, 20, 5)
_MAX_CAUSES: Final = 5
"""The text has this many causes, or all critical ones if there are more."""
_EXAMPLES_BY_CAUSE_COUNT: Final = {1: 5, 2: 3, 3: 2}
_MAX_ACCOUNTS: Final = 10
_NAME_LENGTH: Final = 80
_TEXT_LENGTH: Final = 240
_MAX_FILTER_VALUES: Final = 500


@dataclass(frozen=True, slots=True, kw_only=True)
class FleetContext:
    """What a grouped alert says about its fleet.

    Attributes:
        location: The deployment's account and region.
        page: The fleet's status page.
        load_report: Returns the report of the last scan that found an update, or None if it is unavailable.
    """

    fleet: str
    deployment: str
    location: tuple[str, str]
    page: ReportLocation
    load_report: Callable[[Update], ScanReport | None]


def build_grouped_alert(message: Message, context: FleetContext) -> Alert:
    """Build the alert for a message, with the attributes that the alerts of its stacks would have."""
    return fit_to_sns_limit(partial(_build_with_limit, message, context), _LIST_LIMITS)


def _build_with_limit(message: Message, context: FleetContext, limit: int) -> Alert:
    groups = sorted(
        map(_sort_rarest_first, group_by(message.updates, lambda update: update.cause).values()),
        key=lambda group: (group[0].cause.rank, -len(group)),
    )
    shown = groups[: min(max(_MAX_CAUSES, sum(group[0].is_critical for group in groups)), limit)]
    count = _EXAMPLES_BY_CAUSE_COUNT.get(len(shown), 1)
    lines = [*message.introduction]
    for group in shown:
        lines += (_format_heading(group), *_iter_examples(message, context, _select_examples(group, count)))
    if len(groups) == 1 and (more := len(_list_stacks(groups[0])) - count) > 0:
        lines.append(f"  ... and {format_count(more, 'more stack')}.")
    if rest := [update.cause.level for group in groups[len(shown) :] for update in group]:
        lines.append(f"... and {format_levels(rest)} with other causes.")
    attributes, steps = _build_attributes(message), _list_steps(groups[0][0], context)
    # Each cause is represented before any has its second finding.
    ranked = sorted(
        ((rank, update) for group in groups for rank, update in enumerate(group)), key=lambda p: p[0]
    )
    headline = _build_headline(message, groups)
    payload = {
        "schemaVersion": 3,
        **{name: value for name, value in attributes.items() if isinstance(value, str)},
        "exitStatus": int(str(attributes["exitStatus"])),
        "repeat": message.grouping == "reminder",
        "grouping": message.grouping or "cause",
        "fleet": context.fleet,
        "headline": headline.format(),
        "stackCount": len(_list_stacks(message.updates)),
        "updateCount": len(message.updates),
        "causes": [_build_cause_fields(group) for group in groups[:limit]],
        "findings": [_build_update_fields(update) for _, update in ranked[:limit]],
        "notes": lines,
        "nextSteps": steps,
        "page": context.page.uri,
    }
    label = message.grouping if message.grouping in ("inventory", "reminder") else attributes["kind"]
    level = attributes.get("severity") or ("info" if payload["change"] == "resolved" else "warning")
    return Alert(
        subject=format_subject(str(level), str(label), context.fleet, headline),
        text="\n".join((*lines, "", *steps, f"Report: {context.page.console_url}")),
        json=dumps(payload).decode(),
        attributes=attributes,
    )


def _sort_rarest_first(group: Sequence[Update]) -> list[Update]:
    """Start with one update for each value, so that the examples show as many values as possible."""
    counts = Counter(update.other_accounts for update in group)
    by_value = group_by(group, lambda update: (update.variant, update.other_accounts))
    variants = sorted(by_value.values(), key=lambda same: (counts[same[0].other_accounts], len(same)))
    return [*(updates[0] for updates in variants), *(u for updates in variants for u in updates[1:])]


def _select_examples(group: Sequence[Update], count: int) -> list[Update]:
    distinct = group_by(group, lambda update: (update.history.stack_id, update.variant))
    return [updates[0] for updates in distinct.values()][:count]


def _list_stacks(updates: Sequence[Update]) -> list[FindingHistory]:
    return list({update.history.stack_id: update.history for update in updates}.values())


def format_extent(stacks: int, accounts: int) -> str:
    """Format `200 stacks of 3 accounts`."""
    return f"{format_count(stacks, 'stack')} of {format_count(accounts, 'account')}"


def _format_scope(updates: Sequence[Update]) -> str:
    stacks = _list_stacks(updates)
    return format_extent(len(stacks), len({history.account for history in stacks}))


def _format_topic(cause: Cause) -> str:
    topic = shorten_middle(_TOPICS.get(cause.topic, cause.topic.removeprefix("AWS::")), _NAME_LENGTH)
    suffix = {"accepted": f" {cause.rule}", "ended": " ended", "notice": " notice"}
    return topic + suffix.get(cause.kind, "")


def _format_heading(group: Sequence[Update]) -> str:
    """Format `HIGH: SQS::Queue Policy in 8 stacks of 2 accounts, with 2 different values: reason`."""
    cause, finding = group[0].cause, group[0].finding
    level = f"Was {cause.level}" if cause.is_over else cause.level.upper()
    values = len({update.variant for update in group}) if cause.kind in ("drift", "accepted") else 1
    variants = f", with {values:,} different values" if values > 1 and _list_stacks(group)[1:] else ""
    reason = finding and (finding.end_reason if cause.kind == "ended" else finding.reason)
    suffix = f": {shorten_middle(reason, _TEXT_LENGTH)}" if reason else ""
    accounts = [*dict.fromkeys(account for update in group for account in update.other_accounts)]
    named = f" Other accounts: {join_names(accounts, _MAX_ACCOUNTS)}." if accounts else ""
    return f"{level}: {_format_topic(cause)} in {_format_scope(group)}{variants}{suffix}.{named}"


def _build_headline(message: Message, groups: Sequence[Sequence[Update]]) -> Headline:
    """Use the sentence that all findings share, or else that of the rarest one of the most severe cause."""
    first, scope = groups[0][0], f" in {_format_scope(message.updates)}"
    noun = "finding" if message.grouping in ("inventory", "reminder") else "update"
    count = format_count(len(message.updates), noun)
    if first.cause.kind != "drift":
        return Headline(count if groups[1:] else _format_topic(first.cause), counts=scope)
    text, *others = dict.fromkeys(remove_details(u.finding.description) for u in groups[0] if u.finding)
    if others or groups[1:]:
        return Headline(
            f"{count} in {format_count(len(_list_stacks(message.updates)), 'stack')}, such as: {text}"
        )
    return Headline(text, counts=scope)


def _iter_examples(message: Message, context: FleetContext, examples: Sequence[Update]) -> Iterator[str]:
    """Yield a line for each example, and one with its details unless the previous example had the same."""
    previous = None
    for update in examples:
        history, finding = update.history, update.finding
        text = f"  {shorten_middle(history.stack, _NAME_LENGTH)}, {history.region}, account {history.account}"
        if finding and finding.type:
            name = shorten_path(finding.construct_path) or finding.logical_id
            text += f": {shorten_middle(name, _NAME_LENGTH)} ({history.get_id(finding)})"
        if finding and finding.is_open and finding.who:
            text += f", changed by {shorten_middle(finding.who.summary, _NAME_LENGTH)}"
        if tool := find_managing_tool(history.stack_id.ref):
            text += f", managed by {tool.name}"
        yield text
        is_repeated, previous = update.variant == previous, update.variant
        if (
            not is_repeated
            and message.grouping != "reminder"
            and (details := _format_details(update, context))
        ):
            yield f"    {shorten_middle(details, _TEXT_LENGTH)}"


def _format_details(update: Update, context: FleetContext) -> str:
    finding, last_scan = update.finding, update.history.last_scan
    if isinstance(update.item, Notice):
        return update.item.message
    if finding is None or not finding.is_open:
        return finding.end_reason if finding and update.cause.kind == "accepted" else ""
    if not finding.type:
        return (last_scan.problem or "".join(last_scan.gaps[:1])) if last_scan else ""
    report = context.load_report(update)
    for reported in report.findings if report else ():
        if report and report.get_key(reported) == finding.key:
            return format_change(build_finding_fields(report, reported))
    return finding.path


def _list_steps(first: Update, context: FleetContext) -> list[str]:
    """List the commands. None reverts: `explain` knows what applies to each stack."""
    command, (account, _) = partial(format_cli_command, context.deployment), context.location
    finding = first.finding if first.cause.kind == "drift" else None
    tool = finding and find_managing_tool(first.history.stack_id.ref)
    finding_id = first.history.get_id(finding) if finding else ""
    is_tag = finding and finding.level is SeverityLevel.LOW and finding.path.startswith("Tags.")
    ignore = command("ignore", finding_id, "--all-stacks", "--reason", "added by another tool")
    return [
        *([f"For a stack managed by {tool.name}: {tool.advice}."] if tool else []),
        f"All open findings: {command('status')}",
        *([f"Details of one: {command('explain', finding_id)}"] if finding else []),
        *([f"Ignore this tag everywhere: {ignore}"] if is_tag else []),
        f"Run these in account {account}.",
    ]


def _build_attributes(message: Message) -> dict[str, str | list[str]]:
    stacks, causes = _list_stacks(message.updates), {update.cause for update in message.updates}
    kind = min((cause.kind for cause in causes), key=_KINDS.index)
    remaining = [f for history in stacks for f in history.open_findings if f.is_drift]
    statuses = {INCOMPLETE if f.logical_id == COVERAGE_GAP_ID else DRIFTED for f in remaining}
    levels = {
        cause.level for cause in causes if not cause.is_over and cause.kind not in ("failed", "incomplete")
    }
    values = {
        "stack": [history.stack for history in stacks],
        "region": [history.region for history in stacks],
        "account": [history.account for history in stacks],
        "source": [history.source.value for history in stacks],
        "owner": [message.owner] if message.owner else [history.owner for history in stacks],
        "kind": ["resolved" if all(cause.is_over for cause in causes) and not remaining else kind],
        "severity": [level.value for level in SeverityLevel if level in levels][:1],
        "change": [_get_change(message, kind)],
        "exitStatus": [str(min(statuses, default=CLEAN))],
        "repeat": ["true" if message.grouping == "reminder" else "false"],
    }
    # The attributes count towards the size limit of the message.
    distinct = {
        name: [
            shorten_middle(text, 255) for text, _ in Counter(texts).most_common(_MAX_FILTER_VALUES) if text
        ]
        for name, texts in values.items()
    }
    return {name: texts if texts[1:] else texts[0] for name, texts in distinct.items() if texts}


def _get_change(message: Message, kind: str) -> str:
    if message.grouping == "reminder":
        return "persisting"
    if kind in ("accepted", "ended"):
        return "accepted" if kind == "accepted" else "resolved"
    return (
        "changed" if all(update.finding and update.finding.alerted for update in message.updates) else "new"
    )


def _build_cause_fields(group: Sequence[Update]) -> dict[str, Any]:
    cause, stacks = group[0].cause, _list_stacks(group)
    return {
        "kind": cause.kind,
        "severity": cause.level.value,
        "topic": _format_topic(cause),
        "stackCount": len(stacks),
        "accountCount": len({history.account for history in stacks}),
    }


def _build_update_fields(update: Update) -> dict[str, Any]:
    history, finding = update.history, update.finding
    fields = {"stack": history.stack, "region": history.region, "account": history.account}
    if finding:
        fields |= {"id": history.get_id(finding), "logicalId": finding.logical_id, "type": finding.type}
        fields |= {"path": finding.path, "state": finding.state.value, "summary": finding.description}
    if isinstance(update.item, Notice):
        fields["message"] = update.item.message
    severity = {"level": update.cause.level.value, **({"reason": finding.reason} if finding else {})}
    return {name: shorten_middle(text, _TEXT_LENGTH) for name, text in fields.items()} | {
        "severity": severity
    }
