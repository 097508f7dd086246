"""Reverts of SSM parameters, which never overwrite a SecureString."""

import json
from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.remediation.model.plan import RefusalKind
from driftwarden.remediation.model.status import RevertStatus
from driftwarden.scan.settings import ScanSettings
from tests.support.reverts.requests import capture_writes
from tests.support.reverts.sandbox import Sandbox
from tests.support.scanners import make_record

NAME = "/shop/limit"
POLICY = {"Type": "NoChangeNotification", "Version": "1.0", "Attributes": {"After": "20", "Unit": "Days"}}


class ParameterFixture:
    """The parameter under test."""

    def __init__(self, sandbox: Sandbox, kind: str = "String") -> None:
        self.sandbox = sandbox
        self.ssm = sandbox.client("ssm")
        self.ssm.put_parameter(
            Name=NAME,
            Value="10",
            Type=kind,
            Description="orders a day",
            Tags=[{"Key": "team", "Value": "shop"}, {"Key": "cost", "Value": "7"}],
        )
        sandbox.record("Limit", "AWS::SSM::Parameter", NAME, {"Name": NAME, "Type": kind, "Value": "10"})

    def put(self, **fields: Any) -> None:
        self.ssm.put_parameter(Name=NAME, Overwrite=True, **{"Value": "10", **fields})

    def tag(self, **tags: str) -> None:
        pairs = [{"Key": key, "Value": value} for key, value in tags.items()]
        self.ssm.add_tags_to_resource(ResourceType="Parameter", ResourceId=NAME, Tags=pairs)

    def untag(self, key: str) -> None:
        self.ssm.remove_tags_from_resource(ResourceType="Parameter", ResourceId=NAME, TagKeys=[key])

    def assert_round_trip(self, edit: Callable[[], object], *expect: str) -> list[tuple[str, dict[str, Any]]]:
        return self.sandbox.assert_round_trip("Limit", edit, expect=expect)


@pytest.fixture
def parameter(sandbox: Sandbox) -> ParameterFixture:
    sandbox.settings = ScanSettings(undeclared="drift", strict=False)
    return ParameterFixture(sandbox)


@pytest.mark.parametrize(
    ("edited", "expect"),
    [
        ({"Value": "99", "Description": "orders a day"}, "Value"),
        ({"Description": "something else"}, "Description"),
        ({"Description": "orders a day", "AllowedPattern": "[0-9]+"}, "AllowedPattern"),
    ],
)
def test_revert_resends_undrifted_fields(
    parameter: ParameterFixture, edited: dict[str, Any], expect: str
) -> None:
    ((operation, params),) = parameter.assert_round_trip(lambda: parameter.put(**edited), expect)
    assert operation == "PutParameter"
    assert params["Value"] == "10"
    assert params["Description"] == "orders a day"
    assert params["Overwrite"] is True
    assert params.get("AllowedPattern", "") == ""


@pytest.mark.parametrize(
    ("edit", "drifted", "written"),
    [
        (lambda p: p.tag(extra="1"), "Tags.extra", ["RemoveTagsFromResource"]),
        (lambda p: p.tag(team="other"), "Tags.team", ["AddTagsToResource"]),
        (lambda p: p.untag("cost"), "Tags.cost", ["AddTagsToResource"]),
    ],
    ids=["added", "changed", "removed"],
)
@pytest.mark.parametrize("kind", ["String", "SecureString"])
def test_tags_are_reverted_by_tag_calls_alone(
    sandbox: Sandbox, kind: str, edit: Callable[[ParameterFixture], None], drifted: str, written: list[str]
) -> None:
    parameter = ParameterFixture(sandbox, kind)
    requests = parameter.assert_round_trip(lambda: edit(parameter), drifted)
    assert [operation for operation, _ in requests] == written


@pytest.mark.parametrize("field", ["Description", "Value"])
def test_encrypted_value_is_never_put(sandbox: Sandbox, field: str) -> None:
    parameter = ParameterFixture(sandbox, "SecureString")
    parameter.put(**{field: "something else"})
    parameter.tag(team="other")
    sandbox.clear_calls()
    assert "SecureString" in sandbox.list_refusal_reasons()[0]
    assert [result.status for result in sandbox.revert()] == [RevertStatus.REVERTED]
    assert sandbox.list_writes() == ["AddTagsToResource"]


@pytest.mark.parametrize(("recorded", "live"), [("String", "SecureString"), ("SecureString", "String")])
def test_secure_string_type_change_is_refused(sandbox: Sandbox, recorded: str, live: str) -> None:
    parameter = ParameterFixture(sandbox, recorded)
    parameter.ssm.delete_parameter(Name=NAME)
    parameter.ssm.put_parameter(Name=NAME, Type=live, Value="10", Description="orders a day")
    (refusal,) = sandbox.plan().refused
    assert refusal.kind is RefusalKind.REFUSED


def test_tier_downgrade_is_refused(parameter: ParameterFixture) -> None:
    parameter.put(Description="orders a day", Tier="Advanced")
    (refusal,) = parameter.sandbox.plan().refused
    assert (refusal.kind, "Tier" in refusal.reason) == (RefusalKind.REFUSED, True)


def build_responses(*policies: dict[str, Any], **described: Any) -> dict[str, Any]:
    listed = [{"PolicyText": json.dumps(policy)} for policy in policies]
    return {
        "GetParameter": {"Parameter": {"Name": NAME, "Type": "String", "Value": "10"}},
        "DescribeParameters": {"Parameters": [{"Name": NAME, "Policies": listed, **described}]},
        "ListTagsForResource": {"TagList": []},
    }


PLAIN = make_record("SSM::Parameter", physical_id=NAME)


def test_policies_are_sent_as_json() -> None:
    ((_, params),) = capture_writes(PLAIN, build_responses(Tier="Advanced"), {"Policies": [POLICY]})
    assert json.loads(params["Policies"]) == [POLICY]
    assert params["Tier"] == "Advanced"


def test_undrifted_policies_are_resent() -> None:
    ((_, params),) = capture_writes(PLAIN, build_responses(POLICY, Tier="Advanced"), {"Value": "9"})
    assert json.loads(params["Policies"]) == [POLICY]


def test_policies_are_removed_by_empty_one() -> None:
    ((_, params),) = capture_writes(PLAIN, build_responses(POLICY), {"Policies": []})
    assert json.loads(params["Policies"]) == [{}]
