"""Searches edits by their author, with words such as `by:ann` or `by:Admin`.

Authors are written as in `ChangeActor.names`, such as `ann (role Admin) or role Release`.
"""

import re
from collections.abc import Collection, Iterable, Iterator
from difflib import get_close_matches
from typing import Final

from driftwarden.wording.description import shorten_roles

AUTHOR_PREFIX: Final = "by:"
_MAX_SUGGESTIONS: Final = 3


def format_author_search(authors: Iterable[str]) -> str:
    """Return the search for all edits of these authors, with any role: `by:ann by:Release`."""
    names = (name.partition(" (")[0].rpartition(" ")[2] for text in authors for name in text.split(" or "))
    return " ".join(AUTHOR_PREFIX + name for name in dict.fromkeys(names) if name)


def has_author(names: Collection[str], authors: Iterable[str]) -> bool:
    """Return whether any author has one of the casefolded `names`, as a person or as a role.

    Only a whole name matches, so `ann` does not find `joanna`. An email address also matches without its
    domain, a role without its account, and a role of IAM Identity Center by its permission set.
    """
    return any(name in names for name in _iter_names(authors))


def describe_unmatched_names(names: Collection[str], authors: Iterable[str]) -> list[str]:
    """Return a hint for each of the casefolded `names` that no author has, with similar names."""
    if not names:
        return []
    known = set(_iter_names(set(authors)))
    hints = []
    for name in sorted(set(names) - known):
        hint = f'No searched edit has the author "{name}". Give the whole name of a person or a role.'
        longer = sorted(
            (other for other in known if name and name in other), key=lambda item: (len(item), item)
        )
        if similar := longer[:_MAX_SUGGESTIONS] or get_close_matches(name, known, _MAX_SUGGESTIONS):
            hint += f" Try {' or '.join(AUTHOR_PREFIX + other for other in similar)}."
        hints.append(hint)
    return hints


def _iter_names(authors: Iterable[str]) -> Iterator[str]:
    for author in filter(None, authors):
        for word in re.findall(r"[^\s()]+", f"{author} {shorten_roles(author)}".casefold()):
            yield from (word, word.partition("@")[0], word.rpartition("/")[2])
