"""Compare the wildcard patterns of IAM policies. Each function returns False when uncertain.

`*` matches any text and `?` one character. A policy variable, such as `${aws:username}`, and the mask `***`
stand for unknown text.
"""

import re
from fnmatch import fnmatchcase
from itertools import starmap
from typing import Final

ARN_SEPARATORS: Final = 5
"""The number of colons before an ARN's resource."""
_VARIABLE: Final = re.compile(r"\$\{[^}]*\}")
_NOT_LITERAL: Final = re.compile(r"[*?]|\$\{")
_PRIVATE_USE_AREA: Final = 0xF0000


def is_literal(pattern: str) -> bool:
    """Return whether a pattern has no wildcard, variable or mask."""
    return not _NOT_LITERAL.search(pattern)


def get_literal_prefix(pattern: str) -> str:
    """Return the text before the first wildcard, variable or mask. Whatever matches starts with it."""
    return _NOT_LITERAL.split(pattern, maxsplit=1)[0]


def includes_pattern(wide: str, narrow: str) -> bool:
    """Return whether `wide` matches every text that `narrow` matches."""
    if wide == narrow:
        return True
    if "***" in wide or not ("*" in wide or "?" in wide):
        return False
    # Each variable becomes one character, so that no wildcard matches a part of its name.
    variables = sorted({*_VARIABLE.findall(wide), *_VARIABLE.findall(narrow)})
    symbols = {name: chr(_PRIVATE_USE_AREA + index) for index, name in enumerate(variables)}
    wide, narrow = (_VARIABLE.sub(lambda match: symbols[match[0]], text) for text in (wide, narrow))
    one_character = f"[!*{''.join(symbols.values())}]"
    return fnmatchcase(narrow, wide.replace("[", "[[]").replace("?", one_character))


def are_disjoint(first: str, second: str) -> bool:
    """Return whether no text matches both patterns."""
    # In a `StringLike`, the wildcard of a short ARN matches the missing fields, so both readings count.
    readings = {(first, second), (complete_arn(first), complete_arn(second))}
    return all(starmap(_are_disjoint_texts, readings))


def _are_disjoint_texts(first: str, second: str) -> bool:
    for text, pattern in ((first, second), (second, first)):
        if is_literal(text):
            return not includes_pattern(re.sub(r"\*+", "*", _VARIABLE.sub("*", pattern)), text)
    shorter, longer = sorted(map(get_literal_prefix, (first, second)), key=len)
    return not longer.startswith(shorter)


def complete_arn(pattern: str) -> str:
    """Add `*` for the fields that an ARN lacks, as IAM does (IAM User Guide, "Using wildcards in ARNs")."""
    if not pattern.startswith("arn:"):
        return pattern
    return pattern + ":*" * (ARN_SEPARATORS - pattern.count(":"))
