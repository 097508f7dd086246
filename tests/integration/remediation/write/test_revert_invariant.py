"""For every writable type, a revert changes the selected plan entries and nothing else.

Properties are generated from the registry schemas. AWS is replaced by a dictionary that overwrites whole
top-level properties, as most update APIs do. The scan, planner and reverter are real.
"""

import copy
import json
import random
import re
from typing import Any

import pytest

from driftwarden.core.formatting.paths import format_path, parse_path
from driftwarden.core.model import PropertyPath
from driftwarden.core.rules.rule_file import parse_rules
from driftwarden.core.selector import ResourceSelector
from driftwarden.core.stacks import SourceKind
from driftwarden.properties.rules.elements import iter_differing_elements
from driftwarden.remediation.apply import replanning
from driftwarden.remediation.model.items import PlanItem
from driftwarden.remediation.model.plan import PlanContent
from driftwarden.remediation.write import desired
from driftwarden.resources.registry import get_declaration
from driftwarden.scan.settings import ScanSettings
from driftwarden.scan.sources import open_source
from tests.support.cloudformation.fake import FakeCloudFormation, use_physical_ids
from tests.support.reverts.random_drift import WRITABLE, generate_drifted_rows, use_dictionary_as_aws
from tests.support.reverts.sandbox import BUCKET, KEY, REF, Sandbox
from tests.support.sweeps import FEW_TYPES, build_type_cases

EXAMPLES = 16
Location = tuple[str, PropertyPath]


@pytest.fixture
def cloud(monkeypatch: pytest.MonkeyPatch) -> dict[str, Any]:
    return use_dictionary_as_aws(monkeypatch)


def ignore_randomly(sandbox: Sandbox, rng: random.Random) -> list[Location]:
    drift: list[Location] = [(f.logical_id, f.path) for f in sandbox.scan().findings]
    ignored = rng.sample(drift, len(drift) // 4)
    rules = "".join(
        f'[[ignore]]\nlogical_id = "{name}"\npath = {json.dumps(format_path(path))}\nreason = "intended"\n'
        for name, path in ignored
    )
    sandbox.settings = ScanSettings(
        undeclared=rng.choice(("drift", "report")), ignore=parse_rules(rules), strict=False
    )
    return ignored


def build_selector(locations: list[Location]) -> ResourceSelector | None:
    paths = {name: tuple(path for other, path in locations if other == name) for name, _ in locations}
    return ResourceSelector(paths=paths) if paths else None


def contains(parent: Location, child: Location) -> bool:
    return parent == (child[0], child[1][: len(parent[1])])


def list_dependents(plan: PlanContent, selected: list[Location]) -> list[Location]:
    """Return the values that the plan shows as changing with the selected items."""
    items: list[tuple[str, PlanItem]] = [(s.logical_id, item) for s in plan.resources for item in s.changes]
    items += [(entry.logical_id, item) for entry in plan.removals for item in entry.removable]
    return [
        (name, parse_path(dependent.path))
        for name, item in items
        if (name, item.path_segments) in selected
        for dependent in item.dependents
    ]


def is_split_dependency(type_name: str, reason: str) -> bool:
    """Whether a revert was refused because only one of two interdependent changes was selected."""
    declaration = get_declaration(type_name)
    dependent = {path for rule in declaration.dependencies for path in rule.paths} if declaration else set()
    named = re.search(r"the update would also change (.+), which the selected", reason)
    return named is not None and set(named[1].split(", ")) <= dependent


def check_random_revert(
    sandbox: Sandbox,
    cloud: dict[str, Any],
    type_name: str,
    names: list[str],
    cfn: FakeCloudFormation | None = None,
) -> None:
    rng = random.Random(type_name)  # noqa: S311
    rows = generate_drifted_rows(cloud, type_name, names, rng, EXAMPLES)
    state = {"version": 8, "stackName": REF.name, "region": REF.region, "resources": rows}
    sandbox.client("s3").put_object(Bucket=BUCKET, Key=KEY, Body=json.dumps(state))
    if cfn:
        cfn.deploy_state(REF.name, sandbox.document["resources"])
        sandbox.source = open_source(SourceKind.CLOUDFORMATION, sandbox.clients)
    ignored = ignore_randomly(sandbox, rng)
    plan = sandbox.plan()
    changes: list[Location] = [
        (step.logical_id, c.path_segments) for step in plan.resources for c in step.changes
    ]
    removals: list[Location] = [
        (entry.logical_id, i.path_segments) for entry in plan.removals for i in entry.removable
    ]
    changes, removals = (rng.sample(entries, (len(entries) + 1) // 2) for entries in (changes, removals))
    before = copy.deepcopy(cloud)

    results = sandbox.create_reverter().revert(
        plan, only=build_selector(changes), removals=build_selector(removals)
    )

    written = [
        (name, path)
        for name in cloud
        for path in iter_differing_elements(type_name, before[name], cloud[name])
    ]
    selected = changes + removals
    assert written, "the examples must exercise a write"
    dependents = list_dependents(plan, selected)
    written = [
        w
        for w in written
        if any(contains(s, w) for s in selected) or not any(contains(d, w) for d in dependents)
    ]
    assert not [w for w in written if not any(contains(s, w) for s in selected)], "wrote unselected values"
    assert not [w for w in written if any(contains(i, w) or contains(w, i) for i in ignored)], (
        "wrote ignored values"
    )
    refused = {
        r.logical_id
        for r in results
        if r.status != "reverted" and cloud[r.logical_id] == before[r.logical_id]
    }
    skipped = [s for s in selected if s[0] not in refused and not any(contains(s, w) for w in written)]
    assert not skipped, "skipped selected values"
    reasons = [r.reason for r in results if not is_split_dependency(type_name, r.reason)]
    assert not [reason for reason in reasons if "the update would" in reason or "internal error" in reason]


@pytest.mark.parametrize("type_name", build_type_cases(WRITABLE, FEW_TYPES))
def test_revert_writes_exactly_the_selection(sandbox: Sandbox, cloud: dict[str, Any], type_name: str) -> None:
    check_random_revert(sandbox, cloud, type_name, WRITABLE[type_name])


@pytest.mark.parametrize("type_name", build_type_cases(WRITABLE))
def test_revert_of_a_cloudformation_stack_writes_exactly_the_selection(
    sandbox: Sandbox, cloud: dict[str, Any], type_name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    use_physical_ids(monkeypatch, "sdk")
    check_random_revert(sandbox, cloud, type_name, WRITABLE[type_name], FakeCloudFormation(monkeypatch))


def test_cloud_control_revert_writes_exactly_the_selection(sandbox: Sandbox, cloud: dict[str, Any]) -> None:
    check_random_revert(
        sandbox, cloud, "AWS::Athena::WorkGroup", ["WorkGroupConfiguration", "Description", "Tags"]
    )


def test_check_fails_without_the_scope_limit(
    sandbox: Sandbox, cloud: dict[str, Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(desired, "limit_to_paths", lambda _type, _live, merged, *_: merged)
    monkeypatch.setattr(replanning, "find_plan_mismatch", lambda *_: "")
    with pytest.raises(AssertionError, match="wrote unselected values"):
        check_random_revert(sandbox, cloud, "AWS::Lambda::Function", ["Environment"])
