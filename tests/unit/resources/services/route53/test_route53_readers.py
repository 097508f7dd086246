"""Hosted zones and record sets."""

from typing import Any

import pytest

from driftwarden.aws.clients import Clients
from driftwarden.core.model import DeletedResource, LiveResource, ReadFailure, UnsupportedResource
from driftwarden.read.access import ReadAccess
from driftwarden.read.api import run_read
from driftwarden.read.context import ReadContext
from driftwarden.read.quotas import RateLimiter
from driftwarden.resources.services.route53.records import RECORD_SET
from tests.support.resources.responses import ResourceReader, StubResponses, assert_live
from tests.support.scanners import make_record

ZONE = "Z0123456789ABCDEF"
RECORD = f"{ZONE}|www.example.com.|A"


def build_list_response(*records: dict[str, Any]) -> dict[str, Any]:
    return {"ResourceRecordSets": [{"Name": "www.example.com.", "Type": "A", **r} for r in records]}


def build_a_record(value: str, **fields: Any) -> dict[str, Any]:
    return {"TTL": 300, "ResourceRecords": [{"Value": value}], **fields}


@pytest.fixture
def zone(responses: StubResponses) -> Any:
    responses["route53:GetHostedZone"] = {"HostedZone": {"Name": "example.com."}}
    responses["route53:ListTagsForResource"] = {}
    responses["route53:ListQueryLoggingConfigs"] = {"QueryLoggingConfigs": []}
    return responses


def test_public_zone_has_no_vpcs(zone: Any, read: ResourceReader) -> None:
    assert read("AWS::Route53::HostedZone", f"/hostedzone/{ZONE}") == LiveResource(
        {
            "Name": "example.com.",
            "HostedZoneConfig": {"Comment": ""},
            "HostedZoneTags": [],
            "QueryLoggingConfig": {},
        }
    )
    assert zone.get_requests("route53:ListTagsForResource") == [
        {"ResourceType": "hostedzone", "ResourceId": ZONE}
    ]


@pytest.mark.parametrize(("status", "on"), [("ENABLED", True), ("ENABLING", True), ("DISABLED", False)])
def test_accelerated_recovery_follows_baseline_format(
    zone: Any, read: ResourceReader, status: str, on: bool
) -> None:
    zone["route53:GetHostedZone"]["HostedZone"]["Features"] = {"AcceleratedRecoveryStatus": status}
    captured, declared = (
        assert_live(read("AWS::Route53::HostedZone", ZONE, captured=captured))["HostedZoneFeatures"]
        for captured in (True, False)
    )
    assert captured == {"AcceleratedRecoveryStatus": status}
    assert declared == {"EnableAcceleratedRecovery": on}


def test_private_zone_lists_vpcs(zone: Any, read: ResourceReader) -> None:
    config = {"Comment": "inner", "PrivateZone": True}
    networks = [{"VPCId": "vpc-1", "VPCRegion": "eu-central-1"}]
    zone["route53:GetHostedZone"] = {
        "HostedZone": {"Name": "in.example.", "Config": config},
        "VPCs": networks,
    }

    result = read("AWS::Route53::HostedZone", ZONE)

    assert isinstance(result, LiveResource)
    assert result.properties["HostedZoneConfig"] == config
    assert result.properties["VPCs"] == networks


def test_missing_zone_marks_zone_and_records_deleted(responses: StubResponses, read: ResourceReader) -> None:
    responses.add_error("route53:GetHostedZone", "NoSuchHostedZone", status=404)
    responses.add_error("route53:ListResourceRecordSets", "NoSuchHostedZone", status=404)

    assert read("AWS::Route53::HostedZone", ZONE) == DeletedResource()
    assert read("AWS::Route53::RecordSet", RECORD) == DeletedResource()


def test_record_identity_comes_from_state(responses: StubResponses, read: ResourceReader) -> None:
    responses["route53:ListResourceRecordSets"] = build_list_response(build_a_record("192.0.2.1", Weight=10))

    result = read("AWS::Route53::RecordSet", RECORD, {"Name": "WWW.example.com", "Type": "A"})

    assert result == LiveResource(
        {
            "HostedZoneId": ZONE,
            "Name": "www.example.com.",
            "Type": "A",
            "TTL": 300,
            "ResourceRecords": ["192.0.2.1"],
            "Weight": 10,
        }
    )


def test_alias_has_no_records_or_ttl(responses: StubResponses, read: ResourceReader) -> None:
    alias = {"DNSName": "lb.example.", "HostedZoneId": "Z2", "EvaluateTargetHealth": False}
    responses["route53:ListResourceRecordSets"] = build_list_response({"AliasTarget": alias})

    assert read("AWS::Route53::RecordSet", RECORD) == LiveResource(
        {"HostedZoneId": ZONE, "Name": "www.example.com.", "Type": "A", "AliasTarget": alias}
    )


def test_wildcard_is_escaped(responses: StubResponses, read: ResourceReader) -> None:
    responses["route53:ListResourceRecordSets"] = {
        "ResourceRecordSets": [{"Name": r"\052.example.com.", "Type": "A", **build_a_record("192.0.2.1")}]
    }
    assert isinstance(read("AWS::Route53::RecordSet", f"{ZONE}|*.Example.com|A"), LiveResource)
    assert (
        responses.get_requests("route53:ListResourceRecordSets")[0]["StartRecordName"] == r"\052.example.com."
    )


@pytest.mark.parametrize("other", [{"Name": "zzz.example.com."}, {"Type": "AAAA"}])
def test_list_that_starts_at_another_record_means_deleted(
    responses: StubResponses, read: ResourceReader, other: dict[str, Any]
) -> None:
    responses["route53:ListResourceRecordSets"] = build_list_response(
        {**build_a_record("192.0.2.1"), **other}
    )

    assert read("AWS::Route53::RecordSet", RECORD) == DeletedResource()


def test_weighted_record_is_selected_by_set_identifier(
    responses: StubResponses, read: ResourceReader
) -> None:
    blue = build_a_record("192.0.2.1", SetIdentifier="blue")
    green = build_a_record("192.0.2.2", SetIdentifier="green")
    responses["route53:ListResourceRecordSets"] = build_list_response(blue, green)

    result = read("AWS::Route53::RecordSet", RECORD, {"SetIdentifier": "green"})

    assert isinstance(result, LiveResource)
    assert result.properties["ResourceRecords"] == ["192.0.2.2"]
    assert responses.get_requests("route53:ListResourceRecordSets")[0]["StartRecordIdentifier"] == "green"
    assert read("AWS::Route53::RecordSet", RECORD, {"SetIdentifier": "red"}) == DeletedResource()


def test_set_identifier_can_be_a_number(responses: StubResponses, read: ResourceReader) -> None:
    responses["route53:ListResourceRecordSets"] = build_list_response(
        build_a_record("192.0.2.1", SetIdentifier="1"), build_a_record("192.0.2.2", SetIdentifier="2")
    )

    live = assert_live(read("AWS::Route53::RecordSet", RECORD, {"SetIdentifier": 2}))

    assert live["ResourceRecords"] == ["192.0.2.2"]


def test_record_with_an_unknown_set_identifier_is_not_deleted(responses: StubResponses) -> None:
    responses["route53:ListResourceRecordSets"] = build_list_response(
        build_a_record("192.0.2.1", SetIdentifier="blue")
    )
    record = make_record("Route53::RecordSet", {"SetIdentifier": "***"}, physical_id=RECORD)
    access = ReadAccess(region="us-east-1", clients=Clients(region="us-east-1"), rate_limiter=RateLimiter())

    result = run_read(ReadContext(RECORD_SET, record, access, {}, resolved_properties={"Type": "A"}))

    assert isinstance(result, UnsupportedResource)


def test_zone_is_resolved_by_name(responses: StubResponses, read: ResourceReader) -> None:
    responses["route53:ListHostedZonesByName"] = {
        "HostedZones": [{"Id": f"/hostedzone/{ZONE}", "Name": "Example.com."}]
    }
    responses["route53:ListResourceRecordSets"] = build_list_response(build_a_record("192.0.2.1"))
    template = {"HostedZoneName": "example.com", "Name": "www.example.com.", "Type": "A"}

    result = read("AWS::Route53::RecordSet", "www.example.com", template)

    assert isinstance(result, LiveResource)
    assert result.properties["HostedZoneId"] == ZONE
    responses["route53:ListHostedZonesByName"] = {"HostedZones": [{"Id": "Z9", "Name": "other.example."}]}
    assert read("AWS::Route53::RecordSet", "www.example.com", template) == DeletedResource()


def test_record_without_zone_or_type_is_unsupported(responses: StubResponses, read: ResourceReader) -> None:
    assert isinstance(read("AWS::Route53::RecordSet", "www.example.com"), UnsupportedResource)
    assert isinstance(read("AWS::Route53::RecordSet", "www.example.com", {"Type": "A"}), UnsupportedResource)


@pytest.mark.parametrize(
    ("code", "action"), [("AccessDenied", "route53:ListResourceRecordSets"), ("Throttling", "")]
)
def test_record_that_cannot_be_read_is_not_deleted(
    responses: StubResponses, read: ResourceReader, code: str, action: str
) -> None:
    responses.add_error("route53:ListResourceRecordSets", code)

    result = read("AWS::Route53::RecordSet", RECORD)

    assert isinstance(result, ReadFailure)
    assert (result.code, result.action) == (code, action)
