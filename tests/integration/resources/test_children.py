"""Every kind of child: quiet when untouched or declared, reported when added, and removed on request."""

import pytest

from driftwarden.remediation.model.status import RevertStatus
from tests.support.reverts.additions import (
    CASES,
    deploy_other_stack,
    deploy_parent,
    fill_emulator_gaps,
    scan_parent,
)
from tests.support.reverts.sandbox import Sandbox


@pytest.mark.parametrize("name", CASES)
def test_child_is_reported_and_removed_unless_a_stack_declares_it(
    sandbox: Sandbox, monkeypatch: pytest.MonkeyPatch, name: str
) -> None:
    case = CASES[name]
    fill_emulator_gaps(sandbox, monkeypatch, name)
    steps = deploy_parent(sandbox, case)
    assert scan_parent(sandbox) == ()

    declaration = next(steps, None)
    (change,) = scan_parent(sandbox)
    assert change.severity
    assert (change.path[0], change.severity.level) == (case.collection, case.level)
    assert "***" not in str(change.path)

    plan = sandbox.plan()
    sandbox.clear_calls()
    if declaration:
        deploy_other_stack(sandbox, declaration)
        assert scan_parent(sandbox) == ()
        sandbox.revert(plan)
        assert sandbox.list_writes() == []
        deploy_other_stack(sandbox)

    results = [(result.status, result.reason) for result in sandbox.revert(plan)]
    assert plan.refused == ()
    assert results == ([(RevertStatus.REVERTED, "")] if case.removable else [])
    assert scan_parent(sandbox) == (() if case.removable else (change,))
