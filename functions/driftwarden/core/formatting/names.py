"""Formats names, lists of names and counts for use in messages."""

import json
import re
from collections.abc import Collection, Iterable, Sequence
from difflib import get_close_matches

from driftwarden.core.formatting.sanitize import escape_controls
from driftwarden.core.stacks import StackRef

_MAX_KEY_LENGTH = 1024
_MAX_LISTED = 5
_MAX_ACCOUNT_NAME_LENGTH = 50


def format_untrusted(value: object, limit: int = 200) -> str:
    """Convert a value to a string, truncate it to `limit` characters and escape control characters."""
    text = str(value)
    if len(text) > limit:
        text = f"{text[:limit]}..."
    return escape_controls(text)


def format_account(account: str, name: str) -> str:
    """Format `111122223333 (shop-prod)`. An unusual name is quoted, so that it cannot pass for our words."""
    if not name:
        return account
    name = format_untrusted(name, _MAX_ACCOUNT_NAME_LENGTH)
    if not re.fullmatch(r"[\w .-]+", name):
        name = json.dumps(name)
    return f"{account} ({name})"


def format_stack_name(ref: StackRef) -> str:
    """Format `name (region)`, or only the name if the region is unknown."""
    if ref.region:
        return f"{format_untrusted(ref.name)} ({format_untrusted(ref.region)})"
    return format_untrusted(ref.name)


def format_s3_uri(bucket: str, key: str = "") -> str:
    """Format `s3://bucket/key` for display, or `s3://bucket` without a key."""
    uri = f"s3://{format_untrusted(bucket)}"
    if key:
        uri += f"/{format_untrusted(key, _MAX_KEY_LENGTH)}"
    return uri


def join_names(names: Sequence[str], limit: int | None = None, *, total: int = 0) -> str:
    """Join the first `limit` names and count the rest: `a, b and 3 more`.

    If `names` is only the start of a longer list, pass the length of that list as `total`.
    """
    shown = names[:limit]
    text = ", ".join(shown)
    if more := max(total, len(names)) - len(shown):
        text += f" and {more:,} more"
    return text


def find_similar(name: str, names: Iterable[str]) -> list[str]:
    """Return up to three names that differ little from `name`, ignoring case. The closest is first."""
    by_folded = {candidate.casefold(): candidate for candidate in names}
    return [by_folded[close] for close in get_close_matches(name.casefold(), by_folded, cutoff=0.7)]


def suggest_names(name: str, names: Collection[str], label: str) -> str:
    """Return `Did you mean: ...?`, or if no name is similar, `label` and the first of the valid `names`."""
    if close := find_similar(name, names):
        return f"Did you mean: {', '.join(map(format_untrusted, close))}?"
    return f"{label}: {join_names(sorted(map(format_untrusted, names)), _MAX_LISTED) or 'nothing'}."


def truncate_list(texts: Sequence[str], limit: int) -> list[str]:
    """Return the first `limit` texts, followed by `and 3 more` if there are others."""
    if len(texts) > limit:
        return [*texts[:limit], f"and {len(texts) - limit:,} more"]
    return list(texts)


def lower_first(sentence: str) -> str:
    """Return a sentence with a lowercase first letter, for use as a clause."""
    return sentence[:1].lower() + sentence[1:]


def format_count(number: int, noun: str) -> str:
    """Format a count with its noun, such as `1 resource` or `2 resources`."""
    if number == 1:
        return f"1 {noun}"
    return f"{number:,} {noun}s"
