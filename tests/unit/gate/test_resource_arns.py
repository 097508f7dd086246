"""Exactly which ARNs a revert session may write to."""

from typing import Any
from unittest.mock import patch

import pytest

from driftwarden.core.model import ResourceState
from driftwarden.gate.iam.arn_names import find_placeholder_values
from driftwarden.gate.iam.resource_arns import ArnScope, resolve_arns
from tests.support.scanners import make_record
from tests.support.tables import table

SCOPE = ArnScope(partition="aws", region="eu-west-1", account="1")
CHANGE_RECORDS = "route53:ChangeResourceRecordSets"


def make_state(kind: str, physical_id: str, **properties: Any) -> ResourceState:
    return make_record(kind, properties, physical_id=physical_id)


def resolve_names(action: str, record: ResourceState) -> set[str]:
    """Return the part of each ARN that follows the account."""
    return {arn.split(":", 5)[-1] for arn in resolve_arns(action, record, SCOPE)}


@table(
    "action, record, names",
    {
        "targets by URL": (
            "sqs:SetQueueAttributes",
            make_state("SQS::QueuePolicy", "p", Queues=["https://sqs/1/a"]),
            {"a"},
        ),
        "targets by ARN": (
            "sns:SetTopicAttributes",
            make_state("SNS::TopicPolicy", "p", Topics=["arn:aws:sns:eu-west-1:1:a"]),
            {"a"},
        ),
        "targets that are no names": (
            "sqs:SetQueueAttributes",
            make_state("SQS::QueuePolicy", "p", Queues=["a", "", 5]),
            {"a"},
        ),
        "action that is not on the target": (
            "lambda:UpdateEventSourceMapping",
            make_state("Lambda::EventSourceMapping", "id", FunctionName="f"),
            {"event-source-mapping:id"},
        ),
        "name that AWS lowercases": (
            "rds:AddTagsToResource",
            make_state("RDS::DBSubnetGroup", "Nets"),
            {"subgrp:Nets", "subgrp:nets"},
        ),
        "action without ARNs": ("iam:Unlisted", make_state("IAM::Role", "arn:aws:iam::1:role/a"), {"*"}),
        "related kinds": ("kms:UpdateAlias", make_state("KMS::Alias", "alias/a"), {"alias/a", "key/*"}),
        "no related kinds for tags": (
            "cloudwatch:TagResource",
            make_state("CloudWatch::Alarm", "a"),
            {"alarm:a"},
        ),
        "generated id": ("rds:ModifyDBProxy", make_state("RDS::DBProxy", "a"), {"db-proxy:*"}),
        "zone by id": (
            CHANGE_RECORDS,
            make_state("Route53::RecordSet", "a", HostedZoneId="Z1"),
            {"hostedzone/Z1", "hostedzone/a"},
        ),
        "zone in the physical id": (
            CHANGE_RECORDS,
            make_state("Route53::RecordSet", "Z1|A"),
            {"hostedzone/Z1", "hostedzone/A"},
        ),
        "zone by name": (
            CHANGE_RECORDS,
            make_state("Route53::RecordSet", "a", HostedZoneName="b."),
            {"hostedzone/*"},
        ),
        "the zone itself": (CHANGE_RECORDS, make_state("Route53::HostedZone", "Z1"), {"hostedzone/Z1"}),
        "composite id": (
            "ec2:ReplaceRoute",
            make_state("EC2::Route", "rtb-1|0.0.0.0/0"),
            {"route-table/rtb-1"},
        ),
        "parent in a property": (
            "ec2:ReplaceRoute",
            make_state("EC2::Route", "a", RouteTableId="rtb-1"),
            {"route-table/rtb-1"},
        ),
        "two placeholders": (
            "ecs:UpdateService",
            make_state("ECS::Service", "main|web"),
            {"service/main/web"},
        ),
        "role without a path": ("iam:PutRolePolicy", make_state("IAM::Role", "a"), {"role/a", "role/*/a"}),
        "path outside IAM": ("s3:PutBucketVersioning", make_state("S3::Bucket", "a", Path="/b/"), {"a"}),
        "empty name": ("iam:PutRolePolicy", make_state("IAM::Policy", "p", Roles=["path/"]), set()),
        "ARN of another form": (
            "ecs:UpdateService",
            make_state("ECS::Service", "arn:aws:ecs:eu-west-1:1:service/web"),
            {"*"},
        ),
        "IAM ARN of another form": (
            "iam:PutRolePolicy",
            make_state("IAM::Role", "arn:aws:iam::2:role/a"),
            set(),
        ),
    },
)
def test_arns_of_an_action(action: str, record: ResourceState, names: set[str]) -> None:
    assert resolve_names(action, record) == names


@table(
    "attribute",
    {
        "wildcard": "arn:aws:iam::1:role/*",
        "policy variable": "arn:aws:iam::1:role/${aws:username}",
        "number": 5,
    },
)
def test_recorded_attribute_cannot_widen_the_grant(attribute: Any) -> None:
    record = make_record("IAM::Role", {}, physical_id="a", attributes={"Arn": attribute})
    assert resolve_names("iam:PutRolePolicy", record) == {"role/a", "role/*/a"}


@pytest.mark.parametrize(("kind", "region"), [("GlobalTable", "*"), ("Table", "eu-west-1")])
def test_only_a_global_table_is_written_in_other_regions(kind: str, region: str) -> None:
    arns = resolve_arns("dynamodb:UpdateTable", make_state(f"DynamoDB::{kind}", "a"), SCOPE)
    assert {arn.split(":")[3] for arn in arns} == {region}


@table(
    "kinds, record, names",
    {
        "longest kind in the type's name": (
            ["group", "workgroup"],
            make_state("Test::WorkGroup", "a"),
            {"workgroup/a", "group/*"},
        ),
        "kind in a property": (
            ["x", "y", "zone"],
            make_state("Test::Item", "a", ZoneId="b"),
            {"zone/b", "x/*", "y/*"},
        ),
        "too many related kinds": (["item", *"uvwxyz"], make_state("Test::Item", "a"), {"item/a"}),
        "no kind fits": (["x", "y", "z"], make_state("Test::Item", "a"), {"*"}),
        "slash in a log group's name": (
            ["log-group"],
            make_state("Test::Item", "a", LogGroupName="b/c"),
            {"log-group/b/c"},
        ),
        "record set outside a zone": (["recordset"], make_state("Test::RecordSet", "a"), {"recordset/a"}),
    },
)
def test_choice_among_arn_kinds(kinds: list[str], record: ResourceState, names: set[str]) -> None:
    formats = {"test:Update": tuple(f"arn:aws:test:::{kind}/{{}}" for kind in kinds)}
    with patch("driftwarden.gate.iam.resource_arns.load_formats", return_value=formats):
        assert resolve_names("test:Update", record) == names


def test_arn_without_a_kind_does_not_match_every_type() -> None:
    formats = {"test:Update": ("arn:aws:test:::{}", "arn:aws:test:::zone/{}")}
    with patch("driftwarden.gate.iam.resource_arns.load_formats", return_value=formats):
        assert "zone/b" in resolve_names("test:Update", make_state("Test::Item", "a", ZoneId="b"))


def test_composite_id_of_numbers_fills_no_placeholder() -> None:
    assert find_placeholder_values("arn:aws:test:::item/{}/{}", make_state("Test::Item", "1|2")) == []
