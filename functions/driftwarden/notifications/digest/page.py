"""A digest as a self-contained HTML page. It has each finding once, with all its changes."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Final

from driftwarden.core.advice import format_cli_command
from driftwarden.core.grouping import group_by
from driftwarden.core.model import SeverityLevel
from driftwarden.core.unmanaged import UNMANAGED_PATH
from driftwarden.notifications.alert.model import DigestSection
from driftwarden.notifications.alert.text_digest import SECTIONS
from driftwarden.notifications.digest.lines import DigestEntry, Line
from driftwarden.reports.html_page import render_page
from driftwarden.reports.sentence import remove_details

MAX_OPEN_FINDINGS: Final = 1_000
"""`status` has the others. Changes have no limit, because nothing else lists them."""


@dataclass(slots=True)
class _Item:
    """A finding or a deleted stack, in the first section that has it.

    Attributes:
        leading: The entry whose summary is the heading.
        events: All its entries, each with its author.
    """

    section: DigestSection
    path: str
    leading: DigestEntry
    events: list[tuple[DigestEntry, str]] = field(default_factory=list)


def render_digest_page(
    deployment: str, day: str, lines: Sequence[Line], problems: Sequence[str], unreadable: Sequence[str]
) -> bytes:
    """Render a digest as UTF-8 HTML.

    Args:
        deployment: The deployment's name.
        day: The digest's day, as `YYYY-MM-DD`.
        lines: The result of `Digest.select_lines`.
        problems: A text about each open problem, with all its stacks.
        unreadable: A sentence about each object that could not be read.
    """
    items = _list_items(lines)
    sections = group_by(items, lambda item: item.section)
    counts = Counter(item.section for item in items)
    if "open" in sections:
        sections["open"] = sections["open"][:MAX_OPEN_FINDINGS]
    return render_page(
        "digest.html.j2",
        deployment=deployment,
        day=day,
        sections=sections,
        counts=counts,
        titles={name: section.title for name, section in SECTIONS.items()},
        problems=problems,
        unreadable=unreadable,
        levels=list(SeverityLevel),
        regions=sorted({item.leading.stack.region for item in items}),
        remove_details=remove_details,
        format_command=format_cli_command,
    )


def _list_items(lines: Sequence[Line]) -> list[_Item]:
    items: dict[object, _Item] = {}
    for line in lines:
        section = line.section
        path = line.key.path
        if path == UNMANAGED_PATH:
            path = ""
        for entry in sorted(line.entries, key=lambda entry: (entry.action == "set", entry.at), reverse=True):
            key = (entry.stack, entry.finding_id or entry.summary)
            if key not in items:
                items[key] = _Item(section, path, entry)
            items[key].events.append((entry, line.key.author))
    for item in items.values():
        item.events.sort(key=lambda event: event[0].at)
    return list(items.values())
