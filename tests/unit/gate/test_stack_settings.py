"""Which roles the gate uses for a stack."""

from dataclasses import replace
from unittest.mock import Mock

import pytest

from driftwarden.core.errors import GateError
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.gate.iam.permission_check import RevertGrants
from driftwarden.gate.stack_settings import RevertibleStack
from driftwarden.secrets.by_value.redact import Redactor
from tests.support.gate.builders import make_plan
from tests.support.tables import table

MODULE = "driftwarden.gate.stack_settings"
STACK = RevertibleStack(
    ref=StackRef("Shop", "eu-central-1", SourceKind.CDKD),
    state_bucket="state",
    state_prefix="cdkd",
    control_bucket="control",
    reader_arn="role/reader",
    writer_arn="role/writer",
    grants=RevertGrants(),
    undeclared="drift",
    redactor=Redactor(),
)


@pytest.fixture(autouse=True)
def stubs(monkeypatch: pytest.MonkeyPatch) -> Mock:
    """Replace the functions that call AWS. The clients of a session have its `role`."""
    stubs = Mock()
    stubs.get_default_clients.return_value.assume_role = lambda role, **_: Mock(role=role)
    stubs.plan_stack.return_value = make_plan()
    for name in (
        "get_default_clients",
        "open_source",
        "find_bucket",
        "ControlStore",
        "is_role_missing",
        "plan_stack",
    ):
        monkeypatch.setattr(f"{MODULE}.{name}", getattr(stubs, name))
    return stubs


@table(
    "stack, roles",
    {
        "cdkd with both roles": (STACK, ["role/writer"]),
        "no reader role": (replace(STACK, reader_arn=None), []),
        "no revert role": (replace(STACK, writer_arn=None), []),
        "CloudFormation": (
            replace(STACK, ref=StackRef("Shop", "eu-central-1", SourceKind.CLOUDFORMATION)),
            [],
        ),
    },
)
def test_revert_role_locks_only_where_the_reader_cannot(
    stubs: Mock, stack: RevertibleStack, roles: list[str]
) -> None:
    stack.create_reverter()
    assert [call.args[0].role for call in stubs.find_bucket.call_args_list] == roles


@table(
    "stack, is_missing",
    {
        "role exists": (STACK, False),
        "own account": (replace(STACK, reader_arn=None), True),
        "no role is needed": (replace(STACK, writer_arn=None), True),
    },
)
def test_account_allows_reverts(stubs: Mock, stack: RevertibleStack, is_missing: bool) -> None:
    stubs.is_role_missing.return_value = is_missing
    stack.check_writer_exists()


def test_account_without_the_revert_role_is_refused(stubs: Mock) -> None:
    stubs.is_role_missing.return_value = True
    with pytest.raises(GateError, match="does not allow reverts"):
        STACK.check_writer_exists()


@pytest.mark.parametrize(("writer_arn", "is_checked"), [("role/writer", True), (None, False)])
def test_plan_checks_the_permissions_of_a_revert_role(
    stubs: Mock, writer_arn: str | None, is_checked: bool
) -> None:
    replace(STACK, writer_arn=writer_arn).create_plan(Mock(report=Mock(findings=[])))
    _, check_access = stubs.plan_stack.call_args.args
    assert (check_access is not None) is is_checked


def test_plan_stores_only_the_ids_of_masked_paths() -> None:
    findings = [
        Mock(logical_id="A", path=("Name",), id="f1", masked_id=""),
        Mock(logical_id="A", path=("Tags", "***"), id="f2", masked_id="f2"),
    ]
    assert list(STACK.create_plan(Mock(report=Mock(findings=findings))).masked_ids.values()) == ["f2"]


def test_plan_without_masked_paths_keeps_its_id(stubs: Mock) -> None:
    assert STACK.create_plan(Mock(report=Mock(findings=[]))).id == stubs.plan_stack.return_value.id
