"""A revert does not grant access that only an import declared."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any
from unittest.mock import Mock, patch

from driftwarden.core.difference import Difference
from driftwarden.core.model import (
    ABSENT,
    UNKNOWN,
    LiveResource,
    Properties,
    ReadFailure,
    ReadResult,
    ResourceState,
)
from driftwarden.remediation.safeguards.imported import find_import_refusal
from tests.support.scanners import make_record, make_scanner
from tests.support.tables import table

IMPORTED = make_record("IAM::Role", {}, may_be_imported=True)
DURATION = Difference(path=("MaxSessionDuration",), expected=7200, live=3600)
POLICIES = Difference(path=("ManagedPolicyArns",), expected=["a", "b"], live=["a"])
RULE = Difference(path=("Rule",), expected={"Port": 22})
CIDR = "10.0.0.0/8"


def find_refusal(
    record: ResourceState,
    write: Difference,
    versions: Sequence[Any],
    siblings: Sequence[ResourceState] = (),
    grants: bool = True,
) -> str:
    """`versions` are the deployed properties, newest first."""
    scanner = make_scanner(record, siblings, "drift")
    scanner = replace(scanner, state=replace(scanner.state, iter_versions=lambda _: versions))
    refusal = find_import_refusal(scanner, record, write, lambda _: grants)
    assert "unexpected shape" not in refusal
    return refusal


def list_versions(write: Difference, *values: Any) -> list[Any]:
    return [{write.path[0]: value} for value in values]


@table(
    "write, versions, is_refused",
    {
        "created": (DURATION, [*list_versions(DURATION, 7200), ABSENT], False),
        "only imported": (DURATION, list_versions(DURATION, 7200), True),
        "changed after the import": (DURATION, list_versions(DURATION, 7200, 3600), False),
        "added after the import": (DURATION, [*list_versions(DURATION, 7200), {}], False),
        "unchanged by an update": (DURATION, list_versions(DURATION, 7200, 7200), True),
        "only spelt differently": (DURATION, list_versions(DURATION, 7200, "7200"), True),
        "earlier value is masked": (DURATION, list_versions(DURATION, 7200, "****"), True),
        "latest version is unknown": (DURATION, [UNKNOWN, *list_versions(DURATION, 3600)], True),
        "only the description changed": (
            RULE,
            list_versions(RULE, {"Port": 22, "Description": "new"}, {"Port": 22, "Description": "old"}),
            True,
        ),
        "update added the element": (POLICIES, list_versions(POLICIES, ["a", "b"], ["a"]), False),
        "update added another element": (POLICIES, list_versions(POLICIES, ["a", "b"], ["b"]), True),
    },
)
def test_value_must_have_been_deployed(write: Difference, versions: list[Any], is_refused: bool) -> None:
    assert bool(find_refusal(IMPORTED, write, versions)) is is_refused


@table("may_be_imported, grants", {"not imported": (False, True), "grants nothing": (True, False)})
def test_history_does_not_matter(may_be_imported: bool, grants: bool) -> None:
    assert find_refusal(replace(IMPORTED, may_be_imported=may_be_imported), DURATION, [], grants=grants) == ""


@table(
    "properties, name",
    {
        "more than its id": ({"Bucket": "b", "PolicyDocument": {}}, "PolicyDocument"),
        "only its id": ({"Bucket": "b"}, "Bucket"),
    },
)
def test_imported_attachment_is_not_put_back(properties: Properties, name: str) -> None:
    record = make_record("S3::BucketPolicy", properties, may_be_imported=True)
    assert f"this value of {name}." in find_refusal(record, Difference(path=()), [properties])


@table(
    "fields, read, is_refused",
    {
        "it has another value": ({}, LiveResource({"CidrBlock": "10.1.0.0/16"}), True),
        "it cannot be read": ({}, ReadFailure(reason="denied"), True),
        "it has the value": ({}, LiveResource({"CidrBlock": CIDR}), False),
        "it was not imported": ({"may_be_imported": False}, LiveResource({}), False),
        "its id confirms the value": ({"physical_id": f"vpc|{CIDR}"}, LiveResource({}), False),
    },
)
def test_value_from_another_imported_resource(
    fields: dict[str, Any], read: ReadResult, is_refused: bool
) -> None:
    vpc = make_record(
        "EC2::VPC",
        {"CidrBlock": CIDR, "InstanceTenancy": "default", "Tags": []},
        logical_id="Vpc",
        may_be_imported=True,
    )
    rule = make_record("EC2::SecurityGroupIngress", {}, dependencies=("Vpc",))
    with patch("driftwarden.remediation.safeguards.imported.read_resource", return_value=read):
        refusal = find_refusal(
            rule, Difference(path=("CidrIp",), expected=CIDR), [], [replace(vpc, **fields)]
        )
    assert bool(refusal) is is_refused


def test_write_without_an_imported_origin_is_not_rated() -> None:
    record = make_record("IAM::Role", {})
    grants = Mock()
    find_import_refusal(make_scanner(record, (), "drift"), record, DURATION, grants)
    grants.assert_not_called()
