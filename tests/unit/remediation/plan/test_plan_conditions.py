"""Each condition that chooses a plan's warnings, the details of its items and the edits of its removals."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any
from unittest.mock import MagicMock, Mock

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.model import ABSENT
from driftwarden.core.policy_copies import DOCUMENT
from driftwarden.core.redacted import PrintedPath
from driftwarden.core.severity import SeverityLevel
from driftwarden.remediation.model.items import PlannedChange, PlannedRemoval, RemovalMethod
from driftwarden.remediation.model.plan import (
    PlanContent,
    PlannedResource,
    PlanRisk,
    RefusalKind,
    RemovableResource,
)
from driftwarden.remediation.plan.child_removal import plan_child_removal
from driftwarden.remediation.plan.corrections import ValueRemoval
from driftwarden.remediation.plan.policy_copies import find_copy_refusal, select_copies
from driftwarden.remediation.plan.removal import find_removal_blocker, find_unconditional_refusal
from driftwarden.remediation.plan.risks import list_plan_warnings
from driftwarden.remediation.write.dry_run import Blocker
from driftwarden.resources.spec.children import Removal
from driftwarden.scan.resource.result import ComparedResource, EvaluatedResource, ResourceMemory
from driftwarden.secrets.output.resolved_baseline import ResolvedBaseline
from tests.support.scanners import wrap_evaluated

FOLLOW_UP = "another step is needed after the revert"
PUBLIC = {"Effect": "Allow", "Principal": "*", "Action": "s3:*", "Resource": "*"}
LOGGING = {"Effect": "Allow", "Principal": {"AWS": "111122223333"}, "Action": "s3:GetBucketTagging"}


def make_risk(path: str = "A", *, removal: bool = False) -> PlanRisk:
    return PlanRisk(
        logical_id="Queue",
        path=PrintedPath(path),
        removal=removal,
        severity=SeverityLevel.HIGH,
        reason="risk",
    )


def make_step(name: str = "Queue", shared: Sequence[str] = (), **change: Any) -> PlannedResource:
    changes = (PlannedChange(path=PrintedPath("A"), **change),)
    return PlannedResource.model_construct(logical_id=name, changes=changes, warnings=shared)


def make_removal(*warnings: str, **fields: Any) -> RemovableResource:
    item = PlannedRemoval(path=PrintedPath("A"), how="how", cannot="", warnings=warnings, **fields)
    return RemovableResource.model_construct(logical_id="Queue", items=(item,))


@pytest.mark.parametrize(
    ("content", "with_removals", "without_removals"),
    [
        (
            {
                "risks": [make_risk()],
                "resources": [make_step(shared=["resent"], warnings=["slow"], follow_ups=["deploy"])],
            },
            [f"[HIGH] If A is reverted: risk. Slow. Resent. {FOLLOW_UP.capitalize()}. Deploy"],
            [f"[HIGH] If A is reverted: risk. Slow. Resent. {FOLLOW_UP.capitalize()}. Deploy"],
        ),
        (
            {"risks": [make_risk(removal=True)], "removals": [make_removal()]},
            ["[HIGH] If A is removed: risk"],
            [],
        ),
        ({"removals": [make_removal("slow", to=1)]}, ["If A is reverted: slow"], []),
        (
            {
                "risks": [make_risk(removal=True)],
                "resources": [make_step("Api", ["slow"])],
                "removals": [make_removal()],
            },
            ["[HIGH] If A is removed: risk", "slow"],
            ["slow"],
        ),
        ({"risks": [make_risk()], "resources": [make_step(shared=["slow"], safeguard="it denies")]}, [], []),
        ({"removals": [make_removal("lost", safeguard="it denies")]}, [], []),
        (
            {
                "resources": [make_step("Api", follow_ups=("deploy",))],
                "removals": [make_removal(follow_ups=("deploy",))],
            },
            [f"{FOLLOW_UP} of this resource and 1 more resource. Deploy"],
            [f"{FOLLOW_UP}. Deploy"],
        ),
    ],
)
def test_each_selected_write_has_at_most_one_warning(
    content: dict[str, Any], with_removals: list[str], without_removals: list[str]
) -> None:
    fields: dict[str, Any] = {"resources": (), **content}
    plan = PlanContent.model_construct(**fields)
    assert [text for _, text in list_plan_warnings(plan)] == with_removals
    assert [text for _, text in list_plan_warnings(plan, removals=None)] == without_removals


@pytest.mark.parametrize(
    ("paths", "subject"),
    [
        ([""], "the deletion"),
        ("ABCDE", "A or B or C or D or E"),
        ("ABCDEF", "A or B or C or D or E or one of 1 more"),
    ],
)
def test_paths_with_the_same_risk_share_a_warning(paths: Sequence[str], subject: str) -> None:
    changes = [PlannedChange(path=PrintedPath(path)) for path in paths]
    step = make_step().model_copy(update={"changes": changes})
    plan = PlanContent.model_construct(resources=(step,), risks=[make_risk(path) for path in paths])
    assert list_plan_warnings(plan) == [("Queue", f"[HIGH] If {subject} is reverted: risk")]


@pytest.mark.parametrize(
    ("live", "edit", "expected"),
    [
        ([1, 2], {"removed": [2], "replacement": [9]}, [1]),
        ([2], {"removed": [2]}, []),
        ([2], {"removed": [2], "replacement": [9]}, [9]),
        ([1, 2], {"removed": [2], "defaults": [3]}, [1, 3]),
        ([1, 2], {"removed": 2}, ABSENT),
        (2, {"removed": [2]}, ABSENT),
        (2, {"removed": 2, "replacement": 9}, 9),
        (2, {"removed": {"a": 1}}, ABSENT),
        ({"a": 1}, {"removed": 1}, ABSENT),
        ({"a": 1}, {"removed": {"a": 1}}, ABSENT),
        ({"a": 1, "b": [], "c": [1]}, {"removed": {"a": 1, "c": [1]}}, {"b": []}),
        ({"a": [1, 2]}, {"removed": {"a": [2]}}, {"a": [1]}),
    ],
)
def test_removal_keeps_the_rest_of_a_value(live: Any, edit: dict[str, Any], expected: Any) -> None:
    assert ValueRemoval(("P",), **edit).apply({"P": live}).get("P", ABSENT) == expected


def test_removal_does_not_create_the_parent_of_its_value() -> None:
    assert ValueRemoval(("P", "Q"), removed=1, replacement=9).apply({}) == {}


@pytest.mark.parametrize(
    ("fields", "text"),
    [
        ({}, ""),
        ({"severity": Mock(is_leaked_key=False)}, ""),
        ({"severity": Mock(is_leaked_key=True)}, "key"),
        ({"owner_stack": "Blog"}, "stack Blog declares this value"),
    ],
)
def test_refusal_that_no_selection_lifts(fields: dict[str, Any], text: str) -> None:
    refusal = find_unconditional_refusal(Difference(path=("P",), **fields))
    assert text in str(refusal)
    assert bool(refusal) is bool(text)


def test_nothing_is_removed_while_acceptances_are_unknown() -> None:
    result = Mock(memory=ResourceMemory())
    assert not find_removal_blocker(result, Mock(acceptances_error=""))
    assert "could not be loaded" in find_removal_blocker(result, Mock(acceptances_error="denied"))


REMOVAL = Removal(Mock(), (), "warning")


@pytest.mark.parametrize(
    ("removal", "child", "blocker", "how", "cannot"),
    [
        (REMOVAL, {}, None, "Delete", ""),
        (replace(REMOVAL, refuse=lambda _: ""), {}, None, "Delete", ""),
        (
            replace(REMOVAL, has_dependents=Mock()),
            {},
            None,
            "Delete, if nothing is attached to it by then",
            "",
        ),
        (
            "the property holds data",
            {},
            None,
            "",
            "Driftwarden reports this addition but never removes it, because the property holds data",
        ),
        (
            REMOVAL,
            None,
            None,
            "",
            "the added resource's definition could not be read, so Driftwarden cannot tell whether removing "
            "it is safe. Check what uses it before you remove it manually",
        ),
        (replace(REMOVAL, refuse=lambda _: "it is in use"), {}, None, "", "it is in use"),
        (REMOVAL, {}, Blocker(RefusalKind.REFUSED, "denied"), "", "denied"),
    ],
)
def test_removal_of_a_child(
    removal: Any, child: Any, blocker: Any, how: str, cannot: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("driftwarden.remediation.plan.child_removal.UpdateContext", MagicMock())
    runner = Mock(run_writer=lambda *_: Mock(blocker=blocker, operations=["Delete"], warnings=[]))
    method = plan_child_removal(Mock(collection=Mock(removal=removal), child=child), Mock(), runner)
    assert method._replace(warnings=()) == RemovalMethod(how, cannot)


def make_policy(copies: dict[str, Any], edited: Sequence[str], declared: Any = ABSENT) -> EvaluatedResource:
    """Return the result of a policy whose roles have the given documents."""
    result = ComparedResource(
        record=Mock(),
        resource=Mock(),
        read_context=Mock(),
        live={DOCUMENT: {"Id": "merged"}},
        differences=tuple(edit_copy(target) for target in edited),
    )
    if declared is not ABSENT:
        result = replace(result, resolved_baseline=ResolvedBaseline(values={DOCUMENT: declared}))
    by_target = {target: replace(result, live=live and {DOCUMENT: live}) for target, live in copies.items()}
    return wrap_evaluated(replace(result, copies=by_target))


def edit_copy(target: str, expected: Any = "deployed") -> Difference:
    return Difference(path=(DOCUMENT, "Id"), expected=expected, target=target)


@pytest.mark.parametrize(
    ("edited", "selected", "document", "skipped"),
    [
        (["web", "job"], "job", "job", {"gone", "web"}),
        (["web"], "", "job", {"gone", "web", "job"}),
        (["web", "job"], "", "declared", {"gone", "web", "job"}),
    ],
)
def test_document_comes_from_the_selected_copy_or_an_intact_one(
    edited: list[str], selected: str, document: str, skipped: set[str]
) -> None:
    copies = {"gone": None, "web": {"Id": "web"}, "job": {"Id": "job"}}
    result = select_copies(make_policy(copies, edited, {"Id": "declared"}), [edit_copy(selected)])
    assert result.compared.live == {DOCUMENT: {"Id": document}}
    assert result.compared.read_context is not None
    assert result.compared.read_context.skipped_targets == skipped


def test_resource_without_copies_is_planned_as_it_is() -> None:
    result = make_policy({}, [])
    assert select_copies(result, [edit_copy("")]) is result
    assert not find_copy_refusal(result, edit_copy(""), [edit_copy("")])


@pytest.mark.parametrize(
    ("job", "selected", "target", "text"),
    [
        ({"Id": "job"}, ["web", "job"], "job", ""),
        ({"Id": "job"}, ["web"], "job", "need different documents"),
        ({"Id": "job", "Sid": "kept"}, ["web", "job"], "job", "need different documents"),
        ({"Id": "job", "Sid": "kept"}, ["web", "job"], "web", ""),
        ({"Id": "job"}, ["", "web"], "", ""),
        ({"Id": "job"}, [""], "", "no role, user or group has an unedited copy"),
    ],
)
def test_copies_are_reverted_together_only_if_they_need_the_same_document(
    job: dict[str, str], selected: list[str], target: str, text: str
) -> None:
    result = make_policy({"web": {"Id": "web"}, "job": job}, edited=["web", "job"])
    refusal = find_copy_refusal(result, edit_copy(target), [edit_copy(name) for name in selected])
    assert text in refusal
    assert bool(refusal) is bool(text)
