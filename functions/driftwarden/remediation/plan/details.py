"""Choose the parts of a long value that a plan shows.

For example, a policy has 30 statements, and one of them makes a bucket public. An excerpt of the policy may
omit that statement, so the plan item lists it under `details`.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from driftwarden.compare.severity.classify import StackClassifier
from driftwarden.compare.severity.leaf_changes import split_change
from driftwarden.compare.severity.policies import extract_statements
from driftwarden.core.difference import Difference
from driftwarden.core.findings import Finding
from driftwarden.core.formatting.paths import format_path
from driftwarden.core.formatting.truncate import format_json, shorten
from driftwarden.core.model import ABSENT
from driftwarden.secrets.findings import strip_fingerprints

_MAX_DETAILS: Final = 20
_MAX_FIELD_LENGTH: Final = 400


def list_details(finding: Finding, accounts: Sequence[str]) -> tuple[str, ...]:
    """Return the most severe of the statements or fields in which a long value differs."""
    whole = Difference(
        path=finding.path,
        expected=strip_fingerprints(finding.expected),
        live=strip_fingerprints(finding.live),
    )
    parts = _split_statements(whole) or _split_fields(whole)
    classifier = StackClassifier({}, accounts)
    ranks = {
        text: classifier.classify(part, finding.resource_type, {}).level.rank for text, part in parts.items()
    }

    texts = sorted(ranks, key=lambda text: ranks[text])
    top_rank = min(ranks.values())
    # A lower rank is more severe. If some parts are as severe as the whole finding, show only the worst.
    # Otherwise any part may contribute to the rating, so none is dropped here.
    if top_rank <= finding.severity.level.rank:
        texts = [text for text in texts if ranks[text] == top_rank]
    return tuple(texts[:_MAX_DETAILS])


def _split_statements(whole: Difference) -> dict[str, Difference]:
    """Return a difference for each added or removed policy statement, by its description."""
    expected = extract_statements(whole.expected)
    live = extract_statements(whole.live)
    path = whole.path[:1]

    parts = {}
    for statement in live:
        if statement not in expected:
            text = f"added statement {_format_statement(statement)}"
            parts[text] = Difference(path=path, live={"Statement": [statement]})
    for statement in expected:
        if statement not in live:
            text = f"removed statement {_format_statement(statement)}"
            parts[text] = Difference(path=path, expected={"Statement": [statement]})
    return parts


def _split_fields(whole: Difference) -> dict[str, Difference]:
    """Return a difference for each changed field, by its description."""
    parts = {}
    for leaf in split_change(whole):
        inner_path = tuple(step for step in leaf.path[len(whole.path) :] if step != "*")
        name = format_path(inner_path) or "value"
        if leaf.after is ABSENT:
            text = f"{name} is not set"
        else:
            text = f"{name} is {format_json(leaf.after)}"
        part = Difference(path=leaf.path, expected=leaf.before, live=leaf.after)
        parts[shorten(text, _MAX_FIELD_LENGTH)] = part
    return parts


def _format_statement(statement: Any) -> str:
    texts = {name: format_json(value) for name, value in statement.items()}
    if "Resource" in texts:
        # Only resources are shortened: the one that raises a rating is `*`, which sorts first.
        texts["Resource"] = shorten(texts["Resource"], _MAX_FIELD_LENGTH)
    return ", ".join(f"{name}: {text}" for name, text in texts.items())
