"""A `NoEcho` value hides no edit, wherever AWS returns it."""

from collections.abc import Callable
from typing import Any
from unittest.mock import patch

import pytest

from driftwarden.core.property_paths import iter_leaves
from tests.support.scan.captures import WatchedResource
from tests.support.scanners import make_record

SECRET, EDITED = "maple-orbit-velvet", "copper-lantern-walrus"


def web_acl(token: str, *others: Any) -> dict[str, Any]:
    match = {"FieldToMatch": {"SingleHeader": {"Name": "x-origin"}}, "SearchString": token}
    rule = {"Name": "cdn", "Priority": 1, "Action": {"Allow": {}}, "Statement": {"ByteMatchStatement": match}}
    return {"Rules": [rule, *others]}


def variable(value: str) -> dict[str, Any]:
    return {"Environment": {"Variables": {"DB_PASSWORD": value}}}


def watch(kind: str, build: Callable[[str], Any], live: Any = None) -> WatchedResource:
    """Return a resource whose template has a `NoEcho` value, after its first scan."""
    declared = build("***")
    leaves = tuple(path for path, leaf in iter_leaves(declared) if leaf == "***")
    resource = WatchedResource("cloudformation", make_record(kind, declared, no_echo_leaves=leaves), declared)
    assert scan(resource, live or build(SECRET)) == []
    return resource


def scan(resource: WatchedResource, live: Any) -> list[str]:
    with patch("driftwarden.scan.resource.scanner.fill_unmodeled_fields", lambda _c, _e, values, _d: values):
        return resource.scan(live)


@pytest.mark.parametrize(
    ("kind", "build"),
    [
        ("EC2::LaunchTemplate", lambda text: {"LaunchTemplateData": {"UserData": text}}),
        ("EC2::LaunchTemplate", lambda text: {"VersionDescription": text}),
        ("Pipes::Pipe", lambda text: {"TargetParameters": {"InputTemplate": text}}),
        ("WAFv2::WebACL", web_acl),
        ("Lambda::Function", variable),
    ],
)
def test_edit_of_a_returned_value_is_found(kind: str, build: Callable[[str], Any]) -> None:
    resource = watch(kind, build)
    assert scan(resource, build(SECRET)) == []
    assert len(scan(resource, build(EDITED))) == 1
    assert scan(resource, build(SECRET)) == []


def test_removal_of_a_script_with_a_secret_is_found() -> None:
    size = {"InstanceType": "t3.micro"}
    resource = watch("EC2::LaunchTemplate", lambda text: {"LaunchTemplateData": size | {"UserData": text}})
    assert scan(resource, {"LaunchTemplateData": size}) == ["LaunchTemplateData.UserData"]


def test_removal_of_a_variable_that_is_named_like_a_password_is_found() -> None:
    resource = watch("Lambda::Function", variable)
    assert scan(resource, {"Environment": {"Variables": {"MODE": "live"}}}) == [
        "Environment.Variables.DB_PASSWORD",
        "Environment.Variables.MODE",
    ]


@pytest.mark.parametrize("returned", [{}, {"MasterUserPassword": "****"}, {"MasterUserPassword": ""}])
def test_password_that_aws_withholds_is_no_edit(returned: dict[str, str]) -> None:
    resource = watch(
        "Redshift::Cluster", lambda text: {"MasterUserPassword": text}, {"MasterUserPassword": "******"}
    )
    assert scan(resource, returned) == []


def test_rule_that_shield_adds_is_no_edit() -> None:
    group = (
        "arn:aws:wafv2:us-east-1:444455556666:regional/rulegroup/ShieldMitigationRuleGroup_111122223333_a/b"
    )
    shield = {
        "Name": "Shield",
        "Priority": 10_000_000,
        "Statement": {"RuleGroupReferenceStatement": {"Arn": group}},
    }
    assert scan(watch("WAFv2::WebACL", web_acl), web_acl(SECRET, shield)) == []
