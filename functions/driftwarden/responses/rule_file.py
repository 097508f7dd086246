"""Shows, compares and stores the text of a rule file."""

from datetime import UTC, datetime
from difflib import unified_diff
from typing import Final

from driftwarden.core.errors import StateConflict
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.public_ids import to_public_text
from driftwarden.core.rules.authors import remove_authors
from driftwarden.core.rules.rule_file import RuleAuthor
from driftwarden.responses.output import Output
from driftwarden.state.bucket import FetchedObject
from driftwarden.state.control import ControlStore

_DIFF_HEADER_LINES: Final = 2


def diff_rule_files(old: bytes, new: bytes) -> list[str]:
    """Return the unified diff of two versions of the file, without the file header."""
    before = to_public_text(old.decode(errors="replace")).splitlines()
    after = to_public_text(new.decode(errors="replace")).splitlines()
    return list(unified_diff(before, after, lineterm="", n=2))[_DIFF_HEADER_LINES:]


def get_rule_file_body(stored: FetchedObject | None) -> bytes:
    """Return the stored file without its authors and with public ids. None counts as empty."""
    if stored is None:
        return b""
    text = remove_authors(stored.body).decode(errors="surrogateescape")
    return to_public_text(text).encode(errors="surrogateescape")


def save_rule_file(
    out: Output, author: str, control: ControlStore, text: str, replaced: FetchedObject | None
) -> None:
    """Store a valid file in the author's name. Raises StateConflict if `replaced` is no longer stored."""
    try:
        control.save_rule_file(text, replaced, RuleAuthor(author, format_timestamp(datetime.now(UTC))))
    except StateConflict as error:
        raise StateConflict(f"Nothing was stored. {error} Run the command again.") from error
    out.print_line(f"Stored {control.ignore_rules_uri}. Each scan reads it.")
