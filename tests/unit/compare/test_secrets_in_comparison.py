"""Unknown values and resolved secrets inside a baseline."""

from collections.abc import Callable
from typing import Any

import pytest

from driftwarden.core.model import ABSENT, UNKNOWN, SecretText
from driftwarden.properties.rules.context import ComparisonResult

Diff = Callable[..., ComparisonResult]


DB, FUNCTION = "AWS::RDS::DBInstance", "AWS::Lambda::Function"


def build_environment(**values: Any) -> Any:
    return {"Environment": {"Variables": values}}


@pytest.mark.parametrize("live", [{"MasterUserPassword": "x"}, {"MasterUserPassword": None}, {}])
def test_unknown_password_matches_any_or_no_value(diff: Diff, live: Any) -> None:
    baseline = {"MasterUserPassword": UNKNOWN}
    for observed in (None, baseline):
        assert diff(DB, baseline, live, observed=observed).changes == ()


def test_an_unknown_value_inside_a_list_element_hides_no_other_edit(diff: Diff) -> None:
    kind = "AWS::ECS::TaskDefinition"

    def task(value: Any, image: str = "i:1") -> Any:
        environment = [{"Name": "TOKEN", "Value": value}, {"Name": "MODE", "Value": "live"}]
        return {"ContainerDefinitions": [{"Name": "c", "Image": image, "Environment": environment}]}

    assert diff(kind, task(UNKNOWN), task("t-1")).changes == ()
    assert diff(kind, task(UNKNOWN), task("t-1", image="i:2")).changes


def test_secret_is_compared_by_value(diff: Diff) -> None:
    assert (
        diff(FUNCTION, build_environment(PIN=SecretText("s3cret")), build_environment(PIN="s3cret")).changes
        == ()
    )
    (change,) = diff(
        FUNCTION, build_environment(PIN=SecretText("s3cret")), build_environment(PIN="other")
    ).changes
    assert change.path == ("Environment", "Variables", "PIN")
    assert isinstance(change.expected, SecretText)
    assert "s3cret" not in repr(change)


def test_secret_is_not_normalized(diff: Diff) -> None:
    before = {"CidrIp": SecretText("10.1.2.3/8")}
    assert diff("AWS::EC2::SecurityGroupIngress", before, {"CidrIp": "10.0.0.0/8"}).changes


def test_missing_write_only_secret_is_not_drift(diff: Diff) -> None:
    baseline = {"MasterUserPassword": SecretText("s3cret")}
    assert diff(DB, baseline, {}, observed=baseline).changes == ()
    assert diff(DB, baseline, {}).changes == ()


@pytest.mark.parametrize("value", [SecretText("s3cret"), UNKNOWN])
def test_missing_readable_secret_is_drift(diff: Diff, value: Any) -> None:
    both = build_environment(PIN=value, MODE="live")
    for observed in (both, None):
        (change,) = diff(FUNCTION, both, build_environment(MODE="live"), observed=observed).changes
        assert (change.path, change.live) == (("Environment", "Variables", "PIN"), ABSENT)


@pytest.mark.parametrize(
    ("kind", "name", "secret", "live"),
    [
        (DB, "AllocatedStorage", "20", 20),
        (DB, "MultiAZ", "True", True),
        (DB, "MultiAZ", "false", False),
        ("AWS::ElasticLoadBalancingV2::TargetGroup", "Port", "5432", 5432),
        ("AWS::ElasticLoadBalancingV2::TargetGroup", "Port", "5432.0", 5432),
        ("AWS::KMS::Key", "KeyPolicy", '{"Version": "2012-10-17", "Statement": []}', {"Statement": []}),
    ],
)
def test_secret_is_compared_as_its_schema_type(
    diff: Diff, kind: str, name: str, secret: str, live: Any
) -> None:
    if isinstance(live, dict):
        live = {"Version": "2012-10-17", **live}
    assert diff(kind, {name: SecretText(secret)}, {name: live}).changes == ()
    other = {"Version": "x"} if isinstance(live, dict) else not live if isinstance(live, bool) else live + 1
    assert diff(kind, {name: SecretText(secret)}, {name: other}).changes


def test_removed_object_with_secret_is_drift(diff: Diff) -> None:
    baseline = build_environment(PIN=SecretText("s3cret"))
    (change,) = diff(FUNCTION, baseline, {}, observed=baseline).changes
    assert change.path == ("Environment",)
    assert change.live is ABSENT
    assert "s3cret" not in f"{change}"


def test_a_change_of_a_list_keeps_the_secret_wrapped(diff: Diff) -> None:
    policies = [{"PolicyName": "p", "PolicyDocument": {"Statement": [{"Effect": SecretText("Allow")}]}}]
    (change,) = diff("AWS::IAM::Role", {"Policies": policies}, {"Policies": []}).changes
    assert change.expected is policies
