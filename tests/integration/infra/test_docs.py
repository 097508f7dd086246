"""The documentation matches the state machines, the roles and the tests that it names."""

import re
from typing import Any, Final

import pytest

from driftwarden.version import __version__
from scripts.synthesis import SynthesizedApp
from tests.support.infra.definitions import read_definitions
from tests.support.paths import ROOT

ARCHITECTURE: Final = (ROOT / "docs/contributing/architecture.md").read_text(encoding="utf-8")
GATE_PAGE: Final = (ROOT / "infra/driftwarden_cdk/approval/README.md").read_text(encoding="utf-8")
ATTACK_PAGE: Final = (ROOT / "tests/integration/gate/README.md").read_text(encoding="utf-8")
DIAGRAM: Final = GATE_PAGE.partition("stateDiagram-v2")[2].partition("```")[0]
ATTACKS: Final = re.findall(r"^\| .* \| `(test_\w+)` \|$", ATTACK_PAGE, re.MULTILINE)
ARROWS: Final = re.findall(r"^ +(\S+) --> (\S+?):?(?: .*)?$", DIAGRAM, re.MULTILINE)


@pytest.fixture
def machines(example: SynthesizedApp) -> list[dict[str, Any]]:
    definitions = read_definitions(example)
    return [definitions[name] for name in ("revert", "run", "decide")]


def find_successors(states: dict[str, Any], name: str) -> set[str]:
    """Return the next states, skipping over Choice states."""
    state = states[name]
    actual = [state.get("Next"), state.get("Default")]
    actual += [item["Next"] for item in (*state.get("Choices", []), *state.get("Catch", []))]
    successors = {item for item in actual if item}
    choices = {successor for successor in successors if states[successor]["Type"] == "Choice"}
    return (successors - choices).union(*(find_successors(states, choice) for choice in choices))


def test_diagram_has_all_states(machines: list[dict[str, Any]]) -> None:
    drawn = {name for arrow in ARROWS for name in arrow} - {"[*]"}
    states = {
        name for machine in machines for name, state in machine["States"].items() if state["Type"] != "Choice"
    }
    assert states - drawn == {"RecordDecision"}, "only the decide state machine is omitted"
    assert drawn <= states


def test_diagram_transitions_exist(machines: list[dict[str, Any]]) -> None:
    states = {name: state for machine in machines for name, state in machine["States"].items()}
    starts = {"Plan", "Cancel", "WrongMachine"}
    opened = ("Open", "ScheduleReminder")
    unmatched = [
        (before, after)
        for before, after in ARROWS
        if not (after in starts if before == "[*]" else after in find_successors(states, before))
    ]
    assert unmatched == [opened], "one machine starts the other"


@pytest.mark.parametrize("name", ATTACKS)
def test_documented_attack_has_test(name: str) -> None:
    tests = ROOT / "tests"
    matches = [
        path for path in tests.rglob("test_*.py") if f"def {name}(" in path.read_text(encoding="utf-8")
    ]
    assert matches


def test_attack_table_is_parsed() -> None:
    assert len(ATTACKS) > 10


def test_files_of_the_main_paths_exist() -> None:
    files = re.findall(r"`((?:functions|infra)/\S+\.py)`", ARCHITECTURE)
    assert files
    assert [file for file in files if not (ROOT / file).exists()] == []


def test_changelog_matches_version() -> None:
    changes = (ROOT / "CHANGELOG.md").read_text(encoding="utf-8")
    released = re.findall(r"^## \[(\d+\.\d+\.\d+)\] - \d{4}-\d\d-\d\d$", changes, re.MULTILINE)
    assert released[0] == __version__
