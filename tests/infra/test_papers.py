"""The documentation matches the templates, and its links and test references resolve."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any, Final

import pytest

from driftwarden import __version__
from infra.revert_machines import Functions, decide_definition, revert_definition, run_definition
from tests.infra import papers
from tests.infra.conftest import ROOT, Synthesized

GATE: Final = (ROOT.parent / "functions/driftwarden/gate/README.md").read_text(encoding="utf-8")
DIAGRAM: Final = GATE.partition("stateDiagram-v2")[2].partition("```")[0]
ATTACKS: Final = re.findall(r"^\| .* \| `(test_\w+)` \|$", GATE, re.MULTILINE)
ARROWS: Final = re.findall(r"^ +(\S+) --> (\S+?):?(?: .*)?$", DIAGRAM, re.MULTILINE)


def definitions() -> list[dict[str, Any]]:
    names = ("plan", "ask", "decide", "execute", "run", "remind")
    functions = Functions(partition="aws", **{name: name for name in names})
    return [
        revert_definition(functions),
        run_definition(functions, approval_seconds=3600, four_eyes=True),
        decide_definition(functions),
    ]


def followers(states: dict[str, Any], name: str) -> set[str]:
    """Return the next states, skipping over Choice states."""
    state = states[name]
    found = [state.get("Next"), state.get("Default")]
    found += [one["Next"] for one in (*state.get("Choices", []), *state.get("Catch", []))]
    named = {one for one in found if one}
    choices = {one for one in named if states[one]["Type"] == "Choice"}
    return (named - choices).union(*(followers(states, one) for one in choices))


def test_diagram_has_all_states() -> None:
    drawn = {name for arrow in ARROWS for name in arrow} - {"[*]"}
    states = {
        name
        for machine in definitions()
        for name, state in machine["States"].items()
        if state["Type"] != "Choice"
    }
    assert states - drawn == {"RecordDecision"}, "only the decide state machine is omitted"
    assert drawn <= states


def test_diagram_transitions_exist() -> None:
    states = {name: state for machine in definitions() for name, state in machine["States"].items()}
    starts = {"Plan", "Cancel"}
    opened = ("Open", "RemindLater")
    wrong = [
        (before, after)
        for before, after in ARROWS
        if not (after in starts if before == "[*]" else after in followers(states, before))
    ]
    assert wrong == [opened], "one machine starts the other"


@pytest.mark.parametrize("name", ATTACKS)
def test_documented_attack_has_test(name: str) -> None:
    tests = Path(__file__).parents[1]
    held = [path for path in tests.rglob("test_*.py") if f"def {name}(" in path.read_text(encoding="utf-8")]
    assert held


def test_attack_table_is_parsed() -> None:
    assert len(ATTACKS) > 10


def test_policy_page_is_current(example: Synthesized) -> None:
    written = papers.PAGE.read_text(encoding="utf-8")
    assert written == papers.page(example), "run python -m tests.infra.policy_page"


PAGES: Final = [
    page
    for page in (*ROOT.parent.glob("*.md"), *(ROOT.parent / ".github").glob("*.md"), *ROOT.rglob("*.md"))
    if "cdk.out" not in page.parts
] + sorted((ROOT.parent / "functions").rglob("*.md"))


@pytest.mark.parametrize("page", PAGES, ids=lambda page: str(page.relative_to(ROOT.parent)))
def test_links_resolve(page: Path) -> None:
    links = re.findall(r"\]\((?!https?:)([^)#]+)", page.read_text(encoding="utf-8"))
    assert [link for link in links if not (page.parent / link).exists()] == []


def test_changelog_matches_version() -> None:
    changes = (ROOT.parent / "CHANGELOG.md").read_text(encoding="utf-8")
    released = re.findall(r"^## \[(\d+\.\d+\.\d+)\] - \d{4}-\d\d-\d\d$", changes, re.MULTILINE)
    assert released[0] == __version__
