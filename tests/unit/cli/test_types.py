"""`driftwarden types`."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from driftwarden import resources
from driftwarden.cli.type_facts import facts_of, page
from driftwarden.resources.registry import all_types
from tests.unit.cli.conftest import Run


def test_shows_operations_and_iam_actions(run: Run) -> None:
    done = run("types", "AWS::SQS::Queue", "--json")
    (queue,) = json.loads(done.out)
    assert done.status == 0
    assert (queue["readBy"], queue["calls"]) == ("sqs", ["GetQueueAttributes", "ListQueueTags"])
    assert queue["readActions"] == ["sqs:GetQueueAttributes", "sqs:ListQueueTags"]
    assert "sqs:SetQueueAttributes" in queue["writeActions"]
    assert "VisibilityTimeout" in queue["written"]


def test_shows_unread_properties_with_reason(run: Run) -> None:
    text = run("types", "AWS::DocDB::DBCluster").out
    assert "not read: MasterUserPassword (passwords are never returned)" in text


def test_unregistered_type_uses_cloud_control(run: Run) -> None:
    (unknown,) = json.loads(run("types", "AWS::Foo::Bar", "--json").out)
    assert (unknown["readBy"], unknown["writes"]) == ("Cloud Control", ["UpdateResource"])
    assert unknown["readActions"] == ["cloudformation:GetResource"]


def test_shows_type_cannot_be_reverted(run: Run) -> None:
    assert "cannot be reverted in place" in run("types", "AWS::ApiGateway::Deployment").out


@pytest.mark.parametrize("name", ["Queue", "AWS::SQS", "AWS::SQS::", "Custom::Thing"])
def test_rejects_invalid_type_name(run: Run, name: str) -> None:
    done = run("types", name)
    assert done.status == 1
    assert f"{name} is not a comparable resource type" in done.err


def test_lists_all_types_by_default() -> None:
    assert [facts.name for facts in facts_of(())] == [spec.name for spec in all_types()]


def test_read_and_unread_properties_are_disjoint() -> None:
    for spec in all_types():
        (facts,) = facts_of([spec.name])
        silent = {name for name, prop in spec.properties.items() if prop.unread}
        assert not (set(spec.sourced) - silent) & facts.not_read.keys(), spec.name


def test_the_page_of_types_lists_every_declared_type() -> None:
    written = Path(resources.__file__).with_name("TYPES.md").read_text(encoding="utf-8")
    named = [line.removeprefix("## ") for line in written.splitlines() if line.startswith("## ")]
    assert named == [spec.name for spec in all_types()]
    assert page().startswith(written.partition("##")[0])
