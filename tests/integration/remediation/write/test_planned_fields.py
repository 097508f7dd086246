"""On moto, a revert changes exactly the fields that its plan shows."""

import re
from dataclasses import replace
from typing import Any

import pytest

from driftwarden.core.formatting.paths import format_path
from driftwarden.core.grouping import group_by
from driftwarden.core.model import ABSENT, Properties, PropertyPath
from driftwarden.core.property_paths import iter_leaves
from driftwarden.core.selector import ResourceSelector
from driftwarden.properties.canonical.document import try_parse_json
from driftwarden.properties.rules.elements import get_element, iter_differing_elements
from driftwarden.remediation.model.items import PlanItem
from tests.support.reverts.double_edits import CASES
from tests.support.reverts.gaps import stub_operations
from tests.support.reverts.sandbox import Sandbox


def list_planned_fields(items: list[PlanItem]) -> set[str]:
    """Return the paths that an approver reads, without the indexes and names of list elements."""
    names = {dependent.path for item in items for dependent in item.dependents}
    fields: set[str] = set()
    for item in items:
        for line in item.fields or [item.path]:
            fields.add(item.path + re.sub(r"\[.*?\]", "", line.removeprefix(item.path)).partition(": ")[0])
    return fields | names


def assert_changes_planned_fields(
    kind: str, items: list[PlanItem], before: Properties, after: Properties
) -> None:
    """Assert that each field which differs between two reads is planned, and each planned one differs."""
    changed = set()
    for path in iter_differing_elements(kind, before, after):
        old, new = (_group_leaves(get_element(kind, side, path)) for side in (before, after))
        changed |= {format_path((*path, *inner)) for inner in old | new if old.get(inner) != new.get(inner)}

    planned = list_planned_fields(items)
    pairs = [(name, leaf) for name in planned for leaf in changed if f"{leaf}.".startswith(f"{name}.")]
    assert changed - {leaf for _, leaf in pairs} == set(), "changed, but not planned"
    assert planned - {name for name, _ in pairs} == set(), "planned, but not changed"


def _group_leaves(value: Any) -> dict[PropertyPath, list[Any]]:
    """Return the leaves that are not empty, by their path without list indexes."""
    leaves = [pair for pair in iter_leaves(try_parse_json(value)) if pair[1] not in (ABSENT, "", [], {})]
    groups = group_by(leaves, lambda pair: tuple(step for step in pair[0] if isinstance(step, str)))
    return {path: [leaf for _, leaf in group] for path, group in groups.items()}


@pytest.fixture(autouse=True)
def stub_missing_reads(sandbox: Sandbox, monkeypatch: pytest.MonkeyPatch) -> None:
    operations = ("GetFunctionRecursionConfig", "GetRuntimeManagementConfig", "ListFunctionUrlConfigs")
    stub_operations(sandbox, monkeypatch, dict.fromkeys(operations, lambda _: {}))


@pytest.mark.parametrize("kind", CASES)
def test_revert_of_a_declared_and_an_undeclared_field_changes_the_planned_fields(
    sandbox: Sandbox, kind: str
) -> None:
    steps = CASES[kind]()
    sandbox.record("It", kind, *next(steps), observed=False)
    sandbox.settings = replace(sandbox.settings, undeclared="drift")
    # Some of moto's defaults are not those of AWS, so select only the findings of the edit.
    earlier = [(finding.path, finding.live) for finding in sandbox.scan().findings]
    next(steps, None)
    paths = tuple(item.path for item in sandbox.scan().findings if (item.path, item.live) not in earlier)
    sandbox.settings = replace(sandbox.settings, only=ResourceSelector(paths={"It": paths}))
    before = sandbox.read("It")
    plan = sandbox.plan()
    items = [item for _, item in plan.list_items()]
    assert len(list_planned_fields(items)) >= 2, plan.refused

    (result,) = sandbox.revert(plan)

    assert_changes_planned_fields(kind, items, before, sandbox.read("It"))
    assert result.status == "reverted"
