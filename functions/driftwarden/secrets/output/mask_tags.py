"""Give the masks in a new template's value the tags that the finding's masks have.

A finding shows a changed password as `*** (#1)` and `*** (#2)`. If the new template has the live password,
its value must be `*** (#2)` too, and any third password is `*** (#3)`.
"""

import re
from collections.abc import Iterable
from typing import Any, Final

from driftwarden.core.property_paths import iter_leaves, map_leaves
from driftwarden.core.redacted import Redacted, mark_redacted

_TAG: Final = re.compile(r"(?<=\*\*\*)(?: \(#[0-9a-f]+\))?")
"""What follows a mask: a fingerprint, a number or nothing."""


def align_tags(new: Redacted, sides: Iterable[tuple[Redacted, Redacted]]) -> Redacted:
    """Return `new` with numbers in place of its fingerprints.

    Args:
        new: A masked value with fingerprints.
        sides: The expected and the live value, each with fingerprints and as the finding shows it.
    """
    tags: dict[str, str] = {}
    for fingerprinted, shown in sides:
        shown_leaves = dict(iter_leaves(shown))
        for path, leaf in iter_leaves(fingerprinted):
            fingerprints = _TAG.findall(str(leaf))
            numbers = _TAG.findall(str(shown_leaves.get(path)))
            if len(fingerprints) == len(numbers):
                tags.update(zip(fingerprints, numbers, strict=True))
    tags[""] = ""  # A known secret has no fingerprint, so nothing says what it equals.
    count = len(set(tags.values()) - {""})

    def choose_tag(match: re.Match[str]) -> str:
        nonlocal count
        if match[0] not in tags:
            count += 1
            tags[match[0]] = f" (#{count})"
        return tags[match[0]]

    def retag(leaf: Any) -> Any:
        if isinstance(leaf, str):
            return _TAG.sub(choose_tag, leaf)
        return leaf

    return mark_redacted(map_leaves(new, retag))
