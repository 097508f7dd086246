"""The authors in a finding history of 0.6.0 are still read."""

from __future__ import annotations

import json
from typing import Any

import pytest

from driftwarden.core.versioned import InvalidObjectError
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.findings.model.history import FindingHistory
from tests.support.paths import ROOT
from tests.support.tables import table

STORED = ROOT / "tests/support/releases/0.6.0/cloudformation/findings/123456789012/us-east-1/cfn.Shop.json"
WHO = {
    "person": "job",
    "role": "Release",
    "tool": "AWS CLI",
    "event": "UpdateFunctionCode",
    "time": "2026-12-28T15:00:00Z",
    "certainty": "exact",
    "url": "https://console.example/1",
}
DOUBTFUL = WHO | {"certainty": "resource only"}
CONFIRMED = {"state": "confirmed", "role": "Release", "writers": ["role Release"]}


def load(**fields: Any) -> TrackedFinding:
    """Return a finding of 0.6.0 with these fields, after this release has read, written and read it."""
    content = json.loads(STORED.read_text(encoding="utf-8"))
    content["findings"][1] |= fields
    if "author" in fields:
        content["findings"][1]["revisions"]["edits"][0]["author"] = fields["author"]
    history = FindingHistory.parse(json.dumps(content).encode())
    assert b'"writers"' not in history.to_json_bytes()
    return FindingHistory.parse(history.to_json_bytes()).findings[1]


@table(
    "fields, who",
    {
        "only who": ({"who": WHO}, WHO),
        "with others": ({"who": DOUBTFUL | {"others": ["ann"]}}, DOUBTFUL | {"others": ("ann",)}),
        "confirmed": ({"who": WHO, "author": CONFIRMED}, WHO),
        "same person": ({"who": WHO, "author": {"state": "unconfirmed", "writers": ["job"]}}, WHO),
        "writer that who lacks": (
            {"who": WHO, "author": {"state": "unconfirmed", "writers": ["role Admin", "role Release"]}},
            DOUBTFUL | {"others": ("role Admin",)},
        ),
    },
)
def test_who_is_kept(fields: dict[str, Any], who: dict[str, Any]) -> None:
    actor = load(**fields).status.who
    assert {name: getattr(actor, name) for name in {"others", *who}} == {"others": ()} | who


def test_confirmed_role_is_kept_with_the_finding_and_its_edit() -> None:
    finding = load(author=CONFIRMED)
    (edit,) = finding.revisions.edits
    assert edit.author == finding.attribution.author
    assert (finding.tool_role, finding.status.who) == ("Release", None)
    assert edit.author
    assert [writer.name for writer in edit.author.writers] == ["role Release"]


@table(
    "fields, is_final",
    {
        "final": ({"isAuthorFinal": True}, True),
        "confirmed": ({"author": CONFIRMED}, True),
        "not final": ({}, False),
    },
)
def test_lookup_is_repeated_unless_it_was_final(fields: dict[str, Any], is_final: bool) -> None:
    author = load(who=WHO, **fields).attribution.author
    assert author
    assert (author.query is None) is is_final


@table(
    "fields",
    {
        "who": {"who": {"person": 5}},
        "others": {"who": WHO | {"others": 5}},
        "author": {"who": WHO, "author": "x"},
        "identities": {"who": WHO, "author": {"state": "pending", "identities": [5]}},
    },
)
def test_malformed_author_is_corrupt(fields: dict[str, Any]) -> None:
    with pytest.raises(InvalidObjectError):
        load(**fields)
