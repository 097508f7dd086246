"""A revert does not point at a deleted resource."""

from dataclasses import replace
from unittest.mock import Mock, patch

import pytest

from driftwarden.core.difference import Difference
from driftwarden.core.model import (
    DeletedResource,
    LiveResource,
    Outcome,
    ReadFailure,
    ReadResult,
    UnsupportedResource,
)
from driftwarden.remediation.safeguards.deleted_resources import DeletionChecker
from tests.support.scanners import make_record, make_scanner
from tests.support.tables import table

READ = "driftwarden.remediation.safeguards.deleted_resources.read_resource"
QUEUE = make_record("SQS::Queue", {}, logical_id="Dead", physical_id="dead")
NOT_FOUND = UnsupportedResource("its id may have another form")


@table(
    "read, id_verified, has_snapshot, is_deleted",
    {
        "deleted": (DeletedResource(), True, False, True),
        "exists": (LiveResource({}), False, True, False),
        "an earlier scan found it by this id": (NOT_FOUND, False, True, True),
        "no snapshot": (NOT_FOUND, False, False, False),
        "unsupported type": (UnsupportedResource("no reader"), True, True, False),
    },
)
def test_deletion(read: ReadResult, id_verified: bool, has_snapshot: bool, is_deleted: bool) -> None:
    scanner = Mock(state=Mock(records={"Dead": replace(QUEUE, id_verified=id_verified)}))
    load_memory = None
    if has_snapshot:
        reconciled = Mock(results=[Mock(resource=Mock(outcome=Outcome.DELETED))])
        load_memory = Mock(return_value=Mock(compare=Mock(return_value=reconciled)))
    with patch(READ, return_value=read):
        assert DeletionChecker(scanner, load_memory).is_deleted("Dead") is is_deleted


@pytest.mark.parametrize(("account", "is_refused"), [("111122223333", True), ("999999999999", False)])
def test_same_name_in_another_account_is_not_the_deleted_resource(account: str, is_refused: bool) -> None:
    record = make_record("SNS::Subscription", {})
    write = Difference(path=("Endpoint",), expected=f"arn:aws:sqs:eu-west-1:{account}:dead")
    with patch(READ, return_value=DeletedResource()):
        assert (
            bool(DeletionChecker(make_scanner(record, [QUEUE], "drift")).find_refusal(record, write))
            is is_refused
        )


@table(
    "read, unread", {"exists": (LiveResource({}), set()), "denied": (ReadFailure(reason="denied"), {"Dead"})}
)
def test_target_that_is_not_known_to_be_deleted(read: ReadResult, unread: set[str]) -> None:
    record = make_record("SNS::Subscription", {})
    checker = DeletionChecker(make_scanner(record, [QUEUE], "drift"))
    with patch(READ, return_value=read):
        assert checker.find_refusal(record, Difference(path=("Endpoint",), expected="dead")) == ""
    assert checker.unread == unread
