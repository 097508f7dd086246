"""A changed unknown value is adopted only after a deploy of its resource, and only if it is not critical."""

from dataclasses import replace
from typing import Any

import pytest

from driftwarden.core.model import Provenance
from driftwarden.core.property_paths import iter_leaves
from tests.support.scan.captures import SOURCES, WatchedResource
from tests.support.scanners import make_record

MASKED, REFERENCE = "***", "{{resolve:secretsmanager:key}}"
OWN, VENDOR, OTHER = (f"arn:aws:iam::{id_}:root" for id_ in ("111122223333", "444455556666", "777788889999"))
KEY, TRUST = ["Environment.Variables.KEY"], ["AssumeRolePolicyDocument.Statement"]
both_sources = pytest.mark.parametrize("source", SOURCES)


def function(key: str, description: str = "one") -> dict[str, Any]:
    return {"Description": description, "Environment": {"Variables": {"KEY": key}}}


def role(*principals: str, description: str = "one") -> dict[str, Any]:
    statements = [
        {"Effect": "Allow", "Principal": {"AWS": p}, "Action": "sts:AssumeRole"} for p in principals
    ]
    return {"Description": description, "AssumeRolePolicyDocument": {"Statement": statements}}


def deploy(resource: WatchedResource, declared: dict[str, Any], **fields: Any) -> None:
    """Deploy a template. cdkd's capture has the mask or reference, as the template does."""
    leaves = tuple(path for path, leaf in iter_leaves(declared) if leaf == MASKED)
    resource.record = replace(resource.record, no_echo_leaves=leaves, **fields)
    resource.deploy(declared, declared)


def watch(source: str, kind: str, declared: dict[str, Any], live: dict[str, Any]) -> WatchedResource:
    resource = WatchedResource(source, make_record(kind, declared), declared)
    deploy(resource, declared)
    assert resource.scan(live) == []
    return resource


@both_sources
@pytest.mark.parametrize("unknown", [MASKED, REFERENCE])
def test_new_value_is_adopted_only_by_the_first_scan_after_an_update(source: str, unknown: str) -> None:
    resource = watch(source, "Lambda::Function", function(unknown), function("planted-one"))
    deploy(resource, function(unknown, "two"))
    assert resource.scan(function("planted-two", "two")) == []
    assert resource.scan(function("planted-three", "two")) == KEY


@both_sources
@pytest.mark.parametrize("principal", ["*", OTHER])
@pytest.mark.parametrize("is_open", [True, False])
def test_critical_value_is_not_adopted(source: str, principal: str, *, is_open: bool) -> None:
    resource = watch(source, "IAM::Role", role(MASKED), role(VENDOR))
    if is_open:
        assert resource.scan(role("arn:aws:iam::999999999999:root")) == TRUST
    deploy(resource, role(MASKED, description="two"))
    for _ in range(2):
        (finding,) = resource.rate(role(principal, description="two"))
        assert (finding.severity.level, "cannot verify" in finding.severity.reason) == ("critical", True)
    assert resource.scan(role(VENDOR, description="two")) == []


@both_sources
def test_trusted_account_is_adopted(source: str) -> None:
    resource = watch(source, "IAM::Role", role(MASKED), role(VENDOR))
    resource.trusted_accounts = ["777788889999"]
    deploy(resource, role(MASKED, description="two"))
    assert resource.scan(role(OTHER, description="two")) == []


@both_sources
def test_known_statement_that_a_deploy_adds_does_not_change_the_unknown_one(source: str) -> None:
    resource = watch(source, "IAM::Role", role(MASKED), role(VENDOR))
    deploy(resource, role(MASKED, OWN))
    assert resource.scan(role(VENDOR, OWN)) == []
    assert resource.scan(role(OTHER, OWN)) == TRUST


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({}, KEY),
        ({"no_echo_macs": {"Environment": {"Key": "mac"}}}, []),
        ({"provenance": {REFERENCE: Provenance(versions=("v2",))}}, []),
    ],
)
def test_cdkd_state_write_is_an_update_only_if_the_entry_shows_it(fields: Any, expected: list[str]) -> None:
    resource = watch("cdkd", "Lambda::Function", function(MASKED), function("planted-one"))
    deploy(resource, function(MASKED), **fields)
    assert resource.scan(function("planted-two")) == expected


@both_sources
@pytest.mark.parametrize("redeclared", [MASKED, REFERENCE])
def test_deploy_does_not_end_a_finding_whose_value_is_live(source: str, redeclared: str) -> None:
    resource = watch(source, "Lambda::Function", function(MASKED), function("planted-one"))
    (before,) = resource.rate(function("planted-two"))
    deploy(resource, function(redeclared, "two"))
    for _ in range(2):
        (after,) = resource.rate(function("planted-two", "two"))
        assert after.severity.level is before.severity.level
        assert "cannot verify" in after.severity.reason and "accept" in after.severity.reason
    assert "cannot verify" not in before.severity.reason
    deploy(resource, function(redeclared, "three"))
    assert resource.scan(function("planted-three", "three")) == []


@both_sources
def test_deploy_while_a_value_is_missing_does_not_explain_a_later_one(source: str) -> None:
    resource = watch(source, "Lambda::Function", function(MASKED), function("planted-one"))
    deploy(resource, function(MASKED, "two"))
    assert resource.scan({"Description": "two", "Environment": {"Variables": {}}})
    assert resource.scan(function("planted-two", "two")) == KEY
