"""Each canary is absent from all outputs with masking, and present in at least one without it."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable
from typing import Any

import pytest

from driftwarden.model import Change
from driftwarden.report.formats import FORMATS
from tests.conftest import decoded
from tests.leaks.canaries import ENCODINGS, canary, plant
from tests.leaks.looks import BY_LOOK, SPELLED, named
from tests.leaks.test_the_harness import without
from tests.leaks.world import STACK, Outputs, World

Leaks = Callable[[str, str], bool]

KNOWN = {
    name: canary(name)
    for name in ("rotated", "rotated-url", "rotated-token", "rotated-doc", "in-list", "in-command", "noecho",
                 "custom", "deep", "env-2", "env-key-2", "env-new", "pair-2", "tag-2", "json-2", "assigned",
                 "in-url", "api-key-2", "noecho-name", "noecho-bucket", "unresolved-name", "joined")
}  # fmt: skip
PLACEMENTS: dict[str, str] = {
    **KNOWN,
    **{name: text for name, text in ENCODINGS.items() if "base64" not in name},
    **{name: text for name, text in SPELLED.items() if name != "compressed"},
    **{name: named(name) for name in BY_LOOK if "user data" not in name and name != "cloud-config"},
    **{name: BY_LOOK[name][:60] for name in ("user data", "compressed user data", "cloud-config")},
}
"""The search string for each placement. Encoded documents are identified by a prefix."""


def outputs_of(world: World) -> Outputs:
    """Return the outputs of a scan, a dry run and an approval request."""
    found = {
        "for people": world.cli("drift", STACK, "--verbose"),
        "in JSON": world.cli("drift", STACK, "--json", "--undeclared", "drift"),
        **{name: world.cli("drift", STACK, "--format", name, "--undeclared", "report") for name in FORMATS},
        "plan": world.cli("drift", STACK, "--revert", "--dry-run"),
        **world.scanner(),
    }
    gate = world.gate()
    for _ in range(2):
        found |= next(gate)[1]
    return {name: text for name, text in found.items() if not name.endswith(("printed", "log", "answer"))}


def counted(outputs: Outputs, needles: Iterable[str]) -> dict[str, int]:
    """Count the outputs that contain each value, in any encoding."""
    texts = ["\n".join((text, *decoded(text))).lower() for text in outputs.values()]
    spelled = {
        needle: {needle.lower(), json.dumps(needle, ensure_ascii=False)[1:-1].lower()} for needle in needles
    }
    return {
        needle: sum(any(each in text for each in spellings) for text in texts)
        for needle, spellings in spelled.items()
    }


def unmasked(changes: Iterable[Change], bound: Any, record: Any) -> tuple[Change, ...]:
    return tuple(changes)


@pytest.fixture
def planted(world: World) -> World:
    plant(world)
    world.rows = {n: row for n, row in world.rows.items() if isinstance(row, dict) and "properties" in row}
    world.save()
    return world


def test_no_placement_shows_in_any_output(planted: World) -> None:
    counts = counted(outputs_of(planted), PLACEMENTS.values())
    assert {needle for needle, count in counts.items() if count} == set()


def test_every_placement_would_show_without_masking(planted: World, monkeypatch: pytest.MonkeyPatch) -> None:
    without(monkeypatch, frozenset({"*"}))
    monkeypatch.setattr("driftwarden.examine.conceal", unmasked)
    monkeypatch.setattr("driftwarden.remedy.plan.conceal", unmasked)
    counts = counted(outputs_of(planted), PLACEMENTS.values())
    assert {name for name, needle in PLACEMENTS.items() if not counts[needle]} == set()


def test_requests_contain_no_masks_or_stray_secrets(planted: World, leaks: Leaks) -> None:
    planted.cli("drift", STACK, "--revert", "--yes")
    planted.cli("drift", STACK, "--accept", "--yes")
    updates = [params for operation, params in planted.requests if operation == "UpdateResource"]
    assert len(updates) > 10
    assert [params for params in updates if "***" in params or "{{resolve:" in params] == []
    belonging = {"UpdateResource", "GetResource", "PutObject"}
    others = [params for operation, params in planted.requests if operation not in belonging]
    assert len(others) > 10
    assert [params for params in others if leaks(params, "kanari")] == []
