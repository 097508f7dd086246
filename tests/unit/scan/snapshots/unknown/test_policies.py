"""Another stack's policy with an unknown part is trusted only while its hash stays the same."""

from dataclasses import replace
from typing import Any

import pytest

from driftwarden.compare.owners.child_contents import PARTLY_UNKNOWN_DECLARATION
from driftwarden.core.answer import NO
from driftwarden.core.difference import Difference
from driftwarden.core.formatting.names import format_stack_name
from driftwarden.core.model import UNKNOWN, ForeignResource, OtherStacks
from driftwarden.core.stacks import SourceKind, StackRef
from driftwarden.scan.snapshots.storage.document import ForeignPolicySnapshot
from driftwarden.scan.snapshots.unknown.policies import check_partly_unknown_policies
from tests.support.scan.snapshots import BY_OTHER_STACK, HASHER, NO_KEY, ROLE, Scan
from tests.support.scanners import make_record

TEAM = StackRef("Team", "us-east-1", SourceKind.CDKD)
Entries = dict[str, ForeignPolicySnapshot]


def build_policy(resource: Any) -> dict[str, Any]:
    statement = {"Effect": "Allow", "Action": "sqs:GetQueueUrl", "Resource": resource}
    return {"PolicyName": "extra", "PolicyDocument": {"Statement": [statement]}}


def check(
    resource: str = "one",
    stored: Entries | None = None,
    revision: str = "1",
    declared: Any = None,
    hasher: Any = HASHER,
    **fields: Any,
) -> tuple[bool, Entries]:
    """Return whether the policy is trusted, and the entries to store."""
    owner = ForeignResource(
        logical_id="Grant",
        resource_type="AWS::IAM::Policy",
        physical_id="grant",
        properties={"Roles": ["it"], **(declared or build_policy(UNKNOWN))},
        stack=TEAM,
        stack_revision=revision,
    )
    others: Any = OtherStacks()
    others.find_by_type = lambda *_: iter([owner])
    item = Difference(
        path=("Policies", "extra"),
        live=build_policy(resource),
        is_foreign=PARTLY_UNKNOWN_DECLARATION,
        owner_stack=format_stack_name(TEAM),
    )
    item = replace(item, **fields)
    scan = Scan(make_record(ROLE), {}, hasher=hasher).report(item)
    context = replace(scan.scanner.context, other_stacks=others)
    result, entries = check_partly_unknown_policies(
        scan.result, stored or {}, scan.encoder, context, scan.origins
    )
    return result.differences != (item,), entries


FIRST = check()[1]


@pytest.mark.parametrize(
    ("options", "is_trusted"),
    [
        ({}, True),
        ({"revision": ""}, True),
        ({"hasher": NO_KEY}, False),
        ({"is_foreign": NO}, False),
        ({"owner_stack": "Another"}, False),
        ({"declared": {"PolicyName": "extra"}}, False),
        ({"resource": "*"}, False),
        ({"resource": "arn:aws:sqs:*"}, False),
        ({"resource": "*", "declared": build_policy(["*", UNKNOWN])}, True),
        ({"live": {"PolicyDocument": {"Statement": {"Effect": "Allow", "Action": "*"}}}}, False),
    ],
)
def test_first_policy_is_trusted_if_its_owner_can_have_declared_it(options: Any, *, is_trusted: bool) -> None:
    assert check(**options)[0] is is_trusted


@pytest.mark.parametrize(
    ("resource", "revision", "is_trusted"),
    [("one", "1", True), ("two", "1", False), ("two", "2", True), ("two", "", False)],
)
def test_only_a_finished_deploy_of_the_owner_explains_a_change(
    resource: str, revision: str, *, is_trusted: bool
) -> None:
    assert check(resource, FIRST, revision)[0] is is_trusted


def test_later_deploy_does_not_explain_a_finding_but_an_undo_ends_it() -> None:
    _, entries = check("two", FIRST)
    assert not check("two", entries, "2")[0]
    assert check("one", entries, "2")[0]


def test_policy_that_was_a_finding_at_first_stays_one() -> None:
    assert not check("one", check("*")[1])[0]


def test_undo_during_a_deploy_lets_that_deploy_explain_the_next_value() -> None:
    _, entries = check("one", check("two", FIRST)[1], "")
    assert check("three", entries, "2")[0]


@pytest.mark.parametrize("stored", [{}, FIRST, check("*")[1]])
def test_nothing_is_decided_while_the_owner_is_deployed(stored: Entries) -> None:
    assert check("two", stored, is_foreign=replace(PARTLY_UNKNOWN_DECLARATION, awaits_deployment=True)) == (
        False,
        stored,
    )


@pytest.mark.parametrize("fields", [{"live": "no policy"}, {"suppression": BY_OTHER_STACK}])
def test_only_the_hash_outlives_the_policy(fields: Any) -> None:
    assert check(stored=FIRST, **fields) == (False, FIRST)
    assert check(stored=check("*")[1], **fields) == (False, {})
