"""Which resources a write marks, and the times of writes that a run keeps."""

from datetime import UTC, datetime, timedelta
from types import SimpleNamespace
from typing import Any

import pytest

from driftwarden.cloudtrail.attribution.operations import is_configuration_change
from driftwarden.cloudtrail.marks import RegionMarks, list_resource_marks, list_write_marks
from driftwarden.core.formatting.timestamps import format_timestamp
from driftwarden.core.model import ResourceState
from driftwarden.fleet.discovery.marks import read_marks

SQS = "sqs.amazonaws.com"
RESOURCES = {
    "SecurityGroup": ("sg-01", {}),
    "EIP": ("192.0.2.1", {}),
    "Instance": ("i-01", {}),
    "NetworkInterface": ("eni-01", {}),
    "EIPAssociation": ("eipassoc-01", {"InstanceId": "i-01"}),
}
INSTANCE_TYPES = {"Instance", "NetworkInterface", "EIPAssociation"}


def name_tagged(*ids: str) -> dict[str, Any]:
    return {"resourcesSet": {"items": [{"resourceId": text} for text in ids]}}


@pytest.mark.parametrize(
    ("operation", "caller", "parameters", "marked"),
    [
        ("DeleteNetworkInterface", "rds", {"networkInterfaceId": "eni-02"}, set()),
        ("DetachNetworkInterface", "ecs", {"attachmentId": "eni-attach-02"}, set()),
        ("ReleaseAddress", "elasticloadbalancing", {"allocationId": "eipalloc-02"}, set()),
        ("TerminateInstances", "autoscaling", {"instanceId": "i-02"}, set()),
        ("TerminateInstances", "autoscaling", {"instanceId": "i-01"}, {"Instance", "EIPAssociation"}),
        ("TerminateInstances", "", {"omitted": True}, INSTANCE_TYPES),
        ("AssignPrivateIpAddresses", "", {"networkInterfaceId": "eni-02"}, INSTANCE_TYPES),
        ("ModifyNetworkInterfaceAttribute", "fms", {"networkInterfaceId": "eni-02"}, INSTANCE_TYPES),
        ("DetachVolume", "cloudformation", {"volumeId": "vol-02"}, INSTANCE_TYPES),
        ("CreateTags", "", name_tagged("eni-02"), INSTANCE_TYPES),
        ("CreateTags", "", name_tagged("eni-02", "sg-01"), {*RESOURCES}),
        ("CreateTags", "eks", {"omitted": True}, {*RESOURCES}),
        ("DisassociateAddress", "", {"associationId": "eipassoc-01"}, {*RESOURCES}),
        ("AuthorizeSecurityGroupIngress", "eks", {"groupId": "sg-01"}, {*RESOURCES}),
    ],
)
def test_ec2_write_marks_only_what_it_can_change(
    operation: str, caller: str, parameters: Any, marked: set[str]
) -> None:
    record = {
        "eventSource": "ec2.amazonaws.com",
        "eventName": operation,
        "userIdentity": {"invokedBy": f"{caller}.amazonaws.com"} if caller else {},
        "requestParameters": parameters,
    }
    marks = list_write_marks(record) if is_configuration_change(record) else set()
    resources = (
        ResourceState(logical_id=name, resource_type=f"AWS::EC2::{name}", physical_id=text, properties=values)
        for name, (text, values) in RESOURCES.items()
    )
    assert {item.logical_id for item in resources if marks & list_resource_marks(item)} == marked


def test_few_windows_contain_every_write_and_keep_a_recent_gap() -> None:
    now = datetime.now(UTC)

    def ago(minutes: int) -> str:
        return format_timestamp(now - timedelta(minutes=minutes))

    # A write on each of 30 days, and then one every minute, except between 300 and 60 minutes ago.
    times = [ago(minutes) for minutes in (*range(61), *range(300, 400), *range(1440, 44_000, 1440))]
    records = [{"eventSource": SQS, "eventName": "SetQueueAttributes", "eventTime": at} for at in times]
    history: Any = SimpleNamespace(iter_records=lambda *_: records)
    previous = RegionMarks(account="1", region="us-east-1", read_until=ago(45_000))
    marks = read_marks(history, "1", "us-east-1", previous)
    idle = marks.list_idle_windows(SQS, skips_latest=False)
    assert len(marks.writes[SQS]) == 6
    assert not any(start <= at < end for at in times for start, end in idle)
    assert any(start < ago(299) and ago(61) < end for start, end in idle)
