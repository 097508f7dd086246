"""Lays out the text of a grouped alert, with a heading and a few examples for each cause.

Listing the same change for every stack would bury everything else. For example, a script changes a queue
policy in 200 stacks. The email has the heading `HIGH: SQS::Queue Policy in 200 stacks of 3 accounts.`, five
of the stacks as examples, and then `... and 195 more stacks.`
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import Final

from driftwarden.core.formatting.names import format_count, join_names
from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.formatting.truncate import shorten_middle
from driftwarden.core.grouping import group_by
from driftwarden.core.severity import SeverityLevel
from driftwarden.notifications.alert.model import AlertCause, AlertDocument
from driftwarden.notifications.alert.notes import format_extent
from driftwarden.notifications.alert.text_entries import (
    Block,
    build_paragraphs,
    format_location,
    format_message,
    list_blocks,
)
from driftwarden.wording.description import describe_level, describe_principal
from driftwarden.wording.display import format_levels
from driftwarden.wording.paragraphs import Paragraph, format_paragraphs, join_sections

_MAX_CAUSES: Final = 5
"""The email shows this many causes, or more if needed to show every critical cause and stack deletion."""
_EXAMPLES_BY_CAUSE_COUNT: Final = {1: 5, 2: 3, 3: 2}
"""The number of examples for each cause, by the number of causes shown. More causes get one each."""
_NAME_LENGTH: Final = 80


def format_causes(document: AlertDocument) -> list[str]:
    """List the lines of an email that combines many findings, with one section for each kind of change.

    Each section has a heading and a few examples. Only the most important kinds (`AlertCause`) get a section,
    and a last line counts the rest.
    """
    rest = Counter(document.severities)
    shown: list[Block] = []
    texts = []
    for cause, own, examples in _select_examples(document):
        # One edit can have several causes, because each property has its own.
        new = [block for block in examples if block not in shown]
        lines = _format_examples(new, document)
        shown += new
        lines += _format_rest(cause, examples, is_only_cause=len(document.causes) == 1)
        is_single_edit = cause.stack_count == len(own) == 1 and own[0].entry is not None
        if not is_single_edit:
            lines.insert(0, _format_heading(cause))
        texts.append(lines)
        rest[cause.severity] -= cause.update_count
    if rest.total():
        noun = "more item" if document.problems or document.notices else "more finding"
        more = f"{format_count(rest.total(), noun)} ({format_levels(rest.elements())})"
        texts.append([f"... and {more} with other causes."])
    return join_sections(texts)


def list_examples(document: AlertDocument) -> list[Block]:
    """List the edits, problems and notices that a grouped alert shows as examples under its headings."""
    shown: list[Block] = []
    for _, _, examples in _select_examples(document):
        shown += [block for block in examples if block not in shown]
    return shown


def _select_examples(document: AlertDocument) -> Iterator[tuple[AlertCause, list[Block], list[Block]]]:
    """Choose the kinds of change (`AlertCause`) that a grouped alert shows, and the examples for each.

    Yields the cause, all its paragraphs (`Block`), and the few of those that are shown. The more causes are
    shown, the fewer examples each gets.
    """
    required = sum(map(_must_show, document.causes))
    causes = document.causes[: max(_MAX_CAUSES, required)]
    blocks = list_blocks(document)
    for index, cause in enumerate(causes):
        own = [block for block in blocks if any(update.cause == index for update in block.updates)]
        yield cause, own, _list_distinct(own)[: _EXAMPLES_BY_CAUSE_COUNT.get(len(causes), 1)]


def _must_show(cause: AlertCause) -> bool:
    return cause.kind == "destroyed" or (cause.severity is SeverityLevel.CRITICAL and not cause.is_over)


def _list_distinct(blocks: list[Block]) -> list[Block]:
    """Drop each paragraph with the same stack and live value as an earlier one, so that examples differ."""
    if not blocks[0].first.stack:
        return blocks
    groups = group_by(blocks, lambda block: (format_location(block.first), _identify_value(block)))
    return [same[0] for same in groups.values()]


def _identify_value(block: Block) -> tuple[int, ...]:
    return tuple(update.variant for update in block.updates)


def _format_heading(cause: AlertCause) -> str:
    """Format `HIGH: SQS::Queue Policy in 8 stacks of 2 accounts, with 2 different values.`."""
    text = f"{describe_level(cause.severity, is_over=cause.is_over)}: {cause.topic}"
    if cause.stack_count:
        text += f" in {format_extent(cause.stack_count, cause.account_count)}"
    if cause.kind in ("drift", "accepted") and cause.variant_count > 1 and cause.stack_count > 1:
        text += f", with {cause.variant_count:,} different values"
    if cause.other_accounts:
        accounts = join_names(cause.other_accounts, total=cause.other_account_count)
        text += f". Other AWS accounts in the live values: {accounts}"
    if cause.authors and cause.stack_count > 1:
        names = [escape_controls(describe_principal(name)) for name in cause.authors]
        text += f". CloudTrail shows deletions by {join_names(names, total=cause.author_count)}"
    return f"{text}."


def _format_examples(examples: Sequence[Block], document: AlertDocument) -> list[str]:
    """Format each example with its stack. Examples that differ only in their resource share a paragraph."""
    lines = join_sections([*format_paragraphs(_iter_paragraphs(examples, document))])
    for _, same in groupby((block for block in examples if not block.entry), _identify_value):
        for position, block in enumerate(same):
            lines += _format_problem(block, is_repeated=position > 0)
    return lines


def _iter_paragraphs(examples: Sequence[Block], document: AlertDocument) -> Iterator[Paragraph]:
    """Yield each edit's paragraph, without repeating a value that differs only in its resource's names."""
    edits = [block for block in examples if block.entry]
    pairs = zip(edits, build_paragraphs(edits, document), strict=True)
    for _, group in groupby(pairs, lambda pair: _identify_value(pair[0])):
        same = list(group)
        shown = same[0][1].lines
        for position, (block, paragraph) in enumerate(same):
            lines = paragraph.lines
            if position and any(
                line not in shown or "..." in line for line in lines if line.startswith("  ")
            ):
                lines = ["  the same change as above", *(line for line in lines if not line.startswith("  "))]
            yield paragraph._replace(resources=[*paragraph.resources, _format_place(block)], lines=lines)


def _format_problem(block: Block, *, is_repeated: bool) -> list[str]:
    message = format_message(block.first)
    if not block.first.stack:
        return [f"  {message}"]
    lines = [f"  {_format_place(block)}"]
    if message and not is_repeated:
        lines.append(f"    {message}")
    return lines


def _format_place(block: Block) -> str:
    text = format_location(block.first)
    if block.first.managed_by:
        text += f", managed by {block.first.managed_by}"
    return text


def _format_rest(cause: AlertCause, examples: Sequence[Block], *, is_only_cause: bool) -> list[str]:
    """Return a line such as `... and 195 more stacks.` to follow the examples of one kind of change.

    The list is empty if no such line is needed. The line names the stacks of a deletion or a critical change,
    except for drift and acceptances, which `format_more_edits` names.
    """
    entries = [block.first for block in examples]
    shown = {(entry.account, entry.region, entry.stack) for entry in entries if entry.stack}
    count = cause.stack_count - len(shown)
    more = format_count(count, "more stack")
    unshown = Counter(cause.stacks) - Counter(name for _, _, name in shown)
    names = [shorten_middle(name, _NAME_LENGTH) for name in unshown.elements()]
    if names and cause.kind not in ("drift", "accepted"):
        return [f"  ... and {more}: {join_names(names, total=count)}."]
    if count and is_only_cause:
        return [f"  ... and {more}."]
    if not shown and cause.update_count > len(examples):
        return [f"  ... and {cause.update_count - len(examples):,} more."]
    return []
