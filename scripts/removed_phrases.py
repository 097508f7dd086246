"""Finds the tests that quote a message which a change rewords or removes.

Most tests reach a message through a harness, so their imports do not show that they depend on its wording.
For example, if "The revert failed" becomes "The revert did not finish", each test file with the old words in
one of its strings is likely to fail.

A phrase is three consecutive words of a string, or a whole string of two words. Any two words would match too
many tests. Case, punctuation, comments and docstrings are ignored.
"""

import ast
import re
from collections import Counter
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Final, NamedTuple

_WORD: Final = re.compile(r"\w+")
_TEMPLATE_CODE: Final = re.compile(r"\{#.*?#\}|</?\w+[^>]*>", re.DOTALL)


class Wording(NamedTuple):
    """How often some strings have each phrase, and each pair of consecutive words."""

    phrases: Counter[str]
    pairs: Counter[str]

    def subtract(self, other: Wording) -> Wording:
        """Return what occurs more often here. A message that only moved to another file is left out."""
        return Wording(self.phrases - other.phrases, self.pairs - other.pairs)

    def overlaps(self, other: Wording) -> bool:
        """Return whether a phrase of either side occurs in the other side."""
        return bool(self.phrases & other.phrases or self.phrases & other.pairs or self.pairs & other.phrases)


def read_wording(files: Iterable[tuple[Path, str]]) -> Wording:
    """Return the wording of files, which are given as paths with their contents."""
    wording = Wording(Counter(), Counter())
    for path, content in files:
        for text in _iter_strings(path, content):
            words = _WORD.findall(text.lower())
            pairs = _list_runs(words, 2)
            wording.pairs.update(pairs)
            wording.phrases.update(_list_runs(words, 3) or pairs)
    return wording


def _list_runs(words: list[str], length: int) -> list[str]:
    return [" ".join(words[start : start + length]) for start in range(len(words) - length + 1)]


def _iter_strings(path: Path, content: str) -> Iterator[str]:
    """Yield the string literals of a Python file, or the text of a template or an expected output."""
    if path.suffix != ".py":
        yield _TEMPLATE_CODE.sub(" ", content)
        return
    try:
        nodes = list(ast.walk(ast.parse(content)))
    except SyntaxError:  # Ruff reports it.
        return
    docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
    for node in nodes:
        if isinstance(node, ast.Constant) and isinstance(node.value, str) and node not in docstrings:
            yield node.value
