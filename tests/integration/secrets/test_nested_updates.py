"""After an unfinished update, a secret stays masked in a nested stack whose own parameter lacks `NoEcho`."""

from typing import Any

import pytest

from tests.support.cloudformation.fake import NESTED, FakeStack, History
from tests.support.memory import commands
from tests.support.memory.fixtures import memory_environment
from tests.support.memory.single_resource import SingleResource

__all__ = ["memory_environment"]

SECRET = "plum jam on toast"
PUBLIC = "the sales team"
NO_ECHO = {"Ref": "Hidden"}


class Family:
    """`Shop` passes `Value` down to a nested stack, which uses it as a function's description."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, depth: int, passed: Any, value: str) -> None:
        self.resource = SingleResource(monkeypatch, "AWS::Lambda::Function", {})
        self.api = self.resource.account.api
        use = {"Value": {"Ref": "Value"}}
        function = ("AWS::Lambda::Function", "it", {"Description": use["Value"]})
        self.stacks = [self.api.deploy("Inner", {"It": function}, parameters={"Value": value})]
        if depth == 2:
            self.wrap("Middle", use, {"Value": value})
        self.wrap("Shop", {"Value": passed}, {"Hidden": "****"} if passed == NO_ECHO else {})

    def wrap(self, name: str, passed: Any, parameters: dict[str, str]) -> None:
        child = (NESTED, self.stacks[-1].arn, {"Parameters": passed})
        self.stacks.append(self.api.deploy(name, {"It": child}, parameters=parameters))

    def roll_back(self, value: str, recorded: str) -> None:
        """Write `value` and roll back. The root's event has it as `recorded`."""
        inner, *middle, root = self.stacks
        roll_back(inner, {"Description": value})
        for stack in middle:
            roll_back(stack, {"Parameters": {"Value": value}})
        roll_back(root, {"Parameters": {"Value": recorded}})

    def show(self, description: str, **others: Any) -> str:
        self.resource.live = {"Description": description, **others}
        output = commands.run("drift", "Shop", "--show-values", "--source", "cloudformation").output
        self.resource.scan(self.resource.live)
        return output + str(self.resource.account.objects)


def roll_back(stack: FakeStack, written: Any) -> None:
    History(stack).create().add_status("UPDATE_IN_PROGRESS").add("UPDATE_IN_PROGRESS", written).roll_back(
        None
    )
    stack.set_status("UPDATE_ROLLBACK_COMPLETE")


@pytest.mark.parametrize("depth", [1, 2])
@pytest.mark.parametrize("recorded", ["****", SECRET], ids=["secret", "no secret"])
def test_rollback_that_skips_a_resource(monkeypatch: pytest.MonkeyPatch, depth: int, recorded: str) -> None:
    family = Family(monkeypatch, depth, PUBLIC, PUBLIC)
    family.roll_back(SECRET, recorded)
    output = family.show(SECRET)
    assert "Description" in output
    assert (SECRET in output) is (recorded == SECRET)


def test_short_secret_is_masked_and_a_value_that_the_update_kept_is_not(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    family = Family(monkeypatch, 1, PUBLIC, PUBLIC)
    inner, root = family.stacks
    inner.template["Resources"]["It"]["Properties"]["Timeout"] = 30
    roll_back(inner, {"Description": "plum!", "Timeout": "30"})
    roll_back(root, {"Parameters": {"Value": "****"}})
    output = family.show("plum!", Timeout=777)
    assert "plum!" not in output and "30 -> 777" in output


def test_rollback_that_skips_the_nested_stack(monkeypatch: pytest.MonkeyPatch) -> None:
    family = Family(monkeypatch, 1, PUBLIC, SECRET)
    roll_back(family.stacks[-1], {"Parameters": {"Value": "****"}})
    assert SECRET not in family.show(f"{SECRET}, edited")


@pytest.mark.parametrize("status", ["UPDATE_IN_PROGRESS", "UPDATE_FAILED"])
@pytest.mark.parametrize("recorded", ["****", SECRET, "unreadable"])
def test_update_that_has_not_removed_the_secret_yet(
    monkeypatch: pytest.MonkeyPatch, status: str, recorded: str
) -> None:
    family = Family(monkeypatch, 1, PUBLIC, SECRET)
    root = family.stacks[-1]
    History(root).update({"Parameters": {"Value": recorded}}).add_status(status)
    root.set_status(status)
    if recorded == "unreadable":
        family.api.errors["DescribeStackEvents"] = "AccessDenied"
    assert (SECRET in family.show("edited by hand")) is (recorded == SECRET)


def test_parameter_with_no_echo_leaves_other_texts_readable(monkeypatch: pytest.MonkeyPatch) -> None:
    family = Family(monkeypatch, 1, NO_ECHO, "****")
    family.stacks[0].template["Resources"]["It"]["Properties"]["Description"] = "first"
    family.roll_back(PUBLIC, "****")
    assert PUBLIC in family.show(PUBLIC)
