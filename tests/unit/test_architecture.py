"""Source checks that the import contracts in `pyproject.toml` cannot express."""

from __future__ import annotations

import re

from tests.support.sources import SOURCES

MAX_LINES = 400


def test_regular_expressions_use_atomic_groups_instead_of_possessive_groups() -> None:
    """Python before 3.11.5 misses matches of `(...)*+`, which left secrets unmasked. Use `(?>(...)*)`."""
    possessive = re.compile(r"\)(?:[*+?]|\{+\d*,?\d*\}+)\+")
    assert [name for name, source in SOURCES.items() if possessive.search(source)] == []


def test_modules_stay_small() -> None:
    sizes = {name: source.count("\n") for name, source in SOURCES.items()}
    assert {name: lines for name, lines in sizes.items() if lines > MAX_LINES} == {}


def test_only_the_redactor_and_parsers_create_redacted_types() -> None:
    names = "mark_redacted|Redacted|RedactedPath|RedactedResource|PrintedPath"
    creation = re.compile(rf"""\b(?:{names})\(|(?:cast|map)\(\s*"?(?:{names})\b""")
    creators = {name for name, source in SOURCES.items() if creation.search(source)}
    assert {name.removeprefix("functions/driftwarden/") for name in creators} == {
        "core/redacted.py",
        "secrets/findings.py",
        "secrets/redact.py",
        "scan/evaluate/evaluation.py",  # Numbers the paths that redaction made equal.
        "core/formatting/paths.py",  # Parses stored paths.
        "findings/model.py",  # Reads a path from the finding history.
    }
