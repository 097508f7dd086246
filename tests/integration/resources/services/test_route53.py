"""Reverts of Route 53 hosted zones and record sets."""

from typing import Any

import pytest

from driftwarden.core.errors import UpdateFailed
from driftwarden.core.model import ResourceState
from driftwarden.remediation.write.writes import apply_update
from tests.support.memory.memory_aws import build_client_error
from tests.support.reverts.requests import capture_writes, stub_update
from tests.support.reverts.sandbox import ACCOUNT, Sandbox
from tests.support.scanners import make_record

TAGS = [{"Key": "Stage", "Value": "prod"}, {"Key": "Team", "Value": "shop"}]
LOGS, OTHER_LOGS = (f"arn:aws:logs:us-east-1:{ACCOUNT}:log-group:/aws/route53/{n}" for n in ("a", "b"))
BASELINE_VALUE = {"Value": "192.0.2.1"}
FIRST, SECOND = ({"VPCRegion": "us-east-1", "VPCId": vpc} for vpc in ("vpc-1", "vpc-2"))


class ZoneFixture:
    """A public zone with a record in it."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.sandbox = sandbox
        self.client = sandbox.client("route53")
        created = self.client.create_hosted_zone(
            Name="shop.example", CallerReference="once", HostedZoneConfig={"Comment": "ours"}
        )
        self.id = created["HostedZone"]["Id"].removeprefix("/hostedzone/")
        self.id_params = {"ResourceType": "hostedzone", "ResourceId": self.id}
        self.client.change_tags_for_resource(**self.id_params, AddTags=TAGS)

    def record_zone(self) -> None:
        self.sandbox.record("Zone", "AWS::Route53::HostedZone", self.id, {"HostedZoneTags": TAGS})

    def change(self, action: str = "UPSERT", **fields: Any) -> None:
        record = {"Name": "www.shop.example.", "Type": "A", **fields}
        batch = {"Changes": [{"Action": action, "ResourceRecordSet": record}]}
        self.client.change_resource_record_sets(HostedZoneId=self.id, ChangeBatch=batch)

    def create_record_set(self) -> None:
        self.change(TTL=300, ResourceRecords=[BASELINE_VALUE])
        template = {
            "HostedZoneId": self.id,
            "Name": "www.shop.example.",
            "Type": "A",
            "TTL": "300",
            "ResourceRecords": ["192.0.2.1"],
        }
        physical = f"{self.id}|www.shop.example.|A"
        self.sandbox.record("Www", "AWS::Route53::RecordSet", physical, template)

    def build_upsert(self, **fields: Any) -> list[tuple[str, dict[str, Any]]]:
        record = {"Name": "www.shop.example.", "Type": "A", **fields}
        batch = {"Changes": [{"Action": "UPSERT", "ResourceRecordSet": record}]}
        return [("ChangeResourceRecordSets", {"HostedZoneId": self.id, "ChangeBatch": batch})]


@pytest.fixture
def zone(sandbox: Sandbox) -> ZoneFixture:
    return ZoneFixture(sandbox)


def test_comment_of_zone_is_reverted(zone: ZoneFixture) -> None:
    zone.record_zone()

    def edit() -> None:
        zone.client.update_hosted_zone_comment(Id=zone.id, Comment="mine")

    calls = zone.sandbox.assert_round_trip("Zone", edit, expect=["HostedZoneConfig.Comment"])
    assert calls == [("UpdateHostedZoneComment", {"Id": zone.id, "Comment": "ours"})]


def test_only_changed_tags_are_sent(zone: ZoneFixture) -> None:
    zone.record_zone()

    def edit() -> None:
        tags = [{"Key": "Stage", "Value": "test"}, {"Key": "Owner", "Value": "me"}]
        zone.client.change_tags_for_resource(**zone.id_params, AddTags=tags, RemoveTagKeys=["Team"])

    calls = zone.sandbox.assert_round_trip("Zone", edit, expect=["HostedZoneTags"])
    assert calls == [
        ("ChangeTagsForResource", {**zone.id_params, "RemoveTagKeys": ["Owner"]}),
        ("ChangeTagsForResource", {**zone.id_params, "AddTags": TAGS}),
    ]


@pytest.mark.parametrize(
    ("edit", "path"),
    [
        ({"TTL": 60, "ResourceRecords": [BASELINE_VALUE]}, "TTL"),
        ({"TTL": 300, "ResourceRecords": [{"Value": "198.51.100.9"}]}, "ResourceRecords"),
        (
            {"TTL": 300, "ResourceRecords": [{"Value": "192.0.2.1"}, {"Value": "192.0.2.2"}]},
            "ResourceRecords",
        ),
    ],
)
def test_record_is_written_whole(zone: ZoneFixture, edit: dict[str, Any], path: str) -> None:
    zone.create_record_set()
    calls = zone.sandbox.assert_round_trip("Www", lambda: zone.change(**edit), expect=[path])
    assert calls == zone.build_upsert(TTL=300, ResourceRecords=[BASELINE_VALUE])


ALIAS = {"HostedZoneId": "Z2", "DNSName": "lb.example.", "EvaluateTargetHealth": False}


def test_alias_is_reverted_to_values(zone: ZoneFixture) -> None:
    zone.create_record_set()
    zone.change("DELETE", TTL=300, ResourceRecords=[BASELINE_VALUE])
    zone.change(AliasTarget=ALIAS)
    zone.sandbox.clear_calls()
    zone.sandbox.revert()
    assert zone.sandbox.calls == zone.build_upsert(TTL=300, ResourceRecords=[BASELINE_VALUE])


WWW = {"Name": "www.shop.example.", "Type": "A", "TTL": "300", "ResourceRecords": ["192.0.2.2", "192.0.2.1"]}
WWW_VALUES = [{"Value": "192.0.2.2"}, BASELINE_VALUE]
API = {
    "Name": "api.shop.example.",
    "Type": "A",
    "AliasTarget": {"HostedZoneId": "Z2", "DNSName": "LB.example"},
}
BLUE = {**WWW, "Name": "app.shop.example.", "SetIdentifier": "blue", "Weight": 1}


def create_group(zone: ZoneFixture, *, observed: bool = False, place: str = "id") -> None:
    zone.change(TTL=300, ResourceRecords=WWW_VALUES[::-1])
    zone.change(Name=API["Name"], AliasTarget=ALIAS)
    for name in ("amber", "blue"):
        zone.change(Name=BLUE["Name"], SetIdentifier=name, Weight=1, TTL=300, ResourceRecords=WWW_VALUES)
    named = {"HostedZoneName": "shop.example."} if place.endswith("name") else {"HostedZoneId": zone.id}
    records = [{**record, **named} if place.startswith("record") else record for record in (WWW, API, BLUE)]
    template = {"Comment": "ours", "RecordSets": records, **({} if place.startswith("record") else named)}
    zone.sandbox.record("Dns", "AWS::Route53::RecordSetGroup", "Shop-Dns-1AB", template, observed=observed)


@pytest.mark.parametrize(
    ("place", "observed"), [("id", False), ("id", True), ("name", False), ("record name", False)]
)
def test_repointed_record_of_group_is_high_and_reverted_alone(
    zone: ZoneFixture, place: str, observed: bool
) -> None:
    create_group(zone, observed=observed, place=place)
    report = zone.sandbox.scan()
    assert (report.findings, report.resources[0].gaps) == ((), ())
    zone.change(TTL=300, ResourceRecords=[{"Value": "198.51.100.9"}])

    (finding,) = zone.sandbox.scan().findings
    assert (finding.path, finding.severity.rule) == (("RecordSets", "www.shop.example:A"), "P-DNS")
    zone.sandbox.clear_calls()
    zone.sandbox.revert()
    values = WWW_VALUES[::-1] if observed else WWW_VALUES
    assert zone.sandbox.calls == zone.build_upsert(Name=WWW["Name"], TTL=300, ResourceRecords=values)
    assert zone.sandbox.scan().findings == ()


def test_deleted_record_of_group_is_put_back(zone: ZoneFixture) -> None:
    create_group(zone)
    blue = {
        "Name": BLUE["Name"],
        "SetIdentifier": "blue",
        "Weight": 1,
        "TTL": 300,
        "ResourceRecords": WWW_VALUES,
    }
    calls = zone.sandbox.assert_round_trip(
        "Dns", lambda: zone.change("DELETE", **blue), expect=["RecordSets"]
    )
    assert calls == zone.build_upsert(**blue)


def test_record_of_group_that_became_an_alias_is_reverted(zone: ZoneFixture) -> None:
    create_group(zone)
    zone.change(AliasTarget=ALIAS)
    zone.sandbox.clear_calls()
    zone.sandbox.revert()
    assert zone.sandbox.calls == zone.build_upsert(Name=WWW["Name"], TTL=300, ResourceRecords=WWW_VALUES)


def test_health_check_added_to_record_of_group_is_reported(zone: ZoneFixture) -> None:
    create_group(zone)
    zone.change(TTL=300, ResourceRecords=WWW_VALUES, HealthCheckId="h1")
    assert [finding.path for finding in zone.sandbox.scan().findings] == [
        ("RecordSets", "www.shop.example:A")
    ]


def test_record_of_group_with_a_secret_name_is_not_reported_as_deleted(zone: ZoneFixture) -> None:
    template = {"HostedZoneId": zone.id, "RecordSets": [{**BLUE, "SetIdentifier": "***"}]}
    zone.sandbox.record("Dns", "AWS::Route53::RecordSetGroup", "Shop-Dns-1AB", template, observed=False)
    report = zone.sandbox.scan()
    assert report.findings == ()
    assert "not known" in report.resources[0].reason


def stub_record_set(**fields: Any) -> tuple[ResourceState, dict[str, Any]]:
    declared = {name: value for name, value in fields.items() if name == "SetIdentifier"}
    record = make_record("Route53::RecordSet", declared, physical_id="Z1|www.shop.example.|A")
    listed = {"Name": "www.shop.example.", "Type": "A", **fields}
    return record, {"ListResourceRecordSets": {"ResourceRecordSets": [listed]}}


def test_values_are_reverted_to_alias() -> None:
    record, responses = stub_record_set(TTL=60, ResourceRecords=[BASELINE_VALUE])
    desired = {"AliasTarget": {"HostedZoneId": "Z2", "DNSName": "lb.example."}}
    ((_, request),) = capture_writes(record, responses, desired)
    (change,) = request["ChangeBatch"]["Changes"]
    assert change["ResourceRecordSet"] == {"Name": "www.shop.example.", "Type": "A", "AliasTarget": ALIAS}


def test_undrifted_routing_is_resent() -> None:
    record, responses = stub_record_set(
        TTL=60, ResourceRecords=[BASELINE_VALUE], SetIdentifier="blue", Weight=90, HealthCheckId="h1"
    )
    ((_, request),) = capture_writes(record, responses, {"Weight": "10"})
    (change,) = request["ChangeBatch"]["Changes"]
    assert change["ResourceRecordSet"]["Weight"] == 10
    assert change["ResourceRecordSet"]["SetIdentifier"] == "blue"
    assert change["ResourceRecordSet"]["HealthCheckId"] == "h1"


def test_record_without_target_is_never_written() -> None:
    record, responses = stub_record_set(TTL=60, ResourceRecords=[BASELINE_VALUE])
    with pytest.raises(UpdateFailed, match="neither values"):
        capture_writes(record, responses, {"ResourceRecords": []})


def stub_private_zone(**responses: Any) -> tuple[ResourceState, dict[str, Any]]:
    zone = {"Id": "/hostedzone/Z1", "Name": "shop.internal.", "Config": {"PrivateZone": True}}
    record = make_record("Route53::HostedZone", physical_id="Z1")
    return record, {"GetHostedZone": {"HostedZone": zone, "VPCs": [SECOND]}, **responses}


def test_vpc_is_associated_before_disassociating() -> None:
    record, responses = stub_private_zone()
    assert capture_writes(record, responses, {"VPCs": [FIRST]}) == [
        ("AssociateVPCWithHostedZone", {"HostedZoneId": "Z1", "VPC": FIRST}),
        ("DisassociateVPCFromHostedZone", {"HostedZoneId": "Z1", "VPC": SECOND}),
    ]


def test_accelerated_recovery_is_reverted() -> None:
    record, responses = stub_private_zone()
    assert capture_writes(
        record, responses, {"HostedZoneFeatures": {"AcceleratedRecoveryStatus": "ENABLED"}}
    ) == [("UpdateHostedZoneFeatures", {"HostedZoneId": "Z1", "EnableAcceleratedRecovery": True})]


def build_logging_response(group: str) -> dict[str, Any]:
    config = {"Id": "q1", "HostedZoneId": "Z1", "CloudWatchLogsLogGroupArn": group}
    return {"QueryLoggingConfigs": [config]}


def build_create_call(group: str) -> tuple[str, dict[str, Any]]:
    return "CreateQueryLoggingConfig", {"HostedZoneId": "Z1", "CloudWatchLogsLogGroupArn": group}


def test_query_logging_is_replaced_or_deleted() -> None:
    record, responses = stub_private_zone(ListQueryLoggingConfigs=build_logging_response(OTHER_LOGS))
    delete = ("DeleteQueryLoggingConfig", {"Id": "q1"})
    desired = {"QueryLoggingConfig": {"CloudWatchLogsLogGroupArn": LOGS}}
    assert capture_writes(record, responses, desired) == [delete, build_create_call(LOGS)]
    assert capture_writes(record, responses, {"QueryLoggingConfig": {}}) == [delete]


def test_query_logging_rolls_back_on_failure() -> None:
    refused = build_client_error("NoSuchCloudWatchLogsLogGroup", "CreateQueryLoggingConfig")
    record, responses = stub_private_zone(
        ListQueryLoggingConfigs=build_logging_response(OTHER_LOGS), CreateQueryLoggingConfig=[refused, {}]
    )
    desired = {"QueryLoggingConfig": {"CloudWatchLogsLogGroupArn": LOGS}}
    with stub_update(record, responses, desired) as (update, requests):
        with pytest.raises(UpdateFailed, match="NoSuchCloudWatchLogsLogGroup"):
            apply_update(update)
        assert requests[1:] == [build_create_call(LOGS), build_create_call(OTHER_LOGS)]
