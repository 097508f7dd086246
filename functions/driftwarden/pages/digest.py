"""A digest as a self-contained HTML page. It has each finding once, with all its changes."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Final

from driftwarden.core.advice import format_cli_command
from driftwarden.core.edits import EditKey, group_edits
from driftwarden.core.finding_status import CERTAINTIES
from driftwarden.core.formatting.names import format_count
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.grouping import group_by
from driftwarden.core.summary import Summary
from driftwarden.core.unmanaged import UNMANAGED_PATH
from driftwarden.notifications.alert.model import DigestSection
from driftwarden.notifications.alert.text_digest import SECTIONS, describe_ended_edit, select_heading
from driftwarden.notifications.digest.document import DigestMessage
from driftwarden.notifications.digest.lines import Digest, DigestEntry, Line
from driftwarden.pages.parts import Change, Event, Row, TextList, describe_found
from driftwarden.pages.render import render_page
from driftwarden.storage.keys import STATUS_PAGE_KEY
from driftwarden.wording.description import describe_author, describe_level, summarize_edit

MAX_OPEN_EDITS: Final = 1_000
"""`status` has the others. Changes have no limit, because nothing else lists them."""
_VERBS: Final = {"set": "Changed", "attributed": "Already alerted", "stackDeleted": "Stack deleted"}


@dataclass(slots=True)
class _Item:
    """A finding or a deleted stack, in the first section that has it.

    Attributes:
        position: Its index among all items.
        leading: The entry whose summary is the heading.
        events: All its entries.
    """

    position: int
    section: DigestSection
    path: str
    leading: DigestEntry
    is_open: bool
    events: list[DigestEntry] = field(default_factory=list)

    @property
    def is_suppressed(self) -> bool:
        return not self.is_open and self.events[-1].action in ("accepted", "ignored")


def render_digest_page(
    message: DigestMessage, digest: Digest, day: str, get_url: Callable[[str], str]
) -> bytes:
    """Render a digest as UTF-8 HTML.

    Args:
        message: The lines and problems that are due.
        digest: The digest that has them, which also knows the present state of their findings.
        day: The digest's day, as `YYYY-MM-DD`.
        get_url: Converts a key of the reports bucket to a link.
    """
    items = _list_items(message.lines, digest)
    grouped = group_by(
        _list_edits(items), lambda edit: select_heading(edit[0].section, edit[0].leading.level)
    )
    sections = {name: grouped[name] for name in SECTIONS if name in grouped}
    counts = {name: len(edits) for name, edits in sections.items()}
    if "open" in sections:
        sections["open"] = sections["open"][:MAX_OPEN_EDITS]
    problems = [group.describe(message.labels, len(group.stacks)) for group in message.problems]
    return render_page(
        "digest.html.j2",
        deployment=message.deployment,
        day=day,
        status_url=get_url(STATUS_PAGE_KEY),
        sections=sections,
        counts=counts,
        titles={name: section.title for name, section in SECTIONS.items()},
        problems=[
            TextList(format_count(len(problems), "open problem"), problems, is_urgent=True),
            TextList(format_count(len(message.unreadable), "unreadable object"), message.unreadable),
        ],
        regions=sorted({item.leading.stack.region for item in items}),
        lay_out=partial(_lay_out, digest=digest, get_url=get_url),
        format_command=format_cli_command,
    )


def _list_items(lines: Sequence[Line], digest: Digest) -> list[_Item]:
    items: dict[object, _Item] = {}
    for line in lines:
        section = line.section
        for entry in sorted(line.entries, key=lambda entry: (entry.action == "set", entry.at), reverse=True):
            key = (entry.stack, entry.finding.id or entry.summary.text)
            if key not in items:
                is_open = line.is_open and digest.may_be_open(entry)
                items[key] = _Item(len(items), section, line.key.path, entry, is_open)
            items[key].events.append(entry)
    for item in items.values():
        item.events.sort(key=lambda entry: entry.at)
    return list(items.values())


def _list_edits(items: Sequence[_Item]) -> list[list[_Item]]:
    """Group one stack at a time, which saves about 30 MB of keys at 10,000 stacks."""
    edits = []
    for stack_items in group_by(items, lambda item: item.leading.stack).values():
        edits += group_edits(stack_items, _build_edit_key)
    return sorted(edits, key=lambda edit: min(item.position for item in edit))


def _build_edit_key(item: _Item) -> EditKey:
    entry = item.leading
    end = ""
    if item.section == "ends":
        end = entry.summary.text
    # Without a rule, nothing shows that two findings belong together.
    rule = entry.finding.severity.rule or entry.finding.id
    state = (item.section, item.is_open, item.is_suppressed, end)
    context = (entry.finding.resource.logical_id, entry.authors, state)
    return EditKey(context, entry.request_id, entry.level, rule)


def _lay_out(edit: Sequence[_Item], digest: Digest, get_url: Callable[[str], str]) -> Row:
    first = edit[0]
    entry = first.leading
    in_title = _find_summary_in_title(edit)
    author = ""
    if entry.authors:
        certainty = max((item.leading.certainty for item in edit), key=CERTAINTIES.index)
        author = describe_author(entry.authors, certainty)
    times = {item.leading.at for item in edit}
    links = {}
    if key := digest.open_entries.get(entry.finding.id, entry).page_key:
        links["Report"] = get_url(key)
    elif key := digest.report_keys.get(entry.stack, ""):
        links["The stack's last report"] = get_url(key)
    return Row(
        level=entry.level,
        is_open=first.is_open or first.is_suppressed,
        rating=describe_level(entry.level, is_over=not first.is_open, remains_live=first.is_suppressed),
        title=_describe_title(edit),
        resource=entry.finding.resource,
        stack=entry.stack,
        author=author,
        time=format_timestamp(min(times)),
        time_label=describe_found(is_first_of_several=len(times) > 1, is_end=first.section == "ends"),
        changes=[_lay_out_change(item, digest, in_title) for item in edit],
        links=links,
    )


def _describe_title(edit: Sequence[_Item]) -> str:
    first = edit[0]
    if first.leading.action == "stackDeleted" and not first.leading.finding.id:
        return "the short-lived stack was deleted"
    if first.section == "ends":  # The summary of an end says only why it ended.
        titles = [item.leading.finding.summary.title for item in edit]
        return describe_ended_edit(titles, [first.leading.action], first.leading.summary.text)
    return summarize_edit(item.leading.heading.title for item in edit)


def _find_summary_in_title(edit: Sequence[_Item]) -> Summary | None:
    """Return the summary that `_describe_title` has in full, if there is one."""
    first = edit[0]
    summary = first.leading.summary
    if first.section == "ends" or all(item.leading.summary.title == summary.text for item in edit):
        return summary
    return None


def _lay_out_change(item: _Item, digest: Digest, in_title: Summary | None) -> Change:
    entry = item.leading
    path = item.path
    if path == UNMANAGED_PATH:
        path = ""
    current = digest.find_live_entry(entry)
    events = [
        Event(format_timestamp(event.at), event.action, _describe_event(event, item, in_title))
        for event in item.events
    ]
    return Change(entry.finding.id, list(current.fields or [path]), current.policy_diff.splitlines(), events)


def _describe_event(entry: DigestEntry, item: _Item, in_title: Summary | None) -> str:
    """Return `Changed, probably by bob: Timeout changed from 3 to 30`, without what the row's head says."""
    text = _VERBS.get(entry.action, entry.action.capitalize())
    is_named_above = bool(entry.authors) and len(item.events) == 1
    if (entry.authors or entry.action in ("set", "undone")) and not is_named_above:
        text += f", {describe_author(entry.authors, entry.certainty)}"
    if entry.action != "undone" and entry.summary != in_title:
        text += f": {entry.summary.text}"
    return text
