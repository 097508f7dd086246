"""Responders can write any acceptances and rules. Those can only hide findings, and that is announced."""

import json
from typing import Any

import pytest
from hypothesis import Phase, given, settings
from hypothesis import strategies as st

from driftwarden.core.formatting.paths import parse_path
from driftwarden.core.property_paths import iter_leaves
from driftwarden.core.severity import SeverityLevel
from driftwarden.remediation.plan import planner
from driftwarden.remediation.plan.step import ResourcePlan
from tests.support.memory.acceptances import EDITS, drift
from tests.support.memory.watched_stack import (
    HISTORY,
    LATEST,
    LOCATIONS,
    WatchedCloudFormationStack,
    WatchedStack,
)

PLANTED = (987654, "forged", "{{resolve:secretsmanager:forged}}", "arn:aws:iam::aws:policy/forged")
PATHS = [(logical_id, parse_path(path)) for logical_id, path in LOCATIONS.values()]

values = st.recursive(
    st.sampled_from([*PLANTED, "***", "*", None, True]),
    lambda inner: (
        st.lists(inner, max_size=2)
        | st.dictionaries(st.sampled_from(["Key", "Value", "CidrIp", "PolicyDocument"]), inner, max_size=2)
    ),
    max_leaves=4,
)
forgeries = st.fixed_dictionaries(
    {},
    optional={
        "value": values,
        "previous": values,
        "target": st.sampled_from(["state", "snapshot", "addition"]),
        "hash": st.sampled_from(["", ":", "00:00"]),
        "path": st.sampled_from([list(path[:length]) for _, path in PATHS for length in (1, 2)]),
    },
)
rules = st.builds(
    "[[ignore]]\nlogical_id = '{}'\npath = '{}'\n{}\nmax_severity = '{}'\nreason = 'set by a tool'\n".format,
    st.sampled_from(["*", "Queue", "Group", "Role"]),
    st.sampled_from(["*", *(path for _, path in LOCATIONS.values())]),
    st.sampled_from(["", "value = 90", "value = '*'", "value = 'forged'", "absent = true"]),
    st.sampled_from(SeverityLevel),
)


def build_acceptances(source: type[WatchedStack], edits: dict[str, int]) -> tuple[str, Any]:
    """Return the key and content of the object that accepts some edits, made in a separate account."""
    with pytest.MonkeyPatch.context() as monkeypatch:
        stack = source(monkeypatch)
        stack.scan()
        stack.live |= edits
        stack.scan()
        assert drift(stack, "--strict", "--accept", "--yes", "--expires", "2999-01-01").status == 0
    (key,) = (key for key in stack.objects if "acceptances/" in key)
    return key, json.loads(stack.objects[key])


@pytest.fixture(scope="module")
def accepted() -> dict[type[WatchedStack], tuple[str, Any]]:
    return {}


def list_written(stack: WatchedStack, monkeypatch: pytest.MonkeyPatch) -> list[Any]:
    """Return each value that a revert of every open finding, selected by id, would send."""
    written: list[Any] = []
    plan_resource = planner.plan_resource

    def record(*args: Any, **kwargs: Any) -> ResourcePlan:
        step, refusals = plan_resource(*args, **kwargs)
        written.extend(leaf for _, leaf in iter_leaves(step.desired.values if step else {}))
        return step, refusals

    monkeypatch.setattr(planner, "plan_resource", record)
    selection = [f"--only={logical_id}:{path}" for logical_id, path in LOCATIONS.values()]
    result = drift(stack, "--strict", "--revert", "--dry-run", *selection)
    assert result.status != 1, result.output
    assert "internal error" not in result.output
    return written


@pytest.mark.parametrize("source", [WatchedStack, WatchedCloudFormationStack])
@settings(max_examples=12, deadline=None, phases=[Phase.generate])
@given(
    edits=st.sets(st.sampled_from(EDITS), min_size=2),
    changes=st.lists(forgeries, min_size=len(EDITS), max_size=len(EDITS)),
    rule_file=st.lists(rules, max_size=2),
    is_open=st.booleans(),
)
def test_files_supply_no_written_value_and_hide_nothing_silently(
    accepted: dict[type[WatchedStack], tuple[str, Any]],
    source: type[WatchedStack],
    edits: set[tuple[str, int]],
    changes: list[dict[str, Any]],
    rule_file: list[str],
    is_open: bool,
) -> None:
    if source not in accepted:
        accepted[source] = build_acceptances(source, dict(EDITS))
    key, document = accepted[source]
    with pytest.MonkeyPatch.context() as monkeypatch:
        stack = source(monkeypatch)
        stack.scan()
        stack.live |= dict(edits)
        if is_open:
            stack.scan()
        forged = {
            name: [entry | changes[(index + len(name)) % len(changes)] for index, entry in enumerate(entries)]
            for name, entries in document["resources"].items()
        }
        stack_arn = json.loads(stack.objects[stack.get_key(LATEST)])["state"].get("stackArn", "")
        stack.objects[key] = json.dumps(document | {"resources": forged, "stackArn": stack_arn}).encode()
        stack.objects[stack.ignore_file] = "".join(rule_file).encode()
        announced = [SeverityLevel(alert["severity"]) for alert in stack.scan() if alert.get("severity")]

        findings = json.loads(stack.objects[stack.get_key(LATEST)])["findings"]
        assert {(f["logicalId"], f["path"]) for f in findings} == {LOCATIONS[name] for name, _ in edits}
        hidden = json.loads(stack.objects[stack.get_key(HISTORY)])["suppressed"]
        for level in {SeverityLevel(finding["severity"]["level"]) for finding in hidden} - {
            SeverityLevel.LOW
        }:
            assert any(item.is_at_least(level) for item in announced)
        assert not [value for value in list_written(stack, monkeypatch) if value in PLANTED]


@pytest.mark.parametrize("source", [WatchedStack, WatchedCloudFormationStack])
@pytest.mark.parametrize(("name", "value"), EDITS)
def test_value_that_is_accepted_before_a_scan_is_announced_at_its_own_severity(
    monkeypatch: pytest.MonkeyPatch, source: type[WatchedStack], name: str, value: int
) -> None:
    stack = source(monkeypatch)
    stack.scan()
    stack.live[name] = value
    stack.accept(name)
    (alert,) = stack.scan()
    (finding,) = json.loads(stack.objects[stack.get_key(LATEST)])["findings"]
    assert (alert["kind"], alert["severity"]) == ("accepted", finding["severity"]["level"])
    assert stack.scan() == []
