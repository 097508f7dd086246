"""Encrypts the parts of the history that could reveal hidden text, because viewers can read the history.

A finding's evidence and its author's query have hashes without a key. Scans compare them with snapshots,
acceptances and CloudTrail's records, so they must get them back as they were.
"""

import json
from base64 import b64decode, b64encode
from collections.abc import Callable
from dataclasses import replace
from typing import Any, Final, TypeAlias

from driftwarden.core.evidence import Expectation
from driftwarden.core.value_key import ValueKey
from driftwarden.findings.model.author import Author
from driftwarden.findings.model.finding import TrackedFinding
from driftwarden.findings.model.parts import TrackedEvidence

KeySource: TypeAlias = Callable[[], ValueKey | None]
_Fields: TypeAlias = dict[str, Any]

_EXPECTATION: Final[_Fields] = dict.fromkeys(
    ("declared", "deploy", "attachments", "captured", "acceptance_scope"), ""
)
"""The fields to seal, each with what remains in its place. The next two are alike."""
_OBSERVATION: Final[_Fields] = {"parts": None, "fields": (), "expected": None, "listed": ""}
_QUERY: Final[_Fields] = dict.fromkeys(
    ("scalar_hashes", "key_parts", "added", "removed", "new_statements"), ()
)


def seal_evidence(evidence: TrackedEvidence, key: ValueKey | None) -> TrackedEvidence:
    """Return the evidence with the fields that could reveal a value moved into `sealed`."""
    if not (key and evidence.expectation and evidence.observation):
        return evidence
    public = replace(
        evidence,
        expectation=replace(evidence.expectation, **_EXPECTATION),
        observation=replace(evidence.observation, **_OBSERVATION),
    )
    if key.is_temporary:
        return replace(public, is_withheld=True)
    sealed = _seal(key, (evidence.expectation, _EXPECTATION), (evidence.observation, _OBSERVATION))
    return replace(public, sealed=sealed)


def unseal_evidence(finding: TrackedFinding, get_key: KeySource) -> TrackedFinding:
    """Return the finding with its whole evidence. Without the key, that still `lacks_fields`."""
    evidence = finding.evidence
    if not (evidence.sealed and evidence.expectation and evidence.observation):
        return finding
    if parts := _unseal(get_key(), evidence.sealed):
        expectation = replace(evidence.expectation, **parts[0])
        observation = replace(evidence.observation, **parts[1])
        evidence = replace(evidence, expectation=expectation, observation=observation, sealed="")
    return replace(finding, evidence=evidence)


def recall_expectation(evidence: TrackedEvidence, now: Expectation) -> Expectation:
    """Return what was expected when a finding was last reported, as far as that is known.

    The `revision` is never sealed. If it is the same, no stack update has changed the blank fields.
    Otherwise they stay blank, and so count as changed.
    """
    before = evidence.expectation or now
    if evidence.lacks_fields and before.revision == now.revision:
        return replace(before, **{name: getattr(now, name) for name in _EXPECTATION})
    return before


def seal_query(author: Author, key: ValueKey | None) -> Author:
    """Return the author with the hashes of its query moved into `sealed`. A temporary key drops them."""
    query = author.query
    if key is None or query is None or query.sealed:
        return author
    public = replace(query, **_QUERY)
    if key.is_temporary:
        return replace(author, query=public)
    return replace(author, query=replace(public, sealed=_seal(key, (query, _QUERY))))


def unseal_query(author: Author, key: ValueKey | None) -> Author:
    """Return the author with its whole query. Without the key, the query is like that of a masked value."""
    if author.query and (parts := _unseal(key, author.query.sealed)):
        return replace(author, query=replace(author.query, **parts[0], sealed=""))
    return author


def _seal(key: ValueKey, *parts: tuple[object, _Fields]) -> str:
    content = [{name: getattr(item, name) for name in names} for item, names in parts]
    return b64encode(key.seal(json.dumps(content, default=str).encode())).decode()


def _unseal(key: ValueKey | None, sealed: str) -> list[_Fields]:
    data = key.unseal(b64decode(sealed)) if key else None
    parts: list[_Fields] = json.loads(data or "[]")
    return [
        part | {name: tuple(item) for name, item in part.items() if isinstance(item, list)} for part in parts
    ]
